"""Bytes of `/brokers/topics/T` to columns. Pure.

Source: Kafka's `TopicZNode` in `kafka/zk/ZkData.scala` (version 1 to 2.3, 2 to 2.7 with reassignments, 3 with topic
ids).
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
"""Of one topic: a node that claims more is taken for broken instead of filling the memory."""
MOST_INT: Final = 2**31

INTERNAL_TOPICS: Final = frozenset({"__consumer_offsets", "__transaction_state"})


@frozen
class TopicNode:
    """What the topic's own node says."""

    id: bytes | None
    replicas: array[int]
    """Numbers of `replica_sets`; row i is partition i."""
    moving: tuple[int, ...]


def topic_of(name: str, data: bytes) -> TopicNode:
    """One topic; UnreadableNode names it."""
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
    """Where each partition stands among these, which come in the same order in topics of the same size."""
    places = {_indexes[text]: place for place, text in enumerate(partitions)}
    return [places.get(index) for index in range(max(places, default=-1) + 1)]


def _non_empty(changes: object) -> Iterable[str]:
    return [text for text, brokers in changes.items() if brokers] if isinstance(changes, dict) else ()


class Impossible(ValueError):
    """Says what a node has that cannot be."""


def set_number(written: object) -> int:
    """The number in `replica_sets` of broker ids as JSON holds them; Impossible."""
    if type(written) is not list:
        raise Impossible("replicas that are not a list")
    try:
        return _sets[tuple(written)]
    except TypeError:
        raise Impossible("replicas that are not broker IDs") from None


def readable(node: ZNode) -> bytes:
    """Its data; UnreadableNode when ZooKeeper did not give it."""
    if node.error:
        raise UnreadableNode(f"cannot be read (ZooKeeper error {node.error})")
    return node.data


def _index(text: str) -> int:
    try:
        index = int(text)
    except ValueError:
        index = -1
    if not 0 <= index < MOST_PARTITIONS:
        raise Impossible(f"an invalid partition number {text!r}")
    return index


def _number(brokers: tuple[object, ...]) -> int:
    if not all(type(broker) is int and 0 <= broker < MOST_INT for broker in brokers):
        raise Impossible("replicas that are not broker IDs")
    return number_of(brokers)  # type: ignore[arg-type]


_indexes: Final = Interned(_index)
_sets: Final = Interned(_number)
