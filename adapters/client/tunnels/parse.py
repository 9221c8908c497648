"""Parses the value of `--via` into a tunnel."""

import urllib.parse
from typing import Final

from ktui.adapters.client.tunnels.command import CommandTunnel
from ktui.adapters.client.tunnels.proxies import HttpProxy, Proxy, ProxyLogin, SocksProxy
from ktui.adapters.client.tunnels.ssh import PREFIX, ssh_tunnel
from ktui.adapters.client.tunnels.tunnel import Tunnel
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.secret import Secret

_PROXIES: Final[dict[str, tuple[type[Proxy], int]]] = {
    "socks5": (SocksProxy, 1080),
    "socks5h": (SocksProxy, 1080),
    "http": (HttpProxy, 80),
}
"""The proxy class and default port for each scheme. `socks5h` is curl's name for SOCKS5 with remote name resolution.
"""
_MAX_CREDENTIAL_BYTES: Final = 255


def parse_via(text: str) -> Tunnel:
    """Parse a `--via` value into an SSH, proxy or command tunnel.

    Raises ConfigError if it is invalid. The message never contains a password.
    """
    text = text.strip()
    if text.startswith(PREFIX):
        return ssh_tunnel(text)
    scheme, separator, _ = text.partition("://")
    if separator and " " not in scheme:
        return _parse_proxy_url(scheme.lower(), text)
    return CommandTunnel(text)


def _parse_proxy_url(scheme: str, text: str) -> Tunnel:
    """Build a proxy tunnel from its URL. Raises ConfigError if the URL is invalid."""
    if scheme not in _PROXIES:
        raise ConfigError(f"--via: {scheme}:// is not supported; use socks5:// or http://")
    proxy_class, default_port = _PROXIES[scheme]
    try:
        parts = urllib.parse.urlsplit(text)
        host = parts.hostname
        port = parts.port or default_port
    except ValueError:
        host = None
    if not host or parts.path.strip("/") or parts.query or parts.fragment:
        raise ConfigError(f"--via: expected {scheme}://HOST:PORT or {scheme}://USER:PASSWORD@HOST:PORT")
    credentials = None
    if parts.username is not None:
        user, password = (urllib.parse.unquote(part or "") for part in (parts.username, parts.password))
        if max(len(user.encode()), len(password.encode())) > _MAX_CREDENTIAL_BYTES:
            raise ConfigError("--via: the username or password is too long")
        credentials = ProxyLogin(user, Secret(password))
    address = Address(host, port)
    return proxy_class(f"{scheme}://{'***@' if credentials else ''}{address}", address, credentials)
