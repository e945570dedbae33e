"""The variant `kafka_4_4` of each main spec: the guards that Apache Kafka 4.4 lacks, each with its finding.

An ablation or a variant of a spec belongs to it by naming its `finding`. An injected bug of the reference also says
whether Kafka has its guard. A test compares the two, since a spec imports nothing of the reference. `logproof verify`
searches each variant, in `checkers.verify.kafka_variants`. `partition_log` has no protocol, and so no such variant.
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Final, cast

from logproof.specs.language import Ablation, Spec, SpecError, Variant
from logproof.specs.language.instance import variants

KAFKA_VARIANT: Final = "kafka_4_4"
NO_FINDING: Final = ""
"""Kafka lacks the guard, but no counterexample of a safety property is known."""
Rules = Mapping[str, str]
"""The finding of each bug."""


@dataclass(frozen=True, slots=True)
class KafkaVariant(Variant):
    """A variant that has some of Kafka's rules at once."""

    rules: Rules = field(default_factory=dict, kw_only=True, hash=False)


def declared_rules(spec: Spec) -> Iterator[tuple[str, str]]:
    """The bugs of a spec that name a finding. A variant with the name of its ablation has that one's finding."""
    for name, bug in variants(spec).items():
        flags = cast("tuple[Ablation, ...]", bug.ablations)
        finding = next((flag.finding for flag in flags if flag.name == name), bug.finding)
        if finding is not None:
            yield name, finding


def variant_with(spec: Spec, bugs: Collection[str]) -> KafkaVariant:
    """The variant of a spec that has some of Kafka's rules at once."""
    by_name = variants(spec)
    findings = dict(declared_rules(spec))
    return KafkaVariant(
        KAFKA_VARIANT,
        f"Apache Kafka 4.4, which has the bugs {', '.join(bugs)}.",
        ablations=tuple(flag for name in bugs for flag in by_name[name].ablations),
        adds=tuple(action for name in bugs for action in by_name[name].adds),
        rules={name: findings[name] for name in bugs},
    )


def with_kafka_rules(spec: Spec, *, without: Collection[str] = (), first: Collection[str] = ()) -> Spec:
    """A main spec with its variant `kafka_4_4`, which takes the place of that of an included spec.

    The variant has each bug that names a finding, but for those in `without`.
    """
    declared = dict(declared_rules(spec))
    for name in first:
        if name not in declared:
            raise SpecError(f"{spec.name} has no bug {name!r} with a finding; it has {', '.join(declared) or 'none'}")
    bugs = [name for name in dict.fromkeys((*first, *declared)) if name not in without]
    others = (variant for variant in spec.variants if variant.name != KAFKA_VARIANT)
    return replace(spec, variants=(*others, variant_with(spec, bugs)))


def kafka_rules_of(spec: Spec) -> Rules:
    """The rules in the variant that `with_kafka_rules` has given a spec. Another spec has none."""
    return next((variant.rules for variant in spec.variants if isinstance(variant, KafkaVariant)), {})
