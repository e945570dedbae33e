"""Vector clocks find messages that were read before their causes, and nothing else."""

from __future__ import annotations

import json

import pytest

from logproof.checkers.history.formats.json_lines import read_json_lines
from logproof.systems.formulas.early_effects import EarlyEffect, Message, causality_of

REQUEST, RESPONSE = Message("requests", 1), Message("answers", 2)


def send(process: int, message: Message) -> list[dict[str, object]]:
    value = [["send", message.key, message.value]]
    return [{"process": process, "type": type_, "f": "send", "value": value} for type_ in ("invoke", "ok")]


def poll(process: int, *messages: Message) -> list[dict[str, object]]:
    found = {message.key: [[0, message.value]] for message in messages}
    return [
        {"process": process, "type": "invoke", "f": "poll", "value": [["poll"]]},
        {"process": process, "type": "ok", "f": "poll", "value": [["poll", found]]},
    ]


@pytest.mark.parametrize(
    ("completed_after_reading", "polls", "early"),
    [
        (True, [[RESPONSE], [REQUEST]], [EarlyEffect(3, RESPONSE, REQUEST)]),
        (True, [[REQUEST], [RESPONSE]], []),
        (True, [[REQUEST, RESPONSE]], []),
        (False, [[RESPONSE], [REQUEST]], []),
    ],
    ids=["the response first", "the request first", "both at once", "no response to this request"],
)
def test_a_response_must_follow_a_request_to_be_early(
    completed_after_reading: bool,  # noqa: FBT001 - a parameter of the test
    polls: list[list[Message]],
    early: list[EarlyEffect],
) -> None:
    events = send(1, REQUEST)
    events += poll(2, REQUEST) if completed_after_reading else []
    events += send(2, RESPONSE)
    events += [event for messages in polls for event in poll(3, *messages)]
    history = read_json_lines([json.dumps(event).encode() + b"\n" for event in events], "a conversation")
    assert early == list(causality_of(history).early)
