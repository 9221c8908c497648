"""Distinguishing two clusters, and choosing the topics that are worth comparing."""

from typing import Any

import pytest

from ktui.adapters.topics.diff.compare import select_topics
from ktui.adapters.topics.diff.side import Side
from tests.tui.builders import broker, kraft, topic


def side(*names: str, **fields: object) -> Side:
    pool: Any = None
    return Side("prod", pool, kraft(map(topic, names), **fields), 1.0)


@pytest.mark.parametrize(
    ("left", "right", "is_same"),
    [
        ({}, {"brokers": (broker(2),)}, True),
        ({}, {"brokers": (broker(9),)}, False),  # one ID from a template
        ({}, {"cluster_id": "other"}, False),  # private addresses behind two tunnels
        ({"cluster_id": None}, {"cluster_id": None}, False),
    ],
)
def test_diff_treats_two_clusters_as_one_only_if_they_share_the_cluster_id_and_a_broker(left, right, is_same):
    assert side(**left).is_same_cluster(side(**right)) is is_same


def test_topic_diff_skips_mirror_maker_internal_topics_unless_a_pattern_selects_them():
    source = side("orders", "app.heartbeats", "mm2-offset-syncs.b.internal")
    target = side("a.orders", "a.heartbeats", "a.checkpoints.internal", "mm2-offsets.a.internal")
    assert select_topics(source, target, ()) == ["a.orders", "app.heartbeats", "orders"]
    assert select_topics(source, target, ["mm2-offsets*"]) == ["mm2-offsets.a.internal"]
