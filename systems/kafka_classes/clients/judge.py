"""The judge of what Java clients see, for the parts `clients` and `servers`.

The rules come first, since they tell known faults from new ones. If they find no wrong record, owner or commit, the
main specs follow the run, and then the checkers of histories give a second opinion.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from logproof.systems.kafka_classes.clients.consumers import ConsumerChecks
from logproof.systems.kafka_classes.clients.exceptions import check_exceptions
from logproof.systems.kafka_classes.clients.history import check_as_history
from logproof.systems.kafka_classes.clients.producers import ProducerChecks
from logproof.systems.kafka_classes.clients.record import Event, Log, Record, Symptom
from logproof.systems.kafka_classes.clients.spec_steps import follow_logs, follow_offsets


def apply_rules(record: Record) -> bool:
    """Add the symptoms of one kind of program. Returns whether all of them are only exceptions."""
    checks = ConsumerChecks if record.plan.has_members else ProducerChecks
    checks(record).check()
    is_clean = not record.symptoms
    check_exceptions(record)
    return is_clean


def ask_specs_and_history(
    events: Sequence[Event], logs: Mapping[str, Log], *, has_members: bool, may_be_outdated: bool
) -> Iterator[Symptom]:
    yield from follow_logs(events, logs)
    if has_members:
        yield from follow_offsets(events, logs, may_be_outdated=may_be_outdated)
    yield from check_as_history(events, logs)


def judge(record: Record) -> None:
    """Add the symptoms that the events and logs of a run of the part `clients` show."""
    if not apply_rules(record):
        return
    plan = record.plan
    for symptom in ask_specs_and_history(
        record.events, record.logs, has_members=plan.has_members, may_be_outdated=not plan.is_gentle
    ):
        record.symptoms.setdefault((symptom.violation.property, None), symptom)
