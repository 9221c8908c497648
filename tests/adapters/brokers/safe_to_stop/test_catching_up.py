import pytest

from ktui.adapters.brokers.safe_to_stop.catching_up import (
    ReplicaGaps,
    measure_replica_gaps,
    with_catch_up_estimates,
)
from ktui.adapters.brokers.safe_to_stop.judge import assess_stop
from tests.adapters.brokers.safe_to_stop.fake_brokers import FakeBrokers
from tests.tui.builders import kraft, partition, topic

LACKING = kraft([topic("orders", [partition(0, (1, 2, 3)), partition(1, (1, 2, 3), (1, 2))])])


async def test_replica_lag_in_bytes_is_the_log_size_difference_from_the_leader() -> None:
    brokers = FakeBrokers(
        dict.fromkeys((1, 2, 3), ()),
        bytes={1: {"orders": {0: 70, 1: 1000}}, 3: {"orders": {0: 10, 1: 300}}},
    )
    gaps = await measure_replica_gaps(brokers.pool, LACKING, assess_stop(LACKING), 5)
    assert gaps.bytes == {("orders", 1, 3): 700}


async def test_replica_lag_in_bytes_is_unknown_if_the_follower_does_not_respond() -> None:
    brokers = FakeBrokers({1: ()}, bytes={1: {"orders": {1: 1000}}})
    gaps = await measure_replica_gaps(brokers.pool, LACKING, assess_stop(LACKING), 5)
    assert (gaps.bytes, gaps.unreported) == ({}, {("orders", 1, 3)})


@pytest.mark.parametrize(
    ("before", "now", "expected"),
    [(900, 600, 20.0), (900, 900, None), (600, 900, None), (900, 0, 0.0), (0, 0, None)],
)
def test_replica_catch_up_time_is_estimated_from_how_fast_the_lag_shrinks(
    before: int, now: int, expected: float | None
) -> None:
    copy = ("orders", 1, 3)
    found = with_catch_up_estimates(
        assess_stop(LACKING), ReplicaGaps(100.0, {copy: before}), ReplicaGaps(110.0, {copy: now})
    ).verdict_for(1)
    assert found is not None
    assert [reason.ready_in_s for reason in found.blocks] == [expected]


@pytest.mark.parametrize(("of_second", "expected"), [(800, 80.0), (900, None), (None, None)])
def test_the_slowest_broker_determines_the_catch_up_time(
    of_second: int | None, expected: float | None
) -> None:
    """Broker 3 catches up quickly. Broker 2 is slow, stalled or down."""
    alone = assess_stop(kraft([topic("orders", [partition(0, (1, 2, 3), (1,))])]))
    second = ("orders", 0, 2)
    third = ("orders", 0, 3)
    now = ReplicaGaps(110.0, {third: 100}, frozenset((second,)))
    if of_second is not None:
        now = ReplicaGaps(110.0, {second: of_second, third: 100})
    found = with_catch_up_estimates(alone, ReplicaGaps(100.0, {second: 900, third: 900}), now).verdict_for(1)
    assert found is not None
    assert [reason.ready_in_s for reason in found.blocks] == [expected]
