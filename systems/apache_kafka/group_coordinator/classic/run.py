"""Processes join a classic group with any timeouts, protocols and versions. They restart, leave and fall silent.

Left out: a limit on the size of the group; writes that fail; session timeouts that a broker refuses.
"""

from __future__ import annotations

from base64 import b64encode
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final

from logproof.checkers.environment.choices import Choices
from logproof.checkers.reference.harness import Harness
from logproof.model.group.coordinator.encoding.messages import SUBSCRIPTION
from logproof.model.protocol import NO_GENERATION, Error
from logproof.systems.apache_kafka.classes.random_requests import Data, Domain, Kept, RandomRequests, draw_up_to
from logproof.systems.apache_kafka.group_coordinator.classic.checked_group import CheckedGroup
from logproof.systems.apache_kafka.group_coordinator.classic.deadlines import FIRST_DELAY_MS
from logproof.systems.apache_kafka.group_coordinator.consumers import GROUP, TOPIC
from logproof.systems.apache_kafka.group_coordinator.kafka_coordinator import KafkaCoordinator
from logproof.systems.apache_kafka.group_coordinator.mirrored_group import TOPIC_IDS

STEPS: Final = 50
PROCESSES_MAX: Final = 4
INSTANCES: Final = "i0", "i1", "i2"
PROTOCOLS: Final = "range", "sticky", "roundrobin"
REBALANCE_MS_MIN: Final = 500
"""A group of absent static members starts this timer again and again, so a shorter one takes long."""
SESSION_MS_MIN: Final = 6_000
SESSION_MS_MAX: Final = 1_800_000
STATIC_SINCE: Final = {"JoinGroup": 5, "SyncGroup": 3, "Heartbeat": 3, "OffsetCommit": 7}
"""The first version of each API with an instance id."""


def draw_terms(choices: Choices) -> Data:
    """The fields of a JoinGroup that come from the settings and the subscription of a consumer."""
    names: Sequence[str] = PROTOCOLS[:1]
    if choices.happens("it has several protocols", once_in=3):
        first = choices.choose(len(PROTOCOLS), "first protocol")
        names = (PROTOCOLS[first:] + PROTOCOLS[:first])[: choices.between(1, len(PROTOCOLS), "protocols")]
    subscription = SUBSCRIPTION.encode({"topics": [TOPIC, *choices.subset("uv", "it subscribes to")]})
    return {
        "sessionTimeoutMs": Kept(min(SESSION_MS_MIN + 100 * draw_up_to(choices, 18_000, "session"), SESSION_MS_MAX)),
        "rebalanceTimeoutMs": Kept(REBALANCE_MS_MIN + 100 * draw_up_to(choices, 18_000, "rebalance timeout")),
        "protocols": Kept([{"name": name, "metadata": b64encode(subscription).decode()} for name in names]),
    }


@dataclass(slots=True, eq=False)
class Process:
    """What a consumer has been told."""

    instance: str | None
    terms: Data
    member: str = ""
    generation: int = NO_GENERATION
    next_api: str = "JoinGroup"
    """Empty while it waits for a response."""
    led_members: list[str] = field(default_factory=list)

    def receive(self, api: str, response: Data) -> None:
        error = response.get("errorCode")
        if api not in STATIC_SINCE or api == "OffsetCommit":
            return
        self.next_api = "JoinGroup" if error else "Heartbeat"
        if error in {Error.UNKNOWN_MEMBER_ID, Error.FENCED_INSTANCE_ID}:
            self.member = ""
        elif api == "JoinGroup" and error in {Error.NONE, Error.MEMBER_ID_REQUIRED}:
            self.member = response["memberId"]
            self.generation = response["generationId"]
            self.led_members = [member["memberId"] for member in response["members"]]
            self.next_api = "JoinGroup" if error else "SyncGroup"


