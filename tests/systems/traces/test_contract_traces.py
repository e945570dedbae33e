"""Each guard of a contract refuses the last step of a short trace, and legal choices of an implementation pass."""

import pytest

from logproof.specs.catalogue import find_spec
from logproof.specs.catalogue.guarantees import CLAUSES
from logproof.specs.contract_rules import RULES
from logproof.systems.traces.description import actions_of
from tests.systems.traces.short_traces import check

COMMITTED = "become_leader a 1; append a x; append b x; append c x; advance_high_watermark a 1"
ON_TWO = "restart c 0; become_leader a 1; append a x; append b x; advance_high_watermark a 1"
WITHOUT_C = f"change_isr ['a','b']; {ON_TWO}"
LOST_BY_B = "become_leader a 1; append a x; append b x; restart b 0"
TWO_ON_TWO = f"{ON_TWO}; append a y; append b y; advance_high_watermark a 2"
ALONE = "restart b 0; restart c 0; change_voters ['a']; become_leader a 1; append a x; advance_high_watermark a 1"
OLD_NO_OP = "become_leader a 4; append a noop 0 2; append b noop 0 2; advance_high_watermark a 1"
SHARED_STORE = "become_leader s 1; append s x 0 1; advance_high_watermark s 1; become_leader s 2"
B_TAKES_OVER = "assign b 2 [0]; take_assignment b 2 [0]"
REVOKING = "assign a 1 [0,1]; assign b 2 []; assign a 1 [0]"
WRONG = {
    "log_contract": {
        "send x; send y; acknowledge x 0; read y 0": "another record at this offset",
        "read x 0": "nobody has sent",
        "send x; acknowledge x 0; begin_final_read; reach_end 1": "have skipped",
        "send x p; send y p; acknowledge y 0; acknowledge x 1": "in which it has sent them",
        "send x p; send x p; send y p; send z p; acknowledge x 1; acknowledge z 0": "in which it has sent them",
        "send x; send y; read y 1 c; read x 0 c": "below its position",
        "send x; read x 0 c; read x 0 c": "below its position",
        "send x; send y; acknowledge x 0; seek c 0; read y 1 c": "skips a record",
        "send x; read x 0; read x 1": "more offsets",
        "send x; acknowledge x 1; send y; acknowledge y 0": "comes before",
        "send x; acknowledge x 0; reach_end 0": "are gone",
        "send x; acknowledge x 0; send y; acknowledge y 1; read y 1; read y 1; reach_end 2": "have skipped",
        "send x; send y; read x 0; read y 1; begin_final_read; read y 1; reach_end 2": "have skipped",
    },
    "isr_contract": {
        "become_leader a 1; become_leader b 1": "another replica has been the leader",
        f"{WITHOUT_C}; become_leader c 2": "new leader lacks",
        "become_leader a 1; advance_high_watermark a 1": "beyond the end",
        f"{WITHOUT_C}; append c y; advance_high_watermark c 1": "exposes another record",
        "append a x; advance_high_watermark a 1": "no leader has committed",
        "change_isr ['a']; become_leader a 1; become_leader b 2; append a x; advance_high_watermark a 1": "a former",
        ON_TWO: "member of the ISR lacks",
        f"{WITHOUT_C}; change_isr ['a','b','c']": "joins the ISR",
        f"{COMMITTED}; truncate b 0": "removes committed records",
        f"{COMMITTED}; restart a 0; restart b 0; restart c 0": "last copy",
        "restart a 0; restart a 1": "more records than before",
        "become_leader a 1; append a x; restart b 1": "more records than before",
        "restart a 0; append a x 1": "not the end of the replica's log",
        f"{COMMITTED}; advance_high_watermark a 0": "goes back within its epoch",
        f"{COMMITTED}; become_leader a 1; advance_high_watermark a 0": "goes back within its epoch",
        "become_leader a 1; append b y; restart b 0; append a x; advance_high_watermark a 1": "member of the ISR lacks",
        f"{LOST_BY_B}; truncate a 0; append a x; advance_high_watermark a 1": "member of the ISR lacks",
        "change_isr ['a'] 2; become_leader a 1; append a x; advance_high_watermark a 1": "than min_isr",
        "append a x 0 1; append b y 0 1": "their logs differ",
        "append a x 0 1; append b y 0 2; append b z 1 3; append a z 1 3": "their logs differ",
        "change_isr ['a','b'] 1 ['b']": "has a fenced broker",
        "append a x; advance_log_start a 1": "that are not committed",
        f"{COMMITTED}; advance_log_start a 1; advance_log_start a 0": "start offset goes back",
        "append a x 0 5; append a y 1 1": "lower epoch",
        "append a x 0 5; append a y; append a z 2 4": "lower epoch",
        f"{SHARED_STORE}; append s y 1 1": "writer of an earlier epoch",
        f"{SHARED_STORE}; become_leader s 1; append s y 1 1": "writer of an earlier epoch",
        f"{COMMITTED}; load_snapshot b 0": "removes committed records",
        f"{WITHOUT_C}; load_snapshot c 2": "skips records that are not committed",
        f"{WITHOUT_C}; report_state a 1 right; load_snapshot c 1 wrong": "another state",
        f"{WITHOUT_C}; advance_log_start c 1; append c x 2": "not the end of the replica's log",
        "restart a 0; settle": "has no leader",
        "become_leader a 1; become_leader b 2; restart b 0; settle": "has no leader",
    },
    "majority_contract": {
        "restart b 0; restart c 0; become_leader a 1; append a x; advance_high_watermark a 1": "no majority",
        f"{ON_TWO}; restart b 0": "a majority then no longer has",
        f"{TWO_ON_TWO}; load_snapshot b 1": "a majority then no longer has",
        f"{TWO_ON_TWO}; advance_log_start c 1; become_leader c 2": "new leader lacks",
        f"{TWO_ON_TWO}; advance_log_start c 3": "skips records that are not committed",
        f"{TWO_ON_TWO}; report_state a 1 one; report_state a 2 two; load_snapshot c 1 two": "another state",
        f"{TWO_ON_TWO}; load_snapshot c 2 one; report_state b 2 two": "another state",
        f"{ON_TWO}; append a y; report_state a 2 two": "state includes records",
        f"{ON_TWO}; append c y; advance_log_start c 1; report_state c 1 one": "state includes records",
        "become_leader a 5; append a x 0 5; append b x 0 5; advance_high_watermark a 1; load_snapshot c 1; "
        "append c y 1 4": "lower epoch",
        f"{COMMITTED}; become_leader b 0; step_down a; append b y; append c y; "
        "advance_high_watermark b 2": "before it began to lead",
        f"{ALONE}; change_voters ['a','b','c']": "new voters lacks",
        f"{ALONE}; change_voters ['b']": "new voters lacks",
        f"{ALONE}; change_voters ['a','b']; append a y; append c x; append c y; "
        "advance_high_watermark a 2": "no majority",
        f"{ALONE}; change_voters ['b','c'] a ['a']; append a y; advance_high_watermark a 2": "no majority",
        f"{ALONE}; change_voters ['a'] a ['b','c']; append a y; advance_high_watermark a 2": "no majority",
        f"{ALONE}; append b x; restart a 0": "a majority then no longer has",
    },
    "group_contract": {
        "assign a 2 [0]; assign a 1 [0]": "generation goes back",
        "assign a 2 [0]; assign a 1 [1]": "generation goes back",
        "assign a 1 [0]; assign b 2 [0]; assign b 3 []; assign a 1 [0]": "generation goes back",
        "assign a 1 [0]; assign b 5 [1]; expel_all; assign a 1 [0]": "generation goes back",
        "assign a 1 []; settle": "has no owner",
        "assign a 1 [0]; settle [0,1]": "has no owner",
        "assign a 1 [0,1]; assign a 2 [0]; settle": "has no owner",
        "assign a 1 [0]; expel a; settle": "has no owner",
        "assign a 1 [0,1]; take_assignment a 1 [0]; settle": "has no owner",
        "assign a 1 [0]; assign b 1 [0]": "two members in one generation",
        "assign a 1 [0]; take_assignment a 1 [0,1]": "was not assigned",
        "assign a 1 [0]; take_assignment a 1 [0]; assign b 2 [0]; take_assignment b 2 [0]": "still consumes",
        f"expel_all; assign a 0 [0]; take_assignment a 0 [0]; {B_TAKES_OVER}": "still consumes",
        f"assign a 1 [0]; expel a; assign a 1 [0]; take_assignment a 1 [0]; {B_TAKES_OVER}": "still consumes",
    },
    "offsets_contract": {
        "assign a 2 [0]; assign b 1 [0]": "generation goes back",
        "assign a 1 [0]; assign b 2 [0]; commit a 1 0 5": "must be fenced",
        "assign a 1 [0]; commit b 1 0 5": "does not own",
        "assign a 1 [0]; commit a 9 0 5": "has not reached",
        "assign a 1 [0]; process 0 0; commit a 1 0 2": "nobody has processed",
        "assign a 1 [0]; commit a 1 0 5; fetch_offset 0 0": "committed last",
        "assign a 1 [0]; commit a 1 0 3; commit a 1 0 5; assign b 2 [0]; resume b 0 3": "does not begin at",
        "assign a 1 [0]; reset_offset 0 None True": "partition expires",
        "assign a 1 [0]; begin_generation 2; expel a; commit a 2 0 5": "has expelled",
        "process 0 1": "were skipped",
        "assign a 1 [0]; commit a 1 0 5; process 0 0": "nobody has processed",
        "assign a 1 [0]; expel a; commit a 1 0 5": "has expelled",
        "assign a 1 [0]; expel_all; assign a 2 [0]; commit a 1 0 5": "has expelled",
        "assign a 1 [0]; assign b 2 [0]; commit None 1 0 5": "must be fenced",
    },
}
RIGHT = [
    ("log_contract", "send 7.0; acknowledge '7' '0'; read 7 0.0"),
    ("offsets_contract", "assign a 1 [0]; begin_generation 2; commit a 2 0 5"),
    ("isr_contract", f"{COMMITTED}; advance_log_start b 1; change_isr ['a'] 1 ['a','b']"),
    ("offsets_contract", "assign a 1 [0]; resume a 0 9; commit a 1 0 5; assign b 2 [0]; resume b 0 5"),
    ("offsets_contract", "assign a 1 [0]; reset_offset 0 None 'false'; expel a; reset_offset 0 None True"),
    ("log_contract", "send x p; send y q; acknowledge y 0; acknowledge x 1"),
    ("log_contract", "send x p; send y p; acknowledge y 0; read x 1"),
    ("log_contract", "send x p; send y p; send x p; acknowledge y 0; acknowledge x 1"),
    ("log_contract", "send x; send y; read x 0 c; read y 5 c; seek c 0; read x 0 c; begin_final_read; read x 0 c"),
    ("log_contract", "send x; settle; send y; send z; acknowledge z 0"),
    ("log_contract", "send x; acknowledge x 10000000000; begin_final_read; read x 10000000000; reach_end 10000000001"),
    ("isr_contract", f"{COMMITTED}; advance_high_watermark b 1; advance_high_watermark b 0; settle"),
    ("isr_contract", f"{COMMITTED}; restart a 1; become_leader a 1; advance_high_watermark a 0"),
    ("isr_contract", f"{LOST_BY_B}; change_isr ['a'] 2; advance_high_watermark a 1"),
    ("isr_contract", "become_leader 0 1; append 0 x; append 2 x; advance_high_watermark 0 1"),
    ("isr_contract", "become_leader 0 1; append 0 x; append 2; advance_high_watermark 0 1"),
    ("group_contract", f"{REVOKING}; assign a 2 [0]; assign b 2 [1]; settle [0,1]"),
    ("offsets_contract", f"{REVOKING}; commit a 1 1 5; assign b 2 [1]; commit a 1 0 5"),
    ("offsets_contract", "assign a 1 [0]; commit None 1 1 5; expel a; assign a 2 [0]; commit a 2 0 1"),
    ("log_contract", "send x; acknowledge x 0; reach_end 1"),
    ("log_contract", "send x; send y; read x 0; begin_final_read; read x 0; read y 1; reach_end 2"),
    ("group_contract", "assign a 1 [0]; take_assignment a 1 [0]; expel a; assign a 1 [0]; take_assignment a 1 [0]"),
    ("log_contract", "send x; send x; send y; acknowledge x 7; read y 0; read x 3; read x 7; reach_end 9"),
    ("isr_contract", f"{COMMITTED}; restart b 0; restart a 1; become_leader c 5; append b x; become_leader b 6"),
    ("isr_contract", "become_leader a 1; append a x; append b x; restart b 0; advance_high_watermark a 1"),
    ("isr_contract", f"{COMMITTED}; change_isr ['a']; truncate b 0; become_leader b 0"),
    ("majority_contract", f"{ON_TWO}; append c y; truncate c 0; append c x; restart a 0; become_leader c 2"),
    ("majority_contract", f"{TWO_ON_TWO}; advance_log_start c 2; become_leader c 2; restart a 0"),
    ("majority_contract", f"{TWO_ON_TWO}; append c z; advance_log_start c 2; advance_high_watermark c 2"),
    ("majority_contract", f"{TWO_ON_TWO}; append c z; append c z; append c z; load_snapshot c 1; append c y 1"),
    ("majority_contract", f"{TWO_ON_TWO}; report_state a 1 one; load_snapshot c 1 one; restart c 1; append c y 1"),
    ("majority_contract", f"{TWO_ON_TWO}; advance_log_start c 2; append c x 0; append c y 1; become_leader c 2"),
    ("majority_contract", f"{TWO_ON_TWO}; advance_log_start c 2; append c x; append c y; append c z 2"),
    ("majority_contract", f"{ALONE}; change_voters ['a','b']; append b x; restart b 0"),
    ("majority_contract", f"{ALONE}; append b x; change_voters ['b']; restart a 0; become_leader b 2"),
    ("majority_contract", f"{ALONE}; change_voters ['b','c'] b; append a y; advance_high_watermark a 2"),
    ("majority_contract", f"{ALONE}; change_voters ['b'] a ['a']; load_snapshot b 1; change_voters ['b'] a"),
    ("majority_contract", f"{SHARED_STORE}; append s y 1 2; advance_high_watermark s 2"),
    ("majority_contract", "append a x 0 5; truncate a 0; append a y 0 1; append a z 1 -1"),
    ("majority_contract", f"append c noop 0 3; {OLD_NO_OP}; load_snapshot c 1; append c x 1 2"),
    ("majority_contract", "restart b 0; become_leader a 2; append a x 0 1; append b x; advance_high_watermark a 1"),
    ("isr_contract", f"{WITHOUT_C}; advance_log_start c 1; change_isr ['a','c']; become_leader c 2; append c y 1"),
    ("isr_contract", f"{WITHOUT_C}; append c y 0 1; load_snapshot c 1; append c z 1 1; append a z 1 1"),
    ("group_contract", "assign a 1 [0]; expel a; assign b 2 [0]; take_assignment b 2 [0]; take_assignment a 1 [0]"),
    ("group_contract", "assign a 1 [0]; take_assignment a 1 [0]; stop a; assign b 1 [1]; assign b 9 [0,1]"),
    ("group_contract", "assign a 1 [0]; take_assignment a 1 [0]; expel_all; assign b 2 [0]; take_assignment b 2 [0]"),
    ("offsets_contract", "assign a 1 [0]; assign a 2 [0]; commit a 1 0 5; commit a 2 0 3; fetch_offset 0 3"),
    ("offsets_contract", "fetch_offset 0 None; fetch_offset 0 0; reset_offset 0 7; process 0 7; process 0 2"),
]


