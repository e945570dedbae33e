"""The evidence for each clause of END-1."""

from tests.guarantees.claims import clause


@clause("END-1.processed")
def test_an_acknowledged_record_is_processed(claim):
    claim.is_explored("end_to_end", "acknowledged_records_are_processed")
    claim.is_proved("end_to_end")
    claim.is_kept_in("groups", "log_store_commit")
    claim.is_refused_with("end_to_end", "commit_of_prefetched_records")


@clause("END-1.order")
def test_records_are_processed_in_order(claim):
    claim.is_explored("end_to_end", "records_are_processed_in_order")
    claim.is_proved("end_to_end")
    claim.is_kept_in("groups", "member_process")
    claim.is_broken_by("position_at_end_of_batch")


@clause("END-1.once")
def test_no_record_is_processed_twice(claim):
    claim.is_explored("end_to_end", "records_are_processed_at_most_once")
    claim.is_proved("end_to_end")
    claim.is_kept_in("at-most-once", "member_process")
    claim.is_refused_with("end_to_end", "processed_before_acknowledgement")