class ClassicRun:
    """One run."""

    def __init__(self, harness: Harness, coordinator: KafkaCoordinator) -> None:
        self.choices = harness.choices
        self.group = CheckedGroup(coordinator, harness.log_step)
        domains: dict[str, Domain] = {
            "memberId": lambda: self.choices.pick([*self.group.names, "", "unknown"], "member id"),
            "groupInstanceId": INSTANCES,
            "protocolName": PROTOCOLS,
            "protocolType": ("consumer", "connect"),
        }
        self.requests = RandomRequests(coordinator.build, self.choices, domains)
        self.processes = [self.draw_process() for _ in range(self.choices.between(1, PROCESSES_MAX, "processes"))]

    def draw_process(self) -> Process:
        instance = self.choices.pick(INSTANCES, "instance") if self.choices.flag("the process is static") else None
        return Process(instance, draw_terms(self.choices))

    def run(self) -> None:
        weights = {self.go_on: 10, self.rebalance: 4, self.wait: 7, self.restart: 5, self.join_again: 3, self.leave: 2}
        weights |= {self.send_any: 4, self.fail_over: 1}
        for _ in range(STEPS):
            self.choices.pick_by_weight(weights, "event of the classic group")()
        self.group.wait(3 * SESSION_MS_MAX)

    def pick_process(self) -> Process:
        return self.choices.pick(self.processes, "process")

    def send(self, process: Process, api: str, odd_once_in: int = 12) -> None:
        template: Data = {"groupId": Kept(GROUP), "memberId": process.member, "groupInstanceId": process.instance}
        template |= dict.fromkeys(("generationId", "generationIdOrMemberEpoch"), process.generation)
        if api == "JoinGroup":
            template |= process.terms | {"protocolType": Kept("consumer"), "groupInstanceId": Kept(process.instance)}
            template["memberId"] = Kept(process.member)
        elif api == "SyncGroup":
            assignments = [{"memberId": member, "assignment": self.draw_assignment()} for member in process.led_members]
            template |= {
                "protocolType": "consumer",
                "protocolName": self.group.group.protocol,
                "assignments": assignments,
            }
        elif api == "OffsetCommit":
            offset = {"partitionIndex": 0, "committedOffset": 0, "committedLeaderEpoch": 0, "committedMetadata": ""}
            template["topics"] = Kept([{"name": TOPIC, "topicId": TOPIC_IDS[TOPIC], "partitions": [offset]}])
        version = self.requests.draw_version(api, first=0 if process.instance is None else STATIC_SINCE[api])
        if api == "OffsetCommit":
            version = min(version, 9)  # later responses do not name their topics
        request = self.requests.draw(api, template, version, odd_once_in)
        if api in {"JoinGroup", "SyncGroup"}:
            process.next_api = ""
        self.group.send(request, process.receive)

    def draw_assignment(self) -> str:
        return b64encode(self.choices.some_bytes(2, "assignment")).decode()

    def go_on(self) -> None:
        process = self.pick_process()
        if process.next_api:
            self.send(process, process.next_api)

    def rebalance(self) -> None:
        """Some processes follow the protocol for a few rounds, and the others are silent."""
        active = [one for one in self.processes if not self.choices.happens("a process is silent", once_in=6)]
        for _ in range(self.choices.between(2, 5, "rounds of the protocol")):
            for process in active:
                if process.next_api:
                    self.send(process, process.next_api, odd_once_in=0)
            if not any(process.next_api for process in active):
                self.group.wait(FIRST_DELAY_MS)

    def wait(self) -> None:
        """Time stops anywhere, or just before or at the end of a timer. Some members go on with their heartbeats."""
        deadlines = self.group.deadlines
        ms = draw_up_to(self.choices, SESSION_MS_MAX, "waited ms")
        if (coming := deadlines.coming()) and not self.choices.happens("any time passes", once_in=3):
            end_ms = self.choices.pick(coming[:4], "deadline") - self.choices.choose(2, "ms before the deadline")
            ms = end_ms - deadlines.now_ms
        self.group.wait(ms)
        for process in self.processes:
            if process.member and self.choices.flag("a heartbeat follows"):
                self.send(process, "Heartbeat", odd_once_in=0)

    def restart(self) -> None:
        """A new process has the instance id of an old one, which may go on as a zombie."""
        old = self.pick_process()
        terms = draw_terms(self.choices) if self.choices.flag("it has new settings") else old.terms
        new = Process(old.instance, terms)
        self.processes[self.processes.index(old)] = new
        self.send(new, "JoinGroup")
        if old.member and self.choices.happens("the old process goes on", once_in=3):
            self.send(old, self.choices.pick(list(STATIC_SINCE), "request of the zombie"))

    def join_again(self) -> None:
        process = self.pick_process()
        if self.choices.flag("it has new settings"):
            process.terms = draw_terms(self.choices)
        self.send(process, "JoinGroup")

    def send_any(self) -> None:
        self.send(self.pick_process(), self.choices.pick(list(STATIC_SINCE), "any request"), odd_once_in=2)

    def leave(self) -> None:
        """An operator may remove several members, and names a static one by its instance id alone."""
        members = []
        for _ in range(self.choices.pick((1, 1, 2), "leaving members")):
            process = self.pick_process()
            is_by_instance = process.instance is not None and self.choices.flag("only the instance is named")
            members.append({"memberId": "" if is_by_instance else process.member, "groupInstanceId": process.instance})
        request = self.requests.draw("LeaveGroup", {"groupId": Kept(GROUP), "members": members})
        self.group.send(request, self.processes[0].receive)

    def fail_over(self) -> None:
        self.group.fail_over()
        for process in self.processes:
            process.next_api = process.next_api or "JoinGroup"
