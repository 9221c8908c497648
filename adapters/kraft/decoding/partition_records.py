"""Decode Topic, Partition and PartitionChange records, which make up most of a log, directly from bytes."""

import struct
from typing import Final

from ktui.adapters.client.protocol.primitive_types import skip_tagged_fields, uvarint
from ktui.adapters.cluster.replica_sets import intern_replicas
from ktui.adapters.kraft.decoding.records import (
    LEADER_UNCHANGED,
    PartitionChanged,
    PartitionSet,
    TopicCreated,
)

_HEAD: Final = struct.Struct(">i16s")
_LEADER: Final = struct.Struct(">iii")
_INT32: Final = struct.Struct(">i")
_UUID: Final = 16
_INT: Final = 4
_RECOVERING: Final = 1
_STATE_UNCHANGED: Final = -1
_ADDING_TAG: Final = 4
_NO_TAG: Final = -1
MAX_PARTITION_VERSION: Final = 2
MAX_CHANGE_VERSION: Final = 3
_WITH_LEADER_EPOCH: Final = 3
_EPOCH_UNCHANGED: Final = -1
_WITH_DIRECTORIES: Final = 1
MAX_TOPIC_PARTITIONS: Final = 1_000_000
"""The upper bound for a partition index. A higher index means that the record is malformed."""

type ChangeFields = tuple[
    int | None, int | None, int | None, bool | None, bool | None, bool | None, int | None
]
"""The fields of `PartitionChanged` that follow the topic and partition."""

_MAX_CACHE_ENTRIES: Final = 65_536
_sets: Final[dict[bytes, int]] = {}
"""A cache from int32 arrays in wire format to replica set numbers."""


def replica_set_number(raw: bytes) -> int:
    """Return the replica set number for broker IDs encoded as big-endian int32."""
    number = _sets.get(raw)
    if number is None:
        if len(_sets) >= _MAX_CACHE_ENTRIES:
            _sets.clear()
        number = _sets[raw] = intern_replicas(struct.unpack(f">{len(raw) // _INT}i", raw))
    return number


def read_topic(data: bytes, position: int, end: int) -> TopicCreated:
    """Decode the body of a Topic record (version 0), which must end exactly at `end`."""
    size, position = uvarint(data, position)
    if not size:
        raise ValueError("a topic has no name")
    id_at = position + size - 1
    _check_end(skip_tagged_fields(data, id_at + _UUID), end)
    return TopicCreated(data[position:id_at].decode(), data[id_at : id_at + _UUID])


def read_partition(data: bytes, position: int, end: int, version: int) -> PartitionSet:
    """Decode the body of a Partition record (versions 0 to 2), which must end exactly at `end`."""
    index, topic = _HEAD.unpack_from(data, position)
    replicas, position = _read_id_array(data, position + _HEAD.size)
    isr, position = _read_id_array(data, position)
    removing, position = _read_id_array(data, position)
    adding, position = _read_id_array(data, position)
    leader, leader_epoch, epoch = _LEADER.unpack_from(data, position)
    position += _LEADER.size
    if version >= _WITH_DIRECTORIES:
        position = _skip_array(data, position, _UUID)
    is_recovering = False
    tags, position = uvarint(data, position)
    last = _NO_TAG
    for _ in range(tags):
        tag, value, position = _read_tagged_field(data, position, end, last)
        last = tag
        if tag == 0:
            is_recovering = value[0] == _RECOVERING
    _check_end(position, end)
    _check_index(index)
    # Keywords would slow down a call that is made for every partition of a snapshot.
    return PartitionSet(
        topic, index, leader, leader_epoch, epoch, replica_set_number(replicas or b""), replica_set_number(isr or b""),
        bool(removing), bool(adding), is_recovering, replica_set_number(adding or b""),
    )  # fmt: skip


def read_partition_change(data: bytes, position: int, end: int, version: int) -> PartitionChanged:
    """Decode the body of a PartitionChange record (versions 0 to 3), whose changes are all in tagged fields."""
    index, topic = _HEAD.unpack_from(data, position)
    fields = read_change_fields(data, position + _HEAD.size, end, version)
    _check_index(index)
    change = PartitionChanged(topic, index, *fields)
    if change.adding:
        return change._replace(adding_replicas=_read_adding_replicas(data, position + _HEAD.size, end))
    return change


