"""SQLite connections that wait for a lock in virtual time, and that announce each commit.

SQLite itself would sleep in real time, while the simulated process that has the lock can't run.
"""

import sqlite3
from collections.abc import Callable, Iterable
from functools import cache, partial
from types import TracebackType
from typing import Any, Final, Literal

from logproof.checkers.host.watched_world import WATCHED
from logproof.systems.event_loop.sqlite_dates import follow_virtual_time
from logproof.systems.event_loop.world import World

REAL_CONNECT: Final = sqlite3.connect
RETRY_SECONDS_MIN: Final = 0.001
RETRY_SECONDS_MAX: Final = 0.1
WRITES: Final = ("insert", "update", "delete", "replace")
COMMITS: Final = ("commit", "end")


def connect(_world: World, database: Any, *, timeout: float = 5.0, **options: Any) -> Any:
    """`sqlite3.connect` in a world."""
    options["factory"] = with_base(Connection, options.get("factory", sqlite3.Connection))
    connection = REAL_CONNECT(database, timeout=0, **options)
    connection.busy_seconds = timeout
    follow_virtual_time(connection)
    return connection


@cache
def with_base(ours: type, theirs: type) -> type:
    """A class with our methods, and with those of the program's own subclass if it has one."""
    return ours if issubclass(ours, theirs) else type(theirs.__name__, (theirs, ours), {})


class Connection(sqlite3.Connection):
    """A connection whose own busy timeout is 0."""

    busy_seconds = 5.0

    def cursor(self, factory: Any = sqlite3.Cursor) -> Any:
        return super().cursor(with_base(Cursor, factory) if isinstance(factory, type) else factory)

    def execute(self, sql: str, parameters: Any = (), /) -> Any:
        return Cursor.execute(Connection.cursor(self), sql, parameters)

    def executemany(self, sql: str, parameters: Any, /) -> Any:
        return Cursor.executemany(Connection.cursor(self), sql, parameters)

    def executescript(self, sql_script: str, /) -> Any:
        return Cursor.executescript(Connection.cursor(self), sql_script)

    def commit(self) -> None:
        self.announce("commit")
        self.retry(super().commit, is_commit=True)

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None, /
    ) -> Literal[False]:
        try:
            if kind is None:
                Connection.commit(self)
        except sqlite3.Error:
            self.rollback()
            raise
        return super().__exit__(kind, error, traceback)

    def announce(self, sql: str) -> None:
        """Tell the world of a statement that makes changes durable."""
        start = sql.lstrip().lower()
        commits_by_itself = self.isolation_level is None or getattr(self, "autocommit", None) is True
        is_durable = (
            start.startswith(COMMITS) if self.in_transaction else commits_by_itself and start.startswith(WRITES)
        )
        if is_durable and WATCHED.world is not None:
            WATCHED.world.before_local_write()

    def retry(self, call: Callable[[], Any], *, is_commit: bool) -> Any:
        """Repeat a call while the database is locked, if SQLite would wait and the call has changed nothing.

        A connection that has begun to read does not wait for the lock of a writer, since that could be a deadlock. A
        commit does wait for readers. Source: `btreeBeginTrans` in btree.c of SQLite.
        """
        world = WATCHED.world
        if world is None:
            return call()
        deadline = world.now + self.busy_seconds
        pause = RETRY_SECONDS_MIN
        changes = self.total_changes
        while True:
            try:
                return call()
            except sqlite3.OperationalError as error:
                is_busy = getattr(error, "sqlite_errorcode", None) == sqlite3.SQLITE_BUSY
                if not is_busy or world.now >= deadline or self.total_changes != changes:
                    raise
                if not is_commit and self._is_reading() and not self._can_begin_to_write():
                    raise
            world.block(min(pause, deadline - world.now))
            pause = min(2 * pause, RETRY_SECONDS_MAX)

    def _is_reading(self) -> bool:
        """Python lacks `sqlite3_txn_state`. But in any journal mode, SQLite refuses a checkpoint to a reader."""
        try:
            sqlite3.Cursor(self).execute("pragma main.wal_checkpoint(passive)").close()
        except sqlite3.OperationalError as error:
            return error.sqlite_errorcode == sqlite3.SQLITE_LOCKED
        return False

    def _can_begin_to_write(self) -> bool:
        """If so, a statement outside a transaction was held up only at its own commit."""
        try:
            sqlite3.Cursor(self).execute("begin immediate").execute("rollback").close()
        except sqlite3.OperationalError:  # also within a transaction
            return False
        return True

    def take_over_timeout(self) -> None:
        """Move a timeout that a PRAGMA has set into virtual time."""
        cursor = sqlite3.Cursor(self)
        cursor.row_factory = None
        (milliseconds,) = cursor.execute("pragma busy_timeout").fetchone()
        self.busy_seconds = milliseconds / 1000
        cursor.execute("pragma busy_timeout = 0").close()


class Cursor(sqlite3.Cursor):
    """A cursor whose statements wait for locks in virtual time."""

    def execute(self, sql: str, parameters: Any = (), /) -> Any:
        return self._run(sql, partial(sqlite3.Cursor.execute, self, sql, parameters))

    def executemany(self, sql: str, seq_of_parameters: Iterable[Any], /) -> Any:
        return self._run(sql, partial(sqlite3.Cursor.executemany, self, sql, list(seq_of_parameters)))

    def executescript(self, sql_script: str, /) -> Any:
        return self._run(sql_script, partial(sqlite3.Cursor.executescript, self, sql_script), commits_first=True)

    def _run(self, sql: str, call: Callable[[], Any], *, commits_first: bool = False) -> Any:
        connection = self.connection
        if not isinstance(connection, Connection) or not isinstance(sql, str):
            return call()
        connection.announce(sql)
        is_commit = sql.lstrip().lower().startswith((*COMMITS, "release"))
        result = connection.retry(call, is_commit=is_commit or (commits_first and connection.in_transaction))
        _, _, rest = sql.lower().partition("busy_timeout")
        if rest.lstrip().startswith(("=", "(")):
            connection.take_over_timeout()
        return result
