"""The read state of one partition in a running tail. It is modified only on the feed's event loop."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final

from ktui.adapters.client.held_back import StableEnd
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.reader import RecordSet
from ktui.adapters.client.requests.fetch_wire import NOTHING
from ktui.adapters.common.backoff import Backoff
from ktui.adapters.common.offset_account import OffsetAccount
from ktui.adapters.records.account import name_partitions
from ktui.adapters.records.tail_snapshot import PartitionPosition

SILENCE_TIMEOUT_S: Final = 2.0
"""The time that records of other partitions wait for a silent partition, to keep timestamp order."""
_END_UNCONFIRMED: Final = "its new leader does not report the end offset until the ISR recovers"


@dataclass(slots=True, eq=False)
class PartitionCursor:
    """The read position, leader and error state of one partition in a tail.

    Offsets are None until a broker has reported them. A cursor is in one of five states:

    - unpositioned: `position` is None until the start offset is looked up.
    - free: `holder` is None, and the reader for `node()` may claim the partition.
    - claimed: `holder` is set. `mark_waiting` starts the silence timer, and `mark_responded` and `mark_healthy`
      stop it. `pending_from` can be set only in this state. `release` frees the partition and rewinds to that offset.
    - failing, in addition to any of the above: `mark_failed` sets `blocked_reason` and `not_before`, and `mark_healthy`
      clears them.
    - done: `position` has reached `stop`. A tail that follows has no `stop`.
    """

    partition: int
    leader: int = NOTHING
    leader_epoch: int = NOTHING
    start: int | None = None
    position: int | None = None
    """The offset of the next record to fetch."""
    stop: int | None = None
    """The offset at which a tail that does not follow stops."""
    end: int | None = None
    """The readable end: the high watermark, or the last stable offset when only committed records are read."""
    first_end: int | None = None
    """The high watermark when reading began. An open transaction can keep `end` below it."""
    high_watermark: int | None = None
    log_start: int | None = None
    last_epoch: int = NOTHING
    """The leader epoch of the last batch that was read."""
    is_added: bool = False
    """True if the partition was added while the tail was running, so it is read from its first record."""
    is_read: bool = True
    is_deferred: bool = False
    """True while the partition is not fetched, because the search key's own partition has priority."""
    has_match: bool = False
    hides_records: bool | None = None
    """Whether open transactions hold back more than their own records, or None until that has been checked."""
    is_out_of_range: bool = False
    reaches_back: bool = False
    """True if the start counts back from the end, and has not yet been adjusted for gaps and open transactions."""
    needs_leader: bool = False
    preferred: int | None = None
    """The preferred read replica that the leader named."""
    preferred_until: float = 0.0
    """The loop time at which the preferred read replica expires."""
    not_before: float = 0.0
    """The earliest loop time for the next attempt."""
    failures: int = 0
    """The number of consecutive failures."""
    pending_from: int | None = None
    """The first offset that was fetched but not yet scanned, or None if everything up to `position` is scanned."""
    holder: object | None = None
    """The reader that owns the partition. No other reader may fetch it until this one has processed its data."""
    max_bytes: int = 0
    """A larger fetch size for a batch that did not fit, or 0 for the default."""
    busy_until: float = 0.0
    """The loop time until which more records are expected, because some have just arrived."""
    blocked_reason: str | None = None
    silent_since: float | None = None
    """The loop time since which the partition has been waiting for a response, or None if it is not waiting."""
    patience_s: float = SILENCE_TIMEOUT_S
    missing_start: int | None = None
    """The requested start offset, if it is outside the log. Reading then starts at the nearest offset."""
    why_start_unknown: str | None = None
    """The reason that the offset for the start time is unknown, which makes the read incomplete."""
    lost: int = 0
    """The number of offsets that were deleted before they could be read."""
    damaged: int = 0
    """The number of batches that could not be read."""
    was_truncated: bool = False
    """Whether the log has lost its end since reading began."""
    seen: int = 0
    """The number of records scanned since `start`."""
    probed: RecordSet | None = field(default=None, kw_only=True)
    """The records that a probe for gaps has just fetched from the start, so that the reader need not fetch them."""
    end_withheld_at: tuple[int, int | None] | None = None
    """The leader epoch and high watermark at which the leader last withheld the end. `first_end` is None meanwhile."""
    offsets: OffsetAccount = field(default_factory=OffsetAccount)
    """The account of the offsets scanned since `start`."""
    is_start_compacted: bool = False
    read_in_epoch: int = NOTHING
    """The partition's leader epoch when the last batch was fetched."""
    is_overdue: bool = False
    """Whether the tail has started without this partition, because its leader did not respond."""
    is_start_late: bool = False
    """Whether its silence lasted longer than its distance explains."""
    denials: int = 0
    """The number of consecutive failures in which the leader denied that it leads."""
    denial_reason: str | None = None
    """The reason for those denials, if a test has found one."""
    stable_end: StableEnd | None = None
    """The last stable offset, if `stop` lies beyond it to include the batches of committed transactions."""

    def node(self, now: float) -> int:
        """Return the broker to fetch from: the preferred read replica or else the leader. Negative means none."""
        if self.preferred is not None and now < self.preferred_until:
            return self.preferred
        return self.leader

    @property
    def is_done(self) -> bool:
        """Return whether everything up to the stop offset has been fetched."""
        return self.stop is not None and self.position is not None and self.position >= self.stop

    @property
    def is_past_stable(self) -> bool:
        """Return whether the next batches can be fetched only as uncommitted, and must pass `keep_committed`."""
        return self.stable_end is not None and (self.position or 0) >= self.stable_end.offset

    def keep_committed(self, fetched: RecordSet) -> RecordSet:
        """Return an uncommitted fetch as if only the committed batches up to `stop` were readable."""
        committed = self.stable_end and self.stable_end.committed
        assert committed is not None
        visible = [batch for batch in fetched.visible if batch.last_offset in committed.record_counts]
        return fetched._replace(visible=visible, readable_end=min(fetched.readable_end, committed.stop))

    @property
    def _passed_uncommitted(self) -> int:
        """Return the number of records of open transactions that lay between the committed ones."""
        committed = self.stable_end and self.stable_end.committed
        return committed.uncommitted if committed and self.is_read_through else 0

    @property
    def unread_reason(self) -> str | None:
        """Return what keeps the partition from being read to its real end, if anything."""
        is_short = self.is_done and self.end_withheld_at is not None
        return self.blocked_reason or (_END_UNCONFIRMED if is_short else None)

    @property
    def is_read_through(self) -> bool:
        """Return whether all records that were committed when reading began have been scanned."""
        reached = self.position if self.pending_from is None else self.pending_from
        end = self.stop if self.hides_records is False else self.first_end
        return reached is not None and end is not None and reached >= end

    @property
    def has_readable_backlog(self) -> bool:
        """Return whether the partition has unfetched records or no position yet, and nothing blocks it."""
        is_blocked = (
            self.blocked_reason is not None or self.leader < 0 or self.is_overdue or self.is_truncated
        )
        return self._has_more and not is_blocked

    @property
    def is_truncated(self) -> bool:
        """Return whether the log now ends before the stop offset and has been read to that end.

        An out-of-sync leader truncates the log. A follower may just be lagging, so it does not count.
        """
        end = self.high_watermark
        position = self.position
        if self.stop is None or end is None or position is None or self.preferred is not None:
            return False
        return end <= position < self.stop and self.pending_from is None

    @property
    def behind(self) -> int:
        """Return the number of offsets between the position and the stop offset or readable end."""
        if not self.is_read or self.position is None:
            return 0
        end = self.stop if self.stop is not None else self.end
        return max(0, (end or 0) - self.position)

    @property
    def held_back(self) -> int:
        """Return the number of offsets that an open transaction makes unreadable."""
        if not self.is_read or self.end is None or self.high_watermark is None:
            return 0
        blocked_from = max(self.end, self.start or 0)
        if self.stop is None or self.first_end is None:
            return max(0, self.high_watermark - blocked_from)
        return max(0, min(self.high_watermark, self.first_end) - blocked_from) + self._passed_uncommitted

    def is_awaited(self, now: float) -> bool:
        """Return whether this partition may soon produce records older than those of other partitions."""
        is_busy = self.stop is None and now < self.busy_until
        is_active = self.is_read and (self.pending_from is not None or is_busy)
        return is_active or (self._has_more and not self._is_silent(now))

    def is_stalled(self, now: float) -> bool:
        """Return whether the partition has unread records but has been silent too long for others to wait."""
        return self.pending_from is None and self._has_more and self._is_silent(now)

    @property
    def _has_more(self) -> bool:
        """Return whether the partition is selected and has unread offsets or no position yet."""
        return self.is_read and (self.position is None or self.behind > 0)

    def _is_silent(self, now: float) -> bool:
        """Return whether the partition has waited for a response for longer than its timeout."""
        return self.is_overdue or (
            self.silent_since is not None and now - self.silent_since > self.patience_s
        )

    def mark_waiting(self, now: float) -> None:
        """Start the silence timer, unless it is already running."""
        if self.silent_since is None:
            self.silent_since = now

    def mark_responded(self) -> None:
        """Stop the silence timer after a broker response, unless the partition is failing."""
        if self.blocked_reason is None:
            self.silent_since = None

    def mark_failed(self, now: float, why: str, *, pause_s: float, code: int | None = None) -> None:
        """Record a failure and delay the next attempt with exponential backoff of up to two seconds."""
        self.mark_waiting(now)
        is_denial = code in (ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
        self.denials, self.denial_reason = (self.denials + 1, self.denial_reason) if is_denial else (0, None)
        self.blocked_reason = self.denial_reason or why
        self.failures += 1
        self.not_before = now + Backoff(pause_s, 2.0).delay_s(self.failures - 1)

    def release(self) -> None:
        """Release the partition from its reader, rewinding to any data that was fetched but not scanned."""
        if self.pending_from is not None:
            self.position = self.pending_from
        self.holder = self.pending_from = None

    def mark_healthy(self) -> None:
        """Clear the error, the backoff and the silence timer after a successful response."""
        self.blocked_reason = self.silent_since = None
        self.is_overdue = self.is_start_late = False
        self.failures = self.denials = 0
        self.denial_reason = None
        self.not_before = 0.0

    def snapshot(self, now: float) -> PartitionPosition:
        """Return the partition's offsets, broker and error for a tail snapshot."""
        node = self.node(now)
        end = self.stop if self.stop is not None else self.end
        return PartitionPosition(
            partition=self.partition,
            start=self.start,
            position=self.position,
            end=end,
            is_read=self.is_read,
            broker=node if node >= 0 else None,
            blocked_reason=self.unread_reason,
            is_scanned=self.is_read_through,
            held_back=self.held_back,
            lost=self.lost,
            damaged=self.damaged,
            missing_start=self.missing_start,
            why_start_unknown=self.why_start_unknown,
            was_truncated=self.was_truncated,
            log_start=self.log_start,
            seen=self.seen,
            # The scan cannot tell the records of open transactions from aborted ones.
            offsets=self.offsets._replace(aborted=max(0, self.offsets.aborted - self._passed_uncommitted)),
            is_start_compacted=self.is_start_compacted,
            holds_only_uncommitted=self.hides_records is False,
        )


def format_partitions(partitions: Sequence[int]) -> str:
    """Format a list of partitions as `Partition 3` or `Partitions 0, 1, 2, 3, 4, 5 and 3 more`."""
    return name_partitions(partitions).capitalize()
