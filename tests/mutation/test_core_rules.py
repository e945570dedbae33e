"""Each hand-written rule of a core clause says why it is no part of a spec, and has a control.

The control is an injectable bug whose run violates it, or else a mutant in `rule_controls.toml`. A mutant runs with the
specs and the other rules switched off, since these may end its run first.
"""

import ast
import tomllib
from pathlib import Path

import pytest

from logproof.checkers.oracle.spec_checker import SpecChecker
from logproof.checkers.reference.assumed import declared_rules, modules_with_rules
from logproof.checkers.reference.fuzzers import FUZZERS
from logproof.checkers.reference.rebalancing.fuzzers.followed_coordinator import FollowedCoordinator
from logproof.checkers.results.violation import Property
from logproof.checkers.search.seeds import run_seed
from logproof.specs.catalogue.guarantees import CORE_GUARANTEES
from tests.mutation.mutants import install, mutants_of, restore, skip_unless_ported, source_of, tree_with

CONTROLS = tomllib.loads(Path(__file__).with_name("rule_controls.toml").read_text())


def is_of_core_clause(rule):
    return isinstance(rule, Property) and rule.guarantee in CORE_GUARANTEES and not rule.supports


RULES = {
    name: rule for module in modules_with_rules() for name, rule in vars(module).items() if is_of_core_clause(rule)
}


class RuleViolated(BaseException):
    """Ends a run at once. The fuzzers catch each Exception."""


def isolate(rule, monkeypatch):
    def keep_only_for_rule(name):
        method = getattr(Property, name)

        def call(self, *values, **named):
            is_needed_for_healing = name == "fails_if" and self.check == "convergence" != rule.check
            return (self is rule or is_needed_for_healing) and method(self, *values, **named)

        monkeypatch.setattr(Property, name, call)

    def end_run(self, *values, **named):
        if self is rule:
            raise RuleViolated
        return violated(self, *values, **named)

    for name in ("fails_if", "require", "require_equal"):
        keep_only_for_rule(name)
    violated = Property.violated
    if rule.check != "convergence":  # these rules also describe what a healthy run has yet to do
        monkeypatch.setattr(Property, "violated", end_run)
    monkeypatch.setattr(SpecChecker, "find_wrong_step", lambda *_, **_named: None)
    monkeypatch.setattr(FollowedCoordinator, "report", lambda *_: None)


def is_violated(rule, fuzzer, seed):
    try:
        _, failure = run_seed(FUZZERS[fuzzer].with_bug(), seed)
    except RuleViolated:
        return True
    return failure is not None and (failure.violation.clause, failure.violation.property) == (rule.clause, rule.name)


def test_each_rule_says_why_it_is_no_part_of_a_spec():
    assert set(filter(is_of_core_clause, declared_rules())) == set(RULES.values())
    assert [name for name, rule in RULES.items() if not rule.reason] == []


def test_each_rule_has_one_kind_of_control():
    assert {name for name, rule in RULES.items() if not rule.control} == CONTROLS.keys()


def edited_file(control):
    if "mutant" not in control:
        source = source_of(control["file"])
        skip_unless_ported(control["old"] in source, repr(control["old"]))
        return control["file"], ast.parse(source.replace(control["old"], control["new"]))
    file, _, _ = control["mutant"].partition(" ")
    mutants = {mutant.name: mutant for mutant in mutants_of(file, source_of(file))}
    skip_unless_ported(control["mutant"] in mutants, f"the mutant {control['mutant']}")
    return file, tree_with(mutants[control["mutant"]])


def marks_of(name):
    return pytest.mark.deep if FUZZERS[CONTROLS[name]["fuzzer"]].is_whole_system else ()


@pytest.mark.parametrize("name", [pytest.param(name, marks=marks_of(name)) for name in CONTROLS])
def test_a_rule_catches_its_mutant(name, monkeypatch):
    control = CONTROLS[name]
    rule = RULES[name]
    assert not is_violated(rule, control["fuzzer"], control["seed"])
    isolate(rule, monkeypatch)
    before = install(*edited_file(control))
    try:
        seeds = control["seed"], *range(FUZZERS[control["fuzzer"]].seeds.default)  # the fuzzer may have changed
        assert any(is_violated(rule, control["fuzzer"], seed) for seed in seeds)
    finally:
        restore(before)
