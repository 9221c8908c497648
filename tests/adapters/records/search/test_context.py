"""Records of several topics are merged by timestamp. Only a fully read topic is reported as a gap."""

import asyncio
from types import SimpleNamespace
from typing import Any

import pytest

from ktui.adapters.common.errors import AdapterError
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.lazy_records import LazyRecords
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.delivery import deliver_records
from ktui.adapters.records.reading.partition_cursor import PartitionCursor
from ktui.adapters.records.reading.record_buffer import RecordBuffer
from ktui.adapters.records.reading.start import make_filter_adapter
from ktui.adapters.records.record import TimestampType
from ktui.adapters.records.search.context import SearchContext
from ktui.adapters.records.tail_snapshot import StopReason, TailProgress
from ktui.adapters.records.tail_spec import TailSpec
from tests.support.patience import PATIENCE_S
from tests.support.records import record


def search(**more: Any) -> SearchContext:
    run = SearchContext(TailSpec("*", follows=False, **more), RecordBuffer(1 << 20, None))
    run.add(("a", "b", "c"))
    return run


def read(topic: TailContext, times: list[int], *, to: int) -> None:
    """Simulate reading one partition of 100 offsets up to `to`, with matches at `times`."""
    topic.cursors[0] = PartitionCursor(0, leader=1, start=0, position=to, stop=100, first_end=100)
    raws: list[Any] = [
        SimpleNamespace(offset=at, timestamp=at, key=None, value=b"", headers=[]) for at in times
    ]
    if raws:
        topic.order.add(0, LazyRecords(topic.spec.topic, 0, TimestampType.CREATE, raws))
    topic.order.advance(0, to)
    topic.is_dirty = True
    topic.found.set()


async def shown(run: SearchContext) -> list[str]:
    for _ in range(5):
        await asyncio.sleep(0)
    return [f"{one.topic}{one.timestamp}" for one in run.view().window]


async def stop(run: SearchContext, handing_on: asyncio.Task[None]) -> None:
    for one in (run, *run.topics.values()):
        one.finish(StopReason.INTERRUPT, "")
    run.found.set()
    await asyncio.wait_for(handing_on, PATIENCE_S)


async def test_search_across_topics_holds_back_a_match_while_another_topic_may_have_older_ones() -> None:
    run = search()
    a, b, c = run.topics.values()
    handing_on = asyncio.create_task(deliver_records(run, (a, b, c)))
    read(a, [10, 70], to=100)
    read(b, [5, 90], to=100)
    assert await shown(run) == [], "c has not begun, and may have older ones"
    read(c, [], to=7)
    assert await shown(run) == ["b5"]
    assert run.view().topics_without_matches == (), "the records of a only wait"
    await stop(run, handing_on)
    assert await shown(run) == ["b5", "a10", "a70", "b90"]
    view = run.view()
    assert [topic.counts.matched for topic in view.topics] == [2, 2, 0]
    assert (view.topics_without_matches, view.progress.done, view.progress.total) == ((), 207, 300)


async def test_search_shows_matches_from_other_topics_if_reading_one_topic_fails() -> None:
    run = search()
    a, b, c = run.topics.values()
    handing_on = asyncio.create_task(deliver_records(run, (a, b, c)))
    a.fail(AdapterError("It needs Read."))
    read(b, [5], to=100)
    read(c, [], to=100)
    assert await shown(run) == ["b5"]
    view = run.view()
    assert (view.topics_without_matches, view.notes, view.is_complete) == (
        ("c",),
        ("a: It needs Read.",),
        False,
    )
    c.damaged = 1
    c.is_dirty = True
    assert run.view().topics_without_matches == ()
    await stop(run, handing_on)


async def test_search_does_not_report_no_matches_for_a_topic_that_it_has_not_read() -> None:
    run = search()
    run.topics["a"].cursors[0] = PartitionCursor(0, is_read=False)
    assert run.view().topics_without_matches == ()


@pytest.mark.parametrize("text", ["amount > 100", "key=c42"])
async def test_search_does_not_report_no_matches_for_a_topic_with_undecodable_records(text: str) -> None:
    run = search()
    a, b, _ = run.topics.values()
    for topic, data in ((a, b"\0\0\0\0\7\6c42"), (b, b"plain text")):
        read(topic, [], to=100)
        assert not make_filter_adapter(None, topic)(parse_filter(text, 0)).holds(record(key=data, value=data))
    assert run.view().topics_without_matches == ("b",)


async def test_search_record_limit_applies_to_all_topics_together() -> None:
    run = search(max_records=2)
    for topic, times in zip(run.topics.values(), ([1, 8], [2], [9]), strict=True):
        read(topic, times, to=100)
    await asyncio.wait_for(deliver_records(run, tuple(run.topics.values())), PATIENCE_S)
    assert await shown(run) == ["a1", "b2"]
    assert (run.stopped, run.view().topics_without_matches) == (StopReason.MAX, ())


def test_remaining_search_time_is_estimated_from_the_bandwidth_limit_until_a_rate_is_known() -> None:
    assert TailProgress.at_pace(0, 1_000, 50_000_000, 0, 10_000_000).seconds_left == 5
    assert TailProgress.at_pace(500, 1_000, 50_000_000, 10, 10_000_000).seconds_left == 50
    assert TailProgress.at_pace(0, 1_000, None, 0, 10_000_000).seconds_left is None


async def test_recreated_topic_discards_only_its_own_format_samples() -> None:
    run = search()
    for topic in run.topics.values():
        topic.sampler.observe([record(key=(7).to_bytes(8))])
    run.topics["a"].clear_topic_state()
    assert {name for name, _ in run.view().samples} == {"b", "c"}
