"""Lookups do not draw unfounded conclusions from fetched records."""

from collections.abc import AsyncIterator
from concurrent.futures import Future
from contextlib import asynccontextmanager
from types import SimpleNamespace
from typing import Any

import pytest

from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.partition_cursor import PartitionCursor
from ktui.adapters.records.reading.record_buffer import RecordQueue
from ktui.adapters.records.record import Record
from ktui.adapters.records.resend import lookups
from ktui.adapters.records.tail_snapshot import StopReason
from ktui.adapters.records.tail_spec import TailSpec
from tests.support.records import record

CLUSTER: Any = None


@pytest.mark.parametrize("other", [{}, {"key": b"c43"}, {"offset": 1 << 40}, {"timestamp": 1}])
async def test_fetching_the_full_value_of_a_record_fails_if_the_broker_returns_a_different_record(
    monkeypatch: pytest.MonkeyPatch, other: dict[str, Any]
) -> None:
    original = record(value=b"beginning, end")
    found: Future[tuple[Record, ...]] = Future()
    found.set_result((original._replace(**other),))
    monkeypatch.setattr(lookups, "fetch_nearby_records", lambda *_: found)
    lookup = lookups.fetch_full_record(CLUSTER, original._replace(value=b"beginning", cut=5))
    if not other:
        assert await lookup == original
        return
    with pytest.raises(NoResponseError):
        await lookup


@pytest.mark.parametrize(("damaged", "written", "is_all"), [(0, 10, True), (1, 10, False), (0, 12, False)])
async def test_check_for_newer_records_with_the_same_key_is_incomplete_if_part_of_the_log_is_unread(
    monkeypatch: pytest.MonkeyPatch, damaged: int, written: int, is_all: bool
) -> None:
    @asynccontextmanager
    async def handed_over(cluster: object, spec: TailSpec) -> AsyncIterator[tuple[object, RecordQueue]]:
        records = RecordQueue()
        run = TailContext(spec, records)
        run.cursors[0] = PartitionCursor(0, position=10, end=10, first_end=written, high_watermark=written)
        run.damaged = damaged
        run.finish(StopReason.END, "")
        records.close()
        yield SimpleNamespace(state=run), records

    monkeypatch.setattr(lookups, "stream_tail", handed_over)
    assert (await lookups.find_newer_records(CLUSTER, record())).is_all is is_all
