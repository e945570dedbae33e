"""The harmful rules of Apache Kafka's controller, as bugs that can be added to the reference controller.

With all of them, the reference decides as Apache Kafka 4.4.0 does. Each has an ablation of the same name in
`specs.replication.findings.administration`, and a page in docs/findings.
"""

from dataclasses import dataclass, field

from logproof.model.declarations import misses
from logproof.model.declarations.bugs import bug

__all__ = ["ControllerFault", "ControllerSwitches"]


@dataclass(frozen=True, slots=True)
class ControllerSwitches:
    """The bugs that are present. By default, there are none."""

    removed_replica_stays_in_elr: bool = bug(
        finding="removed-replica", faithful=True, missed_by_specs=misses.CONTROLLER_ALONE
    )
    """A replica that a reassignment removes is still an eligible leader, although it deletes its log."""
    min_isr_change_keeps_partition_epoch: bool = bug(
        finding="raised-min-isr", faithful=True, missed_by_specs=misses.CONTROLLER_ALONE
    )
    """A leader that has not read a new min.insync.replicas can still shrink its ISR."""
    min_isr_change_clears_elr: bool = bug(finding="cleared-elr", faithful=True)
    """A change of min.insync.replicas empties the ELR, even if the partition has no other candidate for leader."""
    reassignment_keeps_old_lists: bool = bug(
        finding="second-reassignment", faithful=True, leads_to="replicas_move_when_in_sync"
    )
    """A second reassignment that adds no replica, or removes none, keeps that list of the first one."""
    min_isr_of_first_partition: bool = bug(finding="first-partition-size", faithful=True)
    """The controller limits min.insync.replicas by the size of partition 0, for all partitions of the topic."""
    elr_kept_when_disabled: bool = bug(finding="disabled-elr", faithful=True, missed_by_specs=misses.CONTROLLER_ALONE)
    """The ELR stays when its feature is switched off. It is no longer kept up to date, but is used for elections."""
    last_known_leader_is_elected: bool = bug(
        finding="last-known-leader", faithful=True, leads_to="controller_unfence isr_has_what_leaders_expose"
    )
    """If the ISR and the ELR are empty, the last leader is elected, although unclean elections are off.

    If that leader is no replica any more, the controller throws.
    """
    elr_index_is_stale: bool = bug(finding="stale-elr-index", faithful=True)
    """Replicas that a change of min.insync.replicas takes out of the ELR stay in the index of the ELRs."""
    directory_index_is_stale: bool = bug(finding="stale-directory-index", faithful=True)
    """A deleted partition whose ISR was empty stays in the index of the log directories."""


NO_CONTROLLER_BUGS = ControllerSwitches()


class ControllerFault(Exception):
    """The controller can't decide. Only bugs cause this. Apache Kafka throws an exception in the same place."""


@dataclass(slots=True)
class StaleIndexes:
    """The entries that bugs leave in a controller's indexes. Each is a broker and a partition.

    The indexes are in memory, so a controller that loads a snapshot has no such entries.
    """

    elrs: list[tuple[int, int]] = field(default_factory=list)
    directories: list[tuple[int, int]] = field(default_factory=list)
