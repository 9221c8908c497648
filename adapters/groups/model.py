"""Groups and their members as coordinators tell of them. Frozen; unknown is None."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import field
from enum import StrEnum
from operator import attrgetter
from typing import Final, NamedTuple

from ktui import old_names_of
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.steps import Steps, at_once, portions
from ktui.frozen import frozen


class PartitionOffset(NamedTuple):
    """An offset of a partition."""

    topic: str
    partition: int
    offset: int


class Committed(NamedTuple):
    """How far a group has read one partition."""

    offset: int
    """The next one to read; of a share group the first that is not done."""
    told_lag: int | None = None
    """What the coordinator counts: records of a share group are done in any order, some behind the offset too."""

    def lag(self, end: int, first: int = 0) -> int:
        """Records to read: none where it `is_beyond` the end. What was deleted before `first` is not counted."""
        return max(0, end - max(self.offset, first)) if self.told_lag is None else self.told_lag

    def is_beyond(self, end: int) -> bool:
        """Whether the partition does not reach so far: the topic was made anew, or records were lost.

        True only for an `end` that was asked for after the offset.
        """
        return self.offset > end


class GroupType(StrEnum):
    """Which protocol the members of a group speak with its coordinator."""

    CLASSIC = "classic"
    CONSUMER = "consumer"
    """KIP-848."""
    SHARE = "share"
    """KIP-932: several members read one partition, each record is acknowledged."""
    STREAMS = "streams"
    """KIP-1071."""


EMPTY_STATES: Final = frozenset({"Empty", "Dead"})
"""States in which a group has no member."""
MOVING_STATES: Final = frozenset({"PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling"})
"""States in which partitions change hands."""


@frozen
class GroupListed:
    """A group as its coordinator lists it."""

    name: str
    coordinator: int
    """Broker id."""
    type: GroupType | None
    """None: of a kind that we do not know."""
    protocol: str
    """What a classic group is for: "consumer", "connect", …; empty for offsets committed without members."""
    state: str | None
    """In Kafka's own words; None: the broker (before 2.6) lists no states."""


@frozen
class Member:
    """One client in a group."""

    id: str
    instance_id: str | None
    """`group.instance.id` of a static member."""
    client_id: str
    host: str
    assigned: Mapping[str, tuple[int, ...]] | None
    """Partition indexes by topic; None: the protocol does not tell, or the assignment cannot be read."""
    session_s: float | None = None
    """Silent for longer it is a member no more; None: only the log of its coordinator tells, of classic members."""


@frozen
class GroupDescription:
    """A group as it was described."""

    name: str
    state: str
    members: tuple[Member, ...]
    assignor: str
    """The name of who divides the partitions among the members; empty: none or not told."""

    @property
    def is_live(self) -> bool:
        """Whether it has members now."""
        return bool(self.members) or self.state not in EMPTY_STATES

    def owners(self) -> dict[TopicPartition, Member]:
        """Whom each partition is assigned to; the first of several in a share group."""
        return dict(self.assignments())

    def assignments(self) -> Iterator[tuple[TopicPartition, Member]]:
        """The same one by one, from the last member to the first."""
        return (
            ((topic, index), member)
            for member in reversed(self.members)
            for topic, indexes in (member.assigned or {}).items()
            for index in indexes
        )

    def reads(self, topic: str) -> bool:
        """Whether a member has partitions of this topic."""
        return any(member.assigned and topic in member.assigned for member in self.members)


class LagStatus(StrEnum):
    """What the last minute says of a partition or a group, after Burrow's rules; the later the worse."""

    OK = "OK"
    WARNING = "WARNING"
    """It moves, and the lag never got less."""
    REWIND = "REWIND"
    """The committed offset went back."""
    OPEN_TRANSACTION = "OPEN TRANSACTION"
    """The next record is in a transaction that is not ended: who reads committed records waits for its end."""
    STALLED = "STALLED"
    """Somebody reads it, and the committed offset stands still."""
    STOPPED = "STOPPED"
    """Nobody reads it, and the committed offset stands still."""
    BEYOND_END = "BEYOND END"
    """The partition ends before the committed offset: auto.offset.reset decides where reading goes on."""


