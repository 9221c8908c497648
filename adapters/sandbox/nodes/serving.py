"""Readiness probes that use the cheapest request for each type of node. They use only the standard library."""

from __future__ import annotations

import http.client
import socket
import struct
from typing import Final

from ktui.adapters.sandbox.spec import HOST

_TIMEOUT_S: Final = 1.0
_METADATA_V1_OF_NO_TOPIC: Final = struct.pack(">hhih4si", 3, 1, 1, 4, b"ktui", 0)
"""A Metadata request (key 3, version 1) with a v1 header and an empty topic array, which requests no topics."""


def brokers_known_to(port: int) -> frozenset[int]:
    """Return the broker IDs that the broker on `port` reports.

    The set is empty if the broker does not respond or knows no controller yet.
    """
    try:
        answer = ask(port, struct.pack(">i", len(_METADATA_V1_OF_NO_TOPIC)) + _METADATA_V1_OF_NO_TOPIC)
        return _brokers_in(answer)
    except (OSError, struct.error, EOFError):
        return frozenset()


def accepts(port: int) -> bool:
    """Return whether a local port accepts TCP connections."""
    try:
        with socket.create_connection((HOST, port), _TIMEOUT_S):
            return True
    except OSError:
        return False


def zookeeper_serves(port: int) -> bool:
    """Return whether the ZooKeeper server on `port` responds and is part of a quorum."""
    try:
        with socket.create_connection((HOST, port), _TIMEOUT_S) as connection:
            connection.sendall(b"srvr")
            said = b"".join(iter(lambda: connection.recv(4096), b""))
    except OSError:
        return False
    return b"Mode: " in said


def worker_serves(port: int) -> bool:
    """Return whether the Connect worker on `port` responds, which it does once it has joined its group."""
    connection = http.client.HTTPConnection(HOST, port, timeout=_TIMEOUT_S)
    try:
        connection.request("GET", "/connectors")
        return connection.getresponse().status == http.client.OK
    except (OSError, http.client.HTTPException):
        return False
    finally:
        connection.close()


def ask(port: int, request: bytes) -> bytes:
    """Send a Kafka request frame to a PLAINTEXT port, and return the response without its length prefix.

    Raises OSError or EOFError if the connection fails.
    """
    with socket.create_connection((HOST, port), _TIMEOUT_S) as connection:
        connection.sendall(request)
        (size,) = struct.unpack(">i", _exactly(connection, 4))
        return _exactly(connection, size)


def _exactly(connection: socket.socket, size: int) -> bytes:
    """Receive exactly `size` bytes. Raises EOFError if the connection closes first."""
    received = b""
    while len(received) < size:
        part = connection.recv(size - len(received))
        if not part:
            raise EOFError
        received += part
    return received


def _brokers_in(answer: bytes) -> frozenset[int]:
    """Return the broker IDs in a Metadata v1 response, or an empty set if it names no controller.

    The response holds the correlation ID, the brokers (ID, host, port and rack), the controller ID and the
    topics.
    """
    brokers, at = [], 8
    (count,) = struct.unpack_from(">i", answer, 4)
    for _ in range(count):
        (broker,) = struct.unpack_from(">i", answer, at)
        brokers.append(broker)
        at = _after_string(answer, at + 4) + 4
        at = _after_string(answer, at)
    (controller,) = struct.unpack_from(">i", answer, at)
    return frozenset(brokers) if controller >= 0 else frozenset()


def _after_string(answer: bytes, at: int) -> int:
    """Return the position after the nullable Kafka string at `position`. A length of -1 means null."""
    (length,) = struct.unpack_from(">h", answer, at)
    return at + 2 + max(0, int(length))
