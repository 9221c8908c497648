"""Parses the URLs of HTTP servers, including any credentials in them."""

import base64
import re
import urllib.parse
from collections.abc import Iterable
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.secret import Secret
from ktui.frozen import frozen

_URL_SEPARATOR: Final = re.compile(r"[\s,]*,[\s,]*(?=https?://)")
"""A comma that is followed by another URL. Other commas may be part of a password."""
_REFUSAL: Final = re.compile(r":ktui-refusal-((?:[0-9a-f]{2})+)@")


@frozen
class WebAddress:
    """The base URL of an HTTP server and its optional credentials. `url` has no credentials and no trailing slash."""

    url: str
    login: Secret | None = None
    """The Base64-encoded credentials for Basic authentication."""
    refusal: str | None = None
    """The reason why no request may be sent, or None."""


def refusing_password(reason: str) -> str:
    """Return a stand-in for a password that must not be used. Whoever uses the URL then fails with `reason`.

    URLs are passed on as text and filled in as templates, so the refusal has to be part of the URL.
    """
    return f"ktui-refusal-{reason.encode(errors='replace').hex()}"


def refusal_in(url: str) -> str | None:
    """Return the reason in a URL's `refusing_password`, or None if it has none."""
    match = _REFUSAL.search(url)
    return None if match is None else bytes.fromhex(match[1]).decode(errors="replace")


def parse_web_addresses(texts: Iterable[str], what: str) -> tuple[WebAddress, ...]:
    """Parse URLs from texts that may each hold a comma-separated list, dropping duplicates."""
    parts = (part for text in texts for part in _URL_SEPARATOR.split(text.strip(" ,")))
    return tuple({(address := parse_web_address(part, what)).url: address for part in parts}.values())


def parse_web_address(text: str, what: str) -> WebAddress:
    """Parse an http or https URL, separating its credentials. Raises ConfigError with the message `what` if it
    is invalid.
    """
    try:
        parts = urllib.parse.urlsplit(text.strip())
        host = parts.hostname if parts.scheme in ("http", "https") and parts.port != 0 else None
    except ValueError:
        host = None
    if host is None:
        raise ConfigError(f"{what}. Percent-encode a password, such as / as %2F" if "@" in text else what)
    credentials = None
    refusal = refusal_in(text)
    if parts.username is not None and refusal is None:
        pair = f"{urllib.parse.unquote(parts.username)}:{urllib.parse.unquote(parts.password or '')}"
        credentials = Secret(base64.b64encode(pair.encode()).decode())
    without_credentials = parts._replace(netloc=parts.netloc.rpartition("@")[2], query="", fragment="")
    return WebAddress(without_credentials.geturl().rstrip("/"), credentials, refusal)
