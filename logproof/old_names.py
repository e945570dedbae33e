"""The names of earlier releases, so that programs written for them keep working. Nothing else knows an old name.

Release e05c63f had the top-level packages `checkers`, `model`, `reports`, `specs` and `systems`. They can still be
imported, unless the user has a package of that name. Each old module hands out the very objects of today's modules.
`import logproof` installs the finder, and so does `logproof_old_names.pth` for programs that never import logproof.

Release 5e26a40 had the command line, the API and the pytest plugin in `logproof.reports`. These names import today's
modules themselves.

Every part of logproof may import this module, so it imports them only when an old name is used.

Left out: the inner parts of the engines, as far as they have been renamed or removed.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from functools import cache, partial, wraps
from importlib import import_module
from importlib.machinery import ModuleSpec, SourceFileLoader
from importlib.util import find_spec
from operator import attrgetter
from pathlib import Path
from types import CodeType, ModuleType
from typing import TYPE_CHECKING, Any, Final, TypeVar

if TYPE_CHECKING:
    import ast

    from logproof.specs.language import BagOf, Record

Class = TypeVar("Class", bound=type)
Message = TypeVar("Message", bound="Record")

PACKAGES: Final = ("checkers", "model", "reports", "specs", "systems")
MODULES: Final[Mapping[str, str]] = {
    "checkers.counterexample": "counterexample.file_format",
    "checkers.explore.outcome": "explore.options",
    "checkers.history.format": "history.detect",
    "checkers.history.history": "history.history history.builder",
    "checkers.history.json_lines": "history.formats.json_lines",
    "checkers.history.recording": "history.formats.json_lines_writer",
    "checkers.replay": "counterexample.replay",
    "checkers.subjects": "load_spec",
    "model.group.assignment": "group.assignors.assignment",
    "model.group.assignors": "group.assignors.catalogue",
    "model.group.claims": "group.assignors.ownership",
    "model.group.hash_order": "group.assignors.java_hash_order",
    "model.group.movements": "group.assignors.movements",
    "model.group.racks": "group.assignors.racks",
    "model.group.range": "group.assignors.range",
    "model.group.round_robin": "group.assignors.round_robin",
    "model.group.sticky": "group.assignors.sticky",
    "model.group.sticky_equal": "group.assignors.sticky_constrained",
    "model.group.sticky_general": "group.assignors.sticky_general",
    "model.group.uniform": "group.assignors.uniform",
    "model.group.uniform_mixed": "group.assignors.uniform_heterogeneous",
    "model.log.batch": "log.records.batch",
    "model.log.binary_search": "log.indexes.binary_search",
    "model.log.checkpoints": "log.disk.checkpoints",
    "model.log.cleaned_transactions": "log.compaction.transactions",
    "model.log.cleaner": "log.compaction.cleaner",
    "model.log.compaction": "log.compaction.retention_rules",
    "model.log.compression": "log.records.compression",
    "model.log.control": "log.records.control",
    "model.log.corruption": "log.records.corruption",
    "model.log.disk": "log.disk.disk",
    "model.log.epochs": "log.leader_epochs",
    "model.log.file_disk": "log.disk.file_disk",
    "model.log.file_names": "log.disk.file_names",
    "model.log.header": "log.records.header",
    "model.log.index_checks": "log.recovery.index_checks",
    "model.log.index_file": "log.indexes.index_file",
    "model.log.leftovers": "log.recovery.interrupted_operations",
    "model.log.offset_index": "log.indexes.offset_index",
    "model.log.offset_map": "log.compaction.offset_map",
    "model.log.producer_snapshot": "log.producers.snapshot",
    "model.log.producer_state": "log.producers.state",
    "model.log.record": "log.records.record",
    "model.log.recovery": "log.recovery.recovery log.recovery.segment_scan",
    "model.log.time_index": "log.indexes.time_index",
    "model.log.transaction_index": "log.indexes.transaction_index",
    "model.log.varint": "log.records.varint",
    "model.replica_placement": "controller.replica_placement",
    "model.theory.hashing": "theory.consistent_hashing",
    "reports.drawing": "counterexample",
    "specs.bounds": "language.constants",
    "specs.compaction": "compaction.protocol",
    "specs.compaction_ablations": "compaction.ablations",
    "specs.compaction_properties": "compaction.properties",
    "specs.compaction_state": "compaction.state",
    "specs.compaction_transactions": "compaction_transactions.protocol",
    "specs.compaction_transactions_ablations": "compaction_transactions.ablations",
    "specs.compaction_transactions_properties": "compaction_transactions.properties",
    "specs.compaction_transactions_state": "compaction_transactions.state",
    "specs.cooperative_rebalance": "cooperative_rebalance.protocol",
    "specs.cooperative_rebalance_induction": "cooperative_rebalance.inductive_invariant",
    "specs.drawn": "language.rendering",
    "specs.instance": "language.instance",
    "specs.offsets": "committed_offsets.protocol",
    "specs.offsets_ablations": "committed_offsets.ablations",
    "specs.offsets_induction": "committed_offsets.inductive_invariant",
    "specs.offsets_properties": "committed_offsets.properties",
    "specs.offsets_state": "committed_offsets.state",
    "specs.packing": "language.encoding",
    "specs.replication": "replication.protocol",
    "specs.replication_ablations": "replication.ablations",
    "specs.replication_first_try": "replication.kip_320_first_design",
    "specs.replication_history": "replication.history_variables",
    "specs.replication_induction": "replication.inductive_invariant",
    "specs.replication_messages": "kraft_replication.protocol kraft_replication.ablations",
    "specs.replication_messages_controller": "kraft_replication.controller kraft_replication.ablations",
    "specs.replication_messages_properties": "kraft_replication.properties",
    "specs.replication_messages_state": "kraft_replication.state",
    "specs.replication_properties": "replication.properties",
    "specs.replication_state": "replication.state",
    "specs.sequential.offsets": "sequential.committed_offset",
    "specs.shape": "language.schema",
    "specs.truncation": "replication.truncation",
    "systems.apache_kafka": "brokers.apache_kafka",
    "systems.cluster": "brokers.existing_cluster",
    "systems.kafka_client": "kafka_client.client",
    "systems.kafka_install": "brokers.kafka_install",
    "systems.kafka_library": "kafka_client.library",
    "systems.kafka_settings": "kafka_client.settings",
    "systems.mock": "brokers.mock",
    "systems.operations": "workload.operations",
    "systems.outcomes": "kafka_client.errors",
    "systems.own_system": "custom_system",
    "systems.plan": "workload.schedule",
    "systems.proxy": "faults.proxy",
    "systems.recording_run": "workload.record",
    "systems.service": "faults.process",
    "systems.tansu": "brokers.tansu",
    "systems.worker": "workload.worker",
    "systems.workload": "workload.settings",
}
"""Where the contents of a module are now, within the same package. All other modules have kept their place."""
MOVED: Final[Mapping[str, str]] = {
    "checkers.counterexample.state_changes": "checkers.state_changes",
    "checkers.explore.symmetry.renaming": "checkers.explore.compiler.renaming",
    "checkers.history.anomalies.settings": "checkers.history.settings",
    "checkers.history.columns": "checkers.history.builder",
    "checkers.history.findings.severity": "checkers.history.severity",
    "checkers.history.formats.detect": "checkers.history.detect",
    "checkers.history.stated_rules": "checkers.evidence.history_rules",
    "checkers.refinement.steps": "checkers.counterexample.refinement",
    "reports.api": "api",
    "reports.cli.history_verdict": "reports.history_verdict",
    "reports.cli": "cli",
    "reports.testing": "testing",
    "specs.finding": "specs.findings",
}
"""Modules and packages that have moved within `logproof`. The first entry that fits counts."""
PROPERTIES: Final[Mapping[str, str]] = {
    "acknowledged_is_final": "acknowledged_records_are_final",
    "assigned_is_free": "assigned_partitions_are_free",
    "committed_is_final": "committed_records_are_final",
    "committed_once": "no_record_committed_twice",
    "dense": "log_has_no_gaps",
    "exposed_is_acknowledged": "exposed_records_are_acknowledged",
    "given_up_first": "no_handover_while_owned",
    "log_matching": "replicas_agree_below_high_watermark",
    "one_leader_an_epoch": "one_leader_per_epoch",
}
STILL_LISTED: Final = ("log_matching",)
"""The old names of properties that `logproof list --json` has beside the new ones."""
NAMES: Final[Mapping[str, str]] = {
    "specs.replication.properties": "log_matching=replicas_agree_below_high_watermark",
    "checkers.counterexample": "Taken=RecordedStep of_json=from_json of_violation=from_violation",
    "checkers.replay": "replay_run=replay_violation",
    "checkers.verdict": "Moment=TraceStep Run=Trace",
    "model.client.partitioner": "turn_is_over=should_switch_partition",
    "model.group.hash_order": "as_coordinator_keeps_it=in_coordinator_order copied_order=hash_order_of_copy",
    "model.log.batch": "check=check_batch with_position=set_offset_and_epoch",
    "model.log.binary_search": "last_at_most=find_last_at_most",
    "model.log.cleaner": "Cleaned=CleaningResult fits=fit_one_segment group=group_segments",
    "model.log.compaction": "Round=CleaningRound encoded=encode_cleaned",
    "model.log.disk": "entry_of=split_entry parts_of=split_path",
    "model.log.file_names": (
        "files=log_files parse=parse_file_name topic_partition=parse_topic_partition within=join_path"
    ),
    "model.log.leftovers": "sweep=finish_interrupted_operations",
    "model.log.log_directory": "MARK=CLEAN_SHUTDOWN_MARKER",
    "model.log.producer_state": "end_of_transaction=decode_end_of_transaction",
    "model.log.reading": "aborted_between=find_aborted_transactions",
    "model.log.record": "Base=RecordBase",
    "model.log.recovery": "Loaded=LoadedLog",
    "model.log.retention": "deletable=count_deletable_segments",
    "model.log.validation": "check_follow=check_leader_batches check_new=check_producer_batch split=split_batches",
    "model.replica_placement": "placed_in_rounds=place_in_rounds placed_over_racks=place_over_racks",
    "model.theory.hash_balance": (
        "by_bounded_ring=bounded_ring_owners by_jump=jump_owners by_rendezvous=rendezvous_owners by_ring=ring_owners"
    ),
    "model.theory.hashing": "bounded_loads=assign_with_bounded_loads leaps=jumps next_leap=next_jump",
    "specs.compaction": "EVERY=FAIR_ACTIONS cut=truncate_with_checkpoint may_go=is_removable",
    "specs.compaction_transactions": (
        "is_bare=is_marker_without_data marker_may_go=is_marker_removable may_go=is_removable"
    ),
    "specs.cooperative_rebalance": "claimed_by_another=is_claimed_by_another",
    "specs.cooperative_rebalance_induction": (
        "decided_is_free=decided_partitions_are_free joined_await_no_assignment=joined_members_await_no_assignment "
        "undecided_is_unassigned=undecided_partitions_are_unassigned"
    ),
    "specs.language": "Fair=Fairness",
    "specs.offsets_induction": (
        "leave_is_committed=permitted_records_are_committed leave_is_for_one=permission_is_exclusive "
        "processed_is_committed=processed_records_are_committed"
    ),
    "specs.replication_history": "forgotten=exposure_is_forgotten",
    "specs.replication_messages_state": "start_anew=reset_broker",
    "specs.replication_state": "obey=apply_leader_and_isr",
    "systems.catalogue": "Known=SystemEntry known=find_system",
    "systems.kafka_client": "value_of=decode_value",
    "systems.outcomes": "outcome=outcome_of_error",
    "systems.service": "need_free_port=require_free_port",
    "systems.system": "Sent=SendResult key_of=format_key topic_partition=parse_key",
}
"""For an old module, what was renamed in it besides properties, as old=new."""
MEMBERS: Final[Mapping[str, str]] = {
    "checkers.verdict:Violated": "run=trace",
    "model.log.local_log:LocalLog": "cleaned_segment=create_cleaned_segment",
    "model.log.partition_log:PartitionLog": "cleaned_segment=create_cleaned_segment",
    "model.log.records.corruption:CorruptBatch": "moved=relocate",
    "model.log.recovery.recovery:Repairs": "cut_for=cut_reason rebuilt=rebuilt_indexes swept=removed_files",
    "specs.language.spec:Spec": "needs=vacuous_if_zero",
    "systems.faults.process:Service": "last_words=log.tail running=is_running",
    "systems.kafka_client.client:KafkaClient": "committed=committed_offsets",
    "systems.system:Client": "committed=committed_offsets",
}
"""The renamed members of today's classes. A class gets them once a program has imported an old module."""
SPEC_ARGUMENTS: Final = (
    "bounds", "invariants", "step_properties", "reachable", "liveness", "refines", "ablations", "variants", "needs",
    "columns",
)  # fmt: skip
"""The arguments of `Spec` after `actions`, in their old order."""


