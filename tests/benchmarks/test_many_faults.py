"""The memory that the timeline and rates retain, at their default limits, as brokers fail and return."""

from __future__ import annotations

import pytest

from ktui.adapters.rates.store import MEMORY_BYTES
from ktui.adapters.timeline.timeline import LIMIT_BYTES
from tests.support.clusters.faults import PARTITIONS, TOPICS, FaultyCluster
from tests.support.figures import Report
from tests.support.retained_memory import retained_bytes

pytestmark = pytest.mark.bench

STEP = 250
FAULTS = 2_000
LIMIT_MB = 40


def test_memory_used_by_event_and_rate_history_levels_off_within_two_thousand_faults(report: Report) -> None:
    cluster = FaultyCluster(timeline_bytes=LIMIT_BYTES, rates_bytes=MEMORY_BYTES)
    held_mb = []
    for number in range(FAULTS):
        cluster.fault(number)
        if (number + 1) % STEP == 0:
            held_mb.append(retained_bytes(cluster.scripted.reducer, cluster.rates) / 1e6)
    words = f"{TOPICS * PARTITIONS} partitions, held after"
    report(f"{words} 1,000 faults", f"{held_mb[1_000 // STEP - 1]:.1f} MB")
    report(f"{words} {FAULTS:,} faults", f"{held_mb[-1]:.1f} MB", f"under {LIMIT_MB} MB")
    assert held_mb[-1] < LIMIT_MB
    assert held_mb[-1] == pytest.approx(held_mb[-2], rel=0.01), "it has an end"