def _read_adding_replicas(data: bytes, position: int, end: int) -> int:
    """Return the number of the replica set that a PartitionChange record adds. Few records add any."""
    _, position = uvarint(data, position)
    tag = _NO_TAG
    value = b""
    while tag != _ADDING_TAG:
        tag, value, position = _read_tagged_field(data, position, end, tag)
    return replica_set_number(_read_id_array(value, 0)[0] or b"")


def read_change_fields(data: bytes, position: int, end: int, version: int) -> ChangeFields:
    """Decode the tagged fields of a PartitionChange record, which must end exactly at `end`."""
    leader = replicas = isr = leader_epoch = None
    removing = adding = is_recovering = None
    tags, position = uvarint(data, position)
    last = _NO_TAG
    for _ in range(tags):
        tag, value, position = _read_tagged_field(data, position, end, last)
        last = tag
        if tag == 1:
            (leader_id,) = _INT32.unpack(value)
            leader = None if leader_id == LEADER_UNCHANGED else leader_id
        elif tag == 0:
            isr = _decode_replica_set(value)
        elif tag == 2:
            replicas = _decode_replica_set(value)
        elif tag == 3:
            removing = _has_ids(value)
        elif tag == _ADDING_TAG:
            adding = _has_ids(value)
        elif tag == 5:
            (state,) = struct.unpack(">b", value)
            is_recovering = None if state == _STATE_UNCHANGED else state == _RECOVERING
        elif tag == 9 and version >= _WITH_LEADER_EPOCH:
            (epoch,) = _INT32.unpack(value)
            leader_epoch = None if epoch == _EPOCH_UNCHANGED else epoch
    _check_end(position, end)
    return leader, replicas, isr, removing, adding, is_recovering, leader_epoch


def _check_end(position: int, end: int) -> None:
    """Raise ValueError unless decoding stopped exactly at the end of the record."""
    if position != end:
        raise ValueError("a record's length does not match its fields")


def _check_index(index: int) -> None:
    """Raise ValueError if a partition index is out of range."""
    if not 0 <= index < MAX_TOPIC_PARTITIONS:
        raise ValueError(f"partition {index}")


def _read_id_array(data: bytes, position: int) -> tuple[bytes | None, int]:
    """Return the raw bytes of a compact int32 array, or None for null, and the position after it."""
    count = data[position]
    position += 1
    if count > 0x7F:
        count, position = uvarint(data, position - 1)
    if not count:
        return None, position
    end = position + _INT * (count - 1)
    if end > len(data):
        raise ValueError("an array is truncated")
    return data[position:end], end


def _skip_array(data: bytes, position: int, item_bytes: int) -> int:
    """Return the position after a compact array whose items are `item_bytes` long."""
    count, position = uvarint(data, position)
    return position + item_bytes * max(0, count - 1)


def _read_tagged_field(data: bytes, position: int, end: int, last: int) -> tuple[int, bytes, int]:
    """Return a tagged field's number, its bytes and the position after it.

    Raises ValueError if the field is truncated or its number is not higher than `last`.
    """
    tag = data[position]
    size = data[position + 1]
    position += 2
    if tag > 0x7F or size > 0x7F:
        tag, position = uvarint(data, position - 2)
        size, position = uvarint(data, position)
    after = position + size
    if after > end or tag <= last:
        raise ValueError("a tagged field is truncated or out of order")
    return tag, data[position:after], after


def _decode_replica_set(value: bytes) -> int | None:
    """Return the replica set number in a tagged field, or None if it is null, which means unchanged."""
    raw, position = _read_id_array(value, 0)
    if position != len(value):
        raise ValueError("an array's length does not match its field")
    return None if raw is None else replica_set_number(raw)


def _has_ids(value: bytes) -> bool | None:
    """Return whether the ID array in a tagged field is non-empty, or None if it is null."""
    raw, _ = _read_id_array(value, 0)
    return None if raw is None else bool(raw)
