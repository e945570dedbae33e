"""The hand-written properties of the log (LOG), in the order of their clauses.

The other checks of these clauses are the actions of `specs.log.partition_log`.
"""

from __future__ import annotations

from logproof.checkers.reference import reasons
from logproof.checkers.results.violation import Property
from logproof.specs.catalogue.assumptions import CLEAN_ELECTIONS, REPLICAS_SURVIVE, SAFE_PRODUCERS

# LOG-1: Committed records never change

ACKNOWLEDGED_OFFSETS_ARE_RIGHT = Property(
    "LOG-1.final",
    "acknowledged_offsets_are_right",
    "a batch is where its response says",
    "service",
    control="removed_epoch_ends_at_log_start",
    reason=reasons.RESPONSES,
)
BATCHES_ARE_STORED_AS_SENT = Property(
    "LOG-1.final",
    "batches_are_stored_as_sent",
    "an acknowledged batch is stored unchanged",
    "service",
    reason=reasons.BYTES,
)
FAILED_WRITES_ARE_NOT_CONFIRMED = Property(
    "LOG-1.final",
    "failed_writes_are_not_confirmed",
    "only what is in the log is confirmed",
    "service",
    reason=reasons.DISKS,
)
RETENTION_KEEPS_YOUNG_RECORDS = Property(
    "LOG-1.final",
    "retention_keeps_young_records",
    "retention removes only what is older than retention.ms",
    reason="The specs of the log have no clock, so they allow the removal of any committed prefix.",
)
CONSUMERS_REACH_THE_LOG_END = Property(
    "LOG-1.read",
    "clients_finish",
    "a consumer reads up to the end of the log",
    "convergence",
    unless=(REPLICAS_SURVIVE,),
    control="fetch_returns_nothing",
    reason=reasons.PROGRESS,
)
BATCHES_KEEP_THEIR_LIMIT = Property(
    "LOG-1", "batches_keep_their_limit", "no batch exceeds max.message.bytes", "service", supports="max.message.bytes"
)
FETCHED_BATCHES_CONTINUE_THE_LOG = Property(
    "LOG-1", "fetched_batches_continue_the_log", "offsets and leader epochs never go back", supports="LOG-1.final"
)
WRONG_BATCHES_ARE_REFUSED = Property(
    "LOG-1", "wrong_batches_are_refused", "a leader refuses what no producer may send", "service", supports="LOG-1.read"
)

# LOG-3: Replicas' logs match

EQUAL_EPOCHS_HAVE_EQUAL_PREFIXES = Property(
    "LOG-3.epoch",
    "equal_epochs_have_equal_prefixes",
    "logs that share a batch share all before it",
    unless=(CLEAN_ELECTIONS,),
    control="divergence_never_checked",
    reason=reasons.HARM,
)
LOGS_MATCH = Property(
    "LOG-3.agree",
    "logs_match",
    "replicas have the same batches below their high watermarks",
    unless=(CLEAN_ELECTIONS,),
    control="divergence_never_checked",
    reason=reasons.HARM,
)

# LOG-4: A crash leaves a prefix of the log

