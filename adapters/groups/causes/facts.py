"""All that the rules look at. Frozen; unknown is None. Times are seconds since the epoch."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cached_property
from itertools import pairwise
from math import inf
from statistics import median
from typing import Final, NamedTuple

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.groups.model import CLOCK_SKEW_S, EMPTY_STATES, NEAR_START, Member
from ktui.adapters.transactions.verdict import NO_VERDICT, TransactionVerdict

HABIT: Final = 20
"""The newest commits, which tell how a group commits."""
LEAST_MOVES: Final = 3
"""This many commits tell how often a group commits."""
UNKNOWN_PATIENCE_S: Final = 30.0
"""How long a group may take for one batch, until it has shown how often it commits."""
LEAST_PATIENCE_S: Final = 10.0
"""Clients commit every 5 s unless told otherwise."""
MOST_PATIENCE_S: Final = 600.0
_USUAL_PAUSES: Final = 3.0
SESSION_S: Final = 45.0
"""Of members that do not tell theirs: Kafka's default."""
_USUAL_PAUSE_S: Final = 5.0
_NOTICED_S: Final = 1.0


class OffsetMove(NamedTuple):
    """An offset that was another one from this moment on."""

    at: float
    offset: int


class Unread(NamedTuple):
    """The first record that the group gets next."""

    offset: int
    at: float | None
    key: bytes | None


class BusyKey(NamedTuple):
    """The key that most of some unread records have."""

    key: bytes
    share: float
    """Of the records that were looked at, from 0 to 1."""


class OpenTransaction(NamedTuple):
    """What readers of committed records wait for."""

    producer_id: int
    offset: int
    """Its first record on the partition."""
    since: float | None
    transactional_id: str | None = None
    """None: no coordinator reported the producer."""
    timeout_s: float | None = None
    """Its coordinator ends it after this time."""
    verdict: TransactionVerdict = NO_VERDICT
    state: str | None = None
    """The coordinator's state of a live or completing transaction, such as PrepareCommit."""


class Roster(NamedTuple):
    """The members from this moment on: who each is, by id."""

    at: float
    members: Mapping[str, str]


class BrokerTrouble(NamedTuple):
    """A broker that the group needs and that does not do its part."""

    broker: int | None
    """None: nobody leads."""
    reason: str
    since: float | None = None
    part: TopicPartition | None = None
    """The partition that cannot be read; None: the group itself is not coordinated."""


