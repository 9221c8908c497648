"""Encodes the records of MirrorMaker's internal topics. Each function returns a key and a value."""

import json
import struct


def _string(text: str) -> bytes:
    return struct.pack(">h", len(text.encode())) + text.encode()


def sync_record(topic: str, partition: int, upstream: int, downstream: int) -> tuple[bytes, bytes]:
    return _string(topic) + struct.pack(">i", partition), struct.pack(">qq", upstream, downstream)


def checkpoint_record(
    group: str, topic: str, partition: int, upstream: int, downstream: int, metadata: str = ""
) -> tuple[bytes, bytes]:
    key = _string(group) + _string(topic) + struct.pack(">i", partition)
    return key, struct.pack(">hqq", 0, upstream, downstream) + _string(metadata)


def heartbeat_record(source: str, target: str, timestamp_ms: int) -> tuple[bytes, bytes]:
    return _string(source) + _string(target), struct.pack(">hq", 0, timestamp_ms)


def position_record(
    cluster: str, topic: str, partition: int, offset: int, connector: str = "MirrorSourceConnector"
) -> tuple[bytes, bytes]:
    key = [connector, {"cluster": cluster, "partition": partition, "topic": topic}]
    return json.dumps(key, separators=(",", ":")).encode(), b'{"offset":%d}' % offset
