"""The known bugs that `--bug` can inject, and the tests that each one concerns."""

from dataclasses import dataclass
from difflib import get_close_matches
from functools import cache

import pytest

from logproof.checkers.simulator.bugs import PROFILES
from logproof.checkers.verify.bug_table import injectable_bugs
from logproof.checkers.verify.model_checking import ExpectedViolation, expected_violations
from logproof.specs.catalogue import all_specs, find_spec
from logproof.specs.catalogue.known_bugs import KNOWN_BUGS


@dataclass(frozen=True)
class InjectedBug:
    """What a bug must break in the specs that have it, and its names in the table of injectable bugs."""

    violations: tuple[ExpectedViolation, ...]
    switches: tuple[str, ...]

    def switch_of(self, machine):
        """The switch that a state machine would meet, or None."""
        return next((name for name in self.switches if PROFILES.get(name) in machine.profiles), None)

    def violations_of(self, check):
        """Those that a check of a fixed spec would meet."""
        return [one for one in self.violations if check.name == name_of_check(one)]

    def concerns(self, item):
        """Whether a test must fail with the bug."""
        if item.originalname == "test_fuzzers_with_the_injected_bug":
            return bool(self.switches)
        if "drive" in item.fixturenames:
            return bool(self.switch_of(item.callspec.params["machine"]))
        return "verify" in item.fixturenames and bool(self.violations_of(item.callspec.params["check"]))


def name_of_check(expected):
    is_liveness = expected.expect.breaks in {promise.name for promise in find_spec(expected.spec).liveness}
    return f"{expected.spec}-liveness" if is_liveness else expected.spec


@cache
def find_injected_bug(name):
    """The bug with an id of `logproof bugs`, or with the name of an ablation or a switch."""
    every = [expected for spec in all_specs() for expected in expected_violations(spec)]
    bug = next((bug for bug in KNOWN_BUGS if bug.id == name.upper()), None)
    if bug and bug.reason_not_shown:
        raise pytest.UsageError(f"--bug {name}: no test shows it. {bug.reason_not_shown}")
    found = [one for one in every if ((one.spec, one.variant) in bug.demonstrated_by if bug else one.variant == name)]
    names = [shown for _, shown in (*bug.demonstrated_by, *bug.simulated_by)] if bug else [name]
    switches = tuple(name for name in names if name in injectable_bugs())
    if not found and not switches:
        near = get_close_matches(name, sorted({one.variant for one in every} | set(injectable_bugs())))
        hint = f"did you mean {', '.join(near)}?" if near else "`logproof bugs` lists their ids"
        raise pytest.UsageError(f"--bug {name}: there is no such known bug; {hint}")
    return InjectedBug(tuple(found), switches)
