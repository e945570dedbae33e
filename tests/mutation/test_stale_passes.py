"""A check that fails for a mutant never passes from the cache.

The first command's own checks fill a cache. A new process then imports a mutant, and runs the seeds of some of these
checks without any cache. If a check fails there, `verify` must not find its result for the mutant's source.
"""

import ast
import subprocess
import sys
from collections import Counter
from itertools import cycle, islice
from random import Random  # noqa: TID251 - it has a seed

import pytest

from logproof.checkers.host.cache_key import source_tree
from logproof.checkers.reference.fuzzers import FUZZERS
from logproof.checkers.verify.edits.runs import Failure, Task, run_in_new_process
from logproof.checkers.verify.fuzzing import seeds_of
from logproof.checkers.verify.results.kept_results import KeptResults
from logproof.cli.verify import results_folder
from logproof.cli.verify_selection import select_checks
from tests.mutation.mutants import functions_of
from tests.mutation.outside_bodies import edits_by_kind
from tests.recorded_calls import record_calls

OUTSIDE = "constant", "default", "decorator", "class body", "new method", "removed method"
RUN_ONCE = "cached function", "run at import"
SAMPLES = (("body",), 57, 1), (RUN_ONCE, 9, 1), (OUTSIDE, 29, 1), (("decorator", "removed method"), 8, 2)
"""The kinds, how many mutants of them must be caught, and the seed. Few constants and defaults do harm."""
DRIVEN_FILES = {
    file.removeprefix("model/"): sorted(name for name, fuzzer in FUZZERS.items() if file in fuzzer.drives)
    for file in sorted({file for fuzzer in FUZZERS.values() for file in fuzzer.drives})
}
FURTHER_FILES = {
    "cluster/replicated_log.py": ("group-offsets",),
    "events.py": ("brokers",),
    "log/disk/disk.py": ("log-reads",),
    "log/disk/file_names.py": ("log-reads",),
}
"""They have cached functions or code that runs at import, and no fuzzer of their own in the core."""
SEEDS_MAX = 8
SECONDS_MAX = 30
TRIES_FOR_A_CATCH = 15


@pytest.fixture(scope="module")
def checks():
    """The checks of the first command, each with a result in the cache.

    Only the workers of `verify` record functions. A result from another process depends on whole files, so it goes.
    """
    selected, _ = select_checks(["core"], "quick")
    results = KeptResults(results_folder())
    results.forget(*(check.name for check in selected if not results.used_functions(check.name)))
    command = [sys.executable, "-m", "logproof.cli.program", "verify", "core", "--quick"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)  # noqa: S603
    assert done.returncode == 0, done.stdout
    return {check.name: check for check in selected}


def checks_for(file, checks):
    fuzzers = (DRIVEN_FILES | FURTHER_FILES)[file]
    return [checks[f"fuzz-{name}-0"] for name in fuzzers if f"fuzz-{name}-0" in checks][:2]


def failing_checks(edit, source, checks):
    """A mutant that can't be imported has none, since `verify` then has no verdict at all."""
    by_fuzzer = {seeds_of(check)[0]: check for check in checks_for(edit.file, checks)}
    runs = [Failure(name, seed, "") for name, check in by_fuzzer.items() for seed in seeds_of(check)[1][:SEEDS_MAX]]
    findings = run_in_new_process(Task({f"model/{edit.file}": source}, repeated=runs), SECONDS_MAX)
    return [by_fuzzer[name] for name in dict.fromkeys(failure.fuzzer for failure in findings.failures)]


def results_for(file, source, folder):
    """The cache as `verify` would see it if a file had another source."""
    paths = source_tree.paths_by_name() | {file: folder / "mutant.py"}
    paths[file].write_bytes(source)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(source_tree, "paths_by_name", lambda: paths)
        patch.setattr(source_tree, "store_copies", lambda *_: None)
        results = KeptResults(results_folder())
    results._write = lambda *_: None  # the results stay those of the real tree
    return results


def try_mutants(kinds, catches, seed, checks, folder):
    """Draw mutants of some kinds in turn, until the checks have caught enough. Returns how many of each kind."""
    edits = edits_by_kind(file for file in DRIVEN_FILES | FURTHER_FILES if checks_for(file, checks))
    unchanged = KeptResults(results_folder())
    random = Random(seed)  # noqa: S311
    caught = Counter()
    for kind in islice(cycle(kinds), 2 * catches):
        if caught.total() == catches:
            break
        for _ in range(min(TRIES_FOR_A_CATCH, len(edits[kind]))):
            edit = edits[kind].pop(random.randrange(len(edits[kind])))
            source = edit.source().encode()
            if failing := failing_checks(edit, source, checks):
                assert all(map(unchanged.find, failing)), "the cache is not warm"
                stale = filter(results_for(f"model/{edit.file}", source, folder).find, failing)
                assert [check.name for check in stale] == [], edit[:3]
                caught[kind] += 1
                break
    return caught


@pytest.mark.parametrize("kind", ["body", "removed method", "cached function"])
def test_a_sample_of_mutants_is_caught_with_a_warm_cache(kind, checks, tmp_path):
    assert try_mutants([kind], 1, 0, checks, tmp_path) == {kind: 1}


@pytest.mark.deep
@pytest.mark.parametrize(("kinds", "catches", "seed"), SAMPLES)
def test_a_hundred_mutants_are_caught_with_a_warm_cache(kinds, catches, seed, checks, tmp_path):
    caught = try_mutants(kinds, catches, seed, checks, tmp_path)
    assert set(caught) == set(kinds)
    assert caught.total() == catches


