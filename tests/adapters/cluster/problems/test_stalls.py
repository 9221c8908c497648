"""Stalled partitions are counted exactly, without classifying those that no silent broker replicates."""

import random
from dataclasses import replace
from unittest.mock import Mock

import pytest

from ktui.adapters.cluster.model import BrokerState
from ktui.adapters.cluster.problems import stalls
from ktui.adapters.cluster.topics import Topic, TopicSettings
from tests.adapters.events.scripted_cluster import START, up
from tests.support.clusters.tables import build_table
from tests.tui.builders import NOW, broker, kraft, partition, topic


def with_broker_1_silent(*topics: Topic) -> stalls.Stalls:
    brokers = (replace(up(1), silent_since=START), *map(up, range(2, 9)))
    return stalls.Stalls.from_snapshot(replace(kraft(topics), brokers=brokers))


def test_writable_partitions_count_as_stalled_if_an_unresponsive_broker_is_in_the_isr() -> None:
    chance = random.Random(1)
    topics = []
    expected = {}
    for name, min_isr in (("a", 1), ("b", 2), ("c", 2)):
        assignments = [chance.sample(range(1, 9), chance.randint(2, 5)) for _ in range(200)]
        rows = [partition(index, ids, ids[: chance.randint(1, 5)]) for index, ids in enumerate(assignments)]
        topics.append(Topic(name, None, False, build_table(rows), TopicSettings(min_isr=min_isr)))
        expected[name] = [1 in row.isr and len(row.isr) >= min_isr for row in rows]
    found = with_broker_1_silent(*topics)
    for name, stalled in expected.items():
        assert [found.includes(name, index) for index in range(200)] == stalled
        assert found.count_in(name) == sum(stalled)
    assert found.total() == sum(map(sum, expected.values()))


def test_counting_stalled_partitions_evaluates_identical_replica_assignments_only_once(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    rows = [partition(index, (1 + index % 7, 8)) for index in range(700)]
    found = with_broker_1_silent(Topic("large", None, False, build_table(rows)))
    monkeypatch.setattr(stalls, "_is_stalled", classify := Mock(wraps=stalls._is_stalled))
    assert [found.count_in("large") for _ in range(3)] == [100] * 3
    assert classify.call_count == 1


@pytest.mark.parametrize(
    ("isr", "leader", "with_controller", "without"),
    [
        ((0, 1), 0, 1, 1),
        ((0, 1), -1, 0, 0),
        ((0, 1, 2), 2, 0, 0),
        ((1, 2), 1, 0, 0),
        ((0, 2, 3), 0, 0, 1),
        ((0, 1, 2), 1, 1, 1),
    ],
)
def test_dead_broker_stalls_writable_partitions_only_without_a_controller(
    isr, leader, with_controller, without
) -> None:
    brokers = (broker(0), broker(1, silent_since=NOW - 20), broker(2, BrokerState.MISSING), broker(3))
    snapshot = kraft(
        [topic("a", [partition(0, range(4), isr, leader=leader)], settings=TopicSettings(2))], brokers=brokers
    )
    frozen = replace(snapshot, controller=None, quorum=None, has_no_controller=True)
    assert list(map(stalls.count_stalled, (snapshot, frozen, snapshot))) == [
        with_controller,
        without,
        with_controller,
    ]


def test_unchanged_topics_and_replicas_that_are_out_of_sync_are_not_classified(monkeypatch) -> None:
    found = with_broker_1_silent(topic("a", [partition(0, (1, 2, 3)), partition(1, (1, 2, 3), (2, 3))]))
    monkeypatch.setattr(stalls, "_is_stalled", classify := Mock(wraps=stalls._is_stalled))
    assert (found.total(), found.total(), classify.call_count) == (1, 1, 1)
