"""Decodes the records of MirrorMaker's internal topics. Each decoder returns None for a record of another format.

Source: OffsetSync.java, Checkpoint.java, Heartbeat.java and MirrorUtils.java of Kafka 4.3.
"""

import json
import re
from typing import Final, NamedTuple

from ktui.adapters.client.protocol.primitive_types import WireReader, decoding
from ktui.adapters.common.errors import ProtocolError

_STATUS_KEY: Final = re.compile(r"status-task-(.+)-(\d{1,9})|status-connector-(.+)")
_CAUSE: Final = "\nCaused by: "
SOURCE_CONNECTOR: Final = "MirrorSourceConnector"
"""The name of the connector that copies records, in dedicated mode."""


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
    connector: str = SOURCE_CONNECTOR


class FailedTask(NamedTuple):
    """A task in the state FAILED, or without a `task`, the connector itself. `error` is the root cause."""

    connector: str
    task: int | None
    error: str

    def describe(self) -> str:
        name = self.connector if self.task is None else f"task {self.task} of {self.connector}"
        exception, colon, message = self.error.partition(":")
        return f"{name} failed: {exception.rpartition('.')[2]}{colon}{message}"


def decode_sync(key: bytes, value: bytes) -> OffsetSync | None:
    """Decode a record of `mm2-offset-syncs.ALIAS.internal`."""
    keys = WireReader(key, is_flexible=False)
    values = WireReader(value, is_flexible=False)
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
    keys = WireReader(key, is_flexible=False)
    values = WireReader(value, is_flexible=False)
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
    keys = WireReader(key, is_flexible=False)
    values = WireReader(value, is_flexible=False)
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
        connector, source = json.loads(key)
        position = Position(
            source["cluster"], source["topic"], source["partition"], json.loads(value)["offset"], connector
        )
    except ValueError, LookupError, TypeError, RecursionError:
        return None
    return position if tuple(map(type, position)) == (str, str, int, int, str) else None


def decode_failure(key: bytes, value: bytes) -> FailedTask | None:
    """Decode a record of `mm2-status.ALIAS.internal`, if its state is FAILED."""
    try:
        found = _STATUS_KEY.fullmatch(key.decode())
        if found is None or (status := json.loads(value))["state"] != "FAILED":
            return None
    except ValueError, LookupError, TypeError, RecursionError:
        return None
    error = str(status.get("trace") or "no stack trace").rpartition(_CAUSE)[2].partition("\n")[0].strip()
    return FailedTask(found[1] or found[3], int(found[2]) if found[2] else None, error)
