"""What the cluster knows of a record that is to be sent again: all of it, and what came after it for its key."""

from __future__ import annotations

import asyncio
from collections import deque
from contextlib import suppress
from operator import attrgetter
from typing import Final, NamedTuple

from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.records.filters.conditions import KeyIs
from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.reading.record_buffer import Handover
from ktui.adapters.records.reading.run import TailContext
from ktui.adapters.records.reading.start import TailedCluster, handed_over, look_around
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_spec import Isolation, TailSpec
from ktui.adapters.records.tail_start import Offset
from ktui.adapters.records.tail_view import StopReason

LOOK_S: Final = 5.0
_KEPT: Final = 5


class Newer(NamedTuple):
    """Records of the same key behind one on its partition."""

    found: int
    last: tuple[Record, ...]
    is_all: bool
    """False: the end was not reached in time, an open transaction hides it, or some records could not be read."""
    end: int | None = None
    """Where the next look goes on; None: not known."""

    def then(self, later: Newer) -> Newer:
        """With what a look from `end` on has found."""
        return later._replace(found=self.found + later.found, last=(*self.last, *later.last)[-_KEPT:])


async def whole(cluster: TailedCluster, record: Record) -> Record:
    """With all of its value, of which a list keeps the beginning. AdapterError."""
    run = TailContext(TailSpec(record.topic, isolation=Isolation.READ_UNCOMMITTED), Handover())
    looking = look_around(asyncio.get_running_loop(), cluster, run, record.place, (0, 0))
    found = await asyncio.wrap_future(looking)
    if not found or not _is_whole_of(record, found[0]):
        raise NoResponseError("The record no longer exists, and only the start of its value was loaded.")
    return found[0]


def _is_whole_of(cut: Record, found: Record) -> bool:
    """After compaction, or in a topic that was created again, another record may be found at its place."""
    marks = attrgetter("offset", "timestamp", "key", "headers", "size")
    return marks(found) == marks(cut) and (found.value or b"").startswith(cut.value or b"")


async def newer_of(cluster: TailedCluster, record: Record) -> Newer:
    """Reads for some seconds at most, as politely as a tail."""
    wanted = Filter((KeyIs(record.key),), frozenset({record.partition}))
    spec = TailSpec(record.topic, Offset(record.offset + 1), wanted, follows=False)
    last: deque[Record] = deque(maxlen=_KEPT)
    async with handed_over(cluster, spec) as (engine, records):
        with suppress(TimeoutError):
            async with asyncio.timeout(LOOK_S):
                async for some in records:
                    last.extend(some[-_KEPT:])
    counts = engine.state.counts()
    has_missed = bool(counts.lost or counts.damaged or counts.held_back)
    is_all = engine.state.stopped is StopReason.END and not has_missed
    cursor = engine.state.cursors.get(record.partition)
    return Newer(counts.matched, tuple(last), is_all, cursor.position if is_all and cursor else None)
