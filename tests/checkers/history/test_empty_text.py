"""In a store, the empty text stands for nothing. No other value does."""

import json

import pytest

from logproof.checkers.history.events.history import INTERNED
from tests.command_line import logproof


@pytest.mark.parametrize("write", ["put", "write"])
@pytest.mark.parametrize(("value", "code"), [("", 0), (INTERNED - 1, 1)])
def test_a_get_before_any_write(tmp_path, write, value, code):
    events = [
        {"process": 0, "type": "invoke", "f": "get", "key": "x", "value": None},
        {"process": 0, "type": "ok", "f": "get", "key": "x", "value": value},
        {"process": 0, "type": "invoke", "f": write, "key": "x", "value": "a"},
        {"process": 0, "type": "ok", "f": write, "key": "x", "value": "a"},
        {"process": 0, "type": "invoke", "f": "get", "key": "x", "value": None},
        {"process": 0, "type": "ok", "f": "get", "key": "x", "value": "a"},
    ]
    path = tmp_path / "history.jsonl"
    path.write_text("\n".join(map(json.dumps, events)))
    assert logproof("check", path)[0] == code
