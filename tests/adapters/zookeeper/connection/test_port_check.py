"""The check of a port that its server does not notice."""

from __future__ import annotations

import socket
import sys
from contextlib import suppress

import pytest

from ktui.adapters.common.addresses import Address
from ktui.adapters.zookeeper.connection._port_check import check_port
from tests.support.network.non_kafka_servers import closed_port

CHECKS = 20


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux can delay the last ACK of a handshake")
def test_server_accepts_no_connection_from_a_check():
    accepted = 0
    with socket.create_server(("127.0.0.1", 0), backlog=CHECKS) as server:
        server.setblocking(False)
        for _ in range(CHECKS):
            check_port(Address(*server.getsockname()), None)
            with suppress(BlockingIOError):
                server.accept()[0].close()
                accepted += 1
    assert accepted <= 1  # The kernel sends the ACK after all if this process stalls.


def test_closed_port_refuses_the_check():
    host, _, port = closed_port().partition(":")
    with pytest.raises(ConnectionRefusedError):
        check_port(Address(host, int(port)), None)
