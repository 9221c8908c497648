"""Encoding and decoding of cluster events for recordings.

Bulk events are stored in columns. All others are encoded by the types of their fields.
"""

from array import array
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

from ktui.adapters.cluster.events import (
    SENSITIVE,
    ClusterEvent,
    ConfigsChanged,
    LogDirsObserved,
    SettingsChanged,
    Stamp,
    TopicsReplaced,
    TopicState,
)
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.common.errors import ProtocolError
from ktui.adapters.recordings.json_codec import from_plain, to_plain
from ktui.adapters.recordings.payload import Blobs
from ktui.adapters.recordings.stored_names import EVENT_CLASSES, STORED_NAMES
from ktui.adapters.recordings.tables import (
    PortableTables,
    from_little_endian,
    from_portable,
    little_endian,
    to_portable,
)

ID_BYTES: Final = 16
_SECRET_KEYWORDS: Final = ("password", "secret", "credential", "jaas", "token", "private.key", "ssl.key")
"""The value of a config whose name contains one of these is never recorded, even if a source reports it."""


def encode_event(event: ClusterEvent, blobs: Blobs) -> list[Any]:
    """Encode an event as `[type name, fields]`, appending its bulk data to `blobs`."""
    name = STORED_NAMES[type(event)]
    if isinstance(event, TopicsReplaced):
        return [
            name,
            {**to_plain(replace(event, topics=(), steps=())), "topics": encode_topics(event.topics, blobs)},
        ]
    if isinstance(event, LogDirsObserved):
        sizes = encode_sizes(event.replica_bytes, blobs)
        return [name, {**to_plain(replace(event, replica_bytes={})), "replica_bytes": sizes}]
    if isinstance(event, SettingsChanged):
        return [name, {"stamp": to_plain(event.stamp), "settings": encode_settings(event.settings)}]
    if isinstance(event, ConfigsChanged):
        event = replace(event, changes={key: _redact(key, value) for key, value in event.changes.items()})
    return [name, to_plain(event)]


def decode_event(written: Any, blobs: Sequence[bytes]) -> ClusterEvent | None:
    """Decode an event, or return None if this version does not know its type.

    Raises ProtocolError if the event is malformed.
    """
    try:
        name, fields = written
        event_class = EVENT_CLASSES.get(name)
        if event_class is None:
            return None
        if event_class is TopicsReplaced:
            topics_event = from_plain({**fields, "topics": []}, TopicsReplaced)
            return replace(topics_event, topics=decode_topics(fields["topics"], blobs))
        if event_class is LogDirsObserved:
            log_dirs_event = from_plain({**fields, "replica_bytes": []}, LogDirsObserved)
            return replace(log_dirs_event, replica_bytes=decode_sizes(fields["replica_bytes"], blobs))
        if event_class is SettingsChanged:
            return SettingsChanged(from_plain(fields["stamp"], Stamp), decode_settings(fields["settings"]))
        return from_plain(fields, event_class)
    except (TypeError, ValueError, KeyError, IndexError) as error:
        raise ProtocolError(f"an event cannot be read: {error}") from error


def _redact(key: str, value: str | None) -> str | None:
    """Return the config value, or a placeholder if the key suggests a secret."""
    lowered = key.lower()
    return SENSITIVE if value is not None and any(word in lowered for word in _SECRET_KEYWORDS) else value


def encode_topics(topics: Sequence[TopicState], blobs: Blobs) -> Any:
    """Encode topics, with names and flags as JSON lists, and IDs and partition columns as blobs."""
    counts, sets, columns = to_portable([topic.table for topic in topics])
    blobs += [b"".join(topic.id or b"\0" * ID_BYTES for topic in topics), columns]
    return {
        "names": [topic.name for topic in topics],
        "ids": len(blobs) - 2,
        "without_id": [index for index, topic in enumerate(topics) if topic.id is None],
        "internal": [index for index, topic in enumerate(topics) if topic.is_internal],
        "deleting": [index for index, topic in enumerate(topics) if topic.is_deleting],
        "moving": [
            [index, list(topic.moving)] for index, topic in enumerate(topics) if topic.moving is not None
        ],
        "adding": [[index, topic.adding] for index, topic in enumerate(topics) if topic.adding],
        "counts": counts,
        "sets": sets,
        "columns": len(blobs) - 1,
    }


def decode_topics(written: Any, blobs: Sequence[bytes]) -> tuple[TopicState, ...]:
    """Decode the output of `encode_topics`. Raises ProtocolError if its parts do not match."""
    tables = from_portable(PortableTables(written["counts"], written["sets"], blobs[written["columns"]]))
    names = written["names"]
    ids = blobs[written["ids"]]
    if len(names) != len(tables) or len(ids) != ID_BYTES * len(names):
        raise ProtocolError("the topics do not match their partition tables")
    without_id, internal, deleting = (set(written[key]) for key in ("without_id", "internal", "deleting"))
    moving = {index: tuple(indexes) for index, indexes in written["moving"]}
    adding = {
        index: tuple((partition, tuple(brokers)) for partition, brokers in added)
        for index, added in written.get("adding", ())
    }
    return tuple(
        TopicState(
            name,
            None if index in without_id else ids[index * ID_BYTES : (index + 1) * ID_BYTES],
            index in internal,
            table,
            moving.get(index),
            index in deleting,
            adding=adding.get(index, ()),
        )
        for index, (name, table) in enumerate(zip(names, tables, strict=True))
    )


def encode_settings(settings: Mapping[str, TopicSettings]) -> Any:
    """Encode topic settings as a list of distinct values and an index into it for each topic.

    This is compact because few topics have settings of their own.
    """
    positions: dict[TopicSettings, int] = {}
    indexes = [positions.setdefault(topic_settings, len(positions)) for topic_settings in settings.values()]
    return {"names": list(settings), "which": indexes, "distinct": list(map(to_plain, positions))}


def decode_settings(written: Any) -> dict[str, TopicSettings]:
    """Decode the output of `encode_settings` into settings by topic name."""
    distinct = [from_plain(encoded, TopicSettings) for encoded in written["distinct"]]
    pairs = zip(written["names"], written["which"], strict=True)
    return {name: distinct[index] for name, index in pairs}


def encode_sizes(sizes: Mapping[str, Mapping[int, int]], blobs: Blobs) -> Any:
    """Encode partition sizes, with the topics as a JSON list, and the indexes and byte counts as two blobs."""
    indexes = array("i")
    values = array("q")
    for topic_sizes in sizes.values():
        indexes.extend(topic_sizes)
        values.extend(topic_sizes.values())
    blobs += [little_endian(indexes), little_endian(values)]
    return {
        "names": list(sizes),
        "counts": [len(partition_sizes) for partition_sizes in sizes.values()],
        "blobs": len(blobs) - 2,
    }


def decode_sizes(written: Any, blobs: Sequence[bytes]) -> dict[str, dict[int, int]]:
    """Decode the output of `encode_sizes` into byte counts by topic and partition.

    Raises ProtocolError if its parts do not match.
    """
    first = written["blobs"]
    indexes = from_little_endian("i", blobs[first])
    values = from_little_endian("q", blobs[first + 1])
    if not len(indexes) == len(values) == sum(written["counts"]):
        raise ProtocolError("the sizes do not match their partitions")
    sizes = {}
    start = 0
    for name, count in zip(written["names"], written["counts"], strict=True):
        sizes[name] = dict(zip(indexes[start : start + count], values[start : start + count], strict=True))
        start += count
    return sizes
