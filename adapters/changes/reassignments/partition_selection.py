"""Pure functions that select the partitions for an election or reassignment from a cluster snapshot."""

from collections.abc import Collection, Iterator, Mapping

from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.reassignments import Reassignment
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.partitions import Partition, can_elect_preferred, partitions
from ktui.adapters.common.request_errors import kafka_error

type RunningReassignments = Mapping[TopicPartition, Reassignment]
"""The reassignments in progress, as `fetch_reassignments` returns them."""
type TopicSelection = Collection[str] | Mapping[str, Collection[int]]
"""Topic names, or a mapping from topic names to the selected partition indexes."""


def selected_partitions(
    snapshot: ClusterSnapshot, topics: TopicSelection | None = None
) -> Iterator[tuple[TopicPartition, Partition]]:
    """Yield the selected partitions with their keys, or all partitions if `topics` is None.

    Raises RequestError if a topic does not exist.
    """
    for name in topics or ():
        if snapshot.topics.get(name) is None:
            text = f"Topic {name} does not exist, or you are not authorized to describe it."
            raise kafka_error(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, text)
    for topic in snapshot.topics:
        if topics is None or topic.name in topics:
            indexes = topics[topic.name] if isinstance(topics, Mapping) else range(topic.partition_count)
            yield from (
                ((topic.name, row.index), row) for row in partitions(topic.table) if row.index in indexes
            )


def electable_partitions(
    snapshot: ClusterSnapshot, topics: Collection[str] | None = None, broker: int | None = None
) -> dict[str, tuple[int, ...]]:
    """Return, by topic, the partitions whose preferred replica is in sync but is not the leader.

    If `broker` is given, only partitions that prefer that broker are returned.
    """
    found: dict[str, list[int]] = {}
    for (topic, index), row in selected_partitions(snapshot, topics):
        if not row.replicas or broker not in (None, row.replicas[0]):
            continue
        if can_elect_preferred(row.leader, row.replicas, row.isr):
            found.setdefault(topic, []).append(index)
    return {topic: tuple(indexes) for topic, indexes in found.items()}
