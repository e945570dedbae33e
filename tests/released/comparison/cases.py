"""The kinds of cases. Each function lets a release write its inputs into a folder."""

import json
import re
from dataclasses import replace

from logproof.testing.plugin_names import FIXTURES, MARKERS, OPTIONS
from tests.checkers.history.anomalies.groups import forms, runs

STATES_MAX = 100_000
"""A search is a case if the earlier release ends it within so many states. A later spec may have 30 times as many."""
IDLE_POLLS = 100
COMMANDS = (
    "list group_offsets", "findings", "recipes", "explore group_offsets --max-states 100 --jobs 1",
)  # fmt: skip
SLOW_COMMANDS = (
    "list", "bugs", "bugs R01", "gallery", "systems list", "explore log_order", "simulate cluster --events 100",
    "simulate groups --events 100", "simulate fuzzer client-metadata",
    "simulate controllers", "simulate spec group_offsets", "simulate rebalance",
    "simulate cluster --seed 0 --events 600 --bug stale_fetch_response", "prove log_order",
    "verify PART-1 --quick --jobs 1", "model durability", "model throughput", "model latency",
)  # fmt: skip


def command_cases(lines):
    return [{"name": f"command/{line}", "command": line.split()} for line in lines]


def project_cases():
    """For each name that today's plugin of pytest registers, a project that has its own thing of that name."""
    projects = {}
    for flag in (f"--{option.name}" for option in OPTIONS):
        projects[flag] = (
            f"def pytest_addoption(parser): parser.addoption({flag!r}, action='store_true')",
            f"def test_own(request): assert request.config.getoption({flag!r}) is False",
        )
    for marker in (marker.partition("(")[0] for marker in MARKERS):
        projects[f"marker {marker}"] = "", f"import pytest\n@pytest.mark.{marker}('own')\ndef test_own(): pass"
    for fixture in FIXTURES:
        projects[f"fixture {fixture}"] = (
            f"import pytest\n@pytest.fixture\ndef {fixture}(): return 'own'",
            f"def test_own({fixture}): assert {fixture} == 'own'",
        )
    return [
        {"name": f"project/{name}", "project": {"conftest.py": conftest, "test_own.py": test}}
        for name, (conftest, test) in projects.items()
    ]


def edit_cases():
    """An old name of a proof, after an edit that makes its spec wrong."""
    return [{"name": "edited/log_order", "proof": "log_order", "edited": "log_order"}]


def property_cases(release, pairs):
    return [case for fuzzer, bug in pairs for case in release.ask("property_cases", fuzzer=fuzzer, bug=bug)]


def gallery_of(release, spec):
    return sorted(release.checkout.glob(f"reports/gallery/{spec}-*.json"))


def main_gallery_of(release):
    return [*gallery_of(release, "whole_replication"), *gallery_of(release, "*group_offsets")]


def counterexample_cases(release, files, folder):
    return [case for file in files for case in release.ask("counterexample_cases", file=file, folder=folder)]


def search_cases(release, spec, folder, bug=None):
    """Searches with one bug or each bug at several bounds, and the counterexamples that they find."""
    cases = []
    for number, options in enumerate(release.ask("searches", spec=spec)):
        if bug is not None and bug not in options:
            continue
        file = folder / f"found-{number}.json"
        command = ["explore", spec, *options, "--jobs=1"]
        code, _, _ = release.ask("run", command=[*command, f"--max-states={STATES_MAX}", f"--save={file}"])
        if code != 2:
            name = f"search/{spec}/{' '.join(options)}"
            cases.append({"name": name, "command": [*command, f"--max-states={30 * STATES_MAX}"]})
        if code == 1:
            cases.append({"name": f"{name}/replay", "command": ["replay", str(file)]})
    return cases


def saved_runs_of(release):
    """The runs that a release has saved of its reference, one or more for each injectable bug."""
    return sorted(release.checkout.glob("checkers/simulator/known/**/*.json"))


