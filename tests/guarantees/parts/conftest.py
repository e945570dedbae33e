"""A case that fails leaves the guarantees of its part unknown. It may only show a bug that is in another part."""

import pytest

from tests.guarantees.plugin import BROKEN

GUARANTEES = {
    "client": "CLI-1 CLI-2 CLI-3 GRP-2 OFF-2 OFF-4",
    "cluster": "REP-1 REP-2 REP-5 GRP-4 GRP-6 TXN-2",
    "group": "GRP-1 GRP-3 GRP-4 OFF-1 OFF-3",
    "log": "LOG-4 LOG-5 LOG-6 LOG-7 TXN-1",
    "quorum": "QUO-3 QUO-4 QUO-5 QUO-6",
    "transactions": "TXN-2 TXN-3",
}


def pytest_generate_tests(metafunc):
    metafunc.parametrize("part", [GUARANTEES[metafunc.definition.path.parent.name]], indirect=True)


@pytest.fixture(autouse=True)
def part(request):
    request.node.user_properties.append((BROKEN, None))
