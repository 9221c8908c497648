"""Readiness checks, against conforming and non-conforming servers."""

import contextlib
import socket
import struct
from collections.abc import Iterator
from unittest.mock import patch

import pytest

from ktui.adapters.sandbox.nodes.readiness import brokers_known_to, is_listening, is_zookeeper_ready
from tests.support.network.non_kafka_servers import LocalServer
from tests.support.patience import PATIENCE_S


@contextlib.contextmanager
def server(response: bytes, *, reads: int = 64) -> Iterator[int]:
    """Respond to each connection with these bytes."""

    def respond(connection: socket.socket) -> None:
        with connection:
            connection.recv(reads)
            connection.sendall(response)

    with LocalServer(respond) as stub, patch("ktui.adapters.sandbox.nodes.readiness._TIMEOUT_S", PATIENCE_S):
        yield stub.port


def text(value: str | None) -> bytes:
    return struct.pack(">h", -1) if value is None else struct.pack(">h", len(value)) + value.encode()


def metadata(controller: int, *brokers: tuple[int, str | None]) -> bytes:
    body = struct.pack(">ii", 4, len(brokers))
    for broker, rack in brokers:
        body += struct.pack(">i", broker) + text("127.0.0.1") + struct.pack(">i", 20_000) + text(rack)
    body += struct.pack(">ii", controller, 0)
    return struct.pack(">i", len(body)) + body


def test_sandbox_readiness_probe_returns_the_broker_ids_from_a_metadata_response() -> None:
    with server(metadata(2, (1, "r1"), (2, None), (3, "r3"))) as port:
        assert brokers_known_to(port) == {1, 2, 3}


@pytest.mark.parametrize(
    "response", [metadata(-1, (1, None)), b"", b"HTTP/1.1 400 Bad Request\r\n", metadata(1, (1, "r"))[:20]]
)
def test_sandbox_broker_is_not_ready_if_its_metadata_is_malformed_or_names_no_controller(
    response: bytes,
) -> None:
    with server(response) as port:
        assert brokers_known_to(port) == frozenset()


@pytest.mark.parametrize(
    ("response", "serves"),
    [
        (b"Zookeeper version: 3.8.4\nMode: standalone\n", True),
        (b"This ZooKeeper instance is not currently serving requests\n", False),
        (b"", False),
    ],
)
def test_sandbox_zookeeper_is_ready_only_if_its_status_output_has_a_mode_line(
    response: bytes, serves: bool
) -> None:
    with server(response) as port:
        assert is_zookeeper_ready(port) is serves


def test_sandbox_node_with_a_closed_port_is_not_ready() -> None:
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        port = bound.getsockname()[1]
        assert not is_listening(port)
        assert brokers_known_to(port) == frozenset()
        assert not is_zookeeper_ready(port)
