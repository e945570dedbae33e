"""A rule that is switched off gives no verdict: by a renamed hook, or by a notification that is no longer sent."""

import ast
from importlib import import_module

import pytest

from logproof.checkers.simulator.check import Check
from logproof.checkers.verify import usual_rules
from logproof.checkers.verify.check import CheckOutcome, Examination
from logproof.checkers.verify.fuzzing import check_of_seeds
from logproof.checkers.verify.usual_rules import Sample, find_missed
from logproof.cli import verify
from logproof.model.declarations.hooks import Hooks, MissingHook, is_in_the_model, is_listener, listener
from tests.command_line import logproof
from tests.tree import ROOT, files_of_the_tree

RULE = "REP-8 sessions_last"


def passed(runs, *names):
    examined = tuple(Examination("REP-8", name, 1) for name in names)
    return CheckOutcome("holds", "", figures={"runs": runs}, examined=examined)


@pytest.mark.parametrize(
    ("share", "outcomes", "blamed"),
    [
        (100, [("a", passed(4))], ["a"]),
        (100, [("a", passed(4, "sessions_last"))], None),
        (100, [("a", passed(4)), ("b", passed(4, "sessions_last"))], ["a"]),
        (100, [("a", passed(2)), ("a", passed(2))], ["a"]),
        (100, [("a", passed(2))], None),
        (100, [("a", passed(2)), ("b", passed(2))], ["a", "b"]),
        (100, [("a", passed(2)), ("b", passed(2)), ("c", passed(1, "sessions_last"))], None),
        (3, [("a", passed(100))], None),
        (30, [("a", passed(100))], ["a"]),
    ],
)
def test_a_rule_is_missed_if_chance_cannot_explain_that(monkeypatch, share, outcomes, blamed):
    monkeypatch.setattr(usual_rules, "read_samples", lambda: dict.fromkeys("abc", Sample(100, {RULE: share})))
    assert [list(missed.runs_by_fuzzer) for missed in find_missed(outcomes)] == ([blamed] if blamed else [])


@pytest.fixture
def _without_notices_of_expired_sessions(monkeypatch):
    """As if the controller no longer told its observer."""
    for check in subclasses(Check):
        if "expire_session" in vars(check):
            monkeypatch.delattr(check, "expire_session")


@pytest.mark.usefixtures("_without_notices_of_expired_sessions")
def test_runs_in_which_a_usual_rule_has_no_case_have_no_verdict():
    code, lines = logproof("simulate", "fuzzer", "replication", "--seeds", 8, "--jobs", 1)
    assert code == 2
    assert "sessions_last had no case in 8 runs of replication" in lines[-1]


def test_verify_has_no_verdict_on_the_guarantee_of_such_a_rule(monkeypatch, tmp_path):
    checks = [check_of_seeds("client-metadata", range(20))]
    guarantee = min(checks[0].may_examine)
    monkeypatch.setattr(verify, "results_folder", lambda: tmp_path)
    monkeypatch.setattr(verify, "checks_for", lambda _: (checks, []))
    monkeypatch.setattr(
        usual_rules, "read_samples", lambda: {"client-metadata": Sample(100, {f"{guarantee} gone": 100})}
    )
    code, lines = logproof("verify", guarantee, "--quick", "--jobs", 1)
    assert code == 2
    assert f"{guarantee} gone had no case" in " ".join(" ".join(lines).split())


def test_a_listener_without_its_hook_is_refused():
    with pytest.raises(MissingHook, match=r"Rules.note_silent_broker listens to a hook that Observer does not have"):

        class Rules(Check):
            @listener
            def note_silent_broker(self): ...


def subclasses(kind):
    return {descendant for child in kind.__subclasses__() for descendant in (child, *subclasses(child))}


def test_each_method_that_overrides_a_hook_is_marked_as_a_listener():
    for path in (path.relative_to(ROOT) for path in files_of_the_tree()):
        if path.suffix == ".py" and path.parts[0] in ("checkers", "systems") and "example" not in path.parts:
            classes = (node for node in ast.parse((ROOT / path).read_bytes()).body if isinstance(node, ast.ClassDef))
            if any(node.bases for node in classes):
                import_module(".".join(("logproof", *path.with_suffix("").parts)).removesuffix(".__init__"))
    listeners = [
        kind for kind in subclasses(Hooks) if kind.__module__.startswith("logproof") and not is_in_the_model(kind)
    ]
    unmarked = [
        f"{kind.__qualname__}.{name}"
        for kind in listeners
        for name, method in vars(kind).items()
        if not name.startswith("_") and not is_listener(method)
        if any(callable(vars(base).get(name)) for base in kind.__mro__ if is_in_the_model(base))
    ]
    assert len(listeners) > 50
    assert unmarked == []
