"""An error of `fail_next` comes from no broker. The specs must accept what a client then does."""

from itertools import product

import pytest

from logproof.checkers.simulator.scripted.calls.chosen_errors import ERRORS
from logproof.simulator import start_cluster


@pytest.mark.deep
def test_a_refusal_of_the_last_commit_before_a_handover_raises_no_alarm():
    for protocol, error, times in product(("eager", "cooperative", "consumer"), ERRORS["OffsetCommit"], (1, 50)):
        with start_cluster(members=2, late_members=1, protocol=protocol) as cluster:
            cluster.send()
            cluster.run_for(5)
            cluster.fail_next("OffsetCommit", error, times=times)
            cluster.start_member(cluster.members[1])
            cluster.run_for(400)
            cluster.end_faults()
        assert cluster.verdict == "holds"
