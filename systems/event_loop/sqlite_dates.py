"""Gives the virtual time to the date functions of SQLite, which read the real clock in C.

Source: "Date And Time Functions" in the manual of SQLite. A connection may override a built-in function.
"""

import sqlite3
from contextlib import closing
from functools import partial
from typing import Any, Final

from logproof.checkers.host.watched_world import WATCHED
from logproof.systems.event_loop.world import EPOCH_SECONDS

FUNCTIONS: Final = {"date": 0, "time": 0, "datetime": 0, "julianday": 0, "unixepoch": 0, "strftime": 1, "timediff": 0}
"""The position of each function's time value, which is the present if it is left out."""
KEYWORDS: Final = {"current_date": "date", "current_time": "time", "current_timestamp": "datetime"}
WITH_FRACTION: Final = ("subsec", "subsecond")
"""A modifier in the place of the time value, which also means the present."""
UNIX_EPOCH_JULIAN_DAY: Final = 2_440_587.5
DAY_SECONDS: Final = 86_400


def follow_virtual_time(connection: sqlite3.Connection) -> None:
    """The functions are declared deterministic, so that indexes and generated columns may still use them."""
    for name in FUNCTIONS:
        connection.create_function(name, -1, partial(call, name), deterministic=True)
    for keyword, name in KEYWORDS.items():
        connection.create_function(keyword, 0, partial(call, name), deterministic=True)


def call(name: str, *arguments: Any) -> Any:
    """The result of SQLite's own function, with the virtual time in the place of the present."""
    values = list(arguments)
    position = FUNCTIONS[name]
    if WATCHED.world is not None:
        if len(values) == position or str(values[position]).lower() in WITH_FRACTION:
            values.insert(position, "now")
        now = UNIX_EPOCH_JULIAN_DAY + (EPOCH_SECONDS + WATCHED.world.now) / DAY_SECONDS
        values[position:] = [now if str(value).lower() == "now" else value for value in values[position:]]
    with closing(sqlite3.Connection(":memory:")) as plain:
        return plain.execute(f"select {name}({', '.join('?' * len(values))})", values).fetchone()[0]
