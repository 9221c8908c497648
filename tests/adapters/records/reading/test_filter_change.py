"""How a tail handles buffered records when its filter changes."""

import asyncio
from dataclasses import replace

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.parsing import safe_regex
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.reading.partition_cursor import PartitionCursor
from ktui.adapters.records.reading.start import LiveTail
from ktui.adapters.records.record import Record, TimestampType
from ktui.adapters.records.tail_snapshot import StopReason, TailSnapshot
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import EARLIEST
from tests.adapters.records.reading.unconnected import Unconnected
from tests.support.patience import PATIENCE_S


@pytest.mark.parametrize(
    ("before", "after", "has_warning"),
    [
        ("", "key=c1", False),
        ("key=c1", "key=c1 value*=a", False),
        ("key=c1", "value*=a", True),
        ("key=c1", "", True),
        ("partition=0-3", "partition=1", False),
        ("partition=1", "partition=0-3", False),
    ],
)
async def test_widening_a_tail_filter_warns_that_earlier_records_were_not_searched(
    before: str, after: str, has_warning: bool
) -> None:
    tail = LiveTail(Unconnected(ConnectionConfig()), TailSpec("t", EARLIEST, parse_filter(before, 0)), None)
    run = tail._context
    run.count_seen(10 if before else 1)
    await run.deliver([Record("t", 1, 7, 1, TimestampType.CREATE, b"c1", b"a")])
    tail.want(replace(tail.spec, filter=parse_filter(after, 0)))
    await asyncio.sleep(0.01)
    assert run.filter.text == after
    assert any("were not searched" in note for note in run.view().notes) is has_warning
    tail._context.reset_positions()
    assert run.view().notes == ()


@pytest.mark.parametrize(("read", "position"), [(100, 500), (1_000_000, 1_000_500)])
async def test_clearing_the_filter_rewinds_the_tail_only_if_few_records_were_read(
    read: int, position: int
) -> None:
    tail = LiveTail(Unconnected(ConnectionConfig()), TailSpec("t", EARLIEST, parse_filter("key=c1", 0)), None)
    run = tail._context
    run.cursors[0] = PartitionCursor(0, leader=1, start=500, position=500 + read)
    run.count_seen(read)
    await run.deliver([Record("t", 0, 7, 1, TimestampType.CREATE, b"c1", b"a")])
    tail.want(replace(tail.spec, filter=parse_filter("", 0)))
    await asyncio.sleep(0.01)
    assert run.cursors[0].position == position
    assert run.view().counts.seen == (0 if position == 500 else 1)
    assert bool(run.view().notes) is (position != 500)


async def test_finished_tail_applies_a_new_filter_to_its_record_buffer() -> None:
    views: asyncio.Queue[TailSnapshot] = asyncio.Queue()
    tail = LiveTail(Unconnected(ConnectionConfig()), TailSpec("t", EARLIEST), views.put_nowait)
    await tail._context.deliver(
        [Record("t", 1, n, 1, TimestampType.CREATE, b"c%d" % n, b"a") for n in range(3)]
    )
    tail._context.finish(StopReason.INTERRUPT, "Reading was stopped.")
    tail.want(replace(tail.spec, filter=parse_filter("key=c1", 0)))
    view = await asyncio.wait_for(views.get(), PATIENCE_S)
    assert [record.key for record in view.window] == [b"c1"]


@pytest.mark.slow
@pytest.mark.parametrize("has_ended", [False, True])
async def test_tail_keeps_its_records_and_warns_if_a_new_filter_regex_is_too_slow(
    has_ended: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(safe_regex, "BACKGROUND_TIMEOUT_S", 0.1)
    views: asyncio.Queue[TailSnapshot] = asyncio.Queue()
    tail = LiveTail(Unconnected(ConnectionConfig()), TailSpec("t", EARLIEST), views.put_nowait)
    await tail._context.deliver([Record("t", 1, 7, 1, TimestampType.CREATE, b"c1", b"a" * 60)])
    if has_ended:
        tail._context.finish(StopReason.END, "All records were read.")
    tail.want(replace(tail.spec, filter=parse_filter(r"value~(\w|\w\w)+[!?]", 0)))
    while not (view := await asyncio.wait_for(views.get(), PATIENCE_S)).notes:
        pass  # The filter is still running.
    assert "is too slow" in view.notes[0]
    assert view.stopped is (StopReason.END if has_ended else StopReason.FAILED)
    assert len(view.window) == 1
