import asyncio
import socket
from unittest.mock import Mock

import pytest

from ktui.adapters.client.authentication.security import Security
from ktui.adapters.client.connections.dial import DialProgress, dial
from ktui.adapters.client.connections.socket_opener import SocketOpener
from ktui.adapters.client.tunnels.tunnel import Tunnel
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.addresses import Address


async def test_new_connection_has_tcp_keepalive_enabled() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        sock = await dial([(socket.AF_INET, server.getsockname())], DialProgress())
        with sock:
            assert sock.getsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE)


async def test_tunnel_socket_is_closed_if_it_opens_after_the_attempt_is_cancelled(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    loop = asyncio.get_running_loop()
    opening = loop.create_future()
    monkeypatch.setattr(daemon_thread, "start", lambda *_: opening)
    (attempt,) = await SocketOpener(Security(via=Mock(Tunnel))).attempts_for(Address("broker", 9092), 1)
    connecting = asyncio.ensure_future(attempt(DialProgress()))
    loop.call_soon(connecting.cancel)  # runs once the attempt is waiting for the tunnel
    with pytest.raises(asyncio.CancelledError):
        await connecting

    with socket.socket() as late:
        loop.call_soon(opening.set_result, late)
        await opening  # resumes after the callback that the attempt added
        assert late.fileno() == -1
