"""`logproof model failure`: what one failure does to acknowledged messages on the reference cluster."""

from argparse import Namespace

from logproof.checkers.host.files.outputs import HISTORY, write_output
from logproof.checkers.results.verdict import UserError, VerdictName
from logproof.cli.report import Report, emit
from logproof.systems.audit.settings.report import describe_producer
from logproof.systems.audit.settings.setups import Producer, Setup
from logproof.systems.formulas.failure_runs import SCRIPTS, FailureResult, FailureRun

REPLICAS_MAX = 100
MESSAGES_SHOWN = 8


def run(arguments: Namespace) -> int:
    """Returns 1 if acknowledged messages were lost, repeated or reordered."""
    setup = setup_of(arguments)
    cluster = FailureRun(setup)
    SCRIPTS[arguments.name](cluster)
    outcome = cluster.finish()
    verdict: VerdictName = "violated" if any(outcome.harmed.values()) else "holds"
    if arguments.out is not None:
        write_output(arguments.out, HISTORY, cluster.simulation.recorder.as_lines())
    story_lines = [f"{ms:>7,} ms  {text}" for ms, text in cluster.story]
    story = [{"ms": ms, "text": text} for ms, text in cluster.story]
    harmed = {str(harm): numbers for harm, numbers in outcome.harmed.items()}
    report = Report(
        verdict=verdict,
        lines=lambda: [describe_setup(setup), *story_lines, f"{verdict}: {describe_outcome(outcome)}"],
        json=lambda: {"verdict": verdict, "acknowledged": outcome.acknowledged, **harmed, "story": story},
    )
    return emit(report, arguments)


def setup_of(arguments: Namespace) -> Setup:
    """The settings that were asked for. As in Java's producer, acks=1 or no retries switch idempotence off."""
    if not 1 <= arguments.replicas <= REPLICAS_MAX:
        raise UserError(f"--replicas {arguments.replicas}: must be from 1 to {REPLICAS_MAX}")
    if arguments.min_isr < 1:
        raise UserError(f"--min-isr {arguments.min_isr}: must be 1 or more")
    is_idempotent = arguments.acks == "all" and not (arguments.no_idempotence or arguments.no_retries)
    producer = Producer(
        acks=arguments.acks,
        is_idempotent=is_idempotent,
        does_retry=not arguments.no_retries,
        is_pipelined=not arguments.one_in_flight,
    )
    return Setup(
        replicas=arguments.replicas,
        min_insync_replicas=arguments.min_isr,
        is_unclean=arguments.unclean,
        has_elr=not arguments.no_elr,
        producer=producer,
    )


def describe_setup(setup: Setup) -> str:
    """The settings on a line."""
    more = ", unclean elections" if setup.is_unclean else ""
    if not setup.has_elr:
        more += ", no eligible leader replicas"
    sizes = f"replicas: {setup.replicas}, min ISR: {setup.min_insync_replicas}"
    return f"the reference cluster; {sizes}{more}; {describe_producer(setup.producer)}"


def describe_outcome(outcome: FailureResult) -> str:
    """How many messages were harmed, and which."""
    harms = []
    for harm, numbers in outcome.harmed.items():
        if numbers:
            shown = ", ".join(map(str, numbers[:MESSAGES_SHOWN]))
            more = ", ..." if len(numbers) > MESSAGES_SHOWN else ""
            harms.append(f"{len(numbers)} {harm} ({shown}{more})")
    return (
        f"of {outcome.acknowledged} acknowledged messages, {', '.join(harms) or 'none is lost, repeated or reordered'}"
    )
