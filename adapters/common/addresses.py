"""host:port lists as users and properties files write them."""

from __future__ import annotations

import ipaddress
import re
from dataclasses import dataclass
from typing import Final

from ktui.adapters.common.errors import ConfigError

_BETWEEN: Final = re.compile(r"[\s,;\ufeff\u200b]+")
"""With the marks without a width that come along with texts from files and pages."""
_QUOTES: Final = frozenset("'\"`\N{LEFT DOUBLE QUOTATION MARK}\N{RIGHT DOUBLE QUOTATION MARK}")
_HOST: Final = re.compile(r"[\w.:%-]+")


@dataclass(frozen=True, slots=True, order=True)
class Address:
    """Where something listens; the host is a name, an IPv4 or an IPv6 address without brackets."""

    host: str
    port: int

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


def parse_addresses(text: str, what: str) -> tuple[Address, ...]:
    """`h:p,[v6]:p` to addresses; ConfigError names the part that is wrong and `what` it belongs to."""
    parts = separate(text)
    if not parts:
        raise ConfigError(f"{what}: no address given; expected HOST:PORT")
    return tuple(_parse_one(part, what) for part in parts)


def parse_place(text: str, what: str) -> tuple[str, int | None]:
    """HOST or HOST:PORT; None: no port is written. ConfigError."""
    has_port = ":" in text.rpartition("]")[2]
    address = _parse_one(text if has_port else f"{text}:1", what)
    return address.host, address.port if has_port else None


def is_loopback(host: str) -> bool:
    """Whether only this machine reaches it; a name other than localhost may be any address."""
    try:
        return ipaddress.ip_address(host.strip("[]")).is_loopback
    except ValueError:
        return host == "localhost"


def separate(text: str) -> list[str]:
    """The addresses in one text; people put commas, semicolons or blanks between them."""
    return [part for part in _BETWEEN.split(text) if part]


def _parse_one(part: str, what: str) -> Address:
    if _QUOTES.intersection(part):
        raise ConfigError(f"{what}: {part}: remove the quotes; expected HOST:PORT")
    bare = part.split("://", 1)[-1]
    host, colon, port = bare.rpartition(":")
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
