"""The planner's CPU time on 30 brokers, and how it grows with the number of partitions."""

from __future__ import annotations

import time
from random import Random
from typing import Final

import pytest

from ktui.adapters.placement.balance import plan_balance
from ktui.adapters.placement.model import BalanceGoal, ClusterLayout
from tests.adapters.placement.layouts import MIB, after_bytes, build
from tests.benchmarks.targets import assert_below
from tests.support.figures import Report

pytestmark = [pytest.mark.bench, pytest.mark.timeout(900)]

RACKS: Final = "abc" * 10
SMALL, LARGE = 30_000, 200_000


def layout_with(partitions: int, new_brokers: int) -> ClusterLayout:
    """Build partitions of 50 to 100 MiB with one replica per rack, leaving the last brokers empty."""
    random = Random(1)
    racks = [range(first, len(RACKS) + 1 - new_brokers, 3) for first in (1, 2, 3)]
    entries = [
        (random.randint(50 * MIB, 100 * MIB), tuple(map(random.choice, random.sample(racks, 3))))
        for _ in range(partitions)
    ]
    return build(entries, dict.fromkeys(range(1, len(RACKS) + 1), 20 * MIB * partitions), RACKS)


@pytest.mark.parametrize("new_brokers", [1, 6])
def test_partition_balance_planning_time_grows_about_linearly_with_the_partition_count(
    new_brokers: int, report: Report
) -> None:
    seconds = {}
    for partitions in (SMALL, LARGE):
        layout = layout_with(partitions, new_brokers)
        began = time.process_time()
        plan = plan_balance(layout, BalanceGoal())
        seconds[partitions] = time.process_time() - began
        assert max(after_bytes(plan)) < 1.11 * min(after_bytes(plan))
        name = f"plan {len(plan.moves):,} moves of {partitions:,} partitions to {new_brokers} new brokers"
        report(name, f"{seconds[partitions]:.1f} s")
    ratio = (seconds[LARGE] / LARGE) / (seconds[SMALL] / SMALL)
    report(f"time per partition, large to small, {new_brokers} new brokers", f"{ratio:.1f} x", "< 3 x")
    assert_below(ratio, 3)
