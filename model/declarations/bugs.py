"""Declares an injected bug once: a field of a class of switches, with all that the checkers and tests know of it.

    unfenced_commit: bool = bug(kafka_guard="ClassicGroup.validateOffsetCommit", violates="zombie_write")

The field's docstring describes the bug, and the model reads the field at the guard that the bug disables. Each bug says
whether Apache Kafka 4.4.0 has that guard. For a guard that Kafka has in part, it declares both what is there and what
is lacking.
"""

from dataclasses import field, fields
from typing import Literal, TypedDict, Unpack

Profile = Literal["cluster", "replication", "groups", "transactions", "share_groups", "controllers"]
"""A way in which the simulator draws random runs."""


class Facts(TypedDict, total=False):
    """Which runs show a bug, what catches it, and what does not.

    Tests demand that the main specs, the contracts and the checker of histories each catch a bug of their areas alone,
    unless it has a reason here. `misses` has the reasons that several bugs share.
    """

    kafka_guard: str
    """The class and the method of Kafka that has the guard, or that gives the same protection in another way."""
    finding: str
    """Kafka lacks the guard, and this finding shows the harm."""
    kafka_lacks: str
    """Kafka lacks the guard, and no finding has a page on that. This says what is known."""
    faithful: bool | Literal["classic"]
    """For a guard that Kafka lacks: whether a cluster with this bug decides as Kafka does, or only in a classic group.
    Then a user's scenario has it. False if it removes more than Kafka lacks, is a mistake of an application, or reaches
    no cluster."""
    leads_to: str
    """For a faithful rule: the steps and properties that it is known to violate, besides `refused_step` and `violates`.
    Without the rule, the events of a run seldom fit as far as these."""
    affects_logs: bool
    """For a faithful rule that only scenarios have: it can make a step of a log or of its replication wrong."""
    only_routes: bool
    """For a faithful rule: it only chooses the broker that gets a request. Events name brokers, so replays need it."""
    idle_until_fail_over_of: str
    """For a faithful rule: it changes no decision before a second coordinator has loaded this topic."""
    breaks: str
    """The clause of which it is the control, if it has no saved run. `verify` searches seeds for such a violation."""
    control_of: str
    """The followed specs that must refuse a step of its saved run. That shows that they can refuse a step at all."""
    spare_control_of: str
    """The followed specs for which it stands in, if a legal change has hidden their control."""
    further_control_of: str
    """The followed specs that must also refuse a step of its run, for another clause than that of their control."""
    in_old_runs: bool
    """The model always behaved so before it had this switch. A saved run that does not name the switch has it on."""
    profile: Profile
    """The profile that shows the bug soonest, if that is not the profile of the bug's part."""
    fuzzer: str
    """No client of the simulated cluster sends the request that it needs, so only this fuzzer looks for it."""
    transaction_version: int
    """The only version of transactions that can have the bug."""
    is_harmless: bool
    """It only causes a delay which the specs allow. No run fails, so none is saved."""
    needs_another_bug: bool
    """It shows only after another bug, at which a run ends. So it has no saved run."""
    refused_step: str | None
    """The action of `whole_replication` that refuses the saved run, or None if none does."""
    violates: str
    """A part of the name of the property that its run must violate, whether that is saved or searched."""
    without_harm: str
    """Why the saved run ends at a step that a spec refuses, and no run is known that breaks another check."""
    scripts: str
    """The guarantee whose scripts for brokers show the bug, and after a space the violated one, if that is another."""
    missed_by_scripts: str
    """What a script would need, if clients could see the bug with the faults of `--start`."""
    invisible_to_scripts: str
    """Why clients can't see the bug with those faults. A bug of brokers has one of these three facts about scripts."""
    missed_by_seeds: str
    """What the bug needs, if no fuzzer was seen to get there. Then a written scenario gives its saved run."""
    missed_by_specs: str
    """Why no main spec refuses a step."""
    missed_by_contracts: str
    """Why the contracts accept the traces."""
    missed_by_histories: str
    """What a client sees of the bug, if `check` finds no anomaly in that."""


def bug(**facts: Unpack[Facts]) -> bool:
    """Declare a field of a class of switches. It is False unless the bug is injected."""
    return field(default=False, metadata={Facts: facts})


def declared_bugs(switches: type) -> dict[str, Facts]:
    """The bugs of a class of switches, by their names."""
    return {one.name: one.metadata.get(Facts, {}) for one in fields(switches)}
