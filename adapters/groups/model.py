"""Immutable models of consumer groups, their members and their lag. Unknown values are None."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import field
from enum import StrEnum
from operator import attrgetter
from typing import Final, NamedTuple

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.steps import Steps, run_steps_sync, step_chunks
from ktui.adapters.groups.activity_summary import NO_ACTIVITY, ActivitySummary
from ktui.adapters.groups.topology import Topology
from ktui.frozen import frozen


class PartitionOffset(NamedTuple):
    """An offset within a topic partition."""

    topic: str
    partition: int
    offset: int


class Committed(NamedTuple):
    """A group's committed offset for one partition."""

    offset: int
    """The next offset to read. For a share group, the first offset that is not yet acknowledged."""
    reported_lag: int | None = None
    """The lag that the coordinator reports for a share group, whose records are acknowledged in any order."""

    def lag(self, end: int, first: int = 0) -> int:
        """Return the number of records left to read, which is 0 if the offset is beyond `end`.

        Deleted records before the log start offset `first` are not counted.
        """
        return max(0, end - max(self.offset, first)) if self.reported_lag is None else self.reported_lag

    def position(self, end: int) -> int:
        """Return how far the group has read.

        A share group's start offset trails its acknowledgements, and stays put while any one record is in progress.
        """
        return self.offset if self.reported_lag is None else max(self.offset, end - self.reported_lag)

    def is_beyond(self, end: int) -> bool:
        """Return whether the offset is beyond `end`, as happens when a topic is recreated or loses records.

        The result is only reliable if `end` was fetched after the offset.
        """
        return self.offset > end


class GroupType(StrEnum):
    """The protocol that a group's members use with its coordinator."""

    CLASSIC = "classic"
    CONSUMER = "consumer"
    """The consumer protocol of KIP-848."""
    SHARE = "share"
    """A share group (KIP-932): several members read one partition and acknowledge each record."""
    STREAMS = "streams"
    """The Streams protocol of KIP-1071."""


EMPTY_STATES: Final = frozenset({"Empty", "Dead"})
"""States in which a group has no member."""
REBALANCING_STATES: Final = frozenset(
    {"PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling"}
)
"""States in which a group is rebalancing."""


@frozen
class GroupListing:
    """A group's entry in its coordinator's ListGroups response."""

    name: str
    coordinator: int
    """The coordinator's broker ID."""
    type: GroupType | None
    """The group type, or None if it is not recognized."""
    protocol: str
    """The protocol type of a classic group, such as "consumer" or "connect". Empty if offsets were committed
    without members.
    """
    state: str | None
    """Kafka's name for the state, or None if the broker (before 2.6) lists no states."""


@frozen
class Member:
    """A client that belongs to a group."""

    id: str
    instance_id: str | None
    """`group.instance.id` of a static member."""
    client_id: str
    host: str
    assigned: Mapping[str, tuple[int, ...]] | None
    """Partition indexes by topic, or None if the protocol has no assignment or it cannot be decoded."""
    session_s: float | None = None
    """The session timeout, or None if unknown. Only `__consumer_offsets` has it, and only for classic members."""
    subscribed: tuple[str, ...] | None = None
    """The sorted names of the subscribed topics, or None if unknown. Classic members resolve patterns themselves."""
    subscribed_regex: str | None = None
    """The regular expression that the coordinator resolves for a member that uses the consumer protocol."""


