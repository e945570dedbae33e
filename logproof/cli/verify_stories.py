"""The stories of the failing runs of `logproof verify`: the check's own finding, its harm, and the shrunk run."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from pathlib import Path
from typing import Final

from logproof.checkers.host.clock import now
from logproof.checkers.host.files.outputs import RUN, free_name
from logproof.checkers.verify.check import FailingSeed
from logproof.checkers.verify.results.model_changes import ModelChanges
from logproof.checkers.verify.results.runner import Result
from logproof.reports.evidence.causes import cause_of
from logproof.reports.paragraphs import indented, text_width
lazy from logproof.checkers.verify.edits import old_code
lazy from logproof.checkers.verify.harm import Harms
lazy from logproof.reports.fuzzer_failure import Explanation, explain_seed

STORIES_MAX: Final = 3
"""One bug often violates many properties. For the others, the command that is printed tells the story."""
OUTSIDE_THE_SELECTION: Final = "no run has shown harm to a selected guarantee, but their code fails this other check:"
ITS_HARM: Final = "a run that goes on from this finding shows its harm:"
FURTHER_STORY_LINES_MAX: Final = 60
"""A longer story is only saved, unless it is the first."""


@dataclass
class Stories:
    """Tells failing runs while there is time. A run that it has told before costs nothing, and is told first."""

    changes: ModelChanges
    folder: Path
    """Where the shrunk runs are saved."""
    selection: Collection[str]
    deadline: float
    _explanations: dict[FailingSeed, Explanation] = field(default_factory=dict)

    @cached_property
    def _harms(self) -> Harms:
        return Harms(self.selection, lambda: now() < self.deadline)

    def add_to(self, results: Sequence[Result]) -> list[Result]:
        """Shrink, describe and save the easiest run that violates each property."""
        if not any(result.outcome.failing_seed for result in results):
            return list(results)
        told = self._harms.add_to(results)
        seeds = {place: result.outcome.failing_seed for place, result in enumerate(told) if result.outcome.failing_seed}
        causes = set[str]()
        for place in sorted(seeds, key=lambda place: (seeds[place] not in self._explanations, seeds[place].difficulty)):
            result = told[place]
            has_room = len(causes) < (STORIES_MAX if result.outcome.breaks in self.selection else 1)
            told[place] = replace(result, check=replace(result.check, command=seeds[place].command))
            if cause_of(result) not in causes and has_room and now() < self.deadline:
                told[place] = self._with_story(result, results[place], is_first=not causes)
                causes.add(cause_of(result))
        return told

    def _with_story(self, result: Result, own: Result, *, is_first: bool) -> Result:
        """`own` is what the check itself has found. `result` is the same, or the harm that follows from it."""
        seed = result.outcome.failing_seed
        assert seed is not None
        if seed not in self._explanations:
            self._explanations[seed] = self._explain(seed, rule=(result.outcome.violated or ("", ""))[1])
        story, command, sites = self._explanations[seed]
        if result.outcome.violated != own.outcome.violated:
            story = [*indented(str(own.outcome.problem), indent=0, width=text_width()), ITS_HARM, *story]
        if result.outcome.breaks not in self.selection:
            story = [OUTSIDE_THE_SELECTION, *story]
        is_shown = is_first or len(story) <= FURTHER_STORY_LINES_MAX
        outcome = replace(result.outcome, story=tuple(story) if is_shown else (), sites=sites)
        return Result(replace(result.check, command=command), outcome, result.seconds)

    def _explain(self, seed: FailingSeed, rule: str) -> Explanation:
        """The story of a failing seed. It names the changed functions, unless the old code fails in the same way."""
        changes = self.changes.for_stories()
        path = free_name(self.folder / f"{seed.fuzzer}-{seed.seed}.json", RUN)
        try_old_code = partial(old_code.old_code_violates, changes, seed.fuzzer, seed.seed, rule, self.deadline)
        with ThreadPoolExecutor(1) as waiter:  # the old code runs in another process meanwhile
            is_older_fault = waiter.submit(try_old_code)
            explanation = explain_seed(seed, path, changes.functions)
        if not is_older_fault.result():
            return explanation
        explanation = explain_seed(seed, path, changed=())
        remark = old_code.OTHER_EDIT if changes.has_other_edits() else old_code.OLDER_FAULT
        return explanation._replace(story=[remark, *explanation.story])
