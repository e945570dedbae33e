"""The end of a run: once the faults are over, the cluster must recover, and its replicas must agree."""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from itertools import combinations
from typing import Final

from logproof.checkers.results.violation import Property
from logproof.model.log.records.batch import CorruptBatch, read_header
from logproof.systems.apache_kafka.clients.plan import GROUP
from logproof.systems.apache_kafka.servers.cluster import HAS_STARTED, OPERATOR, Cluster
from logproof.systems.apache_kafka.servers.files import NO_LEADER, PartitionState, read_replica, read_whole_batches
from logproof.systems.apache_kafka.servers.markers import read_markers
from logproof.systems.apache_kafka.servers.record import CALM, ServersRecord, Stored
from logproof.systems.apache_kafka.servers.script import API_KEYS

HAVE_LEADERS: Final = Property(
    "REP-8.leader", "partitions_get_leaders", "after the faults, each partition has a leader", "convergence"
)
IN_SYNC: Final = Property(
    "REP-8.isr", "replicas_get_in_sync", "after the faults, each replica is in its ISR", "convergence"
)
WRITE: Final = Property("REP-8.writes", "writers_recover", "after the faults, each writer succeeds", "convergence")
RESTART: Final = Property("REP-8", "servers_come_back", "after the faults, each server stops and starts", "convergence")
STABLE: Final = Property(
    "TXN-5.known", "no_transaction_hangs", "without producers, the last stable offset reaches the end", "convergence"
)
READABLE: Final = Property("LOG-1.read", "logs_can_be_read", "a new consumer reads each log to its end", "convergence")
CATCHES_UP: Final = Property(
    "GRP-5.reads", "groups_catch_up", "after the faults, a group commits the end of each partition", "convergence"
)
AGREE: Final = Property("LOG-3.agree", "replicas_are_equal", "in the end, the replicas in sync have the same records")
PATIENCE_MS: Final = 60_000
"""It is several times the longest timeout of a session, a request or a transaction."""
POLL_MS: Final = 500


