"""The advice for `logproof verify`. It is kept, so that a second run with the same edit takes no time for it."""

from contextlib import suppress
from typing import Final

import msgspec

from logproof.checkers.host.cache_key import digest_of
from logproof.checkers.host.files.atomic_write import write_atomically
from logproof.checkers.results.verdict import UserError
from logproof.checkers.verify.edits.advice import BUDGETS, Advice, Adviser
from logproof.checkers.verify.edits.edit import Edit
from logproof.checkers.verify.results.kept_results import KeptResults
from logproof.checkers.verify.results.model_changes import ModelChanges
lazy from logproof.checkers.reference.fuzzers import FUZZERS

FILE: Final = "advice.json"
SHARE_WITHOUT_RECORD: Final = 0.3
SHARE_IF_REACHED: Final = 0.6
SHARE_MIN: Final = 0.01
"""The record is that of the first seeds, so a fuzzer may reach the edit although its record does not."""


class KeptAdvice(msgspec.Struct, frozen=True):
    """The last advice, with a digest of all that it depends on."""

    digest: str
    advice: Advice


def advice_on(changes: ModelChanges, kept: KeptResults, effort: str, deadline: float, processes: int) -> Advice | None:
    """The advice on the changes of the model, if they concern any code that fuzzers run."""
    edit = Edit(changes.earlier, {file: copy.source for file, copy in changes.model.items()})
    if not edit.added:
        return None
    sources = (source for version in (edit.old, edit.new) for _, source in sorted(version.sources.items()))
    checkers = kept.sources.version_of(kept.sources.files_for(("checkers/", "specs/")))
    digest = digest_of([effort, kept.installed.digest, checkers, *sources])
    with suppress(OSError, msgspec.MsgspecError):
        earlier = msgspec.json.decode((changes.folder / FILE).read_bytes(), type=KeptAdvice)
        if kept.reuse and earlier.digest == digest:
            return earlier.advice
    advice = Adviser(edit, BUDGETS[effort], deadline).advise(expected_shares(changes, kept), processes)
    if advice.is_complete and not kept.sources.has_changed():
        with suppress(OSError, UserError):
            write_atomically(changes.folder / FILE, msgspec.json.encode(KeptAdvice(digest, advice)), is_durable=False)
    return advice


def expected_shares(changes: ModelChanges, kept: KeptResults) -> dict[str, float]:
    """For each fuzzer, the share of its runs that are likely to reach the changes."""
    records = {name: kept.used_functions(f"fuzz-{name}-0") for name in FUZZERS}
    shares = {name: SHARE_IF_REACHED if changes.is_reached_by(used) else SHARE_MIN for name, used in records.items()}
    return {name: share if records[name] else SHARE_WITHOUT_RECORD for name, share in shares.items()}
