"""Delivering alerts costs the event loop about the same per alert, however many there are."""

from __future__ import annotations

import time
from typing import Final

import pytest

from tests.adapters.watching.scripted_watcher import Pager, ScriptedWatcher, failed_disks
from tests.benchmarks.targets import assert_below
from tests.support.figures import Report

pytestmark = pytest.mark.bench

FEW: Final = 250
MANY: Final = 2_000
MOST_RATIO: Final = 2.5
"""Quadratic work would give 8."""


async def cpu_per_alert_s(count: int) -> float:
    pager = Pager()
    with ScriptedWatcher(pager, name=f"with-{count}") as watcher:
        watcher.show(failed_disks(count), 60)
        began = time.thread_time()
        async with watcher.delivering():
            await pager.wait_for(count)
        return (time.thread_time() - began) / count


async def test_alert_delivery_cpu_time_grows_linearly_with_the_number_of_alerts(report: Report) -> None:
    few_s, many_s = await cpu_per_alert_s(FEW), await cpu_per_alert_s(MANY)
    report(f"event loop CPU per alert, of {MANY:,}", f"{many_s * 1_000:.2f} ms")
    report(f"the same, relative to {FEW} alerts", f"{many_s / few_s:.2f}", f"< {MOST_RATIO}")
    assert_below(many_s / few_s, MOST_RATIO)