A_DIRECTORY_KEEPS_ITS_LOGS = Property(
    "LOG-4.prefix", "a_directory_keeps_its_logs", "each log is found again, with all that it has flushed"
)
COMPLETE_SEGMENTS_ARE_DURABLE = Property(
    "LOG-4.prefix", "complete_segments_are_durable", "a segment is flushed whole when the next one begins"
)
EACH_CRASH_POINT_LEAVES_A_PREFIX = Property(
    "LOG-4.prefix", "each_crash_point_leaves_a_prefix", "a log opens with all that it has flushed"
)
FAULTS_LEAVE_WHAT_A_PLAIN_LOG_HAS = Property(
    "LOG-4.prefix",
    "faults_leave_what_a_plain_log_has",
    "a log keeps all that it has flushed",
    control="segments_never_flushed",
)
LOSSES_ARE_NOTICED = Property(
    "LOG-4.damage", "losses_are_noticed", "a log that lacks flushed batches, or has others, does not open"
)
ONLY_TORN_TAILS_ARE_CUT = Property(
    "LOG-4.damage", "only_torn_tails_are_cut", "the end of a log is cut just if a crash can have torn it"
)
A_RESTART_WOULD_LOAD_THE_SAME = Property(
    "LOG-4",
    "a_restart_would_load_the_same",
    "after each operation, the files have what is in memory",
    supports="LOG-4.prefix",
)
CHECKPOINTS_ARE_READ_EXACTLY = Property(
    "LOG-4",
    "checkpoints_are_read_exactly",
    "a checkpoint is read as its pattern says, or refused",
    supports="LOG-4.damage",
)
CLEAN_MEANS_CLOSED = Property(
    "LOG-4", "clean_means_closed", "a shutdown is clean if and only if all logs were closed", supports="LOG-4.prefix"
)
CRASHED_LOGS_GO_ON = Property(
    "LOG-4",
    "crashed_logs_go_on",
    "after a crash, a log can be appended to, cleaned and opened again",
    supports="LOG-4.prefix",
)
DISK_ERRORS_ARE_REPORTED = Property(
    "LOG-4",
    "disk_errors_are_reported",
    "an error is reported, and a failed flush ends all changes",
    supports="LOG-4.damage",
)
DISKS_RESPOND_ALIKE = Property(
    "LOG-4", "disks_respond_alike", "each disk responds to a call as the simulated one does", supports="LOG-4.prefix"
)
FILE_NAMES_ARE_READ_EXACTLY = Property(
    "LOG-4", "file_names_are_read_exactly", "a name is read as its pattern says, or refused", supports="LOG-4.prefix"
)
FILES_HAVE_THEIR_SETTINGS = Property(
    "LOG-4",
    "files_follow_their_replicas",
    "a disk has the logs of its replicas, with their settings",
    supports="LOG-4.prefix",
)
FILES_SPEAK_OF_WHAT_IS_THERE = Property(
    "LOG-4",
    "files_speak_of_what_is_there",
    "no file is left over, or names offsets that are gone",
    supports="LOG-4.prefix",
)
FILES_TAKE_EVERY_CHANGE = Property(
    "LOG-4", "files_take_every_change", "on a sound disk, no change of a log fails", supports="LOG-4.prefix"
)
FLUSHES_REACH_THE_SYSTEM = Property(
    "LOG-4", "flushes_reach_the_system", "a flush calls fsync for its file", supports="LOG-4.prefix"
)
LOGS_REFUSE_WHAT_DOES_NOT_FIT = Property(
    "LOG-4",
    "logs_refuse_what_does_not_fit",
    "a log takes just the settings and batches that fit",
    supports="max.message.bytes",
)
STAGED_CHANGES_WAIT = Property(
    "LOG-4", "staged_changes_wait", "a staged disk changes nothing before it commits", supports="LOG-4.prefix"
)
TRUNCATIONS_LEAVE_NOTHING_BEHIND = Property(
    "LOG-4", "truncations_leave_nothing_behind", "no file keeps what a truncation has removed", supports="LOG-4.prefix"
)

# LOG-5: Indexes find the right batch

OFFSETS_ARE_FOUND_BY_TIME = Property(
    "LOG-5.lookup", "offsets_are_found_by_time", "ListOffsets names the first readable record of a time"
)
READS_ARE_THOSE_OF_A_PLAIN_LOG = Property(
    "LOG-5.lookup",
    "reads_are_those_of_a_plain_log",
    "reads by offset, time and epoch find what a scan finds",
    control="reads_without_a_limit",
)
DAMAGED_INDEXES_CHANGE_NO_READ = Property(
    "LOG-5.rebuilt", "damaged_indexes_change_no_read", "a damaged index or snapshot changes no response"
)
JUST_VALID_INDEXES_ARE_LOADED = Property(
    "LOG-5.rebuilt", "just_valid_indexes_are_loaded", "an index is loaded just if its entries are in order"
)
CLEANED_BATCHES_HAVE_THEIR_TIMES = Property(
    "LOG-5",
    "cleaned_batches_have_their_times",
    "a batch has the largest timestamp of its records",
    supports="LOG-5.lookup",
)
FLUSHED_INDEXES_ARE_DURABLE = Property(
    "LOG-5",
    "flushed_indexes_are_durable",
    "after a flush, the file has the entries of the index",
    supports="LOG-5.lookup",
)

# LOG-6: Compaction keeps each key's last value

