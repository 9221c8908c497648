"""Parses the replica assignment in `/brokers/topics/T`. No I/O.

Source: Kafka's `TopicZNode` in `kafka/zk/ZkData.scala`. Version 1 is used up to Kafka 2.3, version 2 (with
reassignments) up to 2.7, and version 3 adds topic IDs.
"""

from __future__ import annotations

from array import array
from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache
from typing import Final

from ktui.adapters.cluster.replica_sets import EMPTY, number_of
from ktui.adapters.zookeeper.connection.wire import ZNode
from ktui.adapters.zookeeper.decode import TOPICS, UnreadableNode, object_of, topic_id_of
from ktui.adapters.zookeeper.interned import Interned
from ktui.frozen import frozen

MOST_PARTITIONS: Final = 1_000_000
"""The limit of partitions per topic. A znode that claims more is treated as corrupt, to protect memory."""
MOST_INT: Final = 2**31

INTERNAL_TOPICS: Final = frozenset({"__consumer_offsets", "__transaction_state"})


@frozen
class TopicNode:
    """The contents of a topic's znode: its ID, its replica assignment and the partitions being reassigned."""

    id: bytes | None
    replicas: array[int]
    """The ID in `replica_sets` of each partition's replicas, by partition index."""
    moving: tuple[int, ...]


def topic_of(name: str, data: bytes) -> TopicNode:
    """Parse the data of a topic's znode. Raises UnreadableNode, naming the path, if it is invalid."""
    path = f"{TOPICS}/{name}"
    held = object_of(data, path)
    assigned = held.get("partitions")
    if not isinstance(assigned, dict):
        raise UnreadableNode(f"{path} has no partitions")
    try:
        moving = {
            _indexes[text]
            for key in ("adding_replicas", "removing_replicas")
            if (changes := held.get(key))
            for text in _non_empty(changes)
        }
        return TopicNode(topic_id_of(held.get("topic_id")), _replicas(assigned), tuple(sorted(moving)))
    except Impossible as error:
        raise UnreadableNode(f"{path} has {error}") from None


def _replicas(assigned: Mapping[str, object]) -> array[int]:
    """Return the replica set ID of each partition in an assignment, by partition index. Gaps are EMPTY."""
    try:
        numbers = list(map(_sets.__getitem__, map(tuple, assigned.values())))  # type: ignore[arg-type]
    except TypeError:
        raise Impossible("replicas that are not broker IDs") from None
    places = _places(tuple(assigned))
    if None not in places:
        return array("i", [*map(numbers.__getitem__, places)])  # type: ignore[arg-type]
    return array("i", [EMPTY if place is None else numbers[place] for place in places])


@lru_cache(maxsize=1024)
def _places(partitions: tuple[str, ...]) -> Sequence[int | None]:
    """Return the position of each partition among the JSON keys, by partition index, or None for a gap.

    The result is cached, because topics of the same size have their keys in the same order.
    """
    places = {_indexes[text]: place for place, text in enumerate(partitions)}
    return [places.get(index) for index in range(max(places, default=-1) + 1)]


def _non_empty(changes: object) -> Iterable[str]:
    """Return the partition keys whose broker list is not empty, or nothing if `changes` is not a dictionary."""
    return [text for text, brokers in changes.items() if brokers] if isinstance(changes, dict) else ()


class Impossible(ValueError):
    """Raised for an invalid value in a znode. The message is a noun phrase that describes the value."""


def set_number(written: object) -> int:
    """Return the ID in `replica_sets` of a JSON list of broker IDs. Raises `Impossible` if the list is invalid."""
    if type(written) is not list:
        raise Impossible("replicas that are not a list")
    try:
        return _sets[tuple(written)]
    except TypeError:
        raise Impossible("replicas that are not broker IDs") from None


def readable(node: ZNode) -> bytes:
    """Return a znode's data. Raises UnreadableNode if ZooKeeper returned an error instead."""
    if node.error:
        raise UnreadableNode(f"cannot be read (ZooKeeper error {node.error})")
    return node.data


def _index(text: str) -> int:
    """Parse a partition index. Raises `Impossible` if it is not a number or is out of range."""
    try:
        index = int(text)
    except ValueError:
        index = -1
    if not 0 <= index < MOST_PARTITIONS:
        raise Impossible(f"an invalid partition number {text!r}")
    return index


def _number(brokers: tuple[object, ...]) -> int:
    """Validate broker IDs and return their ID in `replica_sets`. Raises `Impossible` if one is invalid."""
    if not all(type(broker) is int and 0 <= broker < MOST_INT for broker in brokers):
        raise Impossible("replicas that are not broker IDs")
    return number_of(brokers)  # type: ignore[arg-type]


_indexes: Final = Interned(_index)
_sets: Final = Interned(_number)
