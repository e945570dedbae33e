"""`logproof.check_trace`: `logproof check --spec` for Python programs. It returns a value, and prints nothing."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from pathlib import Path

from logproof.api import instance_of
from logproof.checkers.host.load_spec import load_spec
from logproof.checkers.results.verdict import UserError
from logproof.cli.trace_options import TRIES_MAX
from logproof.specs.language import Spec
from logproof.specs.language.instance import FIXED, Instance, variants
from logproof.specs.language.nearest_names import hint_for
from logproof.systems.traces.check import check_logged
from logproof.systems.traces.lines import as_logged
from logproof.systems.traces.reading.files import read_files, read_steps
from logproof.systems.traces.results import TraceOptions, TraceResult


def as_names(names: Collection[str]) -> list[str]:
    """A single name need not be in a list."""
    return [names] if isinstance(names, str) else list(names)


def trace_instances(specs: Sequence[Spec | str], bugs: Collection[str] = ()) -> list[Instance]:
    """The specs for a trace, each with those of the bugs that it has. Raises UserError."""
    if not specs:
        raise UserError("name at least one spec that the trace must follow; `logproof list` shows the included ones")
    loaded = [load_spec(spec) if isinstance(spec, str) else spec for spec in specs]
    known = [name for spec in loaded for name in variants(spec) if name != FIXED]
    for bug in bugs:
        if bug not in known:
            raise UserError(
                f"unknown bug {bug!r}; {hint_for(bug, known, 'choose from ' + (', '.join(known) or 'none'))}"
            )
    instances = []
    for spec in loaded:
        ablations = {ablation.name for ablation in spec.ablations}
        versions = [bug for bug in bugs if bug in variants(spec) and bug not in ablations]
        if len(versions) > 1:
            raise UserError(f"{' and '.join(versions)} are whole versions of {spec.name}; choose one")
        instances.append(instance_of(spec, versions[0] if versions else FIXED, ablations.intersection(bugs), {}))
    return instances


def check_trace(  # noqa: PLR0913 - as the options of the command
    trace: str | Path | Sequence[str | Path] | Iterable[Mapping[str, object]],
    *specs: Spec | str,
    hidden: Collection[str] = (),
    bugs: Collection[str] = (),
    max_steps: int = TRIES_MAX,
    require: Collection[str] = (),
    expected_failures: Collection[str] = (),
    partial: bool = False,
    **bounds: int,
) -> TraceResult:
    """Check that the steps which an implementation has logged follow one spec, or several.

    Args:
        trace: A file of JSON lines, or a list of such files with clocks; or the steps themselves, each a dict as in a
            line of such a file.
        *specs: Each a `Spec`, the name of one that comes with logproof, or "path/to/own_spec.py:SPEC". A step goes to
            each spec that has its action.
        hidden: The actions that may happen between the steps.
        bugs: Ablations, or a historic version, that the implementation shares with a spec.
        max_steps: How many steps the search may try without getting to a new line.
        require: The actions and situations that must occur, and the clauses that must be examined. Otherwise the
            verdict is unknown.
        expected_failures: The rules of contracts that may be broken.
        partial: Whether the system was running before the first step.
        **bounds: The bounds that are not to be fitted to the trace.

    Returns:
        The result. Its `verdict` is "holds", "violated" or "unknown". `specs` has a result for each spec, with the
        first `mismatch`, all `violations`, the `bounds`, and the actions that `never_occurred`.

    Raises:
        UserError: The trace can't be read, or has an action, a parameter or a field that the specs lack.

    Example:
        >>> import logproof
        >>> steps = [
        ...     {"action": "send", "parameters": {"record": "a"}},
        ...     {"action": "acknowledge", "parameters": {"record": "a", "offset": 0}},
        ...     {"action": "reach_end", "parameters": {"end_offset": 0}},
        ... ]
        >>> logproof.check_trace(steps, "log_contract").specs[0].mismatch.reason
        'records that were acknowledged or read are gone'

    """
    instances = trace_instances(specs, as_names(bugs))
    items = [trace] if isinstance(trace, str | Path) else list(trace)
    if items and all(isinstance(item, str | Path) for item in items):
        logged = read_files([Path(str(file)) for file in items], instances)
    else:
        logged = read_steps(map(as_logged, items), "step", instances)
    options = TraceOptions(
        bounds,
        as_names(hidden),
        max_steps,
        required=as_names(require),
        expected_failures=as_names(expected_failures),
        is_partial=partial,
    )
    return check_logged(logged, instances, options)
