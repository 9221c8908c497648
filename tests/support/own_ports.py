"""Pytest plugin that keeps each test to the ports that it owns."""

import errno
import socket
from collections.abc import Iterator
from typing import Final

import platformdirs
import pytest

from ktui.adapters.sandbox.nodes import ports
from tests.support import patience

FIRST_FREE_PORT: Final = 10_000
"""The system assigns no lower port, so a lower one may belong to a real service, such as the developer's Kafka."""


def is_own(host: str, port: int) -> bool:
    return (host in ("::1", "localhost") or host.startswith("127.0.0.")) and port >= FIRST_FREE_PORT


@pytest.fixture(autouse=True)
def refused_addresses(monkeypatch: pytest.MonkeyPatch) -> Iterator[list[tuple[str, int]]]:
    """Refuse a connection to any other address, and fail the test. Child processes are not covered."""
    refused: list[tuple[str, int]] = []
    connect = socket.socket.connect

    def connect_if_own(self: socket.socket, address) -> None:
        if isinstance(address, tuple) and not is_own(*address[:2]):
            refused.append(address[:2])
            raise ConnectionRefusedError(errno.ECONNREFUSED, "Connection refused")
        connect(self, address)

    if not patience.uses_servers:
        monkeypatch.setattr(socket.socket, "connect", connect_if_own)
    yield refused
    if refused:
        pytest.fail(f"the test does not own {sorted(set(refused))}. Use closed_port() or a stub server")


@pytest.fixture(autouse=True, scope="session")
def no_resolver() -> Iterator[None]:
    """Fail lookups of `.invalid` names at once. A real resolver may be unreachable, or have an answer for any name."""
    look_up = socket.getaddrinfo

    def getaddrinfo(host, *arguments, **options):
        if isinstance(host, str) and host.endswith(".invalid"):
            raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")
        return look_up(host, *arguments, **options)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(socket, "getaddrinfo", getaddrinfo)
        yield


@pytest.fixture(autouse=True, scope="session")
def shared_port_registry() -> Iterator[None]:
    """Reserve the ports of real servers in one file for all test processes, although each has its own state directory.

    Otherwise, another worker or shard could take the port of a broker that a test has killed and will restart.
    """
    shared = platformdirs.user_cache_path("ktui") / "tests"
    own = ports.default_state_directory
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(ports, "default_state_directory", lambda: shared if patience.uses_servers else own())
        yield
