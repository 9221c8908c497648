"""Byte rates under changing record sizes, deletions, new leaders and missing readings."""

from dataclasses import replace

import pytest

from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.rates.exact import BrokerCounters
from ktui.adapters.rates.keys import CLUSTER, RateMethod
from ktui.adapters.rates.long_means import bytes_per_day
from ktui.lower_bound import LowerBound
from tests.adapters.rates.logs import Logs
from tests.adapters.rates.samples import topic

pytestmark = pytest.mark.slow


def limit_size(logs: Logs, excess: int) -> None:
    """Set `retention.bytes` to `excess` bytes below the size of the log on broker 1."""
    settings = TopicSettings(retention_bytes=logs.replica_sizes(1)["t"][0] - excess)
    logs.tracks["t"].update_metadata(replace(topic("t"), settings=settings))


def test_brokers_and_topics_add_up_to_the_cluster_with_rare_large_records() -> None:
    logs = Logs(clicks=(1, 2, 3), images=(1,), idle=(2,))
    for _ in range(60):
        logs.run(2, clicks=(200, 100))
        view = logs.run(1, clicks=(200, 100), images=(1, 150_000))
        if logs.number > 60:
            rates = [view.bytes_per_s(key) for key in ("clicks", "images", "idle", 1, 2, 3, CLUSTER)]
            expected = [60_000, 50_000, 0, 70_000, 20_000, 20_000, 110_000]
            assert rates == [(pytest.approx(rate), RateMethod.LOG_GROWTH) for rate in expected]
    assert set(logs.history(CLUSTER)) == {110_000}
    assert view.record_bytes("images") == pytest.approx(150_000)
    assert view.bytes_per_s("nobody") is None
    assert bytes_per_day(view, "images") == pytest.approx(50_000 * 86_400)


@pytest.mark.parametrize("size", [100, 10_000])
@pytest.mark.parametrize("changed_at", [122, 135, 148])
def test_tenfold_record_size_shows_within_two_intervals_and_leaves_the_past_alone(
    size: int, changed_at: int
) -> None:
    logs = Logs(t=(1,))
    logs.run(changed_at, t=(10, 1_000))
    assert logs.run(61, t=(10, size)).bytes_per_s("t").per_s == pytest.approx(10 * size)
    logs.run(60, t=(10, size))
    assert logs.history("t")[:8] == [10_000] * 8
    assert logs.history("t")[-1] == 10 * size


def test_intervals_with_a_deleted_segment_are_estimated() -> None:
    logs = Logs(t=(1,))
    logs.run(100, t=(10, 100))
    for deleted in (900_000, 40_000, 20_000):  # The log shrinks twice, and then grows despite a deletion.
        logs.sizes["t"][0] -= deleted
        assert logs.run(30, t=(10, 100)).bytes_per_s("t") == (pytest.approx(1_000), RateMethod.RECORD_SIZE)
        assert logs.run(30, t=(10, 100)).bytes_per_s("t") == (pytest.approx(1_000), RateMethod.LOG_GROWTH)
    assert set(logs.history("t")) == set(logs.history(1)) == {1_000}


def test_first_deletion_is_estimated_although_the_log_grew_if_it_is_at_its_size_limit() -> None:
    logs = Logs(t=(1,))
    logs.run(100, t=(10, 100))
    limit_size(logs, excess=15_000)
    logs.sizes["t"][0] -= 20_000
    assert logs.run(30, t=(10, 100)).bytes_per_s("t") == (pytest.approx(1_000), RateMethod.RECORD_SIZE)


def test_smaller_records_are_not_taken_for_a_deletion_in_a_log_that_never_shrank() -> None:
    logs = Logs(t=(1,))
    logs.run(121, t=(10, 1_000))
    assert logs.run(31, t=(10, 100)).bytes_per_s("t") == (pytest.approx(1_000), RateMethod.LOG_GROWTH)


