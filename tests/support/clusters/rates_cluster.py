"""A snapshot with many partitions, whose leaders are chosen at random."""

import random

from ktui.adapters.cluster.model import Broker, BrokerState, ClusterSnapshot
from ktui.adapters.cluster.topics import Topic, TopicMap
from tests.adapters.cluster.clusters import partition
from tests.support.clusters.tables import build_table


def cluster(partitions: int, per_topic: int, brokers: int) -> ClusterSnapshot:
    rng = random.Random(1)
    topics = [
        Topic(
            f"some.topic-{number:06}",
            None,
            False,
            build_table(partition(index, rng.randrange(brokers)) for index in range(per_topic)),
        )
        for number in range(partitions // per_topic)
    ]
    all_brokers = tuple(Broker(b, "host", 1, None, BrokerState.UP) for b in range(brokers))
    return ClusterSnapshot(
        topics=TopicMap.of(topics), is_loaded=True, brokers=all_brokers, brokers_loaded=True
    )