@frozen
class GroupDescription:
    """A group's state and members, as described by its coordinator."""

    name: str
    state: str
    members: tuple[Member, ...]
    assignor: str
    """The name of the partition assignor, or empty if there is none or it was not reported."""
    topology: Topology | None = None
    """The topics of a streams group, or None for other groups and if they were not reported."""

    @property
    def is_live(self) -> bool:
        """Return whether the group currently has members."""
        return bool(self.members) or self.state not in EMPTY_STATES

    @property
    def is_assigned(self) -> bool:
        """Return whether the group has members, and their assignments are known and complete."""
        is_settled = bool(self.members) and self.state not in REBALANCING_STATES
        return is_settled and all(member.assigned is not None for member in self.members)

    def owners(self) -> dict[TopicPartition, Member]:
        """Return the member assigned to each partition. In a share group, this is the first of several."""
        return dict(self.assignments())

    def assignments(self) -> Iterator[tuple[TopicPartition, Member]]:
        """Iterate over (partition, member) pairs, from the last member to the first."""
        return (
            ((topic, index), member)
            for member in reversed(self.members)
            for topic, indexes in (member.assigned or {}).items()
            for index in indexes
        )

    def reads(self, topic: str) -> bool:
        """Return whether any member is assigned partitions of the topic."""
        return any(member.assigned and topic in member.assigned for member in self.members)


class LagStatus(StrEnum):
    """The status of a partition or group over the last minute, following Burrow's rules. Later values are worse."""

    OK = "OK"
    WARNING = "WARNING"
    """The committed offset advances, but the lag never decreased."""
    REWIND = "REWIND"
    """The committed offset moved backwards."""
    OPEN_TRANSACTION = "OPEN TRANSACTION"
    """The next record is in an open transaction, which blocks `read_committed` consumers."""
    STALLED = "STALLED"
    """The partition has a consumer, but the committed offset does not advance."""
    STOPPED = "STOPPED"
    """The partition has no consumer, and the committed offset does not advance."""
    BEYOND_END = "BEYOND END"
    """The committed offset is beyond the end, so `auto.offset.reset` decides where consumption resumes."""


class LastActive(NamedTuple):
    """The time when a group last had members or committed, in seconds since the epoch, and its topics if known."""

    at: float
    topics: tuple[str, ...] | None


class GroupThroughput(NamedTuple):
    """The rates at which records are consumed and produced, in records per second."""

    read: float
    """The consume rate, measured by committed offsets."""
    written: float


NO_THROUGHPUT: Final = GroupThroughput(0.0, 0.0)


class Stall(NamedTuple):
    """A period in which a partition has unread records but its committed offset does not advance."""

    for_s: float
    """The duration so far, as observed or according to the commit log."""
    paused_s: float | None = None
    """The recent usual pause between commits, or None if the offset was never seen to advance."""
    is_whole: bool = False
    """Whether the start of the stall was observed or is known from the commit log."""


NORMAL_TIME_LAG_S: Final = 30.0
"""The time lag that is normal for consumers that commit every 30 seconds."""
CLOCK_SKEW_S: Final = 5.0
"""The tolerated difference between the clocks of producers, brokers and this machine."""
NEAR_START: Final = 0.1
"""The oldest fraction of a partition's records, which retention deletes next."""
NEAR_AGE: Final = 0.8
"""The fraction of the retention time after which a record is about to be deleted."""


@frozen
class GroupPartition:
    """The offsets, lag and status of one partition that a group has committed or is assigned."""

    topic: str
    index: int
    committed: int | None
    """The next offset to read, or None if nothing was committed or it is unknown."""
    end: int | None
    """The offset of the next record to be written."""
    member: Member | None
    trend: float | None = None
    """The lag growth in records per second. It is negative if the lag is shrinking."""
    status: LagStatus | None = None
    """The lag status, or None if the partition has not been observed for long enough."""
    lag: int | None = None
    """The number of records to read, or None if an offset is unknown or the commit is beyond the end."""
    start: int | None = None
    """The log start offset."""
    lost: int | None = None
    """The number of records deleted before the group read them, or None if unknown. They do not count as lag."""
    behind_s: float | None = None
    """The age of the first unread record, 0 if there is none, or None if unknown."""
    throughput: GroupThroughput | None = None
    """The consume and produce rates, or None if not observed for long enough or the offset was rewound."""
    is_hidden: bool = False
    """Whether the committed offset is hidden because this principal may not describe the topic."""
    stall: Stall | None = None
    """The current stall, or None if the offset advances or there is nothing to read."""
    is_behind_at_least: bool = False
    """Whether `behind_s` is only how long the record was seen waiting, because it has no usable timestamp."""
    is_off_by_one: bool | None = False
    """Whether the consumer commits the offset of the last record that it processed, not the next one.

    None if the offset is one before the end and the consumer may equally be stuck on that record.
    """

    def may_lose(self, kept_s: float | None) -> bool:
        """Return whether time-based retention is about to delete unread records.

        `kept_s` is the topic's retention time, or None if records are not deleted by age.
        """
        if kept_s is None or self.behind_s is None:
            return False
        return self._has_unread_records and self.behind_s > NEAR_AGE * kept_s

    @property
    def is_near_log_start(self) -> bool:
        """Return whether the unread records begin among the oldest of a log that is being trimmed.

        That is a risk only under a size limit. Kafka Streams trims a repartition topic up to its commit.
        """
        if self.committed is None or not self.start or self.end is None:
            return False
        return self._has_unread_records and self.committed - self.start < NEAR_START * (self.end - self.start)

    @property
    def _has_unread_records(self) -> bool:
        return bool(self.lag) and not (self.is_off_by_one and self.lag == 1)


