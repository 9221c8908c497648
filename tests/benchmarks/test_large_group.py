"""A visible group with up to 100,000 partitions: how long polling blocks the event loop, and its CPU time."""

from __future__ import annotations

import asyncio
import time
from asyncio.events import Handle
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

import pytest

from ktui.adapters.common.gc_tuning import collect_with_short_pauses, freeze_loaded_objects
from ktui.adapters.groups.poller import GROUPS_INTERVAL_S, GroupPoller
from ktui.adapters.groups.snapshot import GroupInterest
from tests.adapters.groups.large_group import NAME, LargeGroup
from tests.benchmarks.new_process import in_new_process
from tests.benchmarks.process_costs import typical_core_seconds
from tests.benchmarks.targets import assert_below
from tests.support.figures import Report

pytestmark = pytest.mark.bench

MEMBERS: Final = 300
POLLS: Final = 4
MOST_MS: Final = 50
TARGET_PERCENT: Final = 20
CORE_PERCENT: Final = 30
"""Applies to `USUAL` partitions. The figure for more is only reported."""
USUAL: Final = 10_000


class CallbackTimes:
    """Measures the CPU time of each event loop callback, excluding that of the simulated brokers."""

    def __init__(self) -> None:
        self.longest_s = self.whole_s = self._own_s = 0.0
        run = Handle._run

        def timed(handle: Handle) -> None:
            self._own_s, began = 0.0, time.thread_time()
            run(handle)
            passed = time.thread_time() - began - self._own_s
            self.longest_s, self.whole_s = max(self.longest_s, passed), self.whole_s + passed

        Handle._run = timed

    @contextmanager
    def left_out(self) -> Iterator[None]:
        began = time.thread_time()
        yield
        self._own_s += time.thread_time() - began


@pytest.mark.parametrize("partitions", [USUAL, 10 * USUAL])
@in_new_process
async def test_polling_a_large_group_that_is_on_screen_does_not_block_the_event_loop(
    partitions: int, report: Report
) -> None:
    pieces = CallbackTimes()
    cluster = LargeGroup(MEMBERS, partitions, pieces)
    watch = GroupPoller(cluster, lambda: cluster.snapshot)  # type: ignore[arg-type]
    collect_with_short_pauses()
    freeze_loaded_objects()
    await asyncio.sleep(0)
    pieces.longest_s = 0.0  # The first poll counts too.
    watching = asyncio.create_task(watch.run())
    watch.set_interest(GroupInterest(has_list=True, groups=frozenset({NAME})))
    async with asyncio.timeout(30 * GROUPS_INTERVAL_S):
        while NAME not in watch.view.details or watch.view.details[NAME].lag is None:  # noqa: ASYNC110
            await asyncio.sleep(0.1)
    pieces.whole_s = 0.0
    await asyncio.sleep(POLLS * GROUPS_INTERVAL_S)
    assert not watching.done(), watching.exception()
    watching.cancel()
    longest_ms = 1_000 * typical_core_seconds(pieces.longest_s)
    share = 100 * typical_core_seconds(pieces.whole_s) / (POLLS * GROUPS_INTERVAL_S)
    report(
        f"a visible group with {partitions:,} lagging partitions",
        f"longest step {longest_ms:.0f} ms, {share:.1f} % of a reference core",
        f"< {MOST_MS} ms"
        + (f", < {CORE_PERCENT:g} % (target {TARGET_PERCENT:g})" if partitions == USUAL else ""),
    )
    assert_below(longest_ms, MOST_MS)
    if partitions == USUAL:
        assert_below(share, CORE_PERCENT)
