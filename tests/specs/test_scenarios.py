"""Scenarios for people to read, and the player of them; `scenarios.py` says how to write one."""

from __future__ import annotations

from pathlib import Path

import pytest

from logproof.specs.catalogue import NAMES, find_spec
from logproof.specs.language.instance import at
from tests.specs.scenarios import OUTPUT, ScenarioError, play

HERE = Path(__file__).parent
SCENARIOS = {path.relative_to(HERE).with_suffix("").as_posix(): path for path in sorted(HERE.rglob("*.txt"))}
UNFOLLOWED = {
    "leader_append(leader=0)": "this step is not enabled; enabled are controller_elect_leader(leader=1), ",
    "leader_append(leader=7)": "there is no such step; there are controller_elect_leader(leader=0), ",
    "leader_append(leader=0) is enabled": "this is not so; the state is quorum=(leader_epoch=0 leader=0 ",
    "record_is_committed holds": "this is not so; the state is quorum=(leader_epoch=0 leader=0 ",
    "strong_isr does not hold": "this is not so; the state is quorum=(leader_epoch=0 leader=0 ",
    "is_committed holds": "there is no such predicate; there are strong_isr, ",
}
"""Lines after the election of a leader that does not know of it yet, and what is said of them."""


@pytest.mark.parametrize("path", SCENARIOS.values(), ids=SCENARIOS)
def test_a_scenario_has_the_output_that_is_written(path: Path, request: pytest.FixtureRequest) -> None:
    written = path.read_text(encoding="utf-8")
    played = play(written)
    if request.config.getoption("--rewrite-scenarios"):
        path.write_text(played, encoding="utf-8")
    else:
        assert played == written


@pytest.mark.parametrize("line", UNFOLLOWED)
def test_a_line_that_the_spec_does_not_follow_is_named_with_the_reason(line: str) -> None:
    with pytest.raises(ScenarioError) as error:
        play(f"spec replication\ncontroller_elect_leader(leader=0)\n{line}\n")
    assert str(error.value).startswith(f"line 3: {line}: {UNFOLLOWED[line]}")


@pytest.mark.parametrize("name", NAMES)
def test_every_spec_can_be_played_from_any_initial_state(name: str) -> None:
    instance = at(find_spec(name))
    *_, last = instance.initial.bindings()
    lines, state = [f"spec {name}", str(instance.step(instance.initial, last))], instance.initial_state(last)
    for _ in range(3):
        assert state is not None
        step, state = next((step, after) for step, after in instance.steps(state) if after != state)
        lines.append(str(step))
    played = play("\n".join(lines)).splitlines()
    assert lines == [line for line in played if not line.startswith(OUTPUT)]
    assert played[-1].startswith(OUTPUT)
