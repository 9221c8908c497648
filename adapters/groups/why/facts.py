"""The immutable input of the lag diagnosis rules. Unknown values are None, and times are seconds since the epoch."""

from bisect import bisect_right
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cached_property
from math import inf
from typing import Final, NamedTuple

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.failure_reason import FailureReason
from ktui.adapters.groups.activity.skips import Jump
from ktui.adapters.groups.model import CLOCK_SKEW_S, EMPTY_STATES, NEAR_START, Committed, Member
from ktui.adapters.groups.stall_policy import diagnosis_timeout_s, stall_start
from ktui.adapters.transactions.verdict import NO_VERDICT, TransactionVerdict

MIN_COMMITS: Final = 3
"""The minimum number of commits that shows how often a group commits."""
DEFAULT_SESSION_TIMEOUT_S: Final = 45.0
"""Kafka's default session timeout, which is assumed when a member's own is unknown."""
_AUTO_COMMIT_INTERVAL_S: Final = 5.0
_DETECTION_DELAY_S: Final = 1.0
_MIN_EXPIRY_MARGIN_S: Final = 3.0
"""A busy coordinator expires a session late, and until then a dead member looks stuck on a record."""


class OffsetMove(NamedTuple):
    """A committed or end offset, with the time from which it had this value."""

    at: float
    offset: int


class UnreadRecord(NamedTuple):
    """The next record that a group will consume."""

    offset: int
    at: float | None
    key: bytes | None


class HotKey(NamedTuple):
    """The most frequent key in a sample of unread records."""

    key: bytes
    share: float
    """The fraction of the sampled records that have this key, from 0 to 1."""


class OpenTransaction(NamedTuple):
    """An open transaction that blocks `read_committed` consumers of a partition."""

    producer_id: int
    offset: int
    """The offset of the transaction's first record in the partition."""
    since: float | None
    transactional_id: str | None = None
    """The transactional ID, or None if no coordinator reported the producer."""
    timeout_s: float | None = None
    """The timeout after which the coordinator aborts the transaction."""
    verdict: TransactionVerdict = NO_VERDICT
    state: str | None = None
    """The coordinator's state of a live or completing transaction, such as PrepareCommit."""


class Roster(NamedTuple):
    """A group's members from a given time on, as a mapping from member ID to client identity."""

    at: float
    members: Mapping[str, str]


class BrokerIssue(NamedTuple):
    """A failure of a broker that the group depends on."""

    broker: int | None
    """The broker ID, or None if the partition has no leader and no broker is to blame."""
    reason: str
    since: float | None = None
    part: TopicPartition | None = None
    """The partition that cannot be read, or None if the group's coordinator has failed."""


