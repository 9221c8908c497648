"""Parses lists of host:port addresses from options and properties files."""

import ipaddress
import re
from dataclasses import dataclass
from typing import Final

from ktui.adapters.common.errors import ConfigError

_SEPARATORS: Final = re.compile(r"[\s,;\ufeff\u200b]+")
"""The separators between addresses, including zero-width characters that come with text copied from files and
web pages.
"""
_QUOTES: Final = frozenset("'\"`\N{LEFT DOUBLE QUOTATION MARK}\N{RIGHT DOUBLE QUOTATION MARK}")
_HOST: Final = re.compile(r"[\w.:%-]+")


@dataclass(frozen=True, slots=True, order=True)
class Address:
    """A host and port. The host is a name, an IPv4 address, or an IPv6 address without brackets."""

    host: str
    port: int

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


def parse_addresses(text: str, what: str) -> tuple[Address, ...]:
    """Parse a list such as `host:9092,[::1]:9092`.

    Raises ConfigError that names the invalid address and the setting (`what`) that it belongs to.
    """
    if "@" in text:  # Splitting could turn part of a password into an address, which the error would quote.
        raise ConfigError(f"{what}: an address cannot contain '@' or a login; expected HOST:PORT")
    parts = split_addresses(text)
    if not parts:
        raise ConfigError(f"{what}: no address given; expected HOST:PORT")
    return tuple(_parse_address(part, what) for part in parts)


def parse_host_port(text: str, what: str) -> tuple[str, int | None]:
    """Parse HOST or HOST:PORT. The port is None if it is omitted. Raises ConfigError if the text is invalid."""
    has_port = ":" in text.rpartition("]")[2]
    address = _parse_address(text if has_port else f"{text}:1", what)
    return address.host, address.port if has_port else None


def is_loopback(host: str) -> bool:
    """Return whether a host is a loopback address or `localhost`. Other names are not resolved and do not count."""
    try:
        return ipaddress.ip_address(host.strip("[]")).is_loopback
    except ValueError:
        return host == "localhost"


def canonical_host(host: str) -> str:
    """Return one spelling for the names of a host that are equal without a DNS lookup."""
    name = host.lower().rstrip(".")
    return "localhost" if name in ("127.0.0.1", "::1") else name


def canonical_address(address: Address) -> Address:
    return Address(canonical_host(address.host), address.port)


def split_addresses(text: str) -> list[str]:
    """Split a list of addresses at commas, semicolons and whitespace."""
    return [part for part in _SEPARATORS.split(text) if part]


def _parse_address(part: str, what: str) -> Address:
    """Parse one HOST:PORT, ignoring any `scheme://` prefix. Raises ConfigError if it is invalid."""
    if _QUOTES.intersection(part):
        raise ConfigError(f"{what}: {part}: remove the quotes; expected HOST:PORT")
    host_and_port = part.split("://", 1)[-1]
    host, colon, port = host_and_port.rpartition(":")
    if not colon or not host:
        raise ConfigError(f"{what}: {part!r} has no port; expected HOST:PORT")
    if not port.isascii() or not port.isdigit() or not 0 < int(port) < 65536:
        raise ConfigError(f"{what}: {part!r}: the port must be a number from 1 to 65535")
    if host.startswith("[") and host.endswith("]"):
        host = host[1:-1]
    elif ":" in host:
        raise ConfigError(f"{what}: {part!r}: write an IPv6 address as [ADDRESS]:PORT")
    if not _HOST.fullmatch(host):
        raise ConfigError(f"{what}: {part!r}: {host!r} is not a valid host name; expected HOST:PORT")
    return Address(host, int(port))
