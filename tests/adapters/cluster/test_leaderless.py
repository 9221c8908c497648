"""The search for a replica that an unclean election could choose."""

from dataclasses import replace
from unittest.mock import Mock

import pytest

from ktui.adapters.cluster import leaderless
from ktui.adapters.cluster.leaderless import has_electable_replica
from ktui.adapters.cluster.topics import Topic
from tests.tui.builders import kraft, partition, topic


def offline_topic(name: str, offline: tuple[int, ...] | None) -> Topic:
    return topic(
        name, [replace(partition(0, (3, 1), (3,), leader=-1), offline=offline), partition(1, (2,), (2,))]
    )


@pytest.mark.parametrize(
    ("offline", "broker", "expected"),
    [((3,), None, True), ((3,), 3, True), ((3,), 2, False), ((3, 1), None, False), (None, None, True)],
)
def test_leaderless_partition_has_an_electable_replica_unless_all_replicas_are_offline(
    offline: tuple[int, ...] | None, broker: int | None, expected: bool
) -> None:
    orders = offline_topic("orders", offline)
    assert has_electable_replica(orders, {1, 2}, broker) is expected
    assert has_electable_replica(kraft([orders]).topics, {1, 2}, broker) is expected


@pytest.mark.parametrize(("up", "expected", "scans"), [({2}, False, 0), ({1, 2}, True, 1)])
def test_search_for_an_electable_replica_needs_at_most_one_scan_for_1000_offline_topics(
    up: set[int], expected: bool, scans: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    topics = kraft([offline_topic(f"topic-{number:04}", (3,)) for number in range(1_000)]).topics
    assert len(topics.chunks) > 1
    monkeypatch.setattr(leaderless, "_scan", scan := Mock(wraps=leaderless._scan))
    for _ in range(2):
        assert has_electable_replica(topics, up) is expected
    assert scan.call_count == scans
