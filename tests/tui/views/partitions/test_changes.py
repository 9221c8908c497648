from dataclasses import replace

from ktui.adapters.cluster.model import ClusterSnapshot, DiskSizes
from ktui.tui.views.partitions.changes import largest_movable_topic
from tests.tui.builders import kraft, partition, topic, without_broker_2


def cluster_with_topics(**topics: tuple[tuple[int, ...], int]) -> ClusterSnapshot:
    """Build a three-broker cluster from each topic's replicas and its size on broker 2."""
    made = kraft([topic(name, [partition(0, replicas)]) for name, (replicas, _) in topics.items()])
    return replace(
        made, sizes=DiskSizes(replicas={2: {name: {0: size} for name, (_, size) in topics.items()}})
    )


def test_topic_with_a_replica_on_every_broker_is_not_suggested_for_reassignment() -> None:
    cluster = cluster_with_topics(everywhere=((1, 2, 3), 900), images=((1, 2), 50), audit=((2,), 7))
    assert largest_movable_topic(cluster, 2, is_full=False) == ("images", 50)
    assert largest_movable_topic(without_broker_2(cluster), 2, is_full=True) is None


def test_moving_one_topic_instead_of_draining_the_broker_is_suggested_only_for_a_full_disk() -> None:
    cluster = cluster_with_topics(images=((1, 2), 50), audit=((2,), 7))
    assert largest_movable_topic(cluster, 2, is_full=False) is None
    assert largest_movable_topic(cluster, 2, is_full=True) == ("images", 50)
