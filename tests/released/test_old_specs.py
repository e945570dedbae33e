"""A trace, a search and a class that release 0.9 had broken. They need no earlier release to run."""

import pytest

import logproof

FAIL_OVER = [
    ("client_send_commit", {"offset": 1, "METADATA": 0}),
    ("coordinator_write_commit", {"commit": 0, "offset": 1, "METADATA": 0}),
    ("log_store_commit", {"commit": 0}),
    ("consumer_join", {"member": 1}),
    ("coordinator_fail_over", {}),
    ("former_coordinator_answer_fetch", {"version": 1, "offset": 1, "METADATA": 0}),
]


@pytest.mark.parametrize(("name", "verdict"), [("note", "holds"), ("metadata", "violated")])
def test_a_fail_over_loads_the_offsets_only_in_a_trace_of_release_0_8(name, verdict):
    steps = [
        {"action": action, "parameters": {key.replace("METADATA", name): value for key, value in parameters.items()}}
        for action, parameters in FAIL_OVER
    ]
    assert logproof.check_trace(steps, "classic_group_offsets", max_steps=2000).verdict == verdict


def test_the_bound_commits_finds_a_late_commit():
    found = logproof.explore(
        "consumer_group_offsets",
        ablations=["assignment_epoch_ignored"],
        commits=1,
        reading=0,
        max_disturbances=1,
    )
    assert (found.verdict.broken, found.verdict.trace.depth) == ("late_commits_are_refused", 15)


@pytest.mark.ignores_notes
def test_a_class_of_release_0_8_has_its_own_parameters_and_fields():
    class Store:
        sent = 0

        def client_send_commit(self, offset, note):
            assert (offset, note) in ((None, 0), (0, 0), (1, 0))
            self.sent += 1

        def state(self):
            return {"offsets": {"sent": self.sent, "interruptions": self.sent, "may_repeat": self.sent > 0}}

    programs = logproof.assert_in_step("group_offsets", Store, length=1, actions=["client_send_commit"])
    assert programs.steps == {"client_send_commit": 3}
