"""Totals that are the sum of their topics, and that late samples complete."""

import random

import pytest

from ktui.adapters.rates.keys import CLUSTER
from ktui.adapters.rates.tracker import TopicRateTracker
from tests.adapters.rates.samples import Cluster, topic

pytestmark = pytest.mark.slow


def test_topics_and_brokers_add_up_to_the_cluster_through_bursts_failures_and_new_partitions() -> None:
    dice = random.Random(1)
    leaders = {"steady": [1, 2, 3], "bursty": [1, 2], "slow": [3]}
    cluster = Cluster(*(topic(name, led) for name, led in leaders.items()))
    ends = {name: [0] * len(led) for name, led in leaders.items()}
    for second in range(240):
        if second in (100, 170):
            leaders["steady"] = [2, 2, 3] if second == 100 else [2, 2, 3, 1]
            ends["steady"] += [0] * (second == 170)
            cluster.tracks["steady"].update_metadata(topic("steady", leaders["steady"]))
        most = {"steady": 200, "bursty": 3_000 if second % 50 >= 40 else 20, "slow": 1}
        ends = {
            name: [end + dice.randint(most[name] // 2, most[name]) for end in ends[name]] for name in ends
        }
        is_failing = 90 <= second < 100
        sampled = ends | {"steady": [None, *ends["steady"][1:]]} if is_failing else ends
        view = cluster.tick(sampled, failed={"steady": [0]} if is_failing else {}).with_lower_bounds
        if second:
            total = pytest.approx(float(view.per_s(CLUSTER)), rel=1e-5)
            assert sum(view.per_s(name) for name in leaders) == total
            assert sum(view.per_s(broker) for broker in (1, 2, 3)) == total


def test_late_partition_leaves_no_gap_in_the_history_of_its_broker_or_the_cluster() -> None:
    cluster = Cluster(topic("a", (1, 2)), topic("b", (1,)))
    for second in range(62):
        is_late = second > 2 and second % 4 in (2, 3)
        view = cluster.tick({"a": [None if is_late else 10 * second, 10 * second], "b": [5 * second]})
    assert view.spark(1, 60) == (15,) * 60
    assert view.spark(CLUSTER, 60) == view.of_applications.spark(CLUSTER, 60) == (25,) * 60
    assert {value for _, value in view.history(1, 3_600)} == {15}


def test_new_and_deleted_topics_that_do_not_respond_leave_no_gap_in_the_totals() -> None:
    cluster = Cluster(topic("a"), topic("old"))
    for second in range(20):
        if second == 5:
            cluster.tracks["new"] = TopicRateTracker(topic("new"))
        if second == 15:
            del cluster.tracks["old"]
        offsets = {"a": [10 * second]} | ({"new": [0]} if second > 8 else {})
        view = cluster.tick(offsets | ({"old": [7]} if second < 12 else {}))
    assert view.spark(1, 19) == view.spark(CLUSTER, 19) == (10,) * 19


def test_failed_partition_with_traffic_stays_a_gap_in_the_totals() -> None:
    cluster = Cluster(topic())
    cluster.ticks("t", 0, 10, 20)
    cluster.tick({}, failed={"t": [0]})
    view = cluster.ticks("t", 5000, 5010, 5020)
    assert view.spark(1, 5) == view.spark(CLUSTER, 5) == (10, None, None, 10, 10)
