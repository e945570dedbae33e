"""Lets a test call the steps of a fuzzer's driver one by one, without a seed."""

from logproof.checkers.environment.choices import Choices
from logproof.checkers.reference.harness import Harness


def named_choices(alternatives):
    """Takes the alternative that a dict has for a choice, as in {"logs on disks": 1}, and otherwise the first one."""
    return Choices(lambda what, _count, _weights: alternatives.get(what, 0))


def harness_with(alternatives):
    return Harness(named_choices(alternatives), bug=None, log_step=str)
