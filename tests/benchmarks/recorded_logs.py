"""Correct histories of one topic as JSON Lines: a plain log, a consumer group, and a transactional pipeline.

In each round a producer sends some records to a partition, and a consumer polls them. This module imports nothing of
logproof, so its files can be given to any release.
"""

import json
from itertools import count, islice

PARTITIONS, MEMBERS, BATCH = 12, 4, 2
ROUNDS_OF_A_GENERATION = 200 * PARTITIONS


def call(process, function, argument, result, **fields):
    event = {"process": process, "f": function, **fields}
    return [event | {"type": "invoke", "value": argument}, event | {"type": "ok", "value": result}]


def rounds():
    """Yield the number of each round, its partition, its records, and the events that send them."""
    for number in count():
        key = f"orders-{number % PARTITIONS}"
        first = number // PARTITIONS * BATCH
        records = [[first + at, number * BATCH + at] for at in range(BATCH)]
        sent = [["send", key, value] for _, value in records]
        yield number, key, records, call("producer", "send", sent, [["send", key, record] for record in records])


def plain():
    for number, key, records, sends in rounds():
        yield sends + call(f"reader-{number % MEMBERS}", "poll", [["poll"]], [["poll", {key: records}]])


def owner(partition, generation):
    name = f"member-{(partition + generation) % MEMBERS}"
    return {"group": "billing", "member": name, "generation": generation}


def rebalance(generation):
    """Each partition goes to another member."""
    events = []
    for function, of_generation in (("revoked", generation - 1), ("assigned", generation)):
        for first in range(MEMBERS if of_generation else 0):
            keys = [f"orders-{partition}" for partition in range(first, PARTITIONS, MEMBERS)]
            fields = owner(first, of_generation)
            events.append({"process": fields["member"], "type": "ok", "f": function, "value": keys, **fields})
    return events


def group_rounds():
    """As `rounds`, with the fields of the partition's owner, and with the rebalances among the events."""
    for number, key, records, sends in rounds():
        generation, since = divmod(number + ROUNDS_OF_A_GENERATION, ROUNDS_OF_A_GENERATION)
        yield key, records, owner(number % PARTITIONS, generation), sends if since else rebalance(generation) + sends


def groups():
    for key, records, fields, events in group_rounds():
        position = {key: records[-1][0] + 1}
        events.extend(call(fields["member"], "poll", [["poll"]], [["poll", {key: records}]], group="billing"))
        yield events + call(fields["member"], "commit", position, position, **fields)


def transactions():
    for key, records, fields, events in group_rounds():
        output = key.replace("orders", "invoices")
        written = [[offset + offset // BATCH, value] for offset, value in records]  # a marker follows each batch
        steps = [["poll", {key: records}], *(["send", output, record] for record in written)]
        steps.append(["commit", {key: records[-1][0] + 1}])
        producer = {"transactional_id": fields["member"], "producer_epoch": 0}
        events.extend(call(fields["member"], "txn", [["poll"]], steps, **fields, **producer))
        yield events + call("auditor", "poll", [["poll"]], [["poll", {output: written}]])


KINDS = {"plain": plain, "groups": groups, "transactions": transactions}


def write(kind, events, path):
    """Write the whole rounds that have about so many events."""
    length = len(next(islice(KINDS[kind](), 1, None)))
    of_rounds = (event for own in islice(KINDS[kind](), events // length) for event in own)
    with path.open("w") as file:
        file.writelines(json.dumps({"time": 1000 * number, **event}) + "\n" for number, event in enumerate(of_rounds))
    return path
