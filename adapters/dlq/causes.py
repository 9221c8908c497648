"""Counts the dead letters in a topic by failure cause.

ktui takes the root cause from the last `Caused by:` line of the stack trace, or from Quarkus's cause headers.
Numbers and IDs become `#`, as does quoted input in the root cause's message.
"""

import asyncio
import contextlib
import time
from collections import deque
from collections.abc import Mapping, Sequence, Set
from dataclasses import dataclass, field
from math import inf
from pathlib import Path
from typing import Final, NamedTuple

from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.failure_reason import FailureReason
from ktui.adapters.common.masking import MaskRule
from ktui.adapters.dlq.dead_letter import (
    DeadLetter,
    FailureCause,
    RecordId,
    SourceLocation,
    parse_dead_letter,
    times_sent_back,
    valid_timestamp,
)
from ktui.adapters.dlq.journal import (
    BatchOutcome,
    JournalState,
    check_batch_outcome,
    journal_path,
    read_journal,
)
from ktui.adapters.dlq.masks import DeadLetterMasks, origin_headers
from ktui.adapters.dlq.topic_log import TopicAccess, TopicLog
from ktui.adapters.records.record import Headers
from ktui.frozen import frozen

MAX_COUNTED_DEAD_LETTERS: Final = 1_000_000
MAX_CAUSES: Final = 2_000
MAX_LISTED_DEAD_LETTERS: Final = 500
"""The number of most recent dead letters retained per cause for listing."""
_SAMPLE_OFFSETS: Final = 4
"""The number of offsets sampled at the end of a partition. The last ones may be transaction markers."""
_MAX_KEY_BYTES: Final = 256


class DeadLetterSummary(NamedTuple):
    """The fields of a dead letter that are shown in a list."""

    id: RecordId
    origin: SourceLocation | None
    key: bytes | None
    """The record key, or None if it is null or too long."""
    returns: int
    """The number of times the record was sent back before this failure."""
    origin_headers: Headers = ()
    """The headers that decide which masks apply to the key."""


@frozen
class CauseCount:
    """The statistics and most recent dead letters for one failure cause.

    Times are record timestamps in milliseconds since the epoch, or None if the records have none.
    """

    cause: FailureCause
    writer: str | None
    count: int
    sent_back: int
    came_back: int
    """The number of dead letters that had been sent back and failed again."""
    first_ms: int | None
    last_ms: int | None
    newest: tuple[DeadLetterSummary, ...]
    """The most recent dead letters, newest first."""
    sent_to: Mapping[str, int] = field(default_factory=dict)
    """The number of dead letters sent to each topic, as far as the journal recorded it."""


@frozen
class CauseReport:
    """The dead letters of one topic counted by cause, with the most frequent cause first."""

    topic: str
    causes: tuple[CauseCount, ...]
    partitions: int
    records: int
    unread: int
    """The number of offsets left for the next step to read."""
    faults: tuple[FailureReason, ...]
    sent: Set[RecordId]
    sent_to: Mapping[str | None, Set[RecordId]] = field(default_factory=dict)

    @property
    def is_complete(self) -> bool:
        """Return whether the whole topic was counted without errors."""
        return not self.unread and not self.faults


@dataclass
class _CauseAccumulator:
    """The running totals for one failure cause while a topic is being read."""

    writer: str | None
    record_ids: list[RecordId] = field(default_factory=list)
    newest: deque[DeadLetterSummary] = field(default_factory=lambda: deque(maxlen=MAX_LISTED_DEAD_LETTERS))
    returned: int = 0
    first_ms: int | None = None
    last_ms: int | None = None

    def add(self, dead_letter: DeadLetter) -> None:
        """Add a dead letter to the totals and to the list of recent ones."""
        record = dead_letter.record
        record_id = dead_letter.id
        returns = times_sent_back(record.headers)
        self.record_ids.append(record_id)
        self.returned += bool(returns)
        key = record.key if len(record.key or b"") <= _MAX_KEY_BYTES else None
        self.newest.append(
            DeadLetterSummary(record_id, dead_letter.origin, key, returns, origin_headers(record.headers))
        )
        if (timestamp := valid_timestamp(record.timestamp)) is not None:
            self.first_ms = timestamp if self.first_ms is None else min(timestamp, self.first_ms)
            self.last_ms = max(timestamp, self.last_ms or 0)

    def summarize(self, cause: FailureCause, sent: JournalState) -> CauseCount:
        """Return the totals as a `CauseCount`, including how many of the dead letters were sent back."""
        sent_back = len(sent.record_ids.intersection(self.record_ids)) if sent.record_ids else 0
        sent_to = {
            topic: count
            for topic, record_ids in sent.by_target.items()
            if sent_back and topic is not None and (count := len(record_ids.intersection(self.record_ids)))
        }
        return CauseCount(
            cause=cause,
            writer=self.writer,
            count=len(self.record_ids),
            sent_back=sent_back,
            came_back=self.returned,
            first_ms=self.first_ms,
            last_ms=self.last_ms,
            newest=tuple(reversed(self.newest)),
            sent_to=sent_to,
        )


