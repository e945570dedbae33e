"""`verify` runs each check in another process."""

from multiprocessing.reduction import ForkingPickler

from logproof.checkers.verify.catalogue import all_checks


def test_each_check_can_be_sent_to_a_worker():
    assert all(ForkingPickler.dumps(check.run) for check in all_checks())
