"""The guards of exactly-once processing that can be switched off: the bug that each one prevents, and what breaks."""

from typing import Final

from logproof.specs.language import Expect, ablation

ONCE: Final = "inputs_have_at_most_one_output"
ALL: Final = "committed_inputs_have_an_output"
WITH_OFFSET: Final = "outputs_have_their_offset"
ONLY_COMMITTED: Final = "only_committed_inputs_have_an_output"
ONE_MEMBER: Final = {"members": 1}
SECOND_STAGE: Final = ONE_MEMBER | {"input_transactions": 1}

GENERATION_NOT_CHECKED = ablation(
    "generation_not_checked",
    "Before KIP-447: a transaction's offset names no generation, so a former owner of the partition can stage one.",
    Expect(ONCE, 20, {}),
)
TORN_TRANSACTION = ablation(
    "torn_transaction",
    "The offset of a transaction gets another marker than its outputs (Apache Kafka 4.4, in four findings).",
    Expect(ONCE, 22, ONE_MEMBER),
    Expect(ALL, 12, ONE_MEMBER),
    finding="uncommitted-decision",
)
POSITION_KEPT_AFTER_ABORT = ablation(
    "position_kept_after_abort",
    "The application goes on after an abort, and does not go back to the committed offset.",
    Expect(ALL, 17, ONE_MEMBER | {"max_offset": 2}),
)
TRANSACTION_OUTLIVES_POSITION = ablation(
    "transaction_outlives_position",
    "The application asks for the committed offset while its own transaction has yet to stage a later one.",
    Expect(ONCE, 22, ONE_MEMBER),
)
OUTPUTS_OUTLIVE_POSITION = ablation(
    "outputs_outlive_position",
    "The application keeps the outputs of a position that it has lost, and commits them with its next offset.",
    Expect(ONCE, 17, ONE_MEMBER),
)
OFFSET_BEFORE_OUTPUTS = ablation(
    "offset_before_outputs",
    "The application sends the offset of its last record, and not the one after it.",
    Expect(WITH_OFFSET, 14, ONE_MEMBER | {"max_offset": 2}),
)
COMMIT_OVERTAKES_OUTPUT = ablation(
    "commit_overtakes_output",
    "The producer asks to commit before the last output of its transaction is acknowledged (Apache Kafka 4.4).",
    Expect(ALL, 12, ONE_MEMBER | {"slow_outputs": 1}),
    finding="early-end-txn",
)
READ_UNCOMMITTED = ablation(
    "read_uncommitted",
    "A member gets the inputs of open and aborted transactions, as with isolation.level=read_uncommitted.",
    Expect(ONLY_COMMITTED, 11, SECOND_STAGE),
)
COMMITTED_INPUT_DROPPED = ablation(
    "committed_input_dropped",
    "A member passes an input whose transaction has not aborted.",
    Expect(ALL, 12, SECOND_STAGE),
)
