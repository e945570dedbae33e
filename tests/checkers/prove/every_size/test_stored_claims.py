"""A property of a main spec may be rewritten or made stronger, but gets no further excuse unnoticed."""

import shutil
from dataclasses import replace

import pytest

from logproof.checkers.prove import included, stated_claims, weakening
from logproof.checkers.prove.catalogue import find_proofs, proofs
from logproof.checkers.prove.every_size.obligations import Theorem
from logproof.checkers.prove.every_size.stored_premises import premises_of
from logproof.checkers.prove.proof import CONTROLS, carry_out
from logproof.checkers.prove.weakening import lost_claims
from logproof.specs.catalogue import find_spec
from logproof.specs.end_to_end.transactions import state as transaction_state
from logproof.specs.language import Bool, Fairness, Include, Int, Nested, Record, action, compose, together
from logproof.specs.language.instance import at
from logproof.specs.language.joint_steps import join, steps_of
from logproof.specs.log import partition_log
from logproof.specs.rebalancing.classic_group_offsets import liveness
from tools import regenerate
from tools.derived import claims as derived_claims


def with_an_excuse(s):
    return s.high_watermark == 2 or partition_log.consumers_see_the_log(s)


def rewritten(s):
    return with_an_excuse(s) and (s.high_watermark != 2 or partition_log.consumers_see_the_log(s))


def stronger(s):
    return s.high_watermark < 2 and partition_log.consumers_see_the_log(s)


def edit_log_spec(edited, monkeypatch):
    """Put another function in the place of the invariant `consumers_see_the_log`."""
    original = partition_log.consumers_see_the_log
    monkeypatch.setattr(edited, "__name__", original.__name__)
    monkeypatch.setattr(edited, "__doc__", original.__doc__)
    invariants = (edited if one is original else one for one in partition_log.SPEC.invariants)
    monkeypatch.setattr(partition_log, "SPEC", replace(partition_log.SPEC, invariants=tuple(invariants)))
    return partition_log.SPEC


def claimed_by(name):
    return included.claim_of_spec(name) if name == "whole_replication" else proofs()[name].run.claim()


def claimed_with(spec):
    """The claims of the proof with the spec's name, if that proof were about this version of the spec."""
    claimed = claimed_by(spec.name)
    theorem = claimed.theorem
    instance = at(spec, **{name: theorem.instance.bounds[name] for name in theorem.fixed})
    if theorem.part is None and spec.invariants != claimed.spec.invariants:
        return replace(claimed, theorem=Theorem(instance, spec.invariants, step_properties=spec.step_properties))
    return replace(claimed, theorem=replace(theorem, instance=instance))


def problems_of(spec):
    return [problem.partition(";")[0] for problem in lost_claims(claimed_with(spec))]


def losses_of(proof):
    return weakening.weakened_claims(claimed_by(proof))


@pytest.mark.parametrize(
    ("edited", "problems"),
    [(with_an_excuse, ["consumers_see_the_log claims less than it did"]), (rewritten, []), (stronger, [])],
)
def test_only_a_weaker_invariant_is_a_problem(edited, problems, monkeypatch):
    assert problems_of(edit_log_spec(edited, monkeypatch)) == problems


def test_a_new_property_is_no_loss_and_an_old_one_must_stay():
    spec = replace(partition_log.SPEC, invariants=(stronger,))
    assert "consumers_see_the_log is gone" in problems_of(spec)
    larger = replace(partition_log.SPEC, invariants=(*partition_log.SPEC.invariants, stronger))
    assert problems_of(larger) == []
    assert not derived_claims.is_up_to_date(claimed_with(larger))


RECEIVE = partition_log.consumer_receive


@action(**RECEIVE.domains)
def with_a_stricter_guard(s, consumer, offset, record):
    return offset == 0 and RECEIVE(s, consumer, offset, record)


@action(**RECEIVE.domains)
def with_another_effect(s, consumer, offset, record):
    is_taken = RECEIVE(s, consumer, offset, record)
    s.consumers[consumer].previous_position = offset
    return is_taken


@action(**RECEIVE.domains)
def with_further_steps(s, consumer, offset, record):
    return RECEIVE(s, consumer, offset, record) or offset == 0


