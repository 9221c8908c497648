from __future__ import annotations

import socket

from ktui.adapters.client.connections.dial import DialProgress, dial


async def test_new_connection_has_tcp_keepalive_enabled() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        sock = await dial([(socket.AF_INET, server.getsockname())], DialProgress())
        with sock:
            assert sock.getsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE)