@pytest.mark.parametrize("name", ["fuzz-elections-0", "fuzz-group-offsets-0", "scene-join-consumer", "scene-produce"])
def test_a_result_lists_each_function_that_a_profiler_sees(name, checks):
    with record_calls() as called:
        checks[name].run()
    used = KeptResults(results_folder()).used_functions(name)
    listed = {f"{file}:{function}" for file, functions in used.items() for function in functions}
    assert len(called) > 10
    assert {function for function in called if function.partition(":")[0] in used} <= listed


@pytest.mark.parametrize(
    ("file", "repeated", "unchanged"),
    [
        ("model/theory/cap.py", (), ("fuzz-cluster-0", "scene-produce", "fuzz-brokers-0")),
        ("model/group/coordinator/classic_group.py", ("fuzz-classic-group-0",), ("scene-produce", "fuzz-elections-0")),
        ("model/group/assignors/range.py", ("proof-range_any_group",), ("proof-end_to_end", "fuzz-elections-0")),
        (
            "specs/offsets/group_offsets/coordinator.py",
            ("group_offsets", "proof-group_offsets", "proof-end_to_end", "classic_group_offsets", "fuzz-groups-0"),
            ("whole_replication", "proof-replication_messages", "proof-sticky_any_group", "fuzz-elections-0"),
        ),
    ],
)
def test_an_edit_of_all_functions_in_a_file_repeats_only_their_users(file, repeated, unchanged, checks, tmp_path):
    tree = ast.parse(source_tree.paths_by_name()[file].read_bytes())
    for function in functions_of(tree).values():
        function.body.append(ast.Pass())
    results = results_for(file, ast.unparse(tree).encode(), tmp_path)
    assert [name for name in (*repeated, *unchanged) if not results.find(checks[name])] == list(repeated)


ASSIGNOR_PROOFS = "proof-range_any_group", "proof-round_robin_any_group", "proof-sticky_any_group"
OFFSETS_FUZZER = "checkers/reference/offsets/fuzzers/group_offsets.py"
OTHER_RUNS = "fuzz-elections-0", "fuzz-cluster-0", "scene-produce"


def with_member(class_name, member):
    def edit(source):
        tree = ast.parse(source)
        (owner,) = (node for node in tree.body if getattr(node, "name", "") == class_name)
        owner.body += ast.parse(member).body
        return ast.unparse(tree)

    return edit


def replacing(old, new):
    return lambda source: source.replace(old, new, 1)


def appending(text):
    return lambda source: f"{source}\n{text}\n"


@pytest.mark.parametrize(
    ("file", "edit", "repeated", "unchanged"),
    [
        pytest.param(
            "specs/catalogue/guarantees.py",
            replacing("commits survive a fail-over", "commits outlast a fail-over"),
            (),
            ("group_offsets", "proof-group_offsets", "fuzz-group-offsets-0", *OTHER_RUNS),
            id="the sentence of a clause",
        ),
        pytest.param(
            "specs/catalogue/guarantees.py",
            replacing('"OFF-1.kept"', '"OFF-1.stored"'),
            ("group_offsets", "proof-group_offsets", "fuzz-group-offsets-0"),
            (),
            id="the id of a clause",
        ),
        pytest.param(
            "model/protocol.py",
            with_member("JoinGroupRequest", "further: int = 0"),
            ("fuzz-classic-group-0", "scene-join-consumer"),
            ASSIGNOR_PROOFS,
            id="a field of a request",
        ),
        pytest.param(
            "model/protocol.py",
            replacing("\nNO_GENERATION", "\nNO_GENERATION = 0\nFORMER_GENERATION"),
            ASSIGNOR_PROOFS,
            ("group_offsets",),
            id="a constant that assignors use",
        ),
        pytest.param(
            OFFSETS_FUZZER,
            appending("import math\nfrom logproof.model.protocol import Topic\nFURTHER = math.inf"),
            (),
            OTHER_RUNS,
            id="an import and a constant of a fuzzer",
        ),
        pytest.param(
            OFFSETS_FUZZER,
            appending("from logproof.model.protocol import Topic\nTopic.further = 1"),
            (*OTHER_RUNS, "group_offsets"),
            (),
            id="a patch by a fuzzer",
        ),
        pytest.param(
            "checkers/simulator/known/answered_before_commit.json",
            appending(" "),
            (),
            ("fuzz-elections-0", "fuzz-group-offsets-0"),
            id="a saved run",
        ),
    ],
)
def test_an_edit_outside_of_functions_repeats_only_its_users(checks, tmp_path, *, file, edit, repeated, unchanged):  # noqa: PLR0913
    source = source_tree.paths_by_name()[file].read_text()
    assert edit(source) != source
    results = results_for(file, edit(source).encode(), tmp_path)
    assert [name for name in (*repeated, *unchanged) if not results.find(checks[name])] == list(repeated)


def test_an_edit_of_a_saved_run_repeats_a_check_that_has_replayed_it(checks, tmp_path):
    results = KeptResults(results_folder())
    check = checks["control-of-group_offsets"]
    file = next(file for file in results._read(check.name).used.files if file.startswith("checkers/simulator/known/"))
    assert results.find(check)
    assert not results_for(file, b"{}", tmp_path).find(check)
