"""The finding `delayed-marker`: the marker of an aborted transaction arrives during the next one, and ends it.

The client is librdkafka, whose transactions have version 1. No process pauses or crashes, and there is no election.

Source: WriteTxnMarkers of Apache Kafka's protocol; KIP-1228.
"""

from __future__ import annotations

from dataclasses import replace

from logproof.systems.findings.stage import CLIENT, NoVerdict, Reproduction, Stage

TRANSACTIONS = "__transaction_state"
WRITE_TXN_MARKERS = 27
ABORTED, COMMITTED, LATER = 0, 1, 2
HOLD_SECONDS = 30.0


def play(stage: Stage) -> None:
    """One round. In the control, the delayed request never arrives."""
    zero, one, two = stage.brokers
    stage.create_topic((0, 1, 2))
    producer = stage.client(replace(CLIENT, transactional=True))
    stage.cluster.move_leadership((TRANSACTIONS, 0), (1, 0, 2), two)
    one.log.wait_for(rf"Leader {TRANSACTIONS}-0 .*starts at leader epoch")
    begin = zero.log.end()

    proxy = stage.cluster.proxies[0]
    proxy.hold_next(WRITE_TXN_MARKERS)
    producer.transact(stage.key, [ABORTED], abort=True)
    proxy.wait_until_held(HOLD_SECONDS)
    stage.tell("a transaction is aborted; the network delays the marker on its way to broker 0")

    def deliver_marker() -> None:
        stage.tell("the marker was sent again, and the next transaction has begun")
        if not stage.is_control:
            proxy.deliver()
            zero.log.wait_for(rf"{stage.topic}-0 .*Recorded replica 1 log end offset \(LEO\) position 4\D", begin)
            stage.tell("the delayed marker arrives, too")

    if producer.transact(stage.key, [COMMITTED], deliver_marker).type != "ok":
        raise NoVerdict("the second transaction was not committed")
    stage.tell("the producer is told that this transaction is committed")
    if producer.transact(stage.key, [LATER]).type != "ok":
        raise NoVerdict("the last transaction was not committed")
    stage.read_everything()


REPRODUCTION = Reproduction(
    play, ("lost_write",), settings={"transaction.state.log.num.partitions": "1"}, needs_proxies=True
)
