"""DescribeTopicPartitions (75): partitions with their eligible leader replicas (KIP-966; KRaft, Kafka 3.8)."""

from collections.abc import Sequence
from typing import Any, Final

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.gate.denials import unless_denied
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.authorized_operations import AclOperation, decode_authorized_operations
from ktui.adapters.client.protocol.error_codes import raise_for_code
from ktui.adapters.common.errors import ProtocolError
from ktui.frozen import frozen

PARTITIONS_PER_PAGE: Final = 2000
"""The number of partitions per response, which is the brokers' default max.request.partition.size.limit."""
_PARTITIONS_PER_NAME_PAGE: Final = 100


@frozen
class ElrPartition:
    """A partition's state, including its eligible leader replicas (ELR). Replicas are given as broker IDs.

    A leader of -1 means no leader with error code 5, and an unknown leader with any other error.
    """

    index: int
    leader: int
    leader_epoch: int
    replicas: tuple[int, ...]
    isr: tuple[int, ...]
    offline: tuple[int, ...]
    eligible: tuple[int, ...] | None
    """The replicas outside the ISR that have all committed records and can lead safely, or None if not reported."""
    error_code: int = 0
    last_known: tuple[int, ...] = ()
    """The last known ELR. Controllers keep the last leader of an offline partition here."""


@frozen
class TopicPartitions:
    """A topic and its partitions, from one broker's DescribeTopicPartitions responses."""

    name: str
    id: bytes | None
    is_internal: bool
    partitions: tuple[ElrPartition, ...]
    """The partitions, ordered by index."""
    operations: frozenset[AclOperation] | None
    """The principal's authorized operations on the topic."""


async def describe_topic_partitions(link: Link, name: str) -> TopicPartitions:
    """Describe one topic's partitions page by page, so the result is not an atomic snapshot.

    Raises RequestError if the topic does not exist or may not be described.
    """
    rows: dict[int, ElrPartition] = {}
    cursor: dict[str, object] | None = None
    while True:
        request = {
            "topics": [{"name": name}],
            "response_partition_limit": PARTITIONS_PER_PAGE,
            "cursor": cursor,
        }
        with unless_denied(link, ApiKey.DESCRIBE_TOPIC_PARTITIONS, "topic", name):
            response = await exchange(link, ApiKey.DESCRIBE_TOPIC_PARTITIONS, request)
            topic = next((entry for entry in response.topics if entry.name == name), None)
            if topic is None:
                raise ProtocolError(f"DescribeTopicPartitions: the response does not include topic {name}")
            api_name = ApiKey.DESCRIBE_TOPIC_PARTITIONS.title
            raise_for_code(topic.error_code, needs=f"Describe on topic {name}", api_name=api_name)
        before = len(rows)
        rows |= {part.partition_index: _parse_partition(part) for part in topic.partitions}
        next_cursor = response.next_cursor
        if next_cursor is None or next_cursor.topic_name != name or len(rows) == before:
            break
        cursor = {"topic_name": name, "partition_index": next_cursor.partition_index}
    return TopicPartitions(
        name,
        topic.topic_id if any(topic.topic_id) else None,
        topic.is_internal,
        tuple(rows[index] for index in sorted(rows)),
        decode_authorized_operations(topic.topic_authorized_operations),
    )


async def describe_partitions_by_topic(link: Link, names: Sequence[str]) -> dict[str, list[ElrPartition]]:
    """Describe several topics, page by page. A topic that is missing or may not be described has no partitions."""
    partitions: dict[str, list[ElrPartition]] = {}
    start: tuple[str, int] | None = None
    while True:
        cursor = None if start is None else {"topic_name": start[0], "partition_index": start[1]}
        topics = [{"name": name} for name in names]
        request = {"topics": topics, "response_partition_limit": PARTITIONS_PER_PAGE, "cursor": cursor}
        response = await exchange(link, ApiKey.DESCRIBE_TOPIC_PARTITIONS, request)
        for topic in response.topics:
            partitions.setdefault(topic.name, []).extend(map(_parse_partition, topic.partitions))
        next_cursor = response.next_cursor
        if next_cursor is None or not any(topic.partitions for topic in response.topics):
            return partitions
        previous = start
        start = (next_cursor.topic_name, next_cursor.partition_index)
        if previous is not None and start <= previous:
            raise ProtocolError("DescribeTopicPartitions: the cursor does not advance")


async def topic_names_with_prefix(link: Link, prefix: str) -> list[str]:
    """Return the names of the topics that start with the prefix. Brokers page through all topics in name order."""
    names: list[str] = []
    start: str = prefix
    while True:
        cursor = {"topic_name": start, "partition_index": 0}
        request = {"topics": [], "response_partition_limit": _PARTITIONS_PER_NAME_PAGE, "cursor": cursor}
        response = await exchange(link, ApiKey.DESCRIBE_TOPIC_PARTITIONS, request)
        page = sorted(topic.name for topic in response.topics if topic.name >= start)
        names += [name for name in page if name.startswith(prefix)]
        if response.next_cursor is None or not page or not page[-1].startswith(prefix):
            return names
        start = f"{page[-1]}-"  # The next valid name, which skips the topic's remaining partitions.


def _parse_partition(part: Any) -> ElrPartition:
    """Convert one partition entry of a DescribeTopicPartitions response."""
    eligible = part.eligible_leader_replicas
    return ElrPartition(
        index=part.partition_index,
        leader=part.leader_id,
        leader_epoch=part.leader_epoch,
        replicas=tuple(part.replica_nodes),
        isr=tuple(part.isr_nodes),
        offline=tuple(part.offline_replicas),
        eligible=None if eligible is None else tuple(eligible),
        error_code=int(part.error_code),
        last_known=tuple(part.last_known_elr or ()),
    )
