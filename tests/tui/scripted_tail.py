"""A fake tail that shows the records that a test gives it."""

from collections.abc import Sequence
from concurrent.futures import Future
from dataclasses import replace
from typing import Any

import pytest

from ktui.adapters.common.errors import AdapterError
from ktui.adapters.records.record import Headers, Record, TimestampType
from ktui.adapters.records.running_tail import OnView
from ktui.adapters.records.tail_snapshot import (
    PartitionerEvidence,
    PartitionPosition,
    RecordWindow,
    TailCounts,
    TailSnapshot,
    TailState,
)
from ktui.adapters.records.tail_spec import TailSpec
from tests.tui.builders import NOW

AT_MS = round(NOW * 1000)


def record(
    offset: int,
    key: bytes | None = b"c42",
    value: bytes | None = b'{"id":1}',
    *,
    partition: int = 0,
    headers: Headers = (),
    at: int = AT_MS,
    cut: int = 0,
) -> Record:
    return Record("orders", partition, offset, at, TimestampType.CREATE, key, value, headers, cut)


def window_of(records: Sequence[Record], first: int = 0) -> RecordWindow:
    return RecordWindow((tuple(records),), (first,)) if records else RecordWindow(next=first)


class ScriptedTail:
    """Records the calls made to it. As in a real tail, each new filter or start position begins a new list."""

    def __init__(self, spec: TailSpec, on_view: OnView) -> None:
        self.spec = spec
        self.received: list[Any] = []
        self.is_stopped = False
        self.neighbours: tuple[Record, ...] | AdapterError = ()
        self._on_view = on_view
        self.view = TailSnapshot(spec)

    def publish(self, records: Sequence[Record] = (), *, first: int = 0, **changes: Any) -> None:
        """Publish a new snapshot. Counts that are not given are derived from the records."""
        count = len(records) + first
        counts = changes.pop("counts", None) or TailCounts(
            seen=count, matched=count, shown=len(records), dropped=first
        )
        places = changes.pop("places", tuple(PartitionPosition(n, 0, 1, 1, is_read=True) for n in range(6)))
        given = {"state": TailState.WAITING, "counts": counts, "places": places, **changes}
        self.view = replace(self.view, spec=self.spec, window=window_of(records, first), **given)
        self._on_view(self.view)

    def want(self, spec: TailSpec) -> None:
        before = self.spec
        self.spec = spec
        if spec.filter is not before.filter:
            self.received.append(spec.filter.text)
            self.view = replace(self.view, filter_revision=self.view.filter_revision + 1)
        if spec.begun != before.begun:
            self.received.append(spec.start)
            self.view = replace(self.view, filter_revision=self.view.filter_revision + 1)
        if spec.partitioner != before.partitioner:
            self.received.append(spec.partitioner)
        if spec.bytes_per_s != before.bytes_per_s:
            self.received.append(spec.bytes_per_s)

    def around(
        self, partition: int, offset: int, *, before: int, after: int, topic: str = ""
    ) -> Future[tuple[Record, ...]]:
        self.received.append((partition, offset, before, after))
        future: Future[tuple[Record, ...]] = Future()
        if isinstance(self.neighbours, AdapterError):
            future.set_exception(self.neighbours)
        else:
            future.set_result(self.neighbours)
        return future

    def stop(self) -> None:
        self.is_stopped = True


class Tails:
    """Replaces the function that starts tails, and keeps every tail that was started."""

    def __init__(self) -> None:
        self.started: list[ScriptedTail] = []
        self.error: AdapterError | None = None

    async def start(self, cluster: Any, spec: TailSpec, on_view: OnView) -> ScriptedTail:
        if self.error is not None:
            raise self.error
        self.started.append(ScriptedTail(spec, on_view))
        return self.started[-1]

    @property
    def last(self) -> ScriptedTail:
        return self.started[-1]

    @property
    def count(self) -> int:
        return len(self.started)


def patch_tails(monkeypatch: pytest.MonkeyPatch) -> Tails:

    tails = Tails()
    monkeypatch.setattr("ktui.tui.views.records.tail.run.start_tail", tails.start)
    monkeypatch.setattr("ktui.tui.views.records.tail.run.start_search", tails.start)
    return tails


EVIDENCE = PartitionerEvidence("murmur2", 600, 97, partition=4)
