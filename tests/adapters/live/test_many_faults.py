"""Memory stays bounded while brokers fail and recover all night."""

import pytest

from ktui.adapters.events import timeline
from ktui.adapters.rates.store import MEMORY_BYTES
from tests.support.clusters.faults import FaultyCluster
from tests.support.retained_memory import retained_bytes

LIMIT_BYTES = 50_000
UNTIL_FULL = 40


@pytest.mark.extended
def test_memory_stays_bounded_while_brokers_repeatedly_fail_and_recover() -> None:
    cluster = FaultyCluster(timeline_bytes=LIMIT_BYTES, rates_bytes=LIMIT_BYTES)
    for number in range(UNTIL_FULL):
        cluster.fault(number)
    full = retained_bytes(cluster.scripted.reducer, cluster.rates)
    event_groups = len(cluster.state.timeline.groups)
    for number in range(UNTIL_FULL):
        cluster.fault(number)
    assert retained_bytes(cluster.scripted.reducer, cluster.rates) < 1.05 * full
    assert len(cluster.state.timeline.groups) <= event_groups
    assert cluster.state.timeline.dropped, "the limit was reached"


@pytest.mark.extended
@pytest.mark.timeout(1_800)
def test_memory_stays_below_40_mb_with_the_default_limits() -> None:
    cluster = FaultyCluster(timeline_bytes=timeline.LIMIT_BYTES, rates_bytes=MEMORY_BYTES)
    for number in range(2_000):
        cluster.fault(number)
    assert cluster.state.timeline.dropped, "the limit was reached"
    assert retained_bytes(cluster.scripted.reducer, cluster.rates) < 40e6
