"""Addresses of servers that speak HTTP, with the login that people write into them."""

from __future__ import annotations

import base64
import re
import urllib.parse
from collections.abc import Iterable
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.secret import Secret
from ktui.frozen import frozen

_BETWEEN: Final = re.compile(r"[\s,]*,[\s,]*(?=https?://)")
"""A password may hold a comma."""


@frozen
class WebAddress:
    """`url` has no login in it and no slash at its end."""

    url: str
    login: Secret | None = None
    """As it is sent (Basic)."""


def parse_web_addresses(texts: Iterable[str], what: str) -> tuple[WebAddress, ...]:
    """Each text may name several, with commas between them; one that is named twice counts once."""
    parts = (part for text in texts for part in _BETWEEN.split(text.strip(" ,")))
    return tuple({(found := parse_web_address(part, what)).url: found for part in parts}.values())


def parse_web_address(text: str, what: str) -> WebAddress:
    """ConfigError for what is not an http or https address; `what` begins its sentence."""
    try:
        parts = urllib.parse.urlsplit(text.strip())
        host = parts.hostname if parts.scheme in ("http", "https") and parts.port != 0 else None
    except ValueError:
        host = None
    if host is None:
        raise ConfigError(what)
    login = None
    if parts.username is not None:
        pair = f"{urllib.parse.unquote(parts.username)}:{urllib.parse.unquote(parts.password or '')}"
        login = Secret(base64.b64encode(pair.encode()).decode())
    bare = parts._replace(netloc=parts.netloc.rpartition("@")[2], query="", fragment="")
    return WebAddress(bare.geturl().rstrip("/"), login)
