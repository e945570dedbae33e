"""Members of a classic group never hear that their coordinator loads, as in GroupCoordinatorService of Apache Kafka."""

import pytest

from logproof.model.protocol import OFFSETS_TOPIC, Error
from logproof.systems.wire.apis.call import Call
from logproof.systems.wire.apis.membership import heartbeat, leave_group, sync_group
from logproof.systems.wire.control import Control


@pytest.mark.interleave(seeds=1)
@pytest.mark.parametrize(
    ("handle", "error"),
    [
        (heartbeat, Error.NONE),
        (sync_group, Error.REBALANCE_IN_PROGRESS),
        (leave_group, Error.COORDINATOR_LOAD_IN_PROGRESS),
    ],
)
async def test_the_response_of_a_new_coordinator(handle, error):
    control = Control(is_checked=False)
    await control.start()
    leader = control.cluster.move_leader(control.partition(OFFSETS_TOPIC, 0))
    body = {"group_id": "g", "generation_id": 1, "member_id": "m", "assignments": []}
    response = await handle(Call(control.new_endpoints(), leader, "", 0, "", body))
    assert response["error_code"] == error
