"""DescribeLogDirs (35): one broker's log directories, their volumes, and the size of every replica.

The decoder is hand-written and incremental, because a broker may hold tens of thousands of replicas. Source:
DescribeLogDirsResponse.json.
"""

import struct
from collections.abc import Mapping, Sequence
from dataclasses import field
from typing import Final

from ktui.adapters.client.connections.codec import ApiKey, get_codec, negotiate_version
from ktui.adapters.client.connections.gate.denials import unless_denied
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import (
    ErrorCode,
    describe_error_code,
    error_for_code,
    raise_for_code,
)
from ktui.adapters.client.protocol.primitive_types import WireReader, decoding, skip_tagged_fields
from ktui.adapters.cluster.model import LogDirUsage
from ktui.adapters.common.steps import Steps, StepTimer, run_steps
from ktui.frozen import frozen

_PERMISSION: Final = "Describe on Cluster"
_REPLICA: Final = struct.Struct(">iqq?")
"""A replica entry: partition index, size, lag, and whether the replica is being moved to this directory."""
_REPLICA_FLEXIBLE: Final = struct.Struct(">iqq?B")
_SINGLE_REPLICA: Final = struct.Struct(">Biq8x3s")
"""The rest of a topic entry with one replica. It ends with the future flag and two counts of tagged fields."""
_TOPICS_PER_STEP: Final = 256
_FIRST_FLEXIBLE: Final = 2
_FIRST_WITH_ERROR: Final = 3
_FIRST_WITH_VOLUME: Final = 4
_FIRST_WITH_CORDON: Final = 5

type ReplicaSizes = dict[str, dict[int, int]]


@frozen
class LogDirs:
    """One broker's log directories and replica sizes. `answer_bytes` is the size of the response."""

    directories: tuple[LogDirUsage, ...]
    replica_bytes: Mapping[str, Mapping[int, int]]
    """The sizes by topic and partition index, excluding future replicas that are moving between directories."""
    answer_bytes: int = 0
    future_bytes: Mapping[str, Mapping[int, int]] = field(default_factory=dict)
    """The bytes that the future replicas have copied so far, by topic and partition index."""
    directory_bytes: Mapping[str, int] = field(default_factory=dict, compare=False)
    """The bytes of the requested replicas, including future ones, in each directory that holds any."""


async def describe_log_dirs(link: Link, partitions: Mapping[str, Sequence[int]] | None = None) -> LogDirs:
    """Return the broker's log directories and the sizes of these replicas, or of all of them.

    Raises AuthorizationError without Describe on Cluster.
    """
    api = ApiKey.DESCRIBE_LOG_DIRS
    version = await negotiate_version(link, api, lowest=1, highest=_FIRST_WITH_CORDON)
    codec = get_codec(api, version)
    topics = None
    if partitions is not None:
        topics = [{"topic": name, "partitions": list(indexes)} for name, indexes in partitions.items()]
    # Some servers list no directory if no replica is requested. That looks like a denial, so it is kept apart.
    with unless_denied(link, api, name="no replicas" if topics == [] else ""):
        data = await link.request(
            api, version, codec.encode({"topics": topics}), is_flexible=codec.is_flexible
        )
        return await run_steps(decode_log_dirs(data, version))


def decode_log_dirs(data: bytes, version: int) -> Steps[LogDirs]:
    """Incrementally decode a DescribeLogDirs response of version 1 to 5."""
    with decoding(ApiKey.DESCRIBE_LOG_DIRS.title):
        pace = StepTimer()
        wire = WireReader(data, is_flexible=version >= _FIRST_FLEXIBLE)
        wire.int32()
        code = wire.int16() if version >= _FIRST_WITH_ERROR else 0
        directories: list[LogDirUsage] = []
        sizes: ReplicaSizes = {}
        future: ReplicaSizes = {}
        occupied: dict[str, int] = {}
        for _ in range(wire.array_length(item_bytes=4)):
            directory, held = yield from _read_directory(wire, version, sizes, future, pace)
            directories.append(directory)
            if held:
                occupied[directory.path] = sum(held)
        wire.tags()
        wire.end_response()
    raise_for_code(code, needs=_PERMISSION, api_name=ApiKey.DESCRIBE_LOG_DIRS.title)
    if not directories:
        # A broker always has a directory. Before version 3, an empty list means a missing permission.
        raise error_for_code(ErrorCode.CLUSTER_AUTHORIZATION_FAILED, needs=_PERMISSION)
    return LogDirs(tuple(directories), sizes, len(data), future, occupied)


