"""Readiness probes that use the cheapest request for each type of node. They use only the standard library."""

import http.client
import socket
import struct
from typing import Final

from ktui.adapters.sandbox.spec import HOST

_TIMEOUT_S: Final = 1.0
_EMPTY_METADATA_REQUEST: Final = struct.pack(">hhih4si", 3, 1, 1, 4, b"ktui", 0)
"""A Metadata request (key 3, version 1) with a v1 header and an empty topic array, which requests no topics."""


def brokers_known_to(port: int) -> frozenset[int]:
    """Return the broker IDs that the broker on `port` reports.

    The set is empty if the broker does not respond or knows no controller yet.
    """
    try:
        response = send_frame(port, struct.pack(">i", len(_EMPTY_METADATA_REQUEST)) + _EMPTY_METADATA_REQUEST)
        return _parse_broker_ids(response)
    except OSError, struct.error, EOFError:
        return frozenset()


def is_listening(port: int) -> bool:
    """Return whether a local port accepts TCP connections."""
    try:
        with socket.create_connection((HOST, port), _TIMEOUT_S):
            return True
    except OSError:
        return False


def is_zookeeper_ready(port: int) -> bool:
    """Return whether the ZooKeeper server on `port` responds and is part of a quorum."""
    try:
        with socket.create_connection((HOST, port), _TIMEOUT_S) as connection:
            connection.sendall(b"srvr")
            response = b"".join(iter(lambda: connection.recv(4096), b""))
    except OSError:
        return False
    return b"Mode: " in response


def is_worker_ready(port: int) -> bool:
    """Return whether the Connect worker on `port` responds, which it does once it has joined its group."""
    connection = http.client.HTTPConnection(HOST, port, timeout=_TIMEOUT_S)
    try:
        connection.request("GET", "/connectors")
        return connection.getresponse().status == http.client.OK
    except OSError, http.client.HTTPException:
        return False
    finally:
        connection.close()


def send_frame(port: int, request: bytes) -> bytes:
    """Send a Kafka request frame to a PLAINTEXT port, and return the response without its length prefix.

    Raises OSError or EOFError if the connection fails.
    """
    with socket.create_connection((HOST, port), _TIMEOUT_S) as connection:
        connection.sendall(request)
        (size,) = struct.unpack(">i", _recv_exactly(connection, 4))
        return _recv_exactly(connection, size)


def _recv_exactly(connection: socket.socket, size: int) -> bytes:
    """Receive exactly `size` bytes. Raises EOFError if the connection closes first."""
    received = b""
    while len(received) < size:
        part = connection.recv(size - len(received))
        if not part:
            raise EOFError
        received += part
    return received


def _parse_broker_ids(response: bytes) -> frozenset[int]:
    """Return the broker IDs in a Metadata v1 response, or an empty set if it names no controller.

    The response holds the correlation ID, the brokers (ID, host, port and rack), the controller ID and the
    topics.
    """
    brokers = []
    position = 8
    (count,) = struct.unpack_from(">i", response, 4)
    for _ in range(count):
        (broker,) = struct.unpack_from(">i", response, position)
        brokers.append(broker)
        position = _skip_string(response, position + 4) + 4
        position = _skip_string(response, position)
    (controller,) = struct.unpack_from(">i", response, position)
    return frozenset(brokers) if controller >= 0 else frozenset()


def _skip_string(response: bytes, position: int) -> int:
    """Return the position after the nullable Kafka string at `position`. A length of -1 means null."""
    (length,) = struct.unpack_from(">h", response, position)
    return position + 2 + max(0, int(length))