class CauseCounter:
    """An incremental counter of a topic's dead letters by cause.

    Each step continues where the previous one stopped. Steps must not run concurrently.
    """

    def __init__(self, topic: str, mask_rules: Sequence[MaskRule]) -> None:
        self.topic = topic
        self._masks = DeadLetterMasks(mask_rules)
        self._reset(None)

    def _reset(self, topic_id: bytes | None) -> None:
        """Discard all counts and read positions, and remember the topic ID."""
        self._topic_id = topic_id
        self._read: dict[int, range] = {}
        self._accumulators: dict[FailureCause, _CauseAccumulator] = {}
        self._records = 0
        self._overflow_count = 0
        self._damage: dict[int, str] = {}

    async def step(
        self,
        brokers: TopicAccess,
        state_directory: Path,
        cluster_id: str | None,
        *,
        within_s: float = inf,
        wait_s: float = 0.0,
    ) -> CauseReport:
        """Read more of the topic for about `within_s` seconds and return the counts so far.

        `wait_s` limits the wait for records behind an open transaction. Raises AdapterError if the topic cannot be
        read.
        """
        log = await TopicLog.open(brokers, self.topic)
        spans = await log.committed_spans(wait_s)
        if log.id != self._topic_id or any(self._is_outdated(*item) for item in spans.items()):
            self._reset(log.id)
        for partition, span in spans.items():
            self._read.setdefault(partition, span[:0])
        unread = await self._count_new_records(
            log, {partition: span.stop for partition, span in spans.items()}, within_s
        )
        sent = await asyncio.to_thread(
            read_journal, journal_path(state_directory, cluster_id, log.name, log.id)
        )
        if sent.last is not None:
            # Until the target responds, the batch counts as not sent.
            with contextlib.suppress(AdapterError):
                sent.resolve_pending(
                    is_stored=await check_batch_outcome(brokers, sent.last) is BatchOutcome.COMMITTED
                )
        causes = [counted.summarize(cause, sent) for cause, counted in self._accumulators.items()]
        causes.sort(key=lambda entry: (-entry.count, entry.cause.id))
        faults = (*log.failures(), *map(FailureReason, self._limit_warnings()))
        return CauseReport(
            topic=self.topic,
            causes=tuple(causes),
            partitions=len(spans),
            records=self._records,
            unread=unread,
            faults=faults,
            sent=sent.record_ids,
            sent_to=sent.by_target,
        )

    def _is_outdated(self, partition: int, span: range) -> bool:
        """Return whether records that were already counted have been deleted from the partition."""
        read = self._read.get(partition)
        return read is not None and (span.start != read.start or span.stop < read.stop)

    async def _count_new_records(self, log: TopicLog, ends: dict[int, int], within_s: float) -> int:
        """Count unread records up to `ends` or the time limit, and return the number of offsets left for the
        next step.
        """
        if self._records >= MAX_COUNTED_DEAD_LETTERS:
            return 0
        deadline = inf
        reached_end = True
        async for record in log.records(
            {partition: range(self._read[partition].stop, end) for partition, end in ends.items()}
        ):
            self._count_dead_letter(parse_dead_letter(record))
            self._read[record.partition] = range(self._read[record.partition].start, record.offset + 1)
            # The time limit starts at the first record, because the first fetches for many partitions may exceed
            # it.
            deadline = min(deadline, time.monotonic() + within_s)
            if self._records >= MAX_COUNTED_DEAD_LETTERS or time.monotonic() > deadline:
                reached_end = False
                break
        # A damaged batch is encountered only once, but its dead letters stay missing from the counts.
        self._damage = log.damage = self._damage | log.damage
        if reached_end or self._records >= MAX_COUNTED_DEAD_LETTERS:
            return 0
        return sum(end - self._read[partition].stop for partition, end in ends.items())

    def _count_dead_letter(self, dead_letter: DeadLetter) -> None:
        """Count a dead letter under its cause, or as overflow if there are too many causes."""
        self._records += 1
        if self._masks.hides_messages(self.topic, dead_letter.record.headers):
            dead_letter = dead_letter._replace(cause=dead_letter.cause.without_messages())
        if dead_letter.cause not in self._accumulators:
            if len(self._accumulators) >= MAX_CAUSES:
                self._overflow_count += 1
                return
            self._accumulators[dead_letter.cause] = _CauseAccumulator(dead_letter.writer)
        self._accumulators[dead_letter.cause].add(dead_letter)

    def _limit_warnings(self) -> list[str]:
        """Return a message for each counting limit that was reached."""
        messages = []
        if self._records >= MAX_COUNTED_DEAD_LETTERS:
            messages.append(f"Only the oldest {MAX_COUNTED_DEAD_LETTERS:,} records were counted.")
        if self._overflow_count:
            messages.append(
                f"The list is limited to {MAX_CAUSES:,} causes. Records with other causes: {self._overflow_count:,}."
            )
        return messages


async def detect_dead_letter_writer(brokers: TopicAccess, topic: str) -> str | None:
    """Return the framework that wrote the topic's newest dead letter, or None if its last records are not dead
    letters.

    Raises AdapterError if the topic cannot be read.
    """
    dead_letters = map(parse_dead_letter, await (await TopicLog.open(brokers, topic)).newest(_SAMPLE_OFFSETS))
    return next((dead_letter.writer for dead_letter in dead_letters if dead_letter.writer is not None), None)