COMPACTION_LEAVES_THE_LAST_VALUES = Property(
    "LOG-6.last", "compaction_leaves_the_last_values", "each key keeps its last value, and only that"
)
LAST_VALUES_SURVIVE = Property(
    "LOG-6.last", "last_values_survive", "compaction keeps the last value of each key", "service"
)
CLEANINGS_REMOVE_WHAT_A_PLAIN_LOG_MAY = Property(
    "LOG-6.markers",
    "cleanings_remove_what_a_plain_log_may",
    "compaction removes only what is due",
    control="tombstones_removed_at_once",
)
REPLICAS_GET_TOMBSTONES_AND_MARKERS = Property(
    "LOG-6.markers",
    "replicas_get_tombstones_and_markers",
    "a tombstone or a marker stays while another replica needs it",
    "service",
)
CLEANINGS_REMOVE_ALL_THAT_IS_DUE = Property(
    "LOG-6.removes", "cleanings_remove_all_that_is_due", "a cleaning removes just what nobody needs any more"
)
CLEANED_BATCHES_TELL_THE_PRODUCERS = Property(
    "LOG-6",
    "cleaned_batches_tell_the_producers",
    "what is left restores producers and transactions",
    supports="LOG-6.markers",
)
CLEANED_SEGMENTS_KEEP_THEIR_LIMITS = Property(
    "LOG-6", "cleaned_segments_keep_their_limits", "merged segments stay within segment.bytes", supports="segment.bytes"
)
YOUNG_RECORDS_STAY = Property(
    "LOG-6",
    "young_records_stay",
    "compaction waits for min.compaction.lag.ms",
    "service",
    supports="min.compaction.lag.ms",
)

# LOG-7: The log start offset never goes back

ONLY_COMMITTED_RECORDS_ARE_REMOVED = Property(
    "LOG-7.bound",
    "only_committed_records_are_removed",
    "cleaning ends at the high watermark",
    "service",
    control="retention_beyond_high_watermark",
    reason=reasons.HARM,
)
DELETIONS_MOVE_THE_START = Property(
    "LOG-7",
    "deletions_move_the_start",
    "a log starts where DeleteRecords has asked",
    "service",
    supports="LOG-7.forward",
)
DELETIONS_REACH_ALL_REPLICAS = Property(
    "LOG-7",
    "deletions_reach_all_replicas",
    "a deletion is confirmed once all replicas have it",
    "service",
    supports="LOG-7.forward",
)
DELETIONS_REMOVE_WHAT_A_PLAIN_LOG_MAY = Property(
    "LOG-7", "deletions_remove_what_a_plain_log_may", "the log start moves as far as it is due", supports="LOG-7.bound"
)
FILES_FOLLOW_THEIR_REPLICAS = Property(
    "LOG-7",
    "files_follow_their_replicas",
    "a disk has the logs of its replicas, with their settings",
    supports="retention.ms",
)
ONLY_OLD_RECORDS_EXPIRE = Property(
    "LOG-7", "only_old_records_expire", "retention keeps a record for retention.ms", "service", supports="retention.ms"
)
REPLICAS_REMOVE_WHAT_IS_DUE = Property(
    "LOG-7",
    "replicas_remove_what_is_due",
    "a replica has just the records from its log start on",
    supports="retention.ms",
)
DELETIONS_ARE_CONFIRMED_WHEN_DUE = Property(
    "LOG-7",
    "responses_leave_when_due",
    "a request gets one response, when it is due and no sooner",
    supports="LOG-7.forward",
)
SEGMENTS_BEGIN_AND_GO_AT_THEIR_LIMITS = Property(
    "LOG-7",
    "segments_begin_and_go_at_their_limits",
    "a segment keeps to its limits, and goes no sooner than retention allows, and by twice that",
    supports="segment.bytes, segment.ms, retention.bytes, retention.ms",
)

# LOG-8: Batches keep their format and detect damage

BATCHES_ROUND_TRIP = Property(
    "LOG-8.format", "batches_round_trip", "a batch is read as it was written, wherever it stands"
)
CONTROL_RECORDS_ARE_READ_ALIKE = Property(
    "LOG-8", "control_records_are_read_alike", "two readers read the same, or both refuse", supports="LOG-8.format"
)
LIMITS_ARE_EXACT = Property(
    "LOG-8", "limits_are_exact", "a batch is refused just if it is beyond a limit", supports="LOG-8.format"
)

# LOG-9: Reads have their consistency model

LOG_IS_LINEARIZABLE = Property(
    "LOG-9.leader",
    "log_is_linearizable",
    "each partition looks like a single copy",
    "clients",
    unless=(CLEAN_ELECTIONS, SAFE_PRODUCERS),
    control="one_batch_remembered",
)
OFFSETS_ARE_CURRENT = Property("LOG-9.leader", "offsets_are_current", "ListOffsets follows the leader's log", "service")
READ_REPLICAS_ARE_IN_SYNC = Property(
    "LOG-9", "read_replicas_are_in_sync", "a leader names only a replica of the ISR", "service", supports="LOG-9.prefix"
)
REFUSALS_HAVE_CAUSES = Property(
    "LOG-9", "refusals_have_causes", "an error fits the state of the replica", "service", supports="LOG-9.leader"
)
TIMESTAMPS_HAVE_THEIR_TYPE = Property(
    "LOG-9",
    "timestamps_have_their_type",
    "timestamps follow message.timestamp.type",
    "service",
    supports="message.timestamp.type",
)
