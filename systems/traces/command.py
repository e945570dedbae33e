"""`logproof check --spec`: checks the steps that an implementation has logged against specs."""

from argparse import Namespace

from logproof.cli.report import Report, emit
from logproof.cli.spec_arguments import parse_bound
from logproof.cli.trace_options import TRIES_MAX
from logproof.systems.traces.api import trace_instances
from logproof.systems.traces.check import check_logged
from logproof.systems.traces.reading.files import read_files
from logproof.systems.traces.reading.settings import read_expected_failures
from logproof.systems.traces.report import trace_json, trace_lines
from logproof.systems.traces.results import TraceOptions, TraceResult
lazy from logproof.systems.traces.page import trace_page


def run_trace(arguments: Namespace) -> int:
    """Returns 0 if the specs allow the trace, 1 if one does not, and 2 if that is unknown."""
    instances = trace_instances(arguments.spec, arguments.bug)
    options = TraceOptions(
        bounds=dict(map(parse_bound, arguments.set)),
        hidden=split_names(arguments.hidden),
        required=split_names(arguments.require),
        expected_failures=[rule for text in arguments.expected_failures for rule in read_expected_failures(text)],
        is_partial=bool(arguments.partial),
        tries_max=TRIES_MAX if arguments.max_steps is None else arguments.max_steps,
    )
    result = check_logged(read_files(arguments.file, instances, int(arguments.max_size)), instances, options)
    report = Report(
        verdict=result.verdict,
        lines=lambda: trace_lines(result),
        json=lambda: trace_json(result),
        page=lambda: page_of(result),
    )
    return emit(report, arguments)


def split_names(texts: list[str]) -> list[str]:
    return [name.strip() for names in texts for name in names.split(",")]


def page_of(result: TraceResult) -> str:
    return trace_page(result)
