"""Clusters of any size with rack-aware placement, for the placement map."""

from collections.abc import Collection
from dataclasses import replace

from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, DiskSizes
from ktui.adapters.cluster.partitions import partitions
from ktui.adapters.cluster.topics import Topic, TopicMap
from tests.support.clusters.tables import build_table
from tests.tui.builders import NOW, broker, kraft, partition, sizes, topic

TOPICS = {
    "orders": 6, "payments": 12, "clicks": 48, "audit": 1, "stock": 3, "invoices": 6, "shipments": 9, "emails": 3,
    "prod.eu-west-1.checkout.order-events.v2": 24, "prod.us-east-1.checkout.order-events.v2": 24,
    "search.queries": 18, "sessions": 30, "metrics": 120, "__consumer_offsets": 50,
}  # fmt: skip


def racked(brokers: int) -> ClusterSnapshot:
    """Return a healthy cluster with the racks a, b and c. `audit` has one replica, and `clicks` has two."""
    ids = range(1, brokers + 1)
    topics = []
    for number, (name, count) in enumerate(TOPICS.items()):
        factor = {"audit": 1, "clicks": 2}.get(name, 3)
        count = count * max(1, brokers // 25)
        rows = [
            partition(i, [ids[(7 * number + 2 + i + k) % brokers] for k in range(factor)])
            for i in range(count)
        ]
        topics.append(topic(name, rows, is_internal=name.startswith("__")))
    disks = DiskSizes(1, {}, dict.fromkeys(ids, sizes({}).directories[1]))
    return kraft(topics, brokers=tuple(map(broker, ids)), sizes=disks)


def without(before: ClusterSnapshot, dead: Collection[int]) -> ClusterSnapshot:
    """Return the cluster after these brokers have died and their leaders have moved."""

    def shrink(old: Topic) -> Topic:
        rows = (
            partition(row.index, row.replicas, [each for each in row.isr if each not in dead])
            for row in partitions(old.table)
        )
        return replace(old, table=build_table(rows))

    brokers = tuple(
        replace(each, state=BrokerState.MISSING, since=NOW - 41) if each.id in dead else each
        for each in before.brokers
    )
    topics = TopicMap.of(map(shrink, before.topics))
    return replace(before, topics=topics, brokers=brokers, revision=before.revision + 1)


def rack_b(snapshot: ClusterSnapshot) -> set[int]:
    return {each.id for each in snapshot.brokers if each.rack == "b"}