def _read_directory(
    wire: WireReader, version: int, sizes: ReplicaSizes, future: ReplicaSizes, pace: StepTimer
) -> Steps[tuple[LogDirUsage, list[int]]]:
    """Incrementally read a log directory's replicas into `sizes` or `future`. Return it, and their sizes."""
    code = wire.int16()
    path = wire.string()
    remaining = wire.array_length(item_bytes=3)
    held: list[int] = []
    while remaining:
        if pace.is_over():
            yield
            pace.restart()
        if count := _read_single_replicas(wire, min(remaining, _TOPICS_PER_STEP), sizes, held):
            remaining -= count
            continue
        remaining -= 1
        topic = wire.string()
        rows = _read_replicas(wire)
        held += [row[1] for row in rows]
        replicas = {row[0]: row[1] for row in rows if not row[3]}
        if replicas:
            sizes.setdefault(topic, {}).update(replicas)
        if len(replicas) < len(rows):
            future.setdefault(topic, {}).update((row[0], row[1]) for row in rows if row[3])
        wire.tags()
    total = usable = -1
    if version >= _FIRST_WITH_VOLUME:
        total = wire.int64()
        usable = wire.int64()
    is_cordoned = version >= _FIRST_WITH_CORDON and wire.boolean()
    wire.tags()
    usage = LogDirUsage(
        path,
        describe_error_code(code) if code else None,
        total
        if total >= max(usable, 0)
        else None,  # The size is unknown if the usable space exceeds the total.
        usable if usable >= 0 else None,
        is_cordoned,
    )
    return usage, held


def _read_single_replicas(wire: WireReader, limit: int, sizes: ReplicaSizes, held: list[int]) -> int:
    """Read up to `limit` topics of the most common shape, and return their number.

    With many brokers, most topics have one replica on a broker. The shape also has a short name and no tagged
    fields, and is not a future replica.
    """
    data = wire.data
    at = wire.position
    count = 0
    while count < limit and wire.is_flexible and 0 < data[at] < 0x80:
        name_end = at + data[at]
        if name_end + _SINGLE_REPLICA.size > len(data):
            break
        array_length, index, size, flags = _SINGLE_REPLICA.unpack_from(data, name_end)
        if array_length != 2 or flags != b"\0\0\0":  # A compact array stores its length plus one.
            break
        sizes.setdefault(data[at + 1 : name_end].decode(), {})[index] = size
        held.append(size)
        at = name_end + _SINGLE_REPLICA.size
        count += 1
    wire.position = at
    return count


def _read_replicas(wire: WireReader) -> list[tuple[int, ...]]:
    """Read the replica entries of one topic."""
    form = _REPLICA_FLEXIBLE if wire.is_flexible else _REPLICA
    count = wire.array_length(item_bytes=form.size)
    start = wire.position
    rows = list(form.iter_unpack(wire.take(count * form.size)))
    if wire.is_flexible and any(row[4] for row in rows):
        wire.position = start
        rows = [_read_tagged_replica(wire) for _ in range(count)]
    return rows


def _read_tagged_replica(wire: WireReader) -> tuple[int, ...]:
    """Read one replica entry and skip its tagged fields."""
    row = _REPLICA.unpack(wire.take(_REPLICA.size))
    wire.position = skip_tagged_fields(wire.data, wire.position)
    return row