def pairs(text: str) -> dict[str, str]:
    """The new name for each old one in an entry of a table."""
    return dict(pair.split("=") for pair in text.split())


# ------------------------------------------------------------------------------------------------------------- modules


class OldModule(ModuleType):
    """A module of an earlier release. It has no contents of its own."""

    def __getattr__(self, name: str) -> object:
        """What has this name now. Raises AttributeError."""
        modules = [import_module(place) for place in places_of(self.__name__)]
        add_old_members()
        renamed = {**PROPERTIES, **pairs(NAMES.get(self.__name__, ""))}
        if self.__name__ == "specs.language" and name in BAG_OPERATORS:
            declare_bag_operators()
            return BAG_OPERATORS[name]
        if name == "__all__":
            names = {name for module in modules for name in getattr(module, "__all__", vars(module)) if name[0] != "_"}
            return sorted(names | {old for old, new in renamed.items() if new in names})
        for module in modules if not name.startswith("__") else ():
            found = vars(module).get(
                renamed.get(name, name), vars(module).get(name, self) if name in PROPERTIES else self
            )
            if found is not self and not (isinstance(found, ModuleType) and found.__name__.startswith("logproof.")):
                return found
        raise AttributeError(f"module {self.__name__!r} has no attribute {name!r}; see {modules[0].__name__}")


