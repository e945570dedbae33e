"""Which client carries out which event. An event is impossible at any other kind of client."""

from __future__ import annotations

from typing import Final

from logproof.model.client import events
from logproof.model.client.applications import Consumer, Operator, Sender
from logproof.model.client.network_client import NetworkClient
from logproof.model.client.processor import Processor
from logproof.model.client.share_consumer import ShareConsumer
from logproof.model.events import Handlers

MEMBERS: Final = Consumer, ShareConsumer
CLIENT_HANDLERS: Final = Handlers[NetworkClient]()
on = CLIENT_HANDLERS.on

on(events.Wake, lambda it, _, now: it.wake(now))
on(events.TakeAnswer, lambda it, e, now: it.take_answer(e.correlation_id, now))
on(events.GiveUp, lambda it, e, now: it.give_up(e.correlation_id, now))
on(events.Disconnect, lambda it, e, now: it.disconnect(e.broker, now))

on(events.Send, lambda it, e, now: isinstance(it, Sender) and it.send(e.count, e.topic, e.key, now))

on(events.Poll, lambda it, _, now: isinstance(it, Consumer) and it.poll(now))
on(events.SendMemberHeartbeat, lambda it, _, now: isinstance(it, Consumer) and it.send_member_heartbeat(now))
on(events.Close, lambda it, e, now: isinstance(it, Consumer) and it.close(e.downtime_ms, now))
on(events.Reopen, lambda it, _, now: isinstance(it, Consumer) and it.reopen(now))
on(events.Vanish, lambda it, _, now: isinstance(it, Consumer) and it.vanish(now))
on(events.KeepBusy, lambda it, e, now: isinstance(it, MEMBERS) and it.keep_busy(e.duration_ms, now))
on(events.RestartClient, lambda it, _, now: isinstance(it, MEMBERS) and it.restart_client(now))

on(events.AbortTransaction, lambda it, _, now: isinstance(it, Processor) and it.abort_transaction(now))
on(events.TakeOver, lambda it, _, now: isinstance(it, Processor) and it.take_over(now))

on(events.CreateTopic, lambda it, e, now: isinstance(it, Operator) and it.create_topic(e.topic, now))
on(events.GrowTopic, lambda it, e, now: isinstance(it, Operator) and it.grow_topic(e.name, e.partitions, now))
on(events.DeleteTopic, lambda it, e, now: isinstance(it, Operator) and it.delete_topic(e.name, now))
on(events.DeleteOffsets, lambda it, e, now: isinstance(it, Operator) and it.delete_offsets(e.group_id, e.broker, now))
on(events.AlterTopic, lambda it, e, now: isinstance(it, Operator) and it.alter_topic(e.topic, now))
on(events.MoveReplicas, lambda it, e, now: isinstance(it, Operator) and it.move_replicas(e.partition, e.replicas, now))
on(
    events.DeleteRecords,
    lambda it, e, now: isinstance(it, Operator) and it.delete_records(e.partition, e.offset, e.broker, now),
)
