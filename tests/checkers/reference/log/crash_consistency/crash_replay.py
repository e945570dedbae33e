"""Repeats a finding of `crash_points` by the record of its crashes."""

from __future__ import annotations

from contextlib import suppress

from logproof.checkers.environment.choices import choices_from_record
from logproof.checkers.environment.disk.disk import Crashed, SimulatedDisk
from logproof.checkers.environment.disk.medium import Medium
from logproof.checkers.reference.log.crash_consistency.crash_points import NEW_LOG, CrashViolation
from logproof.checkers.reference.log.crash_consistency.expected_log import ExpectedLog, outcome_when_idle
from logproof.checkers.reference.log.crash_consistency.operations import CONFIG, DIRECTORY, NOW, run
from logproof.checkers.reference.log.crash_consistency.oracle import log_after_crash
from logproof.checkers.reference.log.crash_consistency.recovered_log import Recovery
from logproof.checkers.reference.log.crash_consistency.workload import Writer


def replay_crash(finding: CrashViolation, medium: Medium) -> str | None:
    """Repeat the programs and crashes of a finding. Returns what is wrong, or None.

    Raises ChoicesDiffer if the possible losses have changed since.
    """
    recovery = Recovery(DIRECTORY, CONFIG, NOW)
    disk, known = SimulatedDisk(medium), NEW_LOG
    for life in finding.runs:
        writer: Writer | None = None
        disk.crash_at = life.crash.at
        with suppress(Crashed):
            writer = Writer(disk, recovery, known)
            for operation in life.program:
                run(writer, operation)
        allowed = outcome_when_idle(known.log) if writer is None else writer.allowed
        disk = disk.crash(choices_from_record(life.crash.lost))
        left = log_after_crash(recovery.recover(disk.image), allowed)
        if not isinstance(left, ExpectedLog):
            return left
        known = (known if writer is None else writer.durable_state).after_crash(left)
    return None
