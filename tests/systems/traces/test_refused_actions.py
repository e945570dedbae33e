"""Whichever action of an included spec a trace gets wrong, the command prints a report and no internal error."""

import json

import pytest

from logproof.specs.catalogue import NAMES, find_spec
from logproof.specs.language.instance import at
from logproof.specs.language.schema import show_path
from tests.command_line import logproof

QUICK = "replication", "consumer_group"
SPECS = [
    pytest.param(name, marks=() if name in QUICK else pytest.mark.deep)
    for name in NAMES
    if not name.endswith("_contract")  # each rule of a contract has a trace of its own in `test_contract_traces.py`
]


def wrong_step(instance, action):
    """A first line that a guard refuses, or else whose result has an impossible number."""
    values = zip(action.parameters, next(iter(action.bindings())), strict=True)
    parameters = {name: [] if domain.kind == "set" else value for (name, domain), value in values}
    path = next(path for path, field in instance.struct.leaves() if field.kind not in ("set", "bool"))
    return {"action": action.name, "parameters": parameters, "state": {show_path(path): -7}}


@pytest.mark.parametrize("name", SPECS)
def test_each_action_can_be_refused_with_a_report(name, tmp_path):
    instance = at(find_spec(name))
    for action in instance.actions:
        trace = tmp_path / f"{action.name}.jsonl"
        trace.write_text(json.dumps(wrong_step(instance, action)) + "\n")
        code, lines = logproof("check", str(trace), "--spec", name)
        assert code in (1, 2)  # 2 if larger bounds allow ever more initial states
        assert lines[0].startswith(("violated", "unknown"))
        assert action.name in "".join(lines)