@pytest.mark.parametrize("edited", [with_a_stricter_guard, with_another_effect, with_further_steps])
def test_an_action_may_only_get_further_steps(edited, monkeypatch):
    monkeypatch.setattr(edited, "__name__", "consumer_receive")
    actions = (edited if one is RECEIVE else one for one in partition_log.SPEC.actions)
    lost = [] if edited is with_further_steps else ["the theorem about consumer_receive claims less than it did"]
    assert problems_of(replace(partition_log.SPEC, actions=tuple(actions))) == lost


@pytest.mark.parametrize("name", ["partition_log", "new_coordinator", "replication_refines_log"])
def test_a_stored_text_means_what_its_spec_does(name):
    assert list(lost_claims(claimed_by(name), deep=True)) == []


def test_a_claim_is_the_code_of_its_own_steps():
    text = weakening.text_file(claimed_by("end_to_end")).read_text(encoding="utf-8")
    assert "member_process = together(part('group_offsets.member_process'), process_record)" in text
    assert "def process_record(" in text
    assert "def member_process(" not in text


@action()
def changes_nothing(s):
    return s.high_watermark >= 0


def composed_with(part, *own_actions):
    """The claim of a spec that includes a version of `partition_log`, and counts how often it delivers."""
    log = Include(part, under="log")

    class State(Record):
        log = Nested(part.state)
        has_received = Bool()

    def note_delivery(s):
        s.has_received = True

    actions = together(log["consumer_receive"], note_delivery), *(one(log) for one in own_actions)
    whole = compose(log, name="whole", doc="A log.", state=State, actions=actions)
    return weakening.Claimed("whole", Theorem(at(whole), whole.invariants), (claimed_with(part),))


def with_receive(edited, monkeypatch):
    monkeypatch.setattr(edited, "__name__", "consumer_receive")
    actions = (edited if one is RECEIVE else one for one in partition_log.SPEC.actions)
    return replace(partition_log.SPEC, actions=tuple(actions))


def test_a_change_of_a_part_does_not_touch_the_whole_but_a_loss_counts_for_both(copied_claims, monkeypatch):
    assert derived_claims.write_claims(composed_with(partition_log.SPEC))
    larger = composed_with(replace(partition_log.SPEC, actions=(*partition_log.SPEC.actions, changes_nothing)))
    assert [derived_claims.is_up_to_date(one) for one in (larger, *larger.bases)] == [True, False]
    assert weakening.weakened_claims(larger) == []
    stricter = composed_with(with_receive(with_a_stricter_guard, monkeypatch))
    assert stricter.text.encode() == copied_claims()["whole.claim"]
    (loss,) = weakening.weakened_claims(stricter)
    assert loss.startswith("the theorem about consumer_receive claims less than it did")


def is_never(s):
    return s.has_received and not s.has_received


@pytest.mark.usefixtures("copied_claims")
def test_the_whole_must_not_add_a_guard_to_an_action_that_it_took_as_it_was():
    assert derived_claims.write_claims(composed_with(partition_log.SPEC))
    (loss,) = lost_claims(composed_with(partition_log.SPEC, lambda log: together(log["log_commit"], is_never)))
    assert loss.startswith("the theorem about log_commit claims less than it did")


def test_the_type_of_a_parameter_is_part_of_the_claim(monkeypatch):
    monkeypatch.setitem(RECEIVE.domains, "offset", Int(0, 0))
    assert problems_of(replace(partition_log.SPEC)) != []


def test_the_whole_must_not_fix_a_further_bound_of_a_part():
    claimed = claimed_by("end_to_end")
    group, *others = claimed.spec.parts
    spec = replace(claimed.spec, parts=(replace(group, bounds={"max_faults": 0}), *others))
    (loss,) = premises_of(spec, claimed.premises.proved, claimed.premises.fixed).losses_from(claimed.premises)
    assert loss.endswith("it now covers only group_offsets.max_faults=0")


def begins_with_a_position(s):
    for reader in s.consumers:
        reader.position = 1


def test_the_initial_states_must_stay():
    spec = replace(partition_log.SPEC, initial=begins_with_a_position)
    assert problems_of(spec) == ["the theorem about the initial states claims less than it did"]


def test_a_proof_compares_only_the_code_that_has_changed(monkeypatch):
    compared = set()
    formulas_of = weakening.formulas_of
    monkeypatch.setattr(
        weakening, "formulas_of", lambda *given: compared.update(given[1].actions) or formulas_of(*given)
    )
    assert (losses_of("partition_log"), compared) == ([], set())
    monkeypatch.setattr(partition_log, "SPEC", with_receive(with_a_stricter_guard, monkeypatch))
    (loss,) = losses_of("partition_log")
    assert loss.startswith("the theorem about consumer_receive claims less than it did")
    assert compared == {"consumer_receive"}


