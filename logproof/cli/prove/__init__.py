"""`logproof prove`: runs proofs, each with its negative controls, or searches the traces of a spec."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from collections.abc import Sequence
from dataclasses import replace

from logproof.checkers.prove.catalogue import find_proofs
from logproof.checkers.prove.proof import Proof, ProofResult, carry_out
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.verdict import VerdictName, worst
from logproof.cli.interruption import on_interrupt
from logproof.cli.prove import traces
from logproof.cli.report import Report, emit, print_text, render


def add(parser: ArgumentParser) -> None:
    text = "the proofs to run (default: all that are not deep); with --max-steps, a spec"
    parser.add_argument("names", nargs="*", metavar="NAME", help=text)
    parser.add_argument("--deep", action="store_true", help="larger sizes, and every injected bug")
    traces.add(parser)


def run(arguments: Namespace) -> int:
    if arguments.max_steps is not None:
        return traces.run(arguments)
    traces.refuse_options_without_steps(arguments)
    return run_proofs(arguments)


def run_proofs(arguments: Namespace) -> int:
    """Run proofs, and print a line for each, followed by the counterexample if it fails.

    Returns 1 if a proof is violated or a negative control did not fail, and 2 if a proof is unknown.
    """
    done: list[tuple[Proof, ProofResult]] = []
    proofs = find_proofs(arguments.names, deep=arguments.deep)
    on_interrupt(lambda: summary_at_interrupt(arguments, done, len(proofs)))
    for proof in proofs:
        result = carry_out(proof, deep=arguments.deep)
        done.append((proof, result))
        details = (f"  {line}" for line in result.detail.splitlines())
        print_text(arguments, format_proof(proof, result, deep=arguments.deep), *details)
    return emit(report_of(done, deep=arguments.deep), arguments)


def report_of(done: Sequence[tuple[Proof, ProofResult]], *, deep: bool) -> Report:
    return Report(
        verdict=worst(verdict_of(result) for _, result in done),
        json=lambda: [as_json(proof, result, deep=deep) for proof, result in done],
    )


def summary_at_interrupt(arguments: Namespace, done: Sequence[tuple[Proof, ProofResult]], proofs: int) -> str:
    """The results of the proofs that were finished before Ctrl-C."""
    line = f"interrupted (Ctrl-C): {len(done)} of {quantity(proofs, 'proof')} done, the others are unknown"
    return render(replace(report_of(done, deep=arguments.deep), lines=lambda: [line]), arguments)


def verdict_of(result: ProofResult) -> VerdictName:
    """A proof whose negative control doesn't fail counts as violated."""
    return "violated" if result.verdict == "holds" and not result.is_sound else result.verdict


def format_proof(proof: Proof, result: ProofResult, *, deep: bool) -> str:
    """Format the result of a proof: the verdict, the statement, the bounds, the figures and the negative controls."""
    bounds = " ".join(f"{name}={value}" for name, value in proof.bounds_of(deep=deep).items())
    figures = f"{quantity(result.obligations, 'obligation')}, {quantity(result.paths, 'path')}, {result.seconds:.1f} s"
    statement = proof.statement.removesuffix(".")
    return (
        f"{result.verdict:8} {proof.name} ({', '.join(proof.guarantees)}): {statement}; {bounds}; {figures}; "
        f"negative control: {format_controls(result)}"
    )


def format_controls(result: ProofResult) -> str:
    """What was broken on purpose, and whether the proof then failed."""
    failed = ", ".join(control.broken for control in result.controls if control.failed)
    not_failed = ", ".join(control.broken for control in result.controls if not control.failed)
    phrases = (f"fails for {failed}" if failed else "", f"DOES NOT FAIL for {not_failed}" if not_failed else "")
    return ", ".join(filter(None, phrases)) or "none"


def as_json(proof: Proof, result: ProofResult, *, deep: bool) -> dict[str, object]:
    return {
        "name": proof.name,
        "guarantee": list(proof.guarantees),
        "statement": proof.statement,
        "verdict": result.verdict,
        "bounds": dict(proof.bounds_of(deep=deep)),
        "obligations": result.obligations,
        "paths": result.paths,
        "seconds": round(result.seconds, 6),
        "negative_control": [
            {"broken": control.broken, "failed": control.failed, "detail": control.detail}
            for control in result.controls
        ],
        "detail": result.detail,
    }