@dataclass(frozen=True, eq=False)
class PartitionFacts:
    """The offsets, commit history and next record of one partition that a group has committed or is assigned.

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
    """The last stable offset. `read_committed` consumers receive nothing from here on."""
    owner: Member | None = None
    moves: tuple[OffsetMove, ...] = ()
    """The commits that changed the offset, oldest first."""
    seen_from: float = 0.0
    """The time from which `moves` is complete."""
    ends: tuple[OffsetMove, ...] = ()
    """Samples of the end offset, oldest first."""
    unread: UnreadRecord | None = None
    """The next record for the group, or None if there is none or it was not fetched."""
    begins_at: int | None = None
    """For a partition without commits, the offset from which its member receives records wherever it started."""
    may_have_begun_before: bool = False
    """Whether older records exist, which the member may or may not receive depending on `auto.offset.reset`."""
    is_read_up: bool = False
    """Whether only transaction markers and aborted records remain."""
    busy_key: HotKey | None = None
    watched_s: float = inf
    """How long the commits have been observed. Earlier commits have broker timestamps, which may be skewed."""
    transaction: OpenTransaction | None = None
    held_s: float = inf
    """How long the open transaction has been observed."""
    retention_s: float | None = None
    """The retention time, or None if records are not deleted by age or it is unknown."""
    fullness: float | None = None
    """The partition's size as a fraction of its retention limit, or None if it has no limit or was not measured."""
    reported_lag: int | None = None
    """The lag that the coordinator reports for a share group, whose committed offset trails its acknowledgements."""
    jump: Jump | None = None
    """A recent commit that jumped over offsets that are deleted now."""
    is_jump_ordinary: bool = False
    """Whether it passed only a few records, soon after the previous commit, as healthy consumers often do."""
    usual_pause_s: float | None = None
    is_pause_tentative: bool = False
    """Whether the usual pause rests on a single pause."""
    usual_step: int = 0
    """The usual number of records per commit, or 0 if unknown."""
    waiting_since: float = inf
    """The time since which every poll has shown this committed offset, and lag."""
    is_listed_as_stuck: bool = False
    """Whether the problem list reports this stall, in which case only a large lag elsewhere excuses it."""

    @property
    def key(self) -> TopicPartition:
        return self.topic, self.index

    @property
    def position(self) -> int | None:
        """Return the committed offset or, without one, the offset from which the member is sure to receive records."""
        if self.committed is None:
            return self.begins_at
        return Committed(self.committed, self.reported_lag).position(self.end or 0)

    @cached_property
    def lag(self) -> int:
        """Return the number of records to read, or 0 if an offset is unknown or beyond the end."""
        position = self.position
        if position is None or self.end is None or self.is_read_up:
            return 0
        return Committed(position, self.reported_lag).lag(self.end, self.start or 0)

    @property
    def is_among_oldest(self) -> bool:
        """Return whether the group's position is among the oldest records, which retention deletes next."""
        if self.committed is None or not self.lag:
            return False
        start = self.start or 0
        end = self.end or 0
        return self.committed - start < NEAR_START * (end - start)

    @property
    def is_pause_known(self) -> bool:
        return self.usual_pause_s is not None and not self.is_pause_tentative

    @property
    def stall_timeout_s(self) -> float:
        """Return how long the partition may stall before that is significant."""
        return diagnosis_timeout_s(self.usual_pause_s, self.eviction_s)

    @property
    def session_s(self) -> float:
        """Return the session timeout of the partition's member."""
        return (self.owner and self.owner.session_s) or DEFAULT_SESSION_TIMEOUT_S

    @property
    def eviction_s(self) -> float:
        """Return how long a stall can last before the coordinator removes a dead member, or 0 without a member."""
        if self.owner is None:
            return 0.0
        pause_s = _AUTO_COMMIT_INTERVAL_S if self.usual_pause_s is None else self.usual_pause_s
        return self.session_s + max(pause_s + _DETECTION_DELAY_S, _MIN_EXPIRY_MARGIN_S)

    @property
    def moved_at(self) -> float:
        """Return when the committed offset last changed, or the start of observation if it never did."""
        return self.moves[-1].at if self.moves else self.seen_from

    def stalled_since(self, now: float) -> float | None:
        """Return the time since which a readable record has been waiting without a commit, or None if there is none."""
        if self.unread is None or not self.lag:
            return None
        after = bisect_right(self.ends, self.unread.offset, key=lambda end: end.offset)
        seen_at = self.ends[after].at if after < len(self.ends) else now
        written_at = seen_at if self.is_dated_ahead(now) else self.unread.at or 0.0
        # Until the record was seen, only transaction markers may have been waiting.
        waiting_since = min(now, max(self.waiting_since, seen_at))
        return stall_start(waiting_since, self.moved_at, written_at)

    def may_have_stalled_earlier(self, now: float) -> bool:
        """Return whether the stall's start is only the start of the known history, which its first commit can be."""
        is_dated_by_record = self.unread is not None and self.stalled_since(now) == self.unread.at
        return len(self.moves) <= 1 and not is_dated_by_record and not self.is_listed_as_stuck

    def is_dated_ahead(self, now: float) -> bool:
        """Return whether the first unread record has a timestamp in the future, which says nothing about its age."""
        return self.unread is not None and (self.unread.at or 0.0) > now + CLOCK_SKEW_S

    def end_at(self, at: float) -> float | None:
        """Return the interpolated end offset at a given time, or None if that precedes all samples."""
        after = bisect_right(self.ends, at, key=lambda move: move.at)
        if not after:
            return None
        before = self.ends[after - 1]
        if after == len(self.ends):
            return before.offset
        following = self.ends[after]
        fraction = (at - before.at) / (following.at - before.at)
        return before.offset + fraction * (following.offset - before.offset)


@dataclass(frozen=True, eq=False)
class GroupFacts:
    """The state of one group at one time, with as much history as could be read. Compared by identity."""

    name: str
    now: float
    watched_s: float = 0.0
    knows_past: bool = True
    """Whether history from before the observation is available."""
    state: str | None = None
    """The group state, or None if the coordinator did not report it."""
    moving_since: float | None = None
    """The time when the current rebalance was first seen, or None if there is none."""
    commits_without_members: bool = False
    """Whether the group never had members, because its consumers assign partitions manually."""
    members: tuple[Member, ...] = ()
    rosters: tuple[Roster, ...] = ()
    """The membership history, oldest first, including the current members."""
    partitions: tuple[PartitionFacts, ...] = ()
    """The partitions, sorted by topic and index."""
    broker_issues: tuple[BrokerIssue, ...] = ()
    is_awaited: bool = False
    """Whether a broker just failed to respond and may only be busy, or the coordinator has just changed."""
    unknown: Mapping[str, FailureReason] = field(default_factory=dict)
    """The data that could not be read, with the reason for each item."""
    is_partial: bool = False
    """Whether the group has, or may have, offsets on topics that this principal may not describe."""
    is_share_group: bool = False
    missing_sources: tuple[str, ...] = ()
    """The source topics of a streams group that do not exist."""
    unclaimed: tuple[TopicPartition, ...] = ()
    """The partitions of its topics that have neither an offset nor a member, and may hold records."""
    standby_of: str | None = None
    """The alias of the cluster from which MirrorMaker syncs the offsets, if no consumers are expected here."""

    @property
    def is_empty(self) -> bool:
        return not self.members and self.state in EMPTY_STATES
