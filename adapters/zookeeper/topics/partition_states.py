"""Decodes the partition states in a multiRead response into columns. No I/O.

Source: Kafka's `TopicPartitionStateZNode` in `kafka/zk/ZkData.scala`. All brokers write the JSON keys in the
same order, so one regular expression can split a response into columns. If it does not match every byte, the
znodes are decoded one by one. The data version of a state znode is the partition epoch.
"""

import re
from array import array
from collections.abc import Mapping, Sequence
from functools import lru_cache
from struct import Struct
from typing import Final, NamedTuple

from ktui.adapters.cluster.partitions import NO_LEADER, NOT_LOADED
from ktui.adapters.cluster.replica_sets import EMPTY_REPLICA_SET
from ktui.adapters.zookeeper.connection.wire import END, NO_NODE, decode_nodes
from ktui.adapters.zookeeper.decode import UnreadableNodeError, parse_integer, parse_json_object
from ktui.adapters.zookeeper.interned import Interned
from ktui.adapters.zookeeper.topics.topic_nodes import (
    INT32_LIMIT,
    InvalidNodeValueError,
    parse_replica_set,
    require_data,
)

_LITERALS: Final = (
    b'{"controller_epoch":',
    b',"leader":',
    b',"version":1,"leader_epoch":',
    b',"isr":[',
    b"]}",
)
_DATA_RESULT_HEADER: Final = rb"\0\0\0\x04\0\0\0\0\0.{4}"
_STAT: Final = "8xq8xqi32x"
"""The format of the mzxid, mtime and version in a stat."""
_STAT_BYTES: Final = Struct("!" + _STAT).size
_STATE: Final = re.compile(
    _DATA_RESULT_HEADER
    + b"([^,]*)".join(map(re.escape, _LITERALS[:4]))
    + b"([^]]*)"
    + re.escape(_LITERALS[4])
    + b"(.{%d})" % _STAT_BYTES,
    re.DOTALL,
)
_FIXED_BYTES: Final = 9 + 4 + sum(map(len, _LITERALS)) + _STAT_BYTES
"""The size of an encoded state without its values."""


class PartitionState(NamedTuple):
    """The leader, leader epoch and ISR of one partition."""

    leader: int
    epoch: int
    in_sync: int
    """The ID of the ISR in `replica_sets`."""


class PartitionStateColumns(NamedTuple):
    """The states of the requested partitions, as parallel columns. A partition without a znode is NOT_LOADED."""

    leaders: array[int]
    epochs: array[int]
    in_sync: array[int]
    """The IDs of the ISRs in `replica_sets`."""
    versions: array[int]
    written: Sequence[int]
    """The IDs of the transactions that last wrote the znodes (mzxid)."""
    mtimes: Sequence[int]
    """The times of those writes, in milliseconds since the epoch."""
    faults: Mapping[int, str]
    """The reason why a znode is unreadable, by position."""

    def part(self, first: int, last: int) -> PartitionStateColumns:
        """Return the states from position `first` up to, but not including, `last`."""
        leaders, epochs, in_sync, versions, written, mtimes, faults = self
        span = slice(first, last)
        sliced_faults = {
            position - first: reason for position, reason in faults.items() if first <= position < last
        }
        return PartitionStateColumns(
            leaders[span],
            epochs[span],
            in_sync[span],
            versions[span],
            written[span],
            mtimes[span],
            sliced_faults,
        )


def decode_partition_states(response: bytes, offset: int) -> PartitionStateColumns:
    """Decode the partition states in a multiRead response from `offset` to its end. Raises ProtocolError."""
    return _decode_with_regex(response, offset) or _decode_individually(response, offset)


def _decode_with_regex(response: bytes, offset: int) -> PartitionStateColumns | None:
    """Decode all partition states with one regular expression, or return None if any has an unexpected form."""
    matches = _STATE.findall(response, offset)
    if not matches:
        return None
    *values, stats = zip(*matches, strict=True)
    covered = len(matches) * _FIXED_BYTES + sum(len(b"".join(texts)) for texts in values)
    controller_epochs, leaders, epochs, in_sync = values
    if offset + covered + len(END) != len(response):
        return None
    stat_fields = _stats_struct(len(matches)).unpack(b"".join(stats))
    written = stat_fields[::3]
    mtimes = stat_fields[1::3]
    versions = stat_fields[2::3]
    try:
        for text in set(controller_epochs):
            parse_partition_state(b'{"leader":0,"leader_epoch":%s}' % text)
        return PartitionStateColumns(
            array("i", [*map(_leaders.__getitem__, leaders)]),
            array("i", [*map(_epochs.__getitem__, epochs)]),
            array("i", [*map(_in_sync.__getitem__, in_sync)]),
            array("i", versions),
            written,
            mtimes,
            {},
        )
    except UnreadableNodeError:
        return None


@lru_cache(maxsize=64)
def _stats_struct(count: int) -> Struct:
    """Return a Struct that unpacks `count` stats in one call, which halves the time."""
    return Struct("!" + _STAT * count)


def _decode_individually(response: bytes, offset: int) -> PartitionStateColumns:
    """Decode each partition state as JSON, and record the unreadable ones as faults. This is the slow path."""
    rows: list[tuple[int, ...]] = []
    faults: dict[int, str] = {}
    for position, node in enumerate(decode_nodes(response, offset)):
        state = _ABSENT
        try:
            if node.error != NO_NODE:
                state = _states[require_data(node)]
        except UnreadableNodeError as error:
            faults[position] = str(error)
        rows.append((*state, node.version, node.mzxid, node.mtime))
    *columns, written, mtimes = zip(*rows, strict=True) if rows else 6 * ((),)
    leaders, epochs, in_sync, versions = (array("i", column) for column in columns)
    return PartitionStateColumns(leaders, epochs, in_sync, versions, written, mtimes, faults)


def parse_partition_state(data: bytes) -> PartitionState:
    """Parse the JSON of a partition state znode. Raises UnreadableNodeError if it is invalid."""
    path = "a partition's state"
    document = parse_json_object(data, path)
    leader = parse_integer(document.get("leader"), path, "leader")
    epoch = parse_integer(document.get("leader_epoch"), path, "leader_epoch")
    isr = document.get("isr")
    if not (-INT32_LIMIT <= leader < INT32_LIMIT and 0 <= epoch < INT32_LIMIT):
        raise UnreadableNodeError(f"{path} contains out-of-range numbers")
    try:
        in_sync = EMPTY_REPLICA_SET if isr is None else parse_replica_set(isr)
    except InvalidNodeValueError as error:
        raise UnreadableNodeError(f"{path} has {error}") from None
    return PartitionState(max(leader, NO_LEADER), epoch, in_sync)


_ABSENT: Final = PartitionState(NOT_LOADED, NOT_LOADED, EMPTY_REPLICA_SET)
_states: Final = Interned(parse_partition_state)
_leaders: Final = Interned[bytes, int](
    lambda text: parse_partition_state(b'{"leader":%s,"leader_epoch":0}' % text).leader
)
_epochs: Final = Interned[bytes, int](
    lambda text: parse_partition_state(b'{"leader":0,"leader_epoch":%s}' % text).epoch
)
_in_sync: Final = Interned[bytes, int](
    lambda text: parse_partition_state(b'{"leader":0,"leader_epoch":0,"isr":[%s]}' % text).in_sync
)