@pytest.mark.parametrize("has_size_limit", [False, True])
def test_pause_in_large_records_is_not_taken_for_the_deletion_of_a_large_segment(
    has_size_limit: bool,
) -> None:
    logs = Logs(t=(1,))
    logs.run(61, t=(10, 100))
    logs.sizes["t"][0] -= 50_000_000
    logs.run(30, t=(10, 100))
    if has_size_limit:
        limit_size(logs, excess=20_000_000)
    for large_records in (1, 1, 0):
        logs.sizes["t"][0] += large_records * 150_000
        logs.run(30, t=(10, 100))
    assert logs.run(1, t=(10, 100)).bytes_per_s("t") == (pytest.approx(1_000), RateMethod.LOG_GROWTH)


@pytest.mark.parametrize("leader", [2, 3])
@pytest.mark.parametrize("moved_at", [95, 105, 115])
def test_new_leader_is_neither_a_surge_nor_a_stop(leader: int, moved_at: int) -> None:
    logs = Logs(t=(1,))
    logs.run(moved_at, t=(10, 100))
    logs.tracks["t"].update_metadata(topic("t", (leader,)))
    for _ in range(100):
        view = logs.run(1, t=(10, 100))
        assert view.bytes_per_s("t").per_s == view.bytes_per_s(CLUSTER).per_s == pytest.approx(1_000)
    assert set(logs.history("t")) == set(logs.history(CLUSTER)) == {1_000}
    assert len(logs.history("t")) >= 14
    assert (logs.history(1)[-1], logs.history(leader)[-1]) == (0, 1_000)


def test_bytes_move_to_the_new_leader_at_once() -> None:
    logs = Logs(t=(1, 2))
    logs.run(112, t=(10, 100))
    logs.tracks["t"].update_metadata(topic("t", (1, 1)))
    for _ in range(8):
        view = logs.run(1, t=(10, 100))
        assert view.bytes_per_s(1).per_s == view.bytes_per_s("t").per_s == pytest.approx(2_000)


def test_bytes_are_unknown_without_log_sizes() -> None:
    logs = Logs(t=(1,))
    logs.silent = {1, 2, 3}
    view = logs.run(100, t=(10, 100)).with_lower_bounds
    assert view.bytes_per_s("t") is view.bytes_per_s(1) is view.bytes_per_s(CLUSTER) is None
    assert logs.history(CLUSTER) == []


def test_totals_are_lower_bounds_once_a_broker_stops_reporting_sizes() -> None:
    logs = Logs(t=(1, 2))
    logs.run(100, t=(10, 100))
    logs.silent = {2}
    view = logs.run(150, t=(10, 100)).with_lower_bounds
    assert view.bytes_per_s("t").per_s == view.bytes_per_s(CLUSTER).per_s == LowerBound(1_000)
    assert (view.bytes_per_s(1).per_s, view.bytes_per_s(2)) == (1_000, None)
    assert set(logs.history("t")) == {2_000}
    assert view.in_bytes.with_lower_bounds.history("t", 300)[-1].value == LowerBound(1_000)


def test_stopped_topic_keeps_the_bytes_of_its_last_interval_and_the_totals_agree() -> None:
    logs = Logs(a=(1,), b=(1,))
    logs.run(91, a=(100, 100), b=(10, 100))
    before = logs.run(20, b=(10, 100))
    assert before.per_s("a") == 0
    assert [before.bytes_per_s(key).per_s for key in ("a", "b", 1, CLUSTER)] == [
        10_000,
        1_000,
        11_000,
        11_000,
    ]
    view = logs.run(11, b=(10, 100))
    assert [view.bytes_per_s(key).per_s for key in ("a", "b", 1, CLUSTER)] == [0, 1_000, 1_000, 1_000]


def test_history_comes_from_broker_metrics_where_they_exist() -> None:
    logs = Logs(t=(1,))
    logs.brokers = {1: True}
    logs.silent = {1, 2, 3}
    for second in range(60):
        counters = BrokerCounters(bytes_in=700.0 * second, topic_bytes_in={"t": 700.0 * second})
        logs.store.exact.update(1, counters, logs.clock)
        logs.run(1, t=(10, 100))
    assert set(logs.history("t")) == set(logs.history(CLUSTER)) == {700}
