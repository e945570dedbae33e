"""The configuration of share groups, and their bugs."""

from dataclasses import dataclass
from typing import Final, Literal

from logproof.model.declarations.bugs import bug
from logproof.model.declarations.settings import between, setting
from logproof.model.log.records.varint import INT32_MAX
from logproof.model.protocol import SHARE_STATE_TOPIC, Topic

__all__ = ["ShareSettings", "ShareSwitches"]


@dataclass(frozen=True, slots=True)
class ShareSwitches:
    """The bugs of share groups. Each has the name of an ablation of `rebalancing.share_group`, which describes it."""

    coordinator_answers_while_loading: bool = bug(
        kafka_guard="CoordinatorRuntime.withActiveContextOrThrow", finding="forgotten-share-state", faithful=False
    )
    memory_kept_on_reelection: bool = bug(finding="returning-share-leader", faithful=True, control_of="share_partition")
    start_offset_in_memory: bool = bug(finding="share-group-start", faithful=True, spare_control_of="share_partition")
    leader_epoch_not_persisted: bool = bug(kafka_guard="ShareCoordinatorShard.readStateAndMaybeUpdateLeaderEpoch")


NO_BUGS: Final = ShareSwitches()


@dataclass(frozen=True, slots=True)
class ShareSettings:
    """What brokers and members agree on."""

    topic: Topic = Topic(SHARE_STATE_TOPIC)  # noqa: RUF009 - it is frozen
    record_lock_duration_ms: int = setting(
        30_000, "group.share.record.lock.duration.ms", usual=(100, 300, 1000), wide=(100, 2000)
    )
    """How long an acquired record is locked for its member."""
    session_timeout_ms: int = setting(
        45_000, "group.share.session.timeout.ms", usual=(200, 1000, 5000), wide=(200, INT32_MAX)
    )
    """A leader forgets a group from which it has had no request for this long."""
    max_poll_records: int = setting(500, "max.poll.records", usual=between(4, 20), wide=(1, 1000))
    processing_ms: int = setting(20, usual=between(10, 50), wide=(10, 60))
    """How long an application needs for the records of a poll."""
    request_timeout_ms: int = setting(30_000, "request.timeout.ms", usual=between(40, 120), wide=(40, 1000))
    metadata_max_age_ms: int = setting(300_000, "metadata.max.age.ms", usual=(100, 300, 1000), wide=(50, 2000))
    switches: ShareSwitches = NO_BUGS
    topics: tuple[str, ...] = ("t",)
    """What all members read."""
    isolation_level: Literal["read_uncommitted", "read_committed"] = setting(
        "read_uncommitted", "share.isolation.level", usual=("read_uncommitted", "read_committed")
    )
