"""HTTP through a tunnel."""

from __future__ import annotations

import socket
from urllib.error import URLError

import pytest

from ktui.adapters.tunnels.tunnel import Tunnel, TunnelError
from ktui.adapters.tunnels.web import create_opener


class DroppingTunnel(Tunnel):
    """A tunnel whose far end has given up before the first byte is sent."""

    def _open(self, address, timeout_s):
        near, far = socket.socketpair()
        far.close()
        return near

    def disconnect_reason(self, address):
        return f"bastion cannot reach {address}"


def test_http_request_raises_tunnel_error_if_the_tunnel_closes_before_the_request_is_sent() -> None:
    with pytest.raises(TunnelError, match=r"bastion cannot reach 127\.0\.0\.1:1") as raised:
        create_opener(DroppingTunnel("bastion")).open("http://127.0.0.1:1/", None, 5)
    assert isinstance(raised.value, URLError), "callers must still see that nothing was sent"
