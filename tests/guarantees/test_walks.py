"""Parts of the model alone, in seeded walks through the states that runs of a whole cluster seldom reach."""

import pytest

from tests.guarantees.client_walks import MetadataWalk, TransactionWalk
from tests.guarantees.controllers_walk import ControllersWalk
from tests.guarantees.member_walk import MemberWalk
from tests.guarantees.plugin import BROKEN, ID, SUPPORTS, seeds_of
from tests.guarantees.quorum_walk import QuorumWalk
from tests.guarantees.replica_walk import ReplicaWalk

WALKS = {
    ReplicaWalk: (6, 4, "LOG-6 LOG-7 REP-4 TXN-1 TXN-3"),
    TransactionWalk: (1, 40, "TXN-2 TXN-3 TXN-5 TXN-6"),
    MemberWalk: (1, 60, "GRP-1 GRP-2 GRP-3 GRP-5 OFF-2 ASSIGN-3"),
    MetadataWalk: (1, 20, "PART-1 REP-5"),
    QuorumWalk: (4, 10, "QUO-2 QUO-3 QUO-4 QUO-6"),
    ControllersWalk: (2, 10, "QUO-1 QUO-2 QUO-6"),
}
"""How many tests each has, how many walks a test has, and the guarantees that they decide."""
CASES = [
    pytest.param(kind, number * walks, walks, id=f"{guarantees} {kind.__name__} {number}")
    for kind, (tests, walks, guarantees) in WALKS.items()
    for number in range(tests)
]


@pytest.mark.parametrize(("kind", "first", "walks"), CASES)
def test_walks(kind, first, walks, request):
    for seed in seeds_of(request.config, first, walks):
        print(f"to repeat, in Python: {kind.__name__}({seed}).walk()")
        try:
            kind(seed).walk()
        except AssertionError as error:
            if named := ID.match(str(error)):
                request.node.user_properties.append((BROKEN, named[0]))
            raise
    request.node.user_properties.append((SUPPORTS, True))