class Recovery:
    """Adds the final logs to a record, and the symptoms of a cluster that does not recover."""

    def __init__(self, cluster: Cluster, record: ServersRecord, patience_ms: int = PATIENCE_MS) -> None:
        self._cluster = cluster
        self._patience_ms = patience_ms
        self._record = record
        self._ends: dict[str, int] = {}
        """The high watermark of each partition that can be read to its end."""
        self._stuck = set[str]()
        """The partitions whose last stable offset has not reached their end in time."""

    def check(self) -> None:
        """A partition that does not recover is left out of the later checks, and the others go through them."""
        cluster = self._cluster
        self._end_faults()
        self._await(RESTART, self._absent_servers, "no start is complete at")
        has_leaders = self._await(HAVE_LEADERS, self._leaderless_partitions, "there is no leader of")
        since = len(cluster.events)
        self._await(IN_SYNC, self._small_isrs, "the ISR does not grow:")
        if has_leaders:  # any partition can hold up a program
            scripted = {name for name, program in cluster.programs.items() if program.is_scripted}
            self._await(WRITE, lambda: sorted(set(cluster.idle_programs(since)) - scripted), "no write succeeds for")
        members = [name for name, program in cluster.programs.items() if program.has_group]
        readers = [name for name, program in cluster.programs.items() if program.family == "reader"]
        self._stop(name for name in cluster.programs if name not in (*members, *readers))
        if members:
            if has_leaders:
                self._read_logs(cluster.script.input_topics)
                self._await(CATCHES_UP, self._uncommitted_partitions, "no commit reaches the end of")
            self._stop(members)
            self._note_committed_offsets()
        self._read_logs(cluster.script.topics)
        self._compare_replicas()
        self._record.markers = read_markers(cluster.world.folder, self._led_states())

    def _end_faults(self) -> None:
        cluster = self._cluster
        cluster.note("", CALM)
        cluster.is_calm = True
        cluster.world.lift_rate_limit(API_KEYS["Fetch"])  # or a follower with small fetches may never catch up
        for name, program in cluster.programs.items():
            cluster.world.send("input", name, "calm")
            if program.is_scripted:
                cluster.kept_down.add(name)
        cluster.await_operator()

    def _await(self, rule: Property, pending: Callable[[], Sequence[str]], problem: str) -> bool:
        has_ended = self._cluster.wait(lambda: not pending(), self._patience_ms, POLL_MS)
        left = () if has_ended else pending()
        rule.count()
        for item in left:  # each may have another cause
            self._record.require(rule, holds=False, found=f"for {self._patience_ms // 1000} s, {problem} {item}")
        return not left

    def _stop(self, programs: Iterable[str]) -> None:
        """Whether a client closes in time is up to the part `clients`."""
        cluster = self._cluster
        hosts = list(programs)
        cluster.kept_down.update(hosts)
        for host in hosts:
            cluster.world.send("terminate", host)
        cluster.wait(lambda: cluster.running.isdisjoint(hosts), PATIENCE_MS, POLL_MS)
        for host in hosts:
            cluster.world.send("kill", host)

    def _absent_servers(self) -> list[str]:
        is_up = {}
        for _, host, kind, words in self._cluster.events:
            if kind in ("starts", "exit", "killed") or (kind == "fault:" and words[0] == "stop"):
                is_up[host] = False
            elif kind == "output" and HAS_STARTED in words[0]:
                is_up[host] = True
        return [host for host in self._cluster.nodes if not is_up[host]]

    def _states(self) -> Iterable[PartitionState]:
        return self._cluster.metadata.partitions().values()

    def _led_states(self) -> list[PartitionState]:
        return [state for state in self._states() if state.leader != NO_LEADER]

    def _leaderless_partitions(self) -> list[str]:
        return [state.name for state in self._states() if state.leader == NO_LEADER]

    def _small_isrs(self) -> list[str]:
        return [str(state) for state in self._led_states() if set(state.isr) != set(state.replicas)]

    # -- the final logs

    def _read_logs(self, topics: Collection[str]) -> None:
        led = (state.name for state in self._led_states())
        names = [name for name in led if name.rpartition("-")[0] in topics and name not in self._stuck]
        has_transactions = any(program.has_transactions for program in self._cluster.script.programs)
        rule = STABLE if has_transactions else READABLE
        self._record.stored = {}
        self._ends = {}
        if names:
            self._await(rule, lambda: self._unstable_partitions(names), "consumers can't pass")
        self._stuck.update(name for name in names if name not in self._ends)
        if self._ends:
            self._await(READABLE, self._unread_partitions, "a consumer does not reach the end of")

    def _unstable_partitions(self, names: Sequence[str]) -> list[str]:
        self._ends = {}
        found = self._cluster.ask("offsets", dict.fromkeys(names, ""))
        if found is None:
            return ["the first offsets, since ListOffsets fails"]
        self._record.log_starts = {name: int(start) for name, start, _, _ in found}
        unstable = []
        for name, _, stable, high_watermark in found:
            end = max(int(high_watermark), self._log_end_offset(name))
            if int(stable) < end:
                unstable.append(f"offset {stable} of {name}, which ends at {end}")
            else:
                self._ends[name] = int(high_watermark)
        return unstable

    def _log_end_offset(self, name: str) -> int:
        """With a full ISR, the high watermark must reach the end of the leader's log. Otherwise, this is 0."""
        state = self._cluster.metadata.partitions()[name]
        batches = read_whole_batches(self._cluster.world.folder / f"n{state.leader}" / name)
        return read_header(batches[-1]).next_offset if batches and set(state.isr) == set(state.replicas) else 0

    def _unread_partitions(self) -> list[str]:
        found = self._cluster.ask("read", self._ends)
        if found is None:
            return list(self._ends)
        self._record.stored = {name: [] for name in self._ends}
        self._record.log_ends = self._ends
        for name, offset, key, *value in found:
            self._record.stored[name].append(Stored(int(offset), key, value[-1]))
        return self._update_log_starts()

    def _update_log_starts(self) -> list[str]:
        """Retention may have removed records during the read. Returns the partitions whose start is now unknown."""
        record = self._record
        first_offsets = {name: log[0].offset if log else self._ends[name] for name, log in record.stored.items()}
        names = [name for name, first in first_offsets.items() if record.log_starts[name] < first]
        found = self._cluster.ask("offsets", dict.fromkeys(names, "")) if names else []
        if found is None:
            return names
        record.log_starts = {**record.log_starts, **{name: int(start) for name, start, _, _ in found}}
        return []

    def _committed_offsets(self) -> Mapping[str, int] | None:
        member = next(program for program in self._cluster.script.programs if program.has_group)
        found = self._cluster.ask("committed", {"group": member.settings.get("group.id", GROUP)})
        return None if found is None else {name: int(offset) for name, offset in found}

    def _uncommitted_partitions(self) -> list[str]:
        committed = self._committed_offsets() or {}
        return [name for name, log in self._record.stored.items() if log and committed.get(name, 0) <= log[-1].offset]

    def _note_committed_offsets(self) -> None:
        for name, offset in sorted((self._committed_offsets() or {}).items()):
            self._cluster.note(OPERATOR, "finds-committed", name, str(offset))

    def _compare_replicas(self) -> None:
        for state in self._states():
            try:
                logs = {n: read_replica(self._cluster.world.folder / f"n{n}" / state.name) for n in state.isr}
            except CorruptBatch as error:
                self._record.require(AGREE, holds=False, found=f"a replica of {state.name} is damaged: {error}")
                continue
            for first, second in combinations(state.isr, 2):
                offset = self._first_difference(state.name, logs[first], logs[second])
                found = f"the replicas of {state.name} on n{first} and n{second} differ at offset {offset}"
                self._record.require(AGREE, offset is None, found)

    def _first_difference(self, name: str, first: Mapping[int, object], second: Mapping[int, object]) -> int | None:
        """Each replica is compacted at its own times, so then only the offsets that both have are compared.

        Deleted records don't count. A killed replica can have them again, since Kafka stores the log start only later.
        """
        start = self._record.deleted_below(name)
        offsets: Iterable[int] = sorted(offset for offset in first if offset in second and offset >= start)
        if name in self._ends and not self._cluster.script.is_compacted:
            offsets = range(start, self._ends[name])
        return next((offset for offset in offsets if offset not in first or first[offset] != second.get(offset)), None)
