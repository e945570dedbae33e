"""Generates and judges cases with the logproof on the path. It reads calls from stdin, one in each line.

The modules of this folder run in every compared release, so they import only names that all of these have. A case is a
dict with a `name`, and with a `command`, a `table` for a class in step, the `calls` of a scenario, the files of a
`project`, an `edited` spec, or a `bound`.
"""

import gc
import io
import json
import os
import sys
from contextlib import redirect_stderr, redirect_stdout
from importlib import import_module
from pathlib import Path

import classes
import programs
import scenarios
import spec_cases
import walks

import logproof
from logproof.checkers.host.files.json_input import read_json
from logproof.cli import interruption
from logproof.cli.main import main

VERDICTS = {0: "holds", 1: "violated", 2: "unknown"}
RECORDED_EVENTS_MAX = 30_000


def location():
    return str(Path(logproof.__file__).resolve())


def rules():
    assumed = import_module("logproof.checkers.rules.assumed")  # the name that it has in the releases
    return {rule.name: rule.expected for rule in assumed.declared_rules()}


def run(command):
    """The exit code of a command, its output, and its errors."""
    with redirect_stdout(io.StringIO()) as output, redirect_stderr(io.StringIO()) as errors:
        try:
            code = main(command)
        except SystemExit as end:
            code = end.code
    if command[0] == "explore":
        interruption._REPORTS.clear()  # releases up to 0.9 keep the states of each search there
        gc.collect()
    return code, output.getvalue(), errors.getvalue()


def record(command):
    """Run `record`. If a bug blocks the clients, the recording would otherwise go on for millions of events."""
    from logproof.checkers.simulator.scenarios import recording  # noqa: PLC0415 - only these cases need the cluster

    recording.EVENTS_MAX = recording.HEALING_EVENTS_MAX = RECORDED_EVENTS_MAX
    return run(command)


def keys_of(value, path=""):
    """The paths of all keys, such as /specs/[]/bounds. Each object also gives its own path, with a slash at the end."""
    if isinstance(value, dict):
        yield f"{path}/"
        for key, inner in value.items():
            own = f"{path}/{key.replace('/', '|')}"
            yield own
            yield from keys_of(inner, own)
    elif isinstance(value, list):
        for inner in value:
            yield from keys_of(inner, f"{path}/[]")


def judge_command(command):
    code, output, errors = run([*command, "--json"])
    printed = json.loads(output) if output.strip() else None
    if printed is None or (isinstance(printed, dict) and printed.get("verdict") == "error"):
        return "error", (errors or output).strip()[-400:], []
    reason = printed.get("reason") if isinstance(printed, dict) else ""
    return VERDICTS[code], f"logproof {' '.join(command)}  {reason or ''}", sorted(set(keys_of(printed)))


def judge(case):
    keys = []
    if "command" in case:
        verdict, detail, keys = judge_command(case["command"])
    elif "table" in case:
        verdict, detail = classes.judge(case)
    elif "calls" in case:
        verdict, detail = scenarios.judge(case)
    elif "project" in case:
        verdict, detail = programs.judge_project(case)
    elif "edited" in case:
        verdict, detail = programs.judge_edit(case)
    else:
        verdict, detail = walks.judge_bound(case)
    return {"verdict": verdict, "detail": detail, "keys": keys}


def write_histories(file, folder):
    """Repeat a saved run, and write what each kind of its clients has seen until the violation."""
    from logproof.checkers.simulator.reproduce import repeat  # noqa: PLC0415 - only these cases need the cluster
    from logproof.checkers.simulator.saved.file import read_run  # noqa: PLC0415

    node = read_json(Path(file))
    if "cluster_version" not in node.value:
        return []
    simulation = repeat(read_run(node).read_plan())
    histories = [recorder.as_lines() for check in simulation.checks for recorder in check.recorders()]
    paths = {Path(folder, f"{Path(file).stem}-{n}.jsonl"): lines for n, lines in enumerate(histories) if lines}
    for path, lines in paths.items():
        path.write_bytes(lines)
    return list(map(str, paths))


def serve():
    answers = os.fdopen(os.dup(sys.stdout.fileno()), "w")
    os.dup2(sys.stderr.fileno(), sys.stdout.fileno())  # nothing else may write to the answers
    generators = write_histories, scenarios.scenario_cases, *spec_cases.GENERATORS, *programs.GENERATORS
    functions = location, rules, run, record, judge, *generators
    by_name = {function.__name__: function for function in functions}
    for line in sys.stdin:
        name, arguments = json.loads(line)
        print(json.dumps(by_name[name](**arguments)), file=answers, flush=True)


if __name__ == "__main__":
    serve()
