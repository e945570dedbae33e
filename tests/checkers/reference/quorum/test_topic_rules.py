"""Each change of a topic needs a request of its own."""

from logproof.checkers.reference.quorum.checks.topic_service import Change, TopicRules


def test_a_change_that_two_requests_explain_leaves_the_one_that_a_later_change_needs():
    problems = []
    rules = TopicRules(None, lambda rule, _text: problems.append(rule.name))
    move, take_back = Change(0, replicas=((1, 2, 0),)), Change(0, replicas=(None,))
    rules.requested.update((move, take_back))
    rules.note_change(move, take_back)
    rules.note_change(move)
    assert problems == []
    rules.note_change(move, take_back)
    assert problems == ["nothing_else_changes"]
