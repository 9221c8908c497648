"""One of thirty brokers dies among a million partitions: from log bytes to the snapshot and event summary.

This measures one thread, without a controller, connection or screen, in CPU time and wall time.
"""

from __future__ import annotations

import gc
import time

import pytest

from ktui.adapters.cluster.events import ClusterIdentified, SourceName, Stamp
from ktui.adapters.cluster.model import Mode
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.common.gc_tuning import collect_with_short_pauses, freeze_allocations
from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.live.reducer import TimelineReducer
from ktui.adapters.metadata_log.decoding._reader import iter_log_batches
from ktui.adapters.metadata_log.image import MetadataImage
from ktui.adapters.timeline.kinds import EventKind
from ktui.tui.text.events import summarize_event_group
from tests.benchmarks.log_storm import DEAD, LogStorm
from tests.benchmarks.new_process import in_new_process
from tests.benchmarks.process_costs import typical_core_seconds
from tests.benchmarks.targets import assert_below
from tests.support.figures import Report

pytestmark = [pytest.mark.bench, pytest.mark.timeout(900)]

LIMIT_S = 1.0
SETTINGS = TopicSettings(1, 604_800_000, -1, "delete")
STAMP = Stamp(SourceName.METADATA_LOG, 1.0)


class Stopwatch:
    """Measures this thread's CPU time and the wall time of each phase."""

    def __init__(self) -> None:
        self.lap()

    def lap(self) -> tuple[float, float]:
        """Return the CPU and wall seconds since the previous lap."""
        now = time.thread_time(), time.perf_counter()
        took = (0.0, 0.0) if not hasattr(self, "_at") else (now[0] - self._at[0], now[1] - self._at[1])
        self._at = now
        return took


@pytest.mark.parametrize(
    ("topics", "each", "is_only_reported"),
    [(10_000, 100, False), (50_000, 20, True), (333_333, 3, True)],
    ids=["10000x100", "50000x20", "333333x3"],
)
@in_new_process
def test_burst_of_metadata_log_changes_is_applied_within_a_second(
    topics: int, each: int, is_only_reported: bool, report: Report
) -> None:
    made = LogStorm(topics, each)
    state, storm, changes = list(made.state()), list(made.storm()), made.changes
    image, reducer, watch = MetadataImage(defaults=SETTINGS), TimelineReducer(), Stopwatch()
    for data in state:
        for batch in iter_log_batches(data):
            run_steps_sync(image.load_batch(batch))
    loaded = watch.lap()
    del state
    whole = run_steps_sync(image.full_state_events(STAMP))
    emitted = watch.lap()
    reducer.apply([ClusterIdentified(STAMP, "id", Mode.KRAFT), *whole])
    assert reducer.snapshot.shares[DEAD].in_sync == changes
    reduced = watch.lap()
    gc.collect()
    gc.freeze()
    collect_with_short_pauses()
    watch.lap()
    applied, followed = [], []
    for data in storm:
        for batch in iter_log_batches(data):
            with freeze_allocations(batch.count):
                events = image.apply_batch(batch, seen_at=2.0)
            applied.append(watch.lap())
            with freeze_allocations(batch.count):
                reducer.apply(events)
            assert reducer.snapshot.topics.health is not None
            followed.append(watch.lap())
    (story,) = reducer.timeline.view.stories
    assert story.counts[EventKind.ISR_SHRANK] == changes
    assert reducer.snapshot.shares[DEAD].in_sync == 0
    assert reducer.snapshot.topics.health.under_replicated == changes
    name = f"{topics:,} topics x {each}, log"
    for what, (cpu, wall) in (("load", loaded), ("whole", emitted), ("reduce", reduced)):
        report(f"{name}: {what}", f"{cpu:.2f} CPU s, {wall:.2f} s")
    whole_cpu = 0.0
    for what, laps in (("decoded and applied", applied), ("reduced, diffed, folded", followed)):
        cpu, wall = (sum(each) for each in zip(*laps, strict=True))
        whole_cpu += cpu
        report(f"{name}: storm of {changes:,}, {what}", f"{cpu:.2f} CPU s, {wall:.2f} s")
    whole_cpu = typical_core_seconds(whole_cpu)
    limit = "" if is_only_reported else f"< {LIMIT_S:.0f} s"
    report(f"{name}: storm, all of it", f"{whole_cpu:.2f} s of a reference core", limit)
    report(f"{name}: folded", summarize_event_group(story))
    if not is_only_reported:
        assert_below(whole_cpu, LIMIT_S)