class LastActive(NamedTuple):
    """When a group last had members or committed, in seconds since the epoch, and its topics then, if known."""

    at: float
    topics: tuple[str, ...] | None


class Pace(NamedTuple):
    """Records a second."""

    read: float
    """Committed as read."""
    written: float


STILL: Final = Pace(0.0, 0.0)


class Standing(NamedTuple):
    """Of a partition that has something to read while its committed offset stands still."""

    for_s: float
    """As far as it was seen, or the log of its commits tells."""
    paused_s: float | None = None
    """How long it recently stood still before it went on; None: it was never seen to go on."""
    is_whole: bool = False
    """Whether its beginning was seen, or the log tells it."""


LATE_S: Final = 30.0
"""So far behind are consumers that commit every half a minute."""
CLOCK_SKEW_S: Final = 5.0
"""The clocks of producers, brokers and this machine may differ by this much without being wrong."""
NEAR_START: Final = 0.1
"""Of what a partition keeps: retention takes the oldest first."""
NEAR_AGE: Final = 0.8
"""Of the time for which records are kept."""


@frozen
class GroupPart:
    """One partition of a group: committed or assigned."""

    topic: str
    index: int
    committed: int | None
    """The next offset to read; None: nothing was committed, or it is not known."""
    end: int | None
    """The offset of the next record to be written."""
    member: Member | None
    trend: float | None = None
    """Records a second by which the lag grows; below 0 it gets less."""
    status: LagStatus | None = None
    """None: not watched long enough."""
    lag: int | None = None
    """Records to read; None: one of the two offsets is not known, or it was committed beyond the end."""
    start: int | None = None
    """The first offset that is kept."""
    lost: int | None = None
    """Records that were deleted before the group had read them; no lag. None: not known."""
    behind_s: float | None = None
    """The age of the first unread record, 0 where there is none; None: not known."""
    pace: Pace | None = None
    """None: not watched long enough, or the group went back."""
    is_hidden: bool = False
    """What was committed is not told, as this principal may not describe the topic."""
    standing: Standing | None = None
    """None: it moves, or there is nothing to read."""
    is_behind_at_least: bool = False
    """Whether `behind_s` is only how long the record was seen waiting, because it has no usable timestamp."""
    is_off_by_one: bool | None = False
    """Whether its consumer commits the offset of the last record that it processed, not the next one.

    None: it is one offset before the end, and may as well be stuck on that record.
    """

    def may_lose(self, kept_s: float | None) -> bool:
        """Whether retention is about to delete records that are not read. `kept_s`: their age then, if it counts."""
        if not self.lag or self.committed is None or self.start is None or self.end is None:
            return False
        if self.is_off_by_one and self.lag == 1:
            return False
        if kept_s is not None and self.behind_s is not None and self.behind_s > NEAR_AGE * kept_s:
            return True
        return self.start > 0 and self.committed - self.start < NEAR_START * (self.end - self.start)


class Totals(NamedTuple):
    """Of committed partitions together; the fields of `GroupDetail`."""

    lag: int | None = None
    lost: int | None = 0
    behind_s: float | None = None
    trend: float | None = None
    status: LagStatus | None = None
    is_behind_at_least: bool = False
    is_off_by_one: bool = False


class SummedParts(tuple[GroupPart, ...]):
    """Partitions that bring their totals along: adding up a hundred thousand takes too long for one step."""

    totals: Totals


def summed(parts: Iterable[GroupPart]) -> Steps[SummedParts]:
    made, totals = SummedParts(parts), []
    for some in portions(made):
        if committed := [part for part in some if part.committed is not None]:
            totals.append(_together(committed))
        yield
    made.totals = _together(totals) if totals else Totals()
    return made


Past = tuple[tuple[int, int], ...]
"""The lag, oldest first, with the running number of its step of `PAST_STEP_S` since the epoch."""
PAST_STEP_S: Final = 20
PAST_STEPS: Final = 30


