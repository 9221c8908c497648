"""Tests cannot connect to addresses that they do not own."""

import socket

import pytest

from tests.support import own_ports


@pytest.mark.parametrize(
    ("host", "port", "expected"),
    [
        ("127.0.0.1", 40_000, True),
        ("::1", 40_000, True),
        ("127.0.0.1", 9092, False),
        ("2.4.1", 40_000, False),
    ],
)
def test_only_free_loopback_ports_count_as_owned(host, port, expected) -> None:
    assert own_ports.is_own(host, port) is expected


def test_connection_to_another_address_is_refused_and_recorded(refused_addresses, monkeypatch) -> None:
    monkeypatch.setattr(own_ports, "is_own", lambda host, port: False)
    with socket.create_server(("127.0.0.1", 0)) as server:
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection(server.getsockname())
        assert refused_addresses.pop() == server.getsockname()
