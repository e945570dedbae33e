"""Tells apart the messages of a key that have the same value.

A value that was sent once is one message, wherever it is seen, as in Jepsen. A value that was sent several times, or
that an unrecorded producer may have sent too, is a message for each offset. A send without an offset is then a message
of its own, and a record at an offset that no send has is foreign: one of these sends wrote it, but to guess which would
invent an order. A record beyond the number of these sends is an acknowledged message at another offset if one was never
read, else a read of a failed send if there is one, and else a duplicate.
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from logproof.checkers.history.grouping import Bools, DistinctPairs, Ints, last_in_groups, number_pairs, rank_in_groups
from logproof.checkers.history.history import NIL, NONE, EventType, History, Kind
from logproof.checkers.history.outcomes import Outcomes
from logproof.checkers.history.settings import Settings, parse_pipeline
from logproof.checkers.history.topics import topic_of


@dataclass(frozen=True, eq=False)
class Mentions:
    """The sends, followed by the records that were polled. `content` numbers their pairs of a key and a value."""

    content: Ints
    offset: Ints
    outcome: Outcomes  # of each send


@dataclass(frozen=True, eq=False)
class Identity:
    """The message of each mention, and masks by message; see `checkers.history.anomalies.analysis.Analysis`."""

    messages: DistinctPairs
    is_foreign: Bools
    may_be_polled: Bools


def foreign_keys(history: History, settings: Settings) -> Bools:
    """The keys to which unrecorded producers may write: all in a partial history, and those of a mirror."""
    outputs = {parse_pipeline(text)[1] for text in settings.pipelines}
    found = np.array(
        [bool(outputs & {str(name), topic_of(name)}) for name in history.keys.names]
        if outputs
        else np.zeros(len(history.keys.names)),
        bool,
    )
    if outputs:
        found[history.key[history.kind == Kind.SEND]] = False
    found |= settings.partial
    return found


def identify(contents: DistinctPairs, mentions: Mentions, is_foreign_key: Bools, settings: Settings) -> Identity:
    """The messages, numbered by key first. `contents` are the pairs of a key and a value."""
    content, sent = mentions.content, len(mentions.outcome)
    is_open = is_foreign_key[contents.major]
    is_split = is_open | (np.bincount(content[:sent], minlength=len(contents)) > 1)
    if not is_split.any():
        return Identity(contents, is_split, is_split)
    rows = np.arange(len(content))
    is_send, is_placed = rows < sent, mentions.offset != NIL
    is_ok = np.append(mentions.outcome == EventType.OK, np.zeros(len(content) - sent, bool))
    slot = number_pairs(content, np.where(is_split[content], np.maximum(mentions.offset, -1), 0))
    last_ok = last_in_groups(slot.number[is_ok], len(slot), rows[is_ok], NONE)[slot.number]
    is_apart = is_split[content] & is_send & (~is_placed | (is_ok & (last_ok != rows)))
    name = np.where(is_apart, len(slot) + rows, slot.number)
    has_send = np.zeros(len(slot), bool)
    has_send[slot.number[is_send & ~is_apart]] = True
    free = np.unique(slot.number[is_split[content] & is_placed & ~has_send[slot.number]])
    spare = np.flatnonzero(is_apart & ~is_placed)
    name = _explain_surplus(mentions, (name, spare), (free, slot.major[free]), is_open, settings)
    named = number_pairs(content, name)
    unplaced_reads = np.bincount(content[~is_send & ~is_placed], minlength=len(contents))
    hidden = np.flatnonzero(is_ok & is_split[content] & (~is_placed | (unplaced_reads > 0)[content]))
    explained = unplaced_reads + np.bincount(slot.major[free], minlength=len(contents))
    may_be_polled = np.zeros(len(named), bool)
    may_be_polled[named.number[hidden[rank_in_groups(content[hidden]) < explained[content[hidden]]]]] = True
    messages = DistinctPairs(named.number, contents.major[named.major], contents.minor[named.major])
    return Identity(messages, is_split[named.major], may_be_polled)


def _explain_surplus(
    mentions: Mentions, sends: tuple[Ints, Ints], free: tuple[Ints, Ints], is_open: Bools, settings: Settings
) -> Ints:
    """The name of each mention's message, after the records that outnumber their sends have been given to a send.

    `sends` has the names so far, and the rows of the sends without an offset. `free` has the names of the records that
    no send explains, and their contents.
    """
    (name, spare), (free_name, free_content), content = sends, free, mentions.content
    may_have_written = (mentions.outcome[spare] != EventType.FAIL) | (settings.isolation == "read_uncommitted")
    room = np.bincount(content[spare[may_have_written]], minlength=len(is_open))
    placed = np.flatnonzero(mentions.offset[: len(mentions.outcome)] != NIL)
    owner = last_in_groups(free_content[::-1], len(is_open), free_name[::-1], NONE)
    owner[content[placed]] = name[placed]
    failed = spare[~may_have_written]
    owner[content[failed]] = name[failed]
    unread = placed[(mentions.outcome[placed] == EventType.OK) & ~np.isin(name[placed], name[len(mentions.outcome) :])]
    owner[content[unread]] = name[unread]
    is_surplus = (rank_in_groups(free_content) >= room[free_content]) & ~is_open[free_content]
    renamed = np.arange(name.max() + 1)
    renamed[free_name[is_surplus]] = owner[free_content[is_surplus]]
    return renamed[name]