def test_the_text_has_what_a_joint_step_calls_in_another_module(monkeypatch):
    spec = find_spec("exactly_once_processing")
    before = claimed_with(spec).text
    monkeypatch.setattr(transaction_state, "is_stable", is_undisturbed)
    assert claimed_with(spec).text != before


def excuses_all_outputs(s):
    for offset in range(len(s.outputs)):
        s.outputs[offset] = 1


def test_the_text_has_each_function_of_the_initial_state():
    spec = find_spec("exactly_once_processing")
    *of_part, _ = steps_of(spec.initial)
    edited = replace(spec, initial=join([*of_part, excuses_all_outputs], "initial", is_initial=True))
    assert claimed_with(edited).text != claimed_with(spec).text


def lost_premises(**changes):
    spec = find_spec("classic_group_offsets")
    first, *others = spec.liveness
    edited = replace(
        spec, liveness=(replace(first, **{name: change(first) for name, change in changes.items()}), *others)
    )
    return [loss.split("; ")[1] for loss in weakening.weakened_claims(claimed_with(edited))]


def test_liveness_assumes_no_further_fairness_and_keeps_its_demand():
    fault = next(one for one in find_spec("classic_group_offsets").actions if one.__name__ == "coordinator_fail_over")
    assert lost_premises(fairness=lambda old: (*old.fairness, Fairness((fault,)))) == [
        "it now assumes weak fairness of coordinator_fail_over"
    ]
    stronger_ones = lost_premises(fairness=lambda old: tuple(replace(one, strong=True) for one in old.fairness))
    assert "it now assumes strong fairness of each step of member_begin" in stronger_ones
    assert lost_premises(once=lambda _: True) == ["its goal must hold only at least once"]
    assert lost_premises(fairness=lambda old: old.fairness[:0:-1]) == []


def test_a_bound_must_not_begin_later(monkeypatch):
    monkeypatch.setattr(partition_log.MAX_RECORDS, "low", 2)
    (loss,) = losses_of("partition_log")
    assert "it no longer covers max_records=1" in loss


def is_undisturbed(s):
    return s.disturbances == 0


def is_settled_or_disturbed(s):
    return liveness.is_settled(s) or s.disturbances > 0


def test_liveness_gets_neither_an_easier_goal_nor_a_rarer_trigger():
    spec = find_spec("classic_group_offsets")
    first, *others = spec.liveness
    weaker = replace(first, goal=is_settled_or_disturbed, trigger=is_undisturbed, stays=False)
    problems = problems_of(replace(spec, liveness=(weaker, *others)))
    assert problems == [f"the {part} of {first.name} claims less than it did" for part in ("goal", "trigger")]


def without_records(s):
    return all(0 < reader.position <= s.high_watermark for reader in s.consumers if reader.record != -1)


def test_a_property_that_no_longer_compares_records_is_not_proved(monkeypatch):
    edit_log_spec(without_records, monkeypatch)
    (proof,) = find_proofs(["partition_log"], deep=False)
    result = proof.run(deep=False)
    assert result.verdict == "unknown"
    assert "consumers_see_the_log claims less than it did" in result.detail


def with_a_loop_of_unknown_length(s):
    rounds = 0
    for _ in range(s.high_watermark):
        rounds += 1
    return rounds == s.high_watermark and partition_log.consumers_see_the_log(s)


def test_a_loop_ends_although_short_paths_are_not_checked(monkeypatch):
    assert problems_of(edit_log_spec(with_a_loop_of_unknown_length, monkeypatch)) == []


def test_every_proof_has_stored_claims():
    of_specs = derived_claims.claims_by_name()
    for name, proof in proofs().items():
        if name in of_specs:
            assert weakening.read_premises(weakening.Claimed(name, None)).premises.proved, name
        else:
            assert proof.stated_in, name
            assert set(proof.stated_in) <= stated_claims.stored_digests().keys(), name


def allows_any_step(before, after):
    return before.controller.partition_epoch >= 0 or after.controller.partition_epoch >= 0


