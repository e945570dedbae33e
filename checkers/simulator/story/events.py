"""Each event of the reference cluster in words."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from msgspec.structs import asdict

from logproof.checkers.simulator.requests import api_of
from logproof.checkers.simulator.run import Run
from logproof.checkers.simulator.story.messages import (
    describe_batches,
    describe_request,
    describe_response,
    fields_of,
    name_partition,
)
from logproof.model import protocol
from logproof.model.client import events as c
from logproof.model.cluster import events as e
from logproof.model.cluster.messages import AnyFetchResponse, DivergingResponse, FetchRequest, FetchResponse
from logproof.model.cluster.storage import WIPED
from logproof.model.events import CONTROLLER, Event
from logproof.model.outside_events import OutsideAppend, OutsideRequest
from logproof.model.quorum import events as q


class Wording(NamedTuple):
    """The field that names the node at which an event happens, its text, and the field that names a sender."""

    node: str
    text: str
    sender: str = ""


WORDINGS: Final[Mapping[type[Event], Wording]] = {
    kind: Wording(*wording)
    for kind, *wording in (
        (e.Produce, "leader", "Produce({partition}, acks={acks}) of one record arrives"),
        (e.AdvanceHighWatermark, "leader", "tries to advance the high watermark of {partition}"),
        (e.Fetch, "follower", "sends a Fetch for {partition}"),
        (e.ServeFetch, "peer", "Fetch({partition}, {message})", "follower"),
        (e.CheckParked, "leader", "responds to the Fetch requests for {partition} that have waited for long"),
        (e.CompleteParkedFetch, "peer", "responds to the waiting Fetch of broker {follower} for {partition}"),
        (e.TakeResponse, "follower", "Fetch response: {partition}: {message}", "peer"),
        (e.LoseFetch, "follower", "its Fetch for {partition}, or the response, is lost"),
        (e.CheckIsr, "leader", "looks for followers of {partition} that lag"),
        (e.ShrinkIsr, "leader", "asks to remove broker {follower} from the ISR of {partition}"),
        (e.ExpandIsr, "leader", "asks to add broker {follower} to the ISR of {partition}"),
        (e.SendAlterPartition, "leader", "sends its AlterPartition for {partition} again"),
        (e.TakeRefusal, "leader", "AlterPartition response: {partition}: INELIGIBLE_REPLICA", "active"),
        (e.ExpireRequests, "broker", "responds to the requests whose time is up"),
        (e.CheckLogs, "broker", "applies retention and compaction"),
        (e.CleanLog, "broker", "applies retention and compaction to {partition}"),
        (e.FailDisk, "broker", "its disk begins to fail"),
        (e.RelayResponse, "broker", "passes the controller's response on to the operator"),
        (e.LoadGroups, "broker", "loads more of __consumer_offsets-{index}"),
        (e.UpdateHighWatermark, "broker", "its coordinator sees that more of __consumer_offsets-{index} is committed"),
        (e.CheckGroups, "broker", "checks the timeouts of the groups in __consumer_offsets-{index}"),
        (e.SendMetadata, "active", "sends the metadata log to broker {broker} again"),
        (e.ReadMetadata, "broker", "more of the metadata log", "active"),
        (e.AlterPartition, "controller", "AlterPartition({partition}, {message})", "leader"),
        (e.Forward, "controller", "forwards a request about topics", "broker"),
        (e.SendHeartbeat, "broker", "sends a BrokerHeartbeat"),
        (e.Heartbeat, "controller", "BrokerHeartbeat", "broker"),
        (e.FindController, "broker", "looks for the active controller"),
        (e.CheckSessions, "controller", "checks the sessions of the brokers"),
        (e.WriteNoOp, "controller", "writes a NoOpRecord"),
        (e.ElectFirstLeaders, "controller", "elects the first leaders"),
        (e.Elect, "active", "elects broker {leader} as the leader of {partition}"),
        (e.ElectUncleanly, "active", "elects broker {leader} uncleanly as the leader of {partition}"),
        (e.Readd, "active", "moves the replica of {partition} away from broker {broker} and back"),
        (e.Fence, "active", "fences broker {broker}"),
        (e.Unfence, "active", "unfences broker {broker}"),
        (e.ShutDown, "active", "asks for a controlled shutdown", "broker"),
        (e.EndShutdown, "broker", "restarts if it leads nothing any more"),
        (e.Restart, "broker", "restarts {loss}"),
        (e.Register, "active", "BrokerRegistration, {loss}", "broker"),
        (e.Repair, "broker", "its disk is repaired"),
        (OutsideRequest, "broker", "from an outside client: {message}"),
        (OutsideAppend, "broker", "appends to {partition}: {message}"),
        (c.Wake, "client", "a timer ends, and it sends what is due"),
        (c.Disconnect, "client", "its connection to broker {broker} breaks"),
        (c.Send, "client", "the application sends {count} to topic {topic}{key}"),
        (c.Poll, "client", "the application polls"),
        (c.KeepBusy, "client", "the application hangs for {duration_ms} ms"),
        (c.SendMemberHeartbeat, "client", "a heartbeat is due"),
        (c.Close, "client", "the application closes its consumer"),
        (c.Reopen, "client", "the application starts again"),
        (c.RestartClient, "client", "restarts after a crash"),
        (c.Vanish, "client", "ends for good"),
        (c.AbortTransaction, "client", "the application aborts its transaction"),
        (c.TakeOver, "client", "starts with the transactional id of another processor"),
        (c.CreateTopic, "client", "asks to create the topic {topic.name}"),
        (c.GrowTopic, "client", "asks for {partitions} partitions of the topic {name}"),
        (c.DeleteTopic, "client", "asks to delete the topic {name}"),
        (c.DeleteOffsets, "client", "asks to delete the offsets of group {group_id}"),
        (c.AlterTopic, "client", "asks for other settings of the topic {topic.name}"),
        (c.MoveReplicas, "client", "asks to reassign {partition} to the brokers {replicas}"),
        (c.DeleteRecords, "client", "asks to delete the records of {partition} before offset {offset}"),
        (q.Poll, "node", "a timer ends"),
        (q.FindLeader, "node", "asks who leads", "asker"),
        (q.SendVote, "node", "sends its Vote request to controller {voter} again"),
        (q.HandleVote, "node", "Vote", "candidate"),
        (q.TakeVote, "node", "Vote response", "voter"),
        (q.LearnEpoch, "node", "hears of epoch {epoch}"),
        (q.LearnLeader, "node", "hears who leads epoch {epoch}"),
        (q.Resign, "node", "resigns"),
        (q.HearResignation, "node", "EndQuorumEpoch(epoch={epoch}) arrives"),
        (q.SendFetch, "node", "sends its Fetch again"),
        (q.HandleFetch, "peer", "Fetch({message})", "node"),
        (q.CompleteParked, "node", "responds to the waiting Fetch of controller {follower}"),
        (q.RefuseFetch, "node", "hears that its Fetch has failed"),
        (q.TakeResponse, "node", "Fetch response", "peer"),
        (q.Append, "node", "appends an entry"),
        (q.Flush, "node", "flushes its log"),
        (q.AddVoter, "node", "AddRaftVoter(controller {voter}) arrives"),
        (q.RemoveVoter, "node", "RemoveRaftVoter(controller {voter}) arrives"),
        (q.TakeSnapshot, "node", "takes a snapshot"),
        (q.Restart, "node", "restarts, without up to {lost} entries that it had not flushed"),
        (q.LoseDisk, "node", "restarts with an empty disk"),
    )
}
OF_REQUESTS: Final = c.HandleRequest, c.ReceiveResponse, c.GiveUp
ROUTINE_APIS: Final = frozenset({"Metadata", "FindCoordinator", "Fetch", "ListOffsets", "Heartbeat", "ShareFetch"})


def describe_event(run: Run, event: Event) -> tuple[str, int | None, int | None]:
    """An event that is about to happen: its text, the node at which it does, and the sender if it is a message."""
    if isinstance(event, OF_REQUESTS):
        exchange = run.deployment.clients[event.client].exchanges.get(event.correlation_id)
        if exchange is None:
            return "", None, None
        if isinstance(event, c.HandleRequest):
            is_given_up = exchange.done is None and getattr(exchange.request, "acks", 1) != 0
            late = ", which it has given up" if is_given_up else ""
            return describe_request(run, exchange.request) + late, event.broker, event.client
        if isinstance(event, c.GiveUp) or exchange.response is None:
            return f"gives up waiting for its {api_of(exchange.request)}", event.client, None
        return describe_response(run, exchange.request, exchange.response), event.client, exchange.broker
    wording = WORDINGS[type(event)]
    values = values_of(run, event)
    return wording.text.format_map(values), values[wording.node], values.get(wording.sender)


def values_of(run: Run, event: Event) -> dict[str, Any]:
    """The fields of an event as they are shown, the active controller, the other end of a fetch, and the message."""
    values: dict[str, Any] = {"active": run.cluster.controllers.newest if run.has_cluster else CONTROLLER}
    values |= {"peer": None, "message": ""} | asdict(event)
    if isinstance(event, e.PartitionEvent | e.AlterPartition) and event.partition in run.cluster.partitions:
        values |= in_flight(run, event)
    elif isinstance(event, q.HandleFetch | q.TakeResponse):
        quorum = run.cluster.controllers.quorum if run.has_cluster else run.quorum  # type: ignore[attr-defined]
        if (fetch := quorum.fetches.get(event.node)) is not None:
            values |= {"peer": fetch.receiver, "message": ", ".join(fields_of(run, fetch.request))}
    elif isinstance(event, OutsideRequest):
        values["message"] = describe_request(run, event.request)
    elif isinstance(event, OutsideAppend):
        values["message"] = describe_batches(event.batch)
    if "partition" in values:
        values["partition"] = name_partition(run, values["partition"])
    if isinstance(event, e.Restart | e.Register):
        losses = {None: "after a clean shutdown", 0: "after it was killed", WIPED: "with an empty disk"}
        values["loss"] = losses.get(event.loss, "after a crash, which may lose what was not flushed")
    elif isinstance(event, e.Produce):
        values["acks"] = "all" if event.acks == protocol.ACKS_ALL else event.acks
    elif isinstance(event, c.Send):
        first = run.deployment.applications.tickets
        values["count"] = f"message {first}" if event.count == 1 else f"messages {first} to {first + event.count - 1}"
        values["key"] = "" if event.key is None else f", with key {event.key}"
    return values


def in_flight(run: Run, event: e.PartitionEvent | e.AlterPartition) -> dict[str, object]:
    """The message between replicas that an event delivers, and the leader at its other end."""
    partition = run.cluster.partitions[event.partition]
    if isinstance(event, e.AlterPartition):
        requested = partition.requests.get(event.leader)
        return (
            {"message": f"isr={sorted(requested[0].isr)}, leader_epoch={requested[0].leader_epoch}"}
            if requested
            else {}
        )
    fetch = partition.fetches.get(asdict(event).get("follower", -1))
    if fetch is None:
        return {}
    request = fetch if isinstance(fetch, FetchRequest) else fetch.request
    peer = next(
        (state.leader for state in reversed(partition.states) if state.leader_epoch == request.leader_epoch), None
    )
    text = f"offset={request.offset}, leader_epoch={request.leader_epoch}, last_fetched_epoch={request.last_epoch}"
    if isinstance(fetch, FetchResponse):
        ends = [batch.header.next_offset for batch in fetch.batches]
        text = f"{f'records up to offset {ends[-1]}' if ends else 'no records'}, high_watermark={fetch.high_watermark}"
    elif isinstance(fetch, DivergingResponse):
        text = f"diverging epoch {fetch.epoch} ends at {fetch.end_offset}"
    elif isinstance(fetch, AnyFetchResponse):
        text = f"OFFSET_OUT_OF_RANGE, log_start_offset={fetch.log_start_offset}"
    return {"peer": peer, "message": text}


def is_routine(run: Run, event: Event) -> bool:
    """Whether an event gets no line if it only follows from another: all but what clients really do and learn."""
    if not isinstance(event, c.HandleRequest | c.ReceiveResponse):
        return True
    exchange = run.deployment.clients[event.client].exchanges.get(event.correlation_id)
    if exchange is None or api_of(exchange.request) not in ROUTINE_APIS:
        return exchange is None
    response = exchange.response if isinstance(event, c.ReceiveResponse) else None
    if isinstance(response, protocol.FetchResponse):
        return not any(part.records for part in response.partitions)
    if isinstance(response, protocol.ShareResponse):
        return not response.acquired
    return not (isinstance(response, protocol.HeartbeatResponse) and response.error)
