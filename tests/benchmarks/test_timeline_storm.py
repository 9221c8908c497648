"""100,000 partitions change at once, and are diffed, linked to their cause and folded into one event group."""

from __future__ import annotations

import time
from statistics import median

import pytest

from ktui.adapters.cluster.events import SourceName, TopicsReplaced, TopicState
from ktui.adapters.cluster.partitions import build_table
from ktui.adapters.live.reducer import TimelineReducer
from ktui.adapters.timeline.event_group import EventGroup
from ktui.adapters.timeline.kinds import EventKind
from ktui.adapters.timeline.timeline import Timeline
from ktui.tui.text.events import summarize_event_group
from tests.adapters.cluster.clusters import partition
from tests.adapters.timeline.scripted_cluster import ScriptedCluster, without
from tests.benchmarks.targets import assert_below
from tests.support.figures import Report

pytestmark = pytest.mark.bench

PARTITIONS = 100_000
LIMIT_S = 1.0
SLICES = 40
SLICE_S = 0.05
AFTER_S = 0.1


def states(each: int) -> list[TopicState]:
    rows = [partition(index, 1 + index % 3, replicas=(1, 2, 3)) for index in range(each)]
    table = build_table(rows)
    return [
        TopicState(f"topic-{number:06d}", number.to_bytes(16, "big"), False, bytes(bytearray(table)))
        for number in range(PARTITIONS // each)
    ]


def without_broker_2(held: list[TopicState]) -> list[TopicState]:
    """Return the same topics after broker 2 has died."""
    after = without(held[0], 2).table
    return [TopicState(s.name, s.id, False, bytes(bytearray(after))) for s in held]


@pytest.mark.parametrize("each", [3, 20, 100])
def test_timeline_processes_a_burst_of_partition_changes_in_under_a_second(each: int, report: Report) -> None:
    before = states(each)
    took: list[float] = []
    for _ in range(3):
        seconds, story = _folded(before)
        took.append(seconds)
    words = f"{each} partitions a topic: 100,000 change at once"
    report(f"{words}, diffed and folded", f"{min(took):.3f} s", f"under {LIMIT_S} s")
    report(f"{words}, {story.size:,} entries", f"{sum(p.byte_count for p in story.parts) / 1e6:.1f} MB")
    assert story.counts[EventKind.ISR_SHRANK] == PARTITIONS // each * each
    assert summarize_event_group(story).startswith("broker 2 down: 3")
    assert_below(min(took), LIMIT_S)


def _folded(before: list[TopicState]) -> tuple[float, EventGroup]:
    """Run only the timeline's work for one storm, and return its seconds and the event group."""
    scripted = ScriptedCluster(SourceName.METADATA_LOG)
    scripted.reducer = TimelineReducer(timeline=Timeline(clock=lambda: scripted.now))
    scripted.load(*before)
    view = scripted.reducer._sources.view(SourceName.METADATA_LOG)
    held, stamp = view.topics, scripted.stamp()
    pairs = view.take(TopicsReplaced(stamp, without_broker_2(before)), {}, {})
    timeline = scripted.reducer.timeline
    started = time.perf_counter()
    timeline.topics_changed(stamp, SourceName.METADATA_LOG, held, view.topics, pairs, may_take_over=True)
    timeline.brokers_changed(stamp, SourceName.METADATA_LOG, scripted.brokers(1, 3).brokers, is_fresh=True)
    timeline.settle({})
    seconds = time.perf_counter() - started
    (story,) = timeline.view.stories
    return seconds, story


@pytest.mark.parametrize("each", [3, 20, 100])
def test_timeline_finishes_grouping_a_burst_of_changes_within_100_ms_of_the_last_change(
    each: int, report: Report
) -> None:
    """The feed reduces changes in slices, so only the last slice and the cause remain at the end."""
    before = states(each)
    after, size = without_broker_2(before), -(-len(before) // SLICES)
    scripted = ScriptedCluster(SourceName.METADATA_LOG)
    scripted.reducer = TimelineReducer(timeline=Timeline(clock=lambda: scripted.now))
    scripted.load(*before)
    took: list[float] = []
    for first in range(0, len(after), size):
        scripted.now += SLICE_S
        started = time.perf_counter()
        is_last = first + size >= len(after)
        scripted.apply(
            scripted.topics(*after[first : first + size]), *([scripted.brokers(1, 3)] if is_last else ())
        )
        scripted.reducer.settle()
        took.append(time.perf_counter() - started)
    (story,) = scripted.event_groups
    report(
        f"{each} partitions a topic: 100,000 changes in {len(took)} slices, after the last one",
        f"{1000 * took[-1]:.0f} ms",
        f"< {1000 * AFTER_S:.0f} ms",
    )
    report("    a slice, median and most", f"{1000 * median(took):.0f} / {1000 * max(took):.0f} ms")
    assert story.counts[EventKind.ISR_SHRANK] == PARTITIONS // each * each
    assert summarize_event_group(story).startswith("broker 2 down: 3")
    assert_below(took[-1], AFTER_S)