@frozen(eq=False)
class GroupDetail:
    """What is known of one group beyond the list. What is said of all partitions together is of the committed ones."""

    name: str
    seen: GroupDescription | None = None
    """None: not described yet, or not permitted."""
    parts: tuple[GroupPart, ...] | None = None
    """By topic and index; None: not read."""
    reason: str | None = None
    """Why something of it could not be read, in one sentence."""
    read_at: float | None = None
    """Seconds since the epoch of the newest answer."""
    past: Past = ()
    """Ten minutes, as far as it was watched."""
    is_partial: bool = False
    """Whether it has, or may have, offsets on topics that this principal may not describe."""
    steady_since: float | None = None
    """Since when it has been seen with the same members, and none came or went; None: it has none, or they do."""
    manned_at: float | None = None
    """When it was seen to have members last."""
    behind_since: float | None = None
    """By the log of its commits; None: not known, or it keeps up."""
    assigned_topics: tuple[str, ...] | None = None
    """The topics that its members were last seen to read, or else of its last commits; None: unknown."""
    stopped_at: float | None = None
    """For a group that was never seen with members: its last commit or member, according to its log."""
    lag: int | None = field(init=False)
    """None while that of one is not known or beyond the end, or where nothing was committed."""
    lost: int | None = field(init=False)
    """None while that of one is not known."""
    behind_s: float | None = field(init=False)
    """The age of the oldest first unread record; None while that of one is not known."""
    trend: float | None = field(init=False)
    status: LagStatus | None = field(init=False)
    """The worst; None while that is not known or there is nothing to judge."""
    is_behind_at_least: bool = field(init=False)
    is_off_by_one: bool = field(init=False)

    def __post_init__(self) -> None:
        parts = self.parts
        totals = (parts if isinstance(parts, SummedParts) else at_once(summed(parts or ()))).totals
        if parts is None or self.is_partial:
            totals = Totals(lost=None, status=None if totals.status is LagStatus.OK else totals.status)
        for name, value in zip(Totals._fields, totals, strict=True):
            object.__setattr__(self, name, value)

    @property
    def pace(self) -> Pace | None:
        """Of the committed partitions together; None while that of one is not known, or there is none."""
        paces = [part.pace for part in self.parts or () if part.committed is not None]
        known = [pace for pace in paces if pace is not None]
        if not known or len(known) < len(paces):
            return None
        return Pace(sum(pace.read for pace in known), sum(pace.written for pace in known))

    @property
    def catch_up_s(self) -> float | None:
        """Seconds until nothing is left at this pace; None: not known, or it does not catch up."""
        lag, trend = self.lag, self.trend
        if lag == 0:
            return 0.0
        return None if lag is None or trend is None or trend >= 0 else lag / -trend


_BADNESS: Final = {status: number for number, status in enumerate(LagStatus)}


def lag_of(parts: Iterable[GroupPart]) -> int | None:
    """Of those that are committed together; None while that of one is not known or beyond the end, or none is."""
    return at_once(summed(parts)).totals.lag


def continued(past: Past, now: float, lag: int) -> Past:
    """With the lag of now; `now`: seconds since the epoch."""
    step = int(now // PAST_STEP_S)
    return (*(one for one in past if step - PAST_STEPS < one[0] < step), (step, lag))


def _together(some: Sequence[GroupPart] | Sequence[Totals]) -> Totals:
    columns = (list(map(attrgetter(name), some)) for name in Totals._fields)
    lags, lost, ages, trends, statuses, at_least, off_by_one = columns
    worst = max(set(statuses) - {None}, key=_BADNESS.__getitem__, default=None)
    return Totals(
        None if None in lags else sum(lags),
        None if None in lost else sum(lost),
        None if None in ages else max(ages),
        None if None in trends else sum(trends),
        None if worst is LagStatus.OK and None in statuses else worst,
        any(at_least),
        any(off_by_one),
    )


@frozen(eq=False)
class TopicReaders:
    """The groups that have committed offsets of a topic or members that read it, as far as they were asked."""

    topic: str
    names: frozenset[str] = frozenset()
    asked: int = 0
    """How many groups have been looked at."""
    of: int = 0
    is_complete: bool = False
    reasons: tuple[str, ...] = field(default=())
    """Why some could not be asked."""


__getattr__ = old_names_of(__name__)
