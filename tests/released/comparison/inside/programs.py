"""Programs that build on a release: a project with its own names, a derived spec, a chosen property, an edited spec."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

import logproof
from logproof.specs.catalogue import find_spec

CHECKOUT = Path(logproof.__file__).resolve().parents[1]
DERIVED = """
from dataclasses import replace
from logproof import action
from logproof.specs.catalogue import find_spec

INCLUDED = find_spec({spec!r})

@action()
def added_action(s):
    return True

ADDED = replace(INCLUDED, actions=(*INCLUDED.actions, added_action))
FEWER = replace(INCLUDED, invariants=INCLUDED.invariants[:1])
"""
WRONG_INVARIANT = """

from dataclasses import replace


def never_holds(s):
    return False


SPEC = replace(SPEC, invariants=(*SPEC.invariants, never_holds))
"""
"""The spec can take this edit, whatever its code is in a release."""
SEEDS_OF_THE_RELEASE = 3
SEEDS_OF_A_LATER_RELEASE = 60
"""What a seed gives is no promise."""


def derived_cases(spec, folder):
    file = Path(folder, f"derived_{spec}.py")
    file.write_text(DERIVED.format(spec=spec))
    options = ["--jobs=1", "--max-states=100"]
    return [
        {"name": f"derived/{spec}/{name}", "command": ["explore", f"{file}:{name}", *options]}
        for name in ("ADDED", "FEWER")
    ]


def fuzzers_with_bugs():
    from logproof.cli.simulate.fuzzer import SUBJECTS  # noqa: PLC0415 - only these cases need the fuzzers

    components = {name: entry for name, entry in SUBJECTS.items() if not entry.is_whole_system}
    return [[name, bug] for name, entry in components.items() for bug in sorted(entry.bugs)]


def property_cases(fuzzer, bug):
    """A search for the property with which the first seeds of a fuzzer show a bug, if they show it."""
    from logproof.checkers.search.seeds import run_seeds  # noqa: PLC0415 - only these cases need the fuzzers
    from logproof.cli.simulate.fuzzer import SUBJECTS  # noqa: PLC0415

    failure = run_seeds(SUBJECTS[fuzzer].with_bug(bug), range(SEEDS_OF_THE_RELEASE)).failure
    if failure is None:
        return []
    rule = failure.violation.property
    options = [f"--seeds={SEEDS_OF_A_LATER_RELEASE}", "--max-shrink-events=1", "--jobs=1"]
    command = ["simulate", "fuzzer", fuzzer, f"--bug={bug}", f"--property={rule}", *options]
    return [{"name": f"property/{fuzzer}/{bug}/{rule}", "command": command}]


def judge_project(case):
    """Run pytest on some files."""
    with TemporaryDirectory() as folder:
        for name, text in case["project"].items():
            Path(folder, name).write_text(text)
        command = [sys.executable, "-m", "pytest", "-q", "-p", "no:xdist", "-p", "no:benchmark"]
        done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)  # noqa: S603
    return ("holds", "") if done.returncode == 0 else ("error", (done.stdout + done.stderr)[-300:])


def judge_edit(case):
    """Run `prove NAME` in a copy of the release in which a spec is wrong."""
    file = file_of(find_spec(case["edited"])).relative_to(CHECKOUT)
    with TemporaryDirectory() as folder:
        for part in "logproof", "checkers", "model", "reports", "specs", "systems", "tools/editable":
            shutil.copytree(CHECKOUT / part, Path(folder, part), symlinks=True)
        edited = Path(folder, file)
        edited.write_text(edited.read_text() + WRONG_INVARIANT)
        program = "import sys; from logproof.cli.program import main; sys.exit(main())"
        command = [sys.executable, "-c", program, "prove", case["proof"], "--json"]
        variables = os.environ | {"PYTHONPATH": str(Path(folder, "tools/editable"))}
        done = subprocess.run(command, cwd=folder, env=variables, capture_output=True, text=True, check=False)  # noqa: S603
    if not done.stdout.startswith("["):
        return "error", (done.stdout + done.stderr)[-300:]
    return json.loads(done.stdout)[0]["verdict"], ""


def file_of(spec):
    own_modules = [module for name, module in sys.modules.items() if name.startswith("logproof.specs.")]
    files = (Path(module.__file__) for module in own_modules if vars(module).get("SPEC") is spec)
    return next(file.resolve() for file in files if "= Spec(" in file.read_text())


GENERATORS = derived_cases, fuzzers_with_bugs, property_cases
