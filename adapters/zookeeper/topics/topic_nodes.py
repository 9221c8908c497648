"""Parses the replica assignment in `/brokers/topics/T`. No I/O.

Source: Kafka's `TopicZNode` in `kafka/zk/ZkData.scala`. Version 1 is used up to Kafka 2.3, version 2 (with
reassignments) up to 2.7, and version 3 adds topic IDs.
"""

from array import array
from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache
from typing import Final

from ktui.adapters.cluster.reassigning import AddingReplicas
from ktui.adapters.cluster.replica_sets import EMPTY_REPLICA_SET, intern_replicas, lookup_replicas
from ktui.adapters.zookeeper.connection.wire import ZNode
from ktui.adapters.zookeeper.decode import TOPICS, UnreadableNodeError, parse_json_object, parse_topic_id
from ktui.adapters.zookeeper.interned import Interned
from ktui.frozen import frozen

MAX_PARTITIONS: Final = 1_000_000
"""The limit of partitions per topic. A znode that claims more is treated as corrupt, to protect memory."""
INT32_LIMIT: Final = 2**31


@frozen
class TopicNode:
    """The contents of a topic's znode: its ID, its replica assignment and the partitions being reassigned."""

    id: bytes | None
    replicas: array[int]
    """The ID in `replica_sets` of each partition's replicas, by partition index."""
    moving: tuple[int, ...]
    adding: AddingReplicas = ()


def parse_topic_node(name: str, data: bytes) -> TopicNode:
    """Parse the data of a topic's znode. Raises UnreadableNodeError, naming the path, if it is invalid."""
    path = f"{TOPICS}/{name}"
    document = parse_json_object(data, path)
    assignment = document.get("partitions")
    if not isinstance(assignment, dict):
        raise UnreadableNodeError(f"{path} has no partitions")
    try:
        moving = {
            _indexes[text]
            for key in ("adding_replicas", "removing_replicas")
            if (changes := document.get(key))
            for text in _non_empty_keys(changes)
        }
        return TopicNode(
            parse_topic_id(document.get("topic_id")),
            _replica_column(assignment),
            tuple(sorted(moving)),
            _adding_replicas(document.get("adding_replicas"), moving) if moving else (),
        )
    except InvalidNodeValueError as error:
        raise UnreadableNodeError(f"{path} has {error}") from None


def _replica_column(assignment: Mapping[str, object]) -> array[int]:
    """Return the replica set ID of each partition in an assignment, by partition index. Gaps are EMPTY."""
    try:
        set_ids = list(map(_set_ids.__getitem__, map(tuple, assignment.values())))  # type: ignore[arg-type]
    except TypeError:
        raise InvalidNodeValueError("replicas that are not broker IDs") from None
    positions = _partition_positions(tuple(assignment))
    if None not in positions:
        return array("i", [*map(set_ids.__getitem__, positions)])  # type: ignore[arg-type]
    return array(
        "i", [EMPTY_REPLICA_SET if position is None else set_ids[position] for position in positions]
    )


@lru_cache(maxsize=1024)
def _partition_positions(partitions: tuple[str, ...]) -> Sequence[int | None]:
    """Return the position of each partition among the JSON keys, by partition index, or None for a gap.

    The result is cached, because topics of the same size have their keys in the same order.
    """
    positions = {_indexes[text]: position for position, text in enumerate(partitions)}
    return [positions.get(index) for index in range(max(positions, default=-1) + 1)]


def _adding_replicas(changes: object, moving: Iterable[int]) -> AddingReplicas:
    """Return the brokers that each moving partition is adding, given the znode's `adding_replicas`."""
    added = changes if isinstance(changes, dict) else {}
    return tuple(
        (index, lookup_replicas(parse_replica_set(added.get(str(index)) or []))) for index in sorted(moving)
    )


def _non_empty_keys(changes: object) -> Iterable[str]:
    """Return the partition keys whose broker list is not empty, or nothing if `changes` is not a dictionary."""
    return [text for text, brokers in changes.items() if brokers] if isinstance(changes, dict) else ()


class InvalidNodeValueError(ValueError):
    """Raised for an invalid value in a znode. The message is a noun phrase that describes the value."""


def parse_replica_set(written: object) -> int:
    """Return the ID in `replica_sets` of a JSON list of broker IDs. Raises `InvalidNodeValueError` if the list is
    invalid.
    """
    if type(written) is not list:
        raise InvalidNodeValueError("replicas that are not a list")
    try:
        return _set_ids[tuple(written)]
    except TypeError:
        raise InvalidNodeValueError("replicas that are not broker IDs") from None


def require_data(node: ZNode) -> bytes:
    """Return a znode's data. Raises UnreadableNodeError if ZooKeeper returned an error instead."""
    if node.error:
        raise UnreadableNodeError(f"cannot be read (ZooKeeper error {node.error})")
    return node.data


def _parse_partition_index(text: str) -> int:
    """Parse a partition index. Raises `InvalidNodeValueError` if it is not a number or is out of range."""
    try:
        index = int(text)
    except ValueError:
        index = -1
    if not 0 <= index < MAX_PARTITIONS:
        raise InvalidNodeValueError(f"an invalid partition number {text!r}")
    return index


def _intern_replica_set(brokers: tuple[object, ...]) -> int:
    """Validate broker IDs and return their ID in `replica_sets`. Raises `InvalidNodeValueError` if one is invalid."""
    if not all(type(broker) is int and 0 <= broker < INT32_LIMIT for broker in brokers):
        raise InvalidNodeValueError("replicas that are not broker IDs")
    return intern_replicas(brokers)  # type: ignore[arg-type]


_indexes: Final = Interned(_parse_partition_index)
_set_ids: Final = Interned(_intern_replica_set)
