"""Each main spec fails with Kafka's rules as Kafka does, and each counterexample names a finding."""

from dataclasses import replace

import pytest

from logproof.checkers.simulator.bugs import FACTS
from logproof.checkers.verify.kafka_variants import search_with_remedies
from logproof.checkers.verify.model_checking import expected_violations, options_for
from logproof.specs.catalogue import NAMES, find_spec, listing_of
from logproof.specs.catalogue.findings import FINDINGS, PAGES
from logproof.specs.catalogue.kafka_rules import KAFKA_VARIANT, NO_FINDING, kafka_rules_of, with_kafka_rules
from logproof.specs.followed import MAIN_SPECS
from logproof.specs.language import SpecError, ablation
from logproof.specs.language.instance import variants

KAFKA_RULES = {name: kafka_rules_of(find_spec(name)) for name in NAMES if listing_of(name).with_kafka_rules}
ONLY_OF_CLASSIC_MEMBERS = {("consumer_group_offsets", "revoked_without_commit")}
OF_THE_ABSTRACT_COORDINATOR = {("offset_coordinators", "revoked_without_commit")}
"""That spec leaves the properties of members to `group_offsets`."""
ON_OFFSETS_AND_GROUPS = [
    finding
    for finding in FINDINGS
    if finding.spec and finding.spec[0] in KAFKA_RULES and finding.spec[0] != "whole_replication"
]


def test_each_main_spec_with_a_protocol_has_the_variant():
    assert set(MAIN_SPECS) - KAFKA_RULES.keys() == {"partition_log"}
    assert all(KAFKA_VARIANT in variants(find_spec(name)) for name in KAFKA_RULES)
    assert all(KAFKA_RULES.values())
    assert {finding for rules in KAFKA_RULES.values() for finding in rules.values()} <= {
        NO_FINDING,
        *(one.name for one in FINDINGS),
    }


NEW_RULE = ablation("new_rule", "Kafka lacks this guard.", finding="kept-epoch")


def test_a_bug_that_names_a_finding_is_in_the_variant_unless_it_is_left_out():
    included = find_spec("group_offsets")
    spec = replace(included, invariants=(lambda _: not NEW_RULE,))
    assert kafka_rules_of(with_kafka_rules(spec)) == {**kafka_rules_of(included), "new_rule": "kept-epoch"}
    assert NEW_RULE in variants(with_kafka_rules(spec))[KAFKA_VARIANT].ablations
    assert kafka_rules_of(with_kafka_rules(spec, without=("new_rule",))) == kafka_rules_of(included)
    assert next(iter(kafka_rules_of(with_kafka_rules(spec, first=("new_rule",))))) == "new_rule"
    with pytest.raises(SpecError, match="group_offsets has no bug 'rule' with a finding; it has "):
        with_kafka_rules(spec, first=("rule",))


@pytest.mark.parametrize("spec", KAFKA_RULES)
def test_the_variant_follows_what_the_guards_declare(spec):
    """A guard that Kafka has only in part belongs to the variant if the bug of the spec is just what Kafka lacks."""
    declared = {name: FACTS[name] for name in variants(find_spec(spec)) if name in FACTS}
    lacking = {name for name, facts in declared.items() if "kafka_guard" not in facts}
    outside_the_theorem = {"buffer_kept_for_new_leader", "position_kept_after_abort"}
    left_out = {(spec, name) for name in lacking - outside_the_theorem - KAFKA_RULES[spec].keys()}
    assert left_out <= ONLY_OF_CLASSIC_MEMBERS | OF_THE_ABSTRACT_COORDINATOR
    for name in declared.keys() & KAFKA_RULES[spec].keys():
        assert declared[name].keys() & {"finding", "kafka_lacks"}, name
        assert declared[name].get("finding", NO_FINDING) == KAFKA_RULES[spec][name], name


def test_the_search_goes_on_past_each_known_counterexample():
    outcome = search_with_remedies("end_to_end", members=1, resets=1)
    assert (outcome.verdict, outcome.problem) == ("holds", None)
    assert outcome.figures["findings"] == [
        "early-auto-commit (no_record_is_skipped)",
        "follower-reset (records_are_processed_in_order)",
        "uncommitted-handover (next_owner_goes_on)",
    ]


@pytest.mark.deep
def test_a_late_commit_of_a_former_owner_gives_a_second_output():
    outcome = search_with_remedies("consumer_exactly_once", members=2, delays=1, max_epoch=4)
    assert (outcome.verdict, outcome.problem) == ("holds", None)
    assert set(outcome.figures["findings"]) == {
        "uncommitted-decision (committed_inputs_have_an_output)",
        "empty-commit (outputs_have_their_offset)",
        "rewound-offsets (inputs_have_at_most_one_output)",
        "kept-epoch (inputs_have_at_most_one_output)",
    }


@pytest.mark.parametrize("finding", [NO_FINDING, "expired-offsets"])
def test_a_counterexample_fails_the_check_unless_a_finding_breaks_its_guarantee(monkeypatch, finding):
    monkeypatch.setitem(KAFKA_RULES["end_to_end"], "follower_out_of_range_resets", finding)
    outcome = search_with_remedies("end_to_end", members=1, resets=1)
    assert outcome.verdict == "violated"
    assert "with follower_out_of_range_resets, and no finding is known" in outcome.problem


def test_a_search_that_shows_no_finding_is_unknown():
    outcome = search_with_remedies("classic_group_offsets", reading=0, members=1)
    assert (outcome.verdict, outcome.problem) == ("unknown", "none of Kafka's rules has a counterexample")


def test_a_page_gives_the_counterexample_and_the_proof():
    proved = set()
    for finding in ON_OFFSETS_AND_GROUPS:
        spec, bug = finding.spec
        text = (PAGES / finding.link).read_text(encoding="utf-8")
        options = (options_for(one) for one in expected_violations(find_spec(spec)) if one.variant == bug)
        assert any(f"    logproof explore {spec} --bug {bug}{one}\n" in text for one in options), finding.name
        if f"    logproof prove {spec}\n" in text:
            proved.add(finding.name)
    assert {finding.name for finding in ON_OFFSETS_AND_GROUPS} - proved == {"stale-buffer"}
    assert len(proved) >= 10