def saved_run_cases(release, files, folder):
    """Each run, the histories of its clients, its evidence, and its trace without the wrong step at the end."""
    cases = []
    for file in files:
        name = f"saved run/{file.stem}"
        cases.append({"name": f"{name}/replay", "command": ["replay", str(file)]})
        for number, history in enumerate(release.ask("write_histories", file=file, folder=folder)):
            cases.append({"name": f"{name}/history {number}", "command": ["check", history, "--ends-early"]})
        saved = json.loads(file.read_text())
        evidence = saved.get("evidence") or saved
        if evidence.get("trace") or evidence.get("history"):
            cases.append({"name": f"{name}/evidence", "command": ["replay", str(file), "--evidence"]})
        if evidence.get("trace"):
            evidence["trace"]["steps"].pop()
            shortened = folder / file.name
            shortened.write_text(json.dumps(saved))
            cases.append({"name": f"{name}/right steps", "command": ["replay", str(shortened), "--evidence"]})
    return cases


def recording_options(release, folder):
    """An option for each injectable bug and each recipe with which a release can record its reference."""
    options = []
    for flag in "--recipe", "--bug":
        _, _, error = release.ask("run", command=["record", "cluster", f"{flag}=?", f"--out={folder / 'none.jsonl'}"])
        names = re.findall(r"[\w-]+", error.partition("choose from")[2].partition(";")[0])
        assert names, error
        options += (f"{flag}={name}" for name in names)
    return options


def history_cases(release, options, seed, folder):
    """A history of the reference, checked as a whole, as a part, and as one that ends early."""
    name = " ".join(options).removeprefix("--")
    file = folder / f"{name}-{seed}.jsonl"
    length = [] if name.startswith("recipe") else ["--operations=200"]
    command = ["record", "cluster", *options, *length, f"--seed={seed}", f"--out={file}"]
    _, output, error = release.ask("record", command=command)
    if "is for `logproof simulate" in error:  # such a recipe records no history
        return []
    assert file.exists(), f"{command}: {output}{error}"  # the exit code says whether the run has failed
    return [
        {"name": f"history/{name}/{seed}/{option}", "command": ["check", str(file), option]}
        for option in ("--no-partial", "--partial", "--ends-early")
    ]


def without_end(run):
    """The run with last members that go on polling, and don't close. Only then does release 0.8 look for a stall."""
    last_poll = max(step.ms for step in run.steps if step.action == "poll" and step.client in forms.MEMBERS)
    ending = [step for step in run.steps if step.ms > last_poll and step.action in ("revoked", "close")]
    steps = [step for step in run.steps if step not in ending]
    members = sorted({step.client for step in ending})
    for member in members * IDLE_POLLS:
        steps.append(runs.Step(steps[-1].ms + 1000, member, "poll", {}))
    return replace(run, steps=steps)


def form_cases(release, planted, recorded_forms, folder):
    """A run of a group with a planted fault, in some forms. In the first form, there is also a run without an end."""
    if release.version == "0.8":  # it has no declarations
        recorded_forms = list(dict.fromkeys(replace(form, is_declared=False) for form in recorded_forms))
    run = runs.generate(0, planted)
    recordings = [(run, form, "") for form in recorded_forms] + [(without_end(run), recorded_forms[0], "without end ")]
    cases = []
    for number, (recorded, form, ending) in enumerate(recordings):
        if forms.can_record(recorded, form):
            arguments = forms.record(recorded, form, folder / f"{planted}-{number}").arguments
            choices = {name: getattr(form, name) for name in forms.CHOICES}
            unusual = (f"{name}={value}" for name, value in choices.items() if value != forms.CHOICES[name][0])
            kind = "fault" if planted in runs.FAULTS else "legal"
            name = f"form/{kind}/{planted}/{ending}{' '.join(unusual)}"
            cases.append({"name": name, "command": ["check", *arguments]})
    return cases