def test_a_refinement_that_allows_more_is_a_loss(monkeypatch):
    claimed = claimed_by("replication_refines_log")
    monkeypatch.setattr(allows_any_step, "__name__", "refines_partition_log")
    weaker = replace(claimed, theorem=replace(claimed.theorem, step_properties=(allows_any_step,)))
    assert weakening.weakened_claims(weaker)[0].startswith("refines_partition_log claims less than it did")


@pytest.mark.parametrize(
    ("change", "loss"), [({"step_properties": ()}, "it no longer covers "), ({"fixed": ("keys",)}, "covers only keys=")]
)
def test_a_proof_keeps_its_properties_and_its_open_bounds(change, loss):
    claimed = claimed_by("partition_log")
    assert loss in weakening.weakened_claims(replace(claimed, theorem=replace(claimed.theorem, **change)))[0]


def test_a_proof_about_code_is_unknown_once_its_module_has_changed(monkeypatch):
    proof = proofs()["client_backoff"]
    assert carry_out(proof, deep=False).verdict == "holds"
    monkeypatch.setattr(stated_claims, "digest_of_module", lambda _: "of an edited module")
    result = carry_out(proof, deep=False)
    assert result.verdict == "unknown"
    assert result.detail.startswith("checkers/prove/proofs/client_backoff.py has changed")


@pytest.mark.parametrize("sabotaged", ["logic.hints.Hints.refutes_at_once", "logic.solving.Query.is_refuted_with"])
def test_the_controls_notice_a_solver_with_hints_that_proves_everything(sabotaged, monkeypatch):
    monkeypatch.setattr(f"logproof.checkers.prove.{sabotaged}", lambda *_: True)
    assert not proofs()["group_offsets"].run(deep=False, share=CONTROLS).controls[0].failed


@pytest.fixture
def copied_claims(tmp_path, monkeypatch):
    """Lets the tool write to a copy of the claims of `partition_log`. Returns a function that reads that copy."""
    for file in weakening.CLAIMS.glob("partition_log.*"):
        shutil.copy(file, tmp_path)
    monkeypatch.setattr(weakening, "CLAIMS", tmp_path)
    return lambda: {file.name: file.read_bytes() for file in tmp_path.iterdir()}


def outdated():
    return list(derived_claims.outdated_proofs(["partition_log"]))


def test_the_tool_stores_a_weaker_property_only_on_request(copied_claims, monkeypatch, capsys):
    before = copied_claims()
    spec = edit_log_spec(with_an_excuse, monkeypatch)
    assert outdated() == ["partition_log"]
    assert regenerate.main(["claims", "--only", "partition_log"]) == 1
    assert copied_claims() == before
    assert "--allow-weaker" in capsys.readouterr().out

    assert regenerate.main(["claims", "--only", "partition_log", "--allow-weaker"]) == 0
    loss = capsys.readouterr().out.splitlines()[2]  # after the kind and the part
    assert loss.startswith("partition_log: consumers_see_the_log claims less than it did; it no longer excludes ")
    assert "high_watermark=2" in loss
    assert problems_of(spec) == outdated() == []


@pytest.mark.parametrize(("edited", "is_outdated"), [(rewritten, False), (stronger, True)])
def test_a_claim_is_out_of_date_only_if_its_meaning_changes(edited, is_outdated, copied_claims, monkeypatch):
    before = copied_claims()
    edit_log_spec(edited, monkeypatch)
    assert bool(outdated()) == is_outdated
    monkeypatch.setattr(derived_claims, "all_names", lambda: ["partition_log"])
    assert regenerate.main(["claims"]) == 0
    assert (copied_claims()["partition_log.claim"] != before["partition_log.claim"]) == is_outdated
    assert outdated() == []


@pytest.mark.usefixtures("copied_claims")
def test_lower_bounds_are_a_loss(monkeypatch, capsys):
    monkeypatch.setattr(derived_claims, "BOUNDS_OF_PROPERTIES", {})
    assert regenerate.main(["claims", "--only", "partition_log"]) == 1
    assert "compared at log_size=3, and would be at log_size=2" in capsys.readouterr().out


@pytest.mark.deep
def test_each_stored_text_means_the_same_as_its_spec():
    for claimed in derived_claims.claims_by_name().values():
        for kind in weakening.KINDS:
            bounds = weakening.stored_bounds(claimed, kind)
            stored = weakening.formulas_of(claimed.spec, weakening.read_stated(claimed), kind, bounds)
            assert weakening.formulas_of(claimed.spec, claimed.stated, kind, bounds).are_same_as(stored), claimed.proof