@pytest.mark.parametrize(("name", "text"), [(name, text) for name, texts in WRONG.items() for text in texts])
def test_the_last_step_is_refused(name, text):
    result = check(name, text)
    assert (result.verdict, result.steps) == ("violated", text.count(";"))
    assert WRONG[name][text] in result.mismatch.reason


def test_every_guard_has_such_a_trace():
    reasons = [reason for texts in WRONG.values() for reason in texts.values()]
    refusals = {refusal for name in WRONG for action in actions_of(find_spec(name)) for refusal in action.refusals}
    others = {refusal.split()[0] for refusal in refusals if not any(reason in refusal for reason in reasons)}
    assert others == {"clients_see_committed", "settled_log_takes_writes"}  # these are in test_verdicts.py
    assert {refusal.split()[0] for refusal in refusals} == set(RULES)
    assert {clause for rule in RULES.values() for clause in rule.clauses} <= set(CLAUSES)


@pytest.mark.parametrize(("name", "text"), RIGHT)
def test_legal_choices_hold(name, text):
    assert check(name, text).verdict == "holds"


def test_an_offset_beyond_the_longest_array_gets_no_verdict():
    result = check("log_contract", "send x; send y; acknowledge y 0; acknowledge x 10000000000")
    assert result.verdict == "unknown"
    assert result.reason == "the trace needs the bound log_size to be above 4,194,304, which is the limit"