@dataclass(frozen=True, eq=False)
class PartFacts:
    """One partition that the group committed or holds.

    | The group has                  | `position`  | `unread`                 | `lag`             |
    | committed                      | `committed` | the next record it gets  | from there on     |
    | committed, and `is_read_up`    | `committed` | None                     | 0                 |
    | not committed, and `begins_at` | `begins_at` | a record it surely gets  | at least this     |
    | neither                        | None        | None                     | 0                 |
    """

    topic: str
    index: int
    committed: int | None = None
    start: int | None = None
    end: int | None = None
    stable: int | None = None
    """Readers of committed records get nothing from this offset on."""
    owner: Member | None = None
    moves: tuple[OffsetMove, ...] = ()
    """Commits of another offset than before, oldest first."""
    seen_from: float = 0.0
    """From then on `moves` has all."""
    ends: tuple[OffsetMove, ...] = ()
    """Where the partition ended at some moments, oldest first."""
    unread: Unread | None = None
    """None: there is none that the group could get, or it was not asked for."""
    begins_at: int | None = None
    """Where nothing was committed: from here on its member gets the records wherever it began to read."""
    may_have_begun_before: bool = False
    """There are older records, and auto.offset.reset decides whether it gets them."""
    is_read_up: bool = False
    """What is left are ends of transactions, or records that were aborted."""
    busy_key: BusyKey | None = None
    watched_s: float = inf
    """How long we watched its commits. Earlier ones carry the time of the brokers, whose clock may be another
    one than that of this machine."""
    transaction: OpenTransaction | None = None
    held_s: float = inf
    """The same of the transaction."""
    retention_s: float | None = None
    """None: records are not deleted by their age, or it is not known."""
    fullness: float | None = None
    """1 when its oldest records are deleted for its size; None: that never happens, or it was not asked for."""

    @property
    def key(self) -> TopicPartition:
        return self.topic, self.index

    @property
    def position(self) -> int | None:
        """Where the group goes on, or its member surely has not come to yet."""
        return self.begins_at if self.committed is None else self.committed

    @cached_property
    def lag(self) -> int:
        """Records to read; 0 where an offset is not known or beyond the end."""
        position = self.position
        if position is None or self.end is None or self.is_read_up:
            return 0
        return max(0, self.end - max(position, self.start or 0))

    @property
    def is_among_oldest(self) -> bool:
        """Whether retention soon comes to what the group reads next."""
        if self.committed is None or not self.lag:
            return False
        start, end = self.start or 0, self.end or 0
        return self.committed - start < NEAR_START * (end - start)

    @cached_property
    def usual_pause_s(self) -> float | None:
        """Between two commits; None: too few were seen."""
        newest = self.moves[-HABIT:]
        if len(newest) < LEAST_MOVES:
            return None
        return median(after.at - before.at for before, after in pairwise(newest))

    @property
    def usual_step(self) -> int:
        """Records that it commits at once; 0: not known."""
        newest = self.moves[-HABIT:]
        return (
            round(median(after.offset - before.offset for before, after in pairwise(newest)))
            if newest[1:]
            else 0
        )

    @property
    def patience_s(self) -> float:
        """A shorter standstill says nothing: its member may need this long, or may have died unnoticed."""
        pause = self.usual_pause_s
        if pause is None:
            # One pause is not a habit, but it shows that the group may take that long.
            one_pause = self.moves[-1].at - self.moves[0].at if self.moves else 0.0
            reads_s = max(UNKNOWN_PATIENCE_S, _USUAL_PAUSES * one_pause)
        else:
            reads_s = max(LEAST_PATIENCE_S, _USUAL_PAUSES * pause)
        reads_s = min(MOST_PATIENCE_S, reads_s)
        if self.owner is None:
            return reads_s
        session_s = SESSION_S if self.owner.session_s is None else self.owner.session_s
        return max(reads_s, session_s + (_USUAL_PAUSE_S if pause is None else pause) + _NOTICED_S)

    @property
    def moved_at(self) -> float:
        """When it was committed last, or from when on it surely was not."""
        return self.moves[-1].at if self.moves else self.seen_from

    def stands_since(self, now: float) -> float | None:
        """From when on the group left a record that it could have read; None: there is none."""
        if self.unread is None or not self.lag:
            return None
        written_at = self.unread.at or 0.0
        if self.is_dated_ahead(now):
            written_at = next((end.at for end in self.ends if end.offset > self.unread.offset), now)
        return min(now, max(self.moved_at, written_at))

    def is_dated_ahead(self, now: float) -> bool:
        """Return whether the first unread record has a timestamp in the future, which says nothing about its age."""
        return self.unread is not None and (self.unread.at or 0.0) > now + CLOCK_SKEW_S

    def end_at(self, at: float) -> float | None:
        """Where it ended at a moment, between the two nearest that are known; None: before all that is known."""
        after = bisect_right(self.ends, at, key=lambda move: move.at)
        if not after:
            return None
        before = self.ends[after - 1]
        if after == len(self.ends):
            return before.offset
        following = self.ends[after]
        part = (at - before.at) / (following.at - before.at)
        return before.offset + part * (following.offset - before.offset)


@dataclass(frozen=True, eq=False)
class GroupFacts:
    """One group at one moment, with as much of its past as could be read. Compared by identity."""

    name: str
    now: float
    watched_s: float = 0.0
    knows_past: bool = True
    """Whether there is more than was seen while watching."""
    state: str | None = None
    """None: its coordinator does not tell."""
    moving_since: float | None = None
    """Since when a rebalance has been seen to go on; None: there is none."""
    commits_without_members: bool = False
    """It never had any: its readers choose their partitions by themselves."""
    members: tuple[Member, ...] = ()
    rosters: tuple[Roster, ...] = ()
    """Oldest first, the members of now included."""
    parts: tuple[PartFacts, ...] = ()
    """By topic and index."""
    troubles: tuple[BrokerTrouble, ...] = ()
    is_awaited: bool = False
    """A broker did not answer just now and may be busy, or the coordinator has just changed."""
    unknown: Mapping[str, str] = field(default_factory=dict)
    """What could not be read, and why."""
    is_partial: bool = False
    """Whether it has, or may have, offsets on topics that this principal may not describe."""

    @property
    def is_empty(self) -> bool:
        return not self.members and self.state in EMPTY_STATES
