"""Decodes the records of MirrorMaker's internal topics. Each decoder returns None for a record of another format.

Source: OffsetSync.java, Checkpoint.java, Heartbeat.java and MirrorUtils.java of Kafka 4.3.
"""

from __future__ import annotations

import json
from typing import NamedTuple

from ktui.adapters.client.protocol.primitive_types import WireReader, decoding
from ktui.adapters.common.errors import ProtocolError


class OffsetSync(NamedTuple):
    """The offsets of one copied record on the source and on the target. `topic` is the source's name."""

    topic: str
    partition: int
    upstream: int
    downstream: int


class Checkpoint(NamedTuple):
    """A group's committed offset on the source, and its translation. `topic` is the name of the copy."""

    group: str
    topic: str
    partition: int
    upstream: int
    downstream: int
    metadata: str = ""


class Heartbeat(NamedTuple):
    """A heartbeat. Its aliases name the flow that wrote it, which need not be the flow that copied it.

    In dedicated mode, the key in `a.heartbeats` on cluster `b` is (`b`, `a`): the reverse flow wrote the record to `a`.
    """

    source: str
    target: str
    timestamp_ms: int


class Position(NamedTuple):
    """The source offset of the last record that was copied. `topic` is the source's name."""

    cluster: str
    topic: str
    partition: int
    offset: int


def decode_sync(key: bytes, value: bytes) -> OffsetSync | None:
    """Decode a record of `mm2-offset-syncs.ALIAS.internal`."""
    keys, values = WireReader(key, is_flexible=False), WireReader(value, is_flexible=False)
    try:
        with decoding("OffsetSync"):
            sync = OffsetSync(keys.string(), keys.int32(), values.int64(), values.int64())
            keys.end()
            values.end()
    except ProtocolError:
        return None
    return sync


def decode_checkpoint(key: bytes, value: bytes) -> Checkpoint | None:
    """Decode a record of `ALIAS.checkpoints.internal`."""
    keys, values = WireReader(key, is_flexible=False), WireReader(value, is_flexible=False)
    try:
        with decoding("Checkpoint"):
            version = values.int16()
            checkpoint = Checkpoint(
                keys.string(), keys.string(), keys.int32(), values.int64(), values.int64(), values.string()
            )
            keys.end()
    except ProtocolError:
        return None
    return checkpoint if version == 0 else None


def decode_heartbeat(key: bytes, value: bytes) -> Heartbeat | None:
    """Decode a record of `heartbeats` or `ALIAS.heartbeats`."""
    keys, values = WireReader(key, is_flexible=False), WireReader(value, is_flexible=False)
    try:
        with decoding("Heartbeat"):
            version = values.int16()
            heartbeat = Heartbeat(keys.string(), keys.string(), values.int64())
            keys.end()
            values.end()
    except ProtocolError:
        return None
    return heartbeat if version == 0 else None


def decode_position(key: bytes, value: bytes) -> Position | None:
    """Decode a record of `mm2-offsets.ALIAS.internal`. Only the source connector's entries have a `cluster`."""
    try:
        source = json.loads(key)[1]
        position = Position(
            source["cluster"], source["topic"], source["partition"], json.loads(value)["offset"]
        )
    except (ValueError, LookupError, TypeError, RecursionError):
        return None
    return position if tuple(map(type, position)) == (str, str, int, int) else None
