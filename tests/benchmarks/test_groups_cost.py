"""The CPU time and traffic of polling a thousand groups once a minute in the background."""

from __future__ import annotations

import asyncio
import gc
import time
from typing import Final

import pytest

from ktui.adapters.groups import schedule
from ktui.adapters.groups.poller import GroupPoller
from ktui.adapters.groups.schedule import MAX_CYCLE_S
from tests.benchmarks.new_process import in_new_process
from tests.benchmarks.process_costs import typical_core_seconds
from tests.benchmarks.targets import assert_below
from tests.benchmarks.watched_groups import FakeGroupCluster
from tests.support.figures import Report

pytestmark = pytest.mark.bench

GROUPS: Final = 1_000
PARTITIONS: Final = 10
BROKERS: Final = 3
TARGET_PERCENT: Final = 1.0
CORE_PERCENT: Final = 1.4
BYTES_PER_S: Final = 20_000


@in_new_process
async def test_polling_a_thousand_groups_stays_within_the_cpu_and_traffic_limits(report: Report) -> None:
    schedule.START_S = 0.0
    cluster = FakeGroupCluster(GROUPS, PARTITIONS, BROKERS)
    watch = GroupPoller(cluster, lambda: cluster.snapshot)
    running = asyncio.create_task(watch.run())
    async with asyncio.timeout(2 * MAX_CYCLE_S):
        while len(watch.view.details) < GROUPS:  # noqa: ASYNC110 - the poller has no event to wait for
            await asyncio.sleep(0.1)
    gc.collect()
    gc.freeze()
    began, cpu, own, moved = time.monotonic(), time.process_time(), cluster.own_s, cluster.bytes
    await asyncio.sleep(MAX_CYCLE_S)
    seconds = time.monotonic() - began
    spent_s = time.process_time() - cpu - (cluster.own_s - own)
    share, traffic = 100 * typical_core_seconds(spent_s) / seconds, (cluster.bytes - moved) / seconds
    assert not running.done(), running.exception()
    running.cancel()
    report(
        f"{GROUPS:,} groups of {PARTITIONS} partitions, hidden",
        f"{share:.2f} % of a reference core, {traffic / 1000:.1f} kB/s",
        f"< {CORE_PERCENT:g} % (target {TARGET_PERCENT:g}), < {BYTES_PER_S // 1000} kB/s",
    )
    assert traffic < BYTES_PER_S
    assert_below(share, CORE_PERCENT)
