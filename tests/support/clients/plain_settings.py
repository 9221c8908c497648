"""A baseline for reading min.insync.replicas: one request for all topics, whose response is discarded."""

from __future__ import annotations

import socket
import struct
import time
from collections.abc import Sequence
from typing import Final

DESCRIBE_CONFIGS: Final = 32
VERSION: Final = 1
TOPIC: Final = 2
PART: Final = 1 << 20


def time_settings(
    address: str, topics: Sequence[str], timeout_s: float = 120.0, *, all_keys: bool = False
) -> float:
    """Return the seconds from connecting until the last byte of the response."""
    keys = struct.pack(">i", -1) if all_keys else struct.pack(">i", 1) + _text("min.insync.replicas")
    host, _, port = address.rpartition(":")
    named = b"".join(struct.pack(">b", TOPIC) + _text(topic) + keys for topic in topics)
    header = struct.pack(">hhi", DESCRIBE_CONFIGS, VERSION, 1) + _text("plain")
    request = header + struct.pack(">i", len(topics)) + named + b"\0"
    start = time.monotonic()
    with socket.create_connection((host, int(port)), timeout_s) as connection:
        connection.sendall(struct.pack(">i", len(request)) + request)
        left = int.from_bytes(connection.recv(4, socket.MSG_WAITALL), "big")
        while left:
            part = connection.recv(min(left, PART))
            if not part:
                raise ConnectionError("the broker closed the connection")
            left -= len(part)
    return time.monotonic() - start


def _text(text: str) -> bytes:
    data = text.encode()
    return struct.pack(">h", len(data)) + data
