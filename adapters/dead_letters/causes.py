"""The dead letters of a topic, counted by cause."""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections import deque
from collections.abc import Mapping, Set
from dataclasses import dataclass, field
from math import inf
from pathlib import Path
from typing import Final, NamedTuple

from ktui.adapters.common.errors import AdapterError
from ktui.adapters.dead_letters.journal import Ending, Sent, ending_of, journal_path, read_journal
from ktui.adapters.dead_letters.letter import (
    Cause,
    Letter,
    LetterId,
    Origin,
    known_time,
    letter_of,
    times_sent_back,
)
from ktui.adapters.dead_letters.masks import origin_headers
from ktui.adapters.dead_letters.topic_log import Brokers, TopicLog
from ktui.adapters.records.record import Headers
from ktui.frozen import frozen

MOST_LETTERS: Final = 1_000_000
MOST_CAUSES: Final = 2_000
LISTED: Final = 500
"""This many letters of a cause are kept for a list: the newest."""
_LOOKED_AT: Final = 4
"""Offsets at the end of a partition; the last ones may be ends of transactions."""
_LONGEST_KEY: Final = 256


class Listed(NamedTuple):
    """A letter in a list."""

    id: LetterId
    origin: Origin | None
    key: bytes | None
    """None also for a long one."""
    returns: int
    """How often it was sent back before it became this letter."""
    origin_headers: Headers = ()
    """The headers that decide which masks apply to the key."""


@frozen
class CauseCount:
    """One cause and its letters. Times are those of the records, in ms since the epoch; None: they have none."""

    cause: Cause
    writer: str | None
    count: int
    sent_back: int
    came_back: int
    """Letters that had been sent back before, and failed again."""
    first_ms: int | None
    last_ms: int | None
    newest: tuple[Listed, ...]
    """The newest first."""
    sent_to: Mapping[str, int] = field(default_factory=dict)
    """How many were sent to each topic, as far as the journal recorded it."""


@frozen
class Causes:
    """Of one topic; the most frequent first."""

    topic: str
    causes: tuple[CauseCount, ...]
    partitions: int
    records: int
    unread: int
    """Offsets that a next step would go on with."""
    faults: tuple[str, ...]
    sent: Set[LetterId]
    sent_to: Mapping[str | None, Set[LetterId]] = field(default_factory=dict)

    @property
    def is_complete(self) -> bool:
        return not self.unread and not self.faults


@dataclass
class _Counted:
    writer: str | None
    letters: list[LetterId] = field(default_factory=list)
    newest: deque[Listed] = field(default_factory=lambda: deque(maxlen=LISTED))
    came_back: int = 0
    first_ms: int | None = None
    last_ms: int | None = None

    def take(self, letter: Letter) -> None:
        record, letter_id = letter.record, letter.id
        returns = times_sent_back(record.headers)
        self.letters.append(letter_id)
        self.came_back += bool(returns)
        key = record.key if len(record.key or b"") <= _LONGEST_KEY else None
        self.newest.append(Listed(letter_id, letter.origin, key, returns, origin_headers(record.headers)))
        if (at := known_time(record.timestamp)) is not None:
            self.first_ms = at if self.first_ms is None else min(at, self.first_ms)
            self.last_ms = max(at, self.last_ms or 0)

    def count(self, cause: Cause, sent: Sent) -> CauseCount:
        sent_back = len(sent.letters.intersection(self.letters)) if sent.letters else 0
        sent_to = {
            topic: count
            for topic, letters in sent.by_target.items()
            if sent_back and topic is not None and (count := len(letters.intersection(self.letters)))
        }
        return CauseCount(
            cause, self.writer, len(self.letters), sent_back, self.came_back, self.first_ms, self.last_ms,
            tuple(reversed(self.newest)), sent_to,
        )  # fmt: skip


class CauseCounter:
    """Reads a topic step by step, and later only what is new. One step at a time."""

    def __init__(self, topic: str) -> None:
        self.topic = topic
        self._begin(None)

    def _begin(self, topic_id: bytes | None) -> None:
        self._topic_id = topic_id
        self._read: dict[int, range] = {}
        self._counted: dict[Cause, _Counted] = {}
        self._records = 0
        self._of_other_causes = 0
        self._damage: dict[int, str] = {}

    async def step(
        self, brokers: Brokers, state_folder: Path, cluster_id: str | None, *, within_s: float = inf
    ) -> Causes:
        """What is known after reading on for about this long. AdapterError."""
        log = await TopicLog.of(brokers, self.topic)
        spans = await log.spans()
        if log.id != self._topic_id or any(self._is_outdated(*each) for each in spans.items()):
            self._begin(log.id)
        for partition, span in spans.items():
            self._read.setdefault(partition, span[:0])
        unread = await self._read_on(
            log, {partition: span.stop for partition, span in spans.items()}, within_s
        )
        sent = await asyncio.to_thread(read_journal, journal_path(state_folder, cluster_id, log.name, log.id))
        if sent.last is not None:
            with contextlib.suppress(AdapterError):  # Until the target answers they count as waiting.
                sent.end_last(is_stored=await ending_of(brokers, sent.last) is Ending.COMMITTED)
        causes = [counted.count(cause, sent) for cause, counted in self._counted.items()]
        causes.sort(key=lambda each: (-each.count, each.cause.id))
        faults = (*log.fault_sentences(), *self._limits())
        return Causes(
            self.topic, tuple(causes), len(spans), self._records, unread, faults, sent.letters, sent.by_target
        )

    def _is_outdated(self, partition: int, span: range) -> bool:
        """Whether letters that were counted are deleted."""
        read = self._read.get(partition)
        return read is not None and (span.start != read.start or span.stop < read.stop)

    async def _read_on(self, log: TopicLog, ends: dict[int, int], within_s: float) -> int:
        """How many offsets are left for the next step."""
        if self._records >= MOST_LETTERS:
            return 0
        until, is_through = inf, True
        async for record in log.records({one: range(self._read[one].stop, end) for one, end in ends.items()}):
            self._take(letter_of(record))
            self._read[record.partition] = range(self._read[record.partition].start, record.offset + 1)
            # The time runs from the first record on: the first blocks of many partitions may take longer.
            until = min(until, time.monotonic() + within_s)
            if self._records >= MOST_LETTERS or time.monotonic() > until:
                is_through = False
                break
        # A damaged batch is met once, and its letters are missing from then on.
        self._damage = log.damage = self._damage | log.damage
        if is_through or self._records >= MOST_LETTERS:
            return 0
        return sum(end - self._read[one].stop for one, end in ends.items())

    def _take(self, letter: Letter) -> None:
        self._records += 1
        if letter.cause not in self._counted:
            if len(self._counted) >= MOST_CAUSES:
                self._of_other_causes += 1
                return
            self._counted[letter.cause] = _Counted(letter.writer)
        self._counted[letter.cause].take(letter)

    def _limits(self) -> list[str]:
        told = []
        if self._records >= MOST_LETTERS:
            told.append(f"Only the oldest {MOST_LETTERS:,} records were counted.")
        if self._of_other_causes:
            told.append(
                f"The list is limited to {MOST_CAUSES:,} causes. Records with other causes: {self._of_other_causes:,}."
            )
        return told


async def writer_of(brokers: Brokers, topic: str) -> str | None:
    """Who wrote the newest dead letter, by the last records of a topic; None: they are none. AdapterError."""
    letters = map(letter_of, await (await TopicLog.of(brokers, topic)).newest(_LOOKED_AT))
    return next((letter.writer for letter in letters if letter.writer is not None), None)
