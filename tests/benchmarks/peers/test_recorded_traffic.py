"""Requests recorded by the proxy are replayed, and return the same bytes."""

import socket
import struct
from itertools import count

import pytest

from tests.support.network.non_kafka_servers import LocalServer
from tests.support.network.recorded_traffic import LARGE, RecordingProxy


def serve_sized_responses(connection: socket.socket, filling: bytes = b"\0") -> None:
    """Respond to each request with as many bytes as it specifies."""
    stream = connection.makefile("rb")
    while head := stream.read(4):
        (wanted,) = struct.unpack(">i", stream.read(int.from_bytes(head, "big")))
        connection.sendall(struct.pack(">i", wanted) + filling * wanted)


def request_bytes(connection: socket.socket, wanted: int) -> int:
    connection.sendall(struct.pack(">ii", 4, wanted))
    size = int.from_bytes(connection.recv(4, socket.MSG_WAITALL), "big")
    return len(connection.recv(size, socket.MSG_WAITALL))


def record_requests(proxy: RecordingProxy, server: LocalServer, sizes: list[int]) -> None:
    """Request responses of these sizes through the proxy."""
    host, port = proxy.address.split(":")
    with socket.create_connection((host, int(port)), 10) as connection:
        connection.sendall(b"\5\1\0")
        assert connection.recv(2, socket.MSG_WAITALL) == b"\5\0"
        to = int(server.address.rpartition(":")[2])
        connection.sendall(b"\5\1\0\3" + bytes([9]) + b"127.0.0.1" + struct.pack(">H", to))
        assert len(connection.recv(10, socket.MSG_WAITALL)) == 10
        assert [request_bytes(connection, size) for size in sizes] == sizes


def test_traffic_replay_measures_the_time_to_download_the_large_responses() -> None:
    with LocalServer(serve_sized_responses) as server, RecordingProxy() as proxy:
        record_requests(proxy, server, [7, 3 * LARGE, 20, LARGE])
        seconds, received = proxy.time_replay()
    assert seconds > 0
    assert received == 7 + 3 * LARGE + LARGE


def test_recorded_traffic_replay_fails_if_the_responses_differ_from_the_recorded_ones() -> None:
    fillings = count()

    def changing(connection: socket.socket) -> None:
        serve_sized_responses(connection, bytes([next(fillings)]))

    with LocalServer(changing) as server, RecordingProxy() as proxy:
        record_requests(proxy, server, [7, LARGE])
        with pytest.raises(ConnectionError, match="others came"):
            proxy.time_replay()