def places_of(name: str) -> list[str]:
    """The modules that have the contents of an old one."""
    if name in MODULES:
        return [f"logproof.{name.partition('.')[0]}.{place}" for place in MODULES[name].split()]
    return [moved_to(f"logproof.{name}") or f"logproof.{name}"]


def moved_to(name: str) -> str | None:
    """Today's name of a module of `logproof` that has moved."""
    if not name.startswith("logproof."):  # every import of a program is asked about
        return None
    for old, new in MOVED.items():
        if f"{name}.".startswith(f"logproof.{old}."):
            return name.replace(old, new, 1)
    return None


class MovedModule:
    """Loads a module that has moved: the old name gets the module of today."""

    def __init__(self, today: ModuleSpec) -> None:
        self.today = today

    def create_module(self, _spec: ModuleSpec) -> None:
        """Any module will do, since it is replaced."""

    def exec_module(self, module: ModuleType) -> None:
        """Put today's module in the place of the old one."""
        sys.modules[module.__name__] = import_module(self.today.name)

    def get_code(self, _name: str) -> CodeType | None:
        """What `python -m` runs."""
        return SourceFileLoader(self.today.name, str(self.today.origin)).get_code(self.today.name)


class Finder:
    """Finds and loads old modules. It comes first, because the folders of a checkout have the same names."""

    @classmethod
    def find_spec(
        cls, name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """An old module, unless it is the user's."""
        if (new := moved_to(name)) is not None and (today := find_spec(new)) is not None:
            is_package = today.submodule_search_locations is not None
            return ModuleSpec(name, MovedModule(today), origin=today.origin, is_package=is_package)  # type: ignore[arg-type]
        package = name.partition(".")[0]
        if package not in PACKAGES:
            return None
        top = sys.modules.get(package)
        if name != package and not isinstance(top, OldModule) and getattr(top, "__file__", None) is not None:
            return None
        others = (finder for finder in sys.meta_path if getattr(finder, "__name__", "") not in (cls.__name__, STARTER))
        found = next(filter(None, (finder.find_spec(name, path, target) for finder in others)), None)
        if (found is not None and is_of_the_user(found)) or not exists(places_of(name)[0]):
            return None
        spec = ModuleSpec(name, cls)  # type: ignore[arg-type]
        folders = (Path(entry, name) for entry in (sys.path if name == package else ()))  # a checkout may hide them
        spec.submodule_search_locations = [
            str(one) for one in folders if one.is_dir() and not any(one.glob("__init__.py"))
        ]
        return spec

    @staticmethod
    def create_module(spec: ModuleSpec) -> ModuleType:
        """The module that stands for an old one."""
        return OldModule(spec.name)

    @staticmethod
    def exec_module(module: ModuleType) -> None:
        """There is nothing to run."""


STARTER: Final = "LogproofOldNames"
"""The finder in `logproof_old_names.pth`, which only hands over to `Finder`."""


def is_of_the_user(found: ModuleSpec) -> bool:
    """Whether a module is anything but a folder of a checkout of logproof.

    A folder without `__init__.py` is the user's. Old modules that it lacks are found below it, as they always were.
    """
    if found.origin is None or not found.submodule_search_locations:
        return True
    return not Path(found.origin).parents[1].joinpath("logproof", "old_names.py").exists()


def exists(module: str) -> bool:
    try:
        return find_spec(module) is not None
    except ModuleNotFoundError:
        return False


def install() -> None:
    if Finder not in sys.meta_path:
        sys.meta_path.insert(0, Finder)


def forget_modules() -> None:
    """Let the old modules be looked for again, because the path has changed and may now have the user's packages."""
    for name in [name for name, module in sys.modules.items() if isinstance(module, OldModule)]:
        del sys.modules[name]


def add_old_members() -> None:
    """Give the classes that are loaded so far their old members, and `Ablation` its old defaults."""
    if (constants := sys.modules.get("logproof.specs.language.constants")) and hasattr(constants, "Ablation"):
        constants.Ablation.__init__.__defaults__ = (), ("", 0)
    for place, text in MEMBERS.items():
        module, _, name = place.partition(":")
        owner = getattr(sys.modules.get(f"logproof.{module}"), name, None)
        for old, new in pairs(text).items() if owner is not None else ():
            if old not in vars(owner):
                setattr(owner, old, OldMember(new))


class OldMember:
    """Another name for a member of a class. Objects and subclasses can still have their own of that name."""

    def __init__(self, new: str) -> None:
        self.new = new

    def __get__(self, instance: object, owner: type) -> object:
        return getattr(owner, self.new, self) if instance is None else attrgetter(self.new)(instance)


def find_renamed(module: str, name: str) -> Any:
    """What a module of today has in place of an old name, for its `__getattr__`. Raises AttributeError."""
    renamed = pairs(NAMES[module.removeprefix("logproof.")])
    if name not in renamed:
        raise AttributeError(f"module {module!r} has no attribute {name!r}")
    return getattr(sys.modules[module], renamed[name])


# ---------------------------------------------------------------------------------------------- properties and clients


def current_property(name: str, known: Collection[str]) -> str:
    """The name that a property has now, among those of a spec."""
    return PROPERTIES[name] if name not in known and PROPERTIES.get(name) in known else name


def current_header(header: Mapping[str, Any], known: Collection[str]) -> dict[str, Any]:
    """The header of a checkpoint of version 1 with today's names. `known` has the properties of the spec."""
    properties = [current_property(name, known) for name in header["properties"]]
    return {"ablations": header.get("switched_off"), **header, "properties": properties}


def has_earlier_state(header: Mapping[str, Any], spec: str, known: Collection[str]) -> bool:
    """Whether a checkpoint of version 1 is of a built-in spec whose state has got more fields since its release."""
    has_changed = spec == "transactions" or (spec == "replication_messages" and "switched_off" in header)
    return has_changed and set() < set(header["properties"]) <= set(known)


def find_old_method(client: object, name: str) -> Any:
    """The method that a user's client has under the old name of `name`, unless it has one under the new name too."""
    for old, new in pairs(MEMBERS["systems.system:Client"]).items():
        if new == name and has_own_method(client, old) and not has_own_method(client, new):
            return getattr(client, old)
    return None


def has_own_method(client: object, name: str) -> bool:
    """Whether a client has a method that it has not inherited or borrowed from logproof."""
    method = getattr(client, name, None)
    return callable(method) and not str(getattr(method, "__module__", "")).startswith("logproof.")


# --------------------------------------------------------------------------------------------------------------- specs


def with_old_arguments(spec_class: Class) -> Class:
    """Let `Spec` take `bounds`, `ablations` and `needs`, by name or at their old positions."""
    initialize = vars(spec_class)["__init__"]

    @wraps(initialize)
    def initialize_with_old_arguments(self: object, *arguments: Any, **named: Any) -> None:
        later = arguments[5:]
        if is_old_order(later, named):
            arguments = arguments[:5]
            named = dict(**dict(zip(SPEC_ARGUMENTS, later, strict=False)), **named)
        if "needs" in named:
            named["vacuous_if_zero"] = named.pop("needs")
        if "bounds" in named or "ablations" in named:
            named["declared"] = (*named.get("declared", ()), *named.pop("bounds", ()), *named.pop("ablations", ()))
        initialize(self, *arguments, **named)

    spec_class.__init__ = initialize_with_old_arguments  # type: ignore[misc]
    return spec_class


def is_old_order(later: Sequence[Any], named: Mapping[str, object]) -> bool:
    """Whether the positional arguments after `actions` begin with the bounds. The first that is not empty tells."""
    for name, value in zip(SPEC_ARGUMENTS, later, strict=False):
        if value:
            return name in arguments_that_fit(value[0] if isinstance(value, Sequence) else None)
    return bool(later) and named.keys().isdisjoint(SPEC_ARGUMENTS[: len(later)])


def arguments_that_fit(element: Any) -> Iterable[str]:
    """The arguments of `Spec` that can have such an element."""
    from inspect import signature  # noqa: PLC0415 - `import logproof` takes no time

    if not callable(element):
        kinds = {"Bound": "bounds", "Eventually": "liveness", "Refinement": "refines", "Ablation": "ablations"}
        return [(kinds | {"Variant": "variants", "tuple": "needs", "str": "columns"}).get(type(element).__name__, "")]
    parameters = signature(element).parameters.values()
    states = [one for one in parameters if one.default is one.empty and one.name not in getattr(element, "domains", ())]
    return ["step_properties"] if len(states) == 2 else ["invariants", "reachable"]


def is_full(bag: BagOf[Message]) -> bool:
    """Whether a bag can take no more."""
    return bag.count == len(bag.items) - 1


def add(bag: BagOf[Message]) -> Message:
    """A new message in a bag that is not full, with default values. The caller fills it in."""
    assert bag.count < len(bag.items) - 1
    message: Message = bag.items[bag.count]
    bag.count = bag.count + 1
    return message


def take(bag: BagOf[Message], index: int) -> None:
    """Remove a message. The last one moves into its place, whereas today's `take` moves up all that follow."""
    assert index < bag.count
    bag.count = bag.count - 1
    bag.items[index] = bag.items[bag.count]
    bag.items[bag.count] = bag.items[len(bag.items) - 1]


BAG_OPERATORS: Final[Mapping[str, Callable[..., object]]] = {"is_full": is_full, "add": add, "take": take}
"""What `specs.language` has in place of today's operators on sequences and bags."""


@cache
def declare_bag_operators() -> None:
    """Let the check of symmetry treat the old operators like today's, which it knows by their meaning."""
    from logproof.checkers.explore.symmetry.typed_walk import PRIMITIVES  # noqa: PLC0415 - see the module's docstring

    def follow(name: str, checker: Any, call: ast.Call) -> Any:
        named = {keyword.arg: keyword.value for keyword in call.keywords}
        if named and named.keys() == set(("bag", "index")[len(call.args) : 1 + (name == "take")]):
            call.args, call.keywords = [*call.args, *(named[one] for one in sorted(map(str, named)))], []
        return PRIMITIVES[getattr(import_module("logproof.specs.language"), name)](checker, call)

    PRIMITIVES.update({operator: partial(follow, name) for name, operator in BAG_OPERATORS.items()})