class LagTotals(NamedTuple):
    """The lag figures aggregated over committed partitions. They become fields of `GroupDetail`."""

    lag: int | None = None
    lost: int | None = 0
    behind_s: float | None = None
    trend: float | None = None
    status: LagStatus | None = None
    is_behind_at_least: bool = False
    is_off_by_one: bool = False


class PartitionsWithTotals(tuple[GroupPartition, ...]):
    """A tuple of partitions with precomputed totals, since summing a hundred thousand would block the event loop."""

    totals: LagTotals
    selection: tuple[object, object, PartitionsWithTotals | None] | None = None
    """The cache of `select_consumed`: its inputs, and its result unless that is all partitions."""


def with_totals(parts: Iterable[GroupPartition]) -> Steps[PartitionsWithTotals]:
    """Return the partitions together with their lag totals, computed incrementally."""
    result = PartitionsWithTotals(parts)
    totals = []
    for chunk in step_chunks(result):
        if committed := [part for part in chunk if part.committed is not None]:
            totals.append(_aggregate(committed))
        yield
    result.totals = _aggregate(totals) if len(totals) > 1 else totals[0] if totals else LagTotals()
    return result


type LagTimeline = tuple[tuple[int, int], ...]
"""Pairs of bucket number and lag, oldest first. Buckets last `PAST_STEP_S` and are numbered from the epoch."""
PAST_STEP_S: Final = 20
PAST_STEPS: Final = 30


