"""Long traces of three replicas, with an election every 1,000 steps. Each record takes ten steps."""

import json

RECORDS_PER_EPOCH = 100


def step(action, state=None, **parameters):
    return {"action": action, "parameters": parameters} | ({"state": state} if state else {})


def of_replication(records):
    """For the spec `replication`, which has no idle steps. So a follower leaves the ISR and returns instead."""
    for offset in range(records):
        epoch = offset // RECORDS_PER_EPOCH
        leader, first, second = ((epoch + index) % 3 for index in range(3))
        if offset % RECORDS_PER_EPOCH == 0:
            yield step("controller_elect_leader", leader=leader)
            yield step("become_leader", epoch=epoch)
            yield from (step("become_follower", follower=follower, epoch=epoch) for follower in (first, second))
            if offset:
                yield step("leader_advance_high_watermark", leader=leader)
        yield step("leader_append", {f"replicas[{leader}].log_end_offset": offset + 1}, leader=leader)
        for follower in (first, second):
            yield step("leader_shrink_isr", leader=leader, follower=follower)
            yield step("leader_expand_isr", leader=leader, follower=follower)
            if follower == second:
                yield step("leader_shrink_isr", leader=leader, follower=follower)
            state = {f"replicas[{follower}].log_end_offset": offset + 1}
            yield step("follower_fetch", state, follower=follower, leader=leader)
        yield step("leader_expand_isr", {"quorum.isr": [0, 1, 2]}, leader=leader, follower=second)
        state = {f"replicas[{leader}].high_watermark": offset + 1}
        yield step("leader_advance_high_watermark", state, leader=leader)


def of_isr_contract(records):
    """For the spec `isr_contract`."""
    for offset in range(records):
        epoch = offset // RECORDS_PER_EPOCH
        leader, first, second = ((epoch + index) % 3 for index in range(3))
        if offset % RECORDS_PER_EPOCH == 0:
            yield step("restart", replica=second, end_offset=offset)
            yield step("become_leader", replica=leader, epoch=epoch)
        yield step("change_isr", isr=[leader, first])
        for replica in (leader, first, second):
            yield step(
                "append", {f"replicas[{replica}].log_end_offset": offset + 1}, replica=replica, record=f"r{offset}"
            )
        yield step("truncate", replica=second, end_offset=offset)
        yield step("append", replica=second, record=f"r{offset}")
        yield step("change_isr", isr=[0, 1, 2])
        for replica in (leader, first, second):
            yield step(
                "advance_high_watermark", {"committed_end": offset + 1}, replica=replica, high_watermark=offset + 1
            )


def write(path, steps):
    path.write_text("".join(f"{json.dumps(one)}\n" for one in steps))
    return path
