"""The model `offsets` reads the fields of a call from either of its events, as the anomalies do."""

import json

import pytest

from tests.command_line import logproof


@pytest.mark.parametrize("named_in", ["invoke", "ok"])
@pytest.mark.parametrize(("second_group", "code"), [("a", 1), ("b", 0)])
def test_each_group_has_its_own_offsets(named_in, second_group, code, tmp_path):
    lines = []
    for function, group, offset in ("commit", "a", 1), ("commit", second_group, 2), ("fetch", "a", 1):
        for kind in "invoke", "ok":
            value = ["t"] if (function, kind) == ("fetch", "invoke") else {"t": offset}
            event = {"process": 0, "type": kind, "f": function, "value": value}
            if kind == named_in:
                event["group"] = group
            lines.append(json.dumps(event))
    path = tmp_path / "history.jsonl"
    path.write_text("\n".join(lines))
    assert logproof("check", path, "--model", "offsets")[0] == code