@frozen(eq=False)
class GroupDetail:
    """The members, partitions and lag of one group. The totals cover only committed partitions."""

    name: str
    description: GroupDescription | None = None
    """The group's description, or None if it has not been described yet or permission was denied."""
    partitions: tuple[GroupPartition, ...] | None = None
    """The partitions, sorted by topic and index, or None if they were not read."""
    reason: str | None = None
    """One sentence that explains why some of the data could not be read."""
    read_at: float | None = None
    """The time of the latest response, in seconds since the epoch."""
    lag_history: LagTimeline = ()
    """The observed lag over the last ten minutes, on the partitions that the group reads."""
    is_partial: bool = False
    """Whether the group has, or may have, offsets on topics that this principal may not describe."""
    steady_since: float | None = None
    """The time since which the membership has been unchanged, or None if the group is empty or rebalancing."""
    last_member_at: float | None = None
    """The time when the group was last seen with members."""
    behind_since: float | None = None
    """The time when the group fell behind according to its commit log, or None if unknown or it keeps up."""
    assigned_topics: tuple[str, ...] | None = None
    """The topics that its members were last seen to read, or else those of its last commits. None if unknown."""
    stopped_at: float | None = None
    """The last activity in the commit log, for a group that was never seen with members."""
    standby_of: str | None = None
    """The alias of the cluster from which MirrorMaker syncs the offsets, if no consumers are expected here."""
    uncommitted: tuple[TopicPartition, ...] = ()
    """The partitions of its topics that have no offset and may hold records. They make the totals lower bounds."""
    activity: ActivitySummary = NO_ACTIVITY
    lag: int | None = field(init=False)
    """The total lag, or None if nothing was committed or any partition's lag is unknown or beyond the end."""
    lost: int | None = field(init=False)
    """The total number of lost records, or None if it is unknown for any partition."""
    behind_s: float | None = field(init=False)
    """The age of the oldest unread record, or None if it is unknown for any partition."""
    trend: float | None = field(init=False)
    status: LagStatus | None = field(init=False)
    """The worst partition status, or None if that is unknown or there is nothing to evaluate."""
    is_behind_at_least: bool = field(init=False)
    is_off_by_one: bool = field(init=False)

    def __post_init__(self) -> None:
        parts = self.partitions
        totals = (
            parts if isinstance(parts, PartitionsWithTotals) else run_steps_sync(with_totals(parts or ()))
        ).totals
        if parts is None or self.is_partial:
            totals = LagTotals(lost=None, status=None if totals.status is LagStatus.OK else totals.status)
        for name, value in zip(LagTotals._fields, totals, strict=True):
            object.__setattr__(self, name, value)

    @property
    def may_hide_all_lag(self) -> bool:
        """Return whether a lag of 0 says nothing, because partitions without an offset may hold records."""
        return self.lag == 0 and bool(self.uncommitted)

    @property
    def pace(self) -> GroupThroughput | None:
        """Return the total consume and produce rates of the committed partitions, or None if any is unknown or
        none exist.
        """
        paces = [part.throughput for part in self.partitions or () if part.committed is not None]
        known = [pace for pace in paces if pace is not None]
        if not known or len(known) < len(paces):
            return None
        return GroupThroughput(sum([pace.read for pace in known]), sum([pace.written for pace in known]))

    @property
    def catch_up_s(self) -> float | None:
        """Return the seconds until the lag reaches zero at the current trend, or None if unknown or it is not
        shrinking.
        """
        lag = self.lag
        trend = self.trend
        if lag == 0:
            return 0.0
        return None if lag is None or trend is None or trend >= 0 else lag / -trend


_TOTALLED_FIELDS: Final = attrgetter(*LagTotals._fields)
_STATUS_RANK: Final = {status: number for number, status in enumerate(LagStatus)}


def total_lag(parts: Iterable[GroupPartition]) -> int | None:
    """Return the total lag of the committed partitions, or None if there are none or any is unknown or beyond
    the end.
    """
    return run_steps_sync(with_totals(parts)).totals.lag


def append_lag_sample(past: LagTimeline, now: float, lag: int) -> LagTimeline:
    """Return the lag timeline with the current lag added and expired entries dropped. `now` is in seconds since
    the epoch.
    """
    step = int(now // PAST_STEP_S)
    return (*(entry for entry in past if step - PAST_STEPS < entry[0] < step), (step, lag))


def _aggregate(items: Sequence[GroupPartition] | Sequence[LagTotals]) -> LagTotals:
    """Combine partitions or subtotals into one set of lag totals."""
    columns = zip(*map(_TOTALLED_FIELDS, items), strict=True)
    lags, lost, ages, trends, statuses, at_least, off_by_one = columns
    worst = max(set(statuses) - {None}, key=_STATUS_RANK.__getitem__, default=None)
    return LagTotals(
        None if None in lags else sum(lags),
        None if None in lost else sum(lost),
        None if None in ages else max(ages),
        None if None in trends else sum(trends),
        None if worst is LagStatus.OK and None in statuses else worst,
        any(at_least),
        any(off_by_one),
    )


@frozen(eq=False)
class TopicConsumers:
    """The groups found so far that have committed offsets for a topic or members assigned to it."""

    topic: str
    names: frozenset[str] = frozenset()
    checked: int = 0
    """The number of groups checked so far."""
    of: int = 0
    """The total number of groups to check."""
    is_complete: bool = False
    reasons: tuple[str, ...] = field(default=())
    """The reasons why some groups could not be checked."""
