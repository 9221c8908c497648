"""The `--public-url` of `ktui serve`: the address of the reverse proxy that visitors open."""

import re
from typing import Final, NamedTuple
from urllib.parse import urlsplit

from ktui.adapters.common.errors import ConfigError

_DEFAULT_PORTS: Final = {"http": 80, "https": 443}
_HOSTNAME: Final = re.compile(r"[\w.:-]+")
_PREFIX: Final = re.compile(r"(/[\w~@-][\w.~@-]*)*", re.ASCII)


class PublicUrl(NamedTuple):
    """A URL in the form in which browsers send its parts."""

    origin: str
    hostname: str
    prefix: str
    """The path without a trailing slash, which is empty at the root."""

    def __str__(self) -> str:
        return f"{self.origin}{self.prefix}/"


def parse_public_url(text: str) -> PublicUrl:
    """Parse the option's value. Raises ConfigError, which does not quote it, because it may have a password."""
    try:
        url = urlsplit(text.strip())
        port = url.port
        hostname = (url.hostname or "").encode("idna").decode()
    except ValueError:
        raise _error("has an invalid host or port") from None
    if url.scheme not in _DEFAULT_PORTS or not _HOSTNAME.fullmatch(hostname):
        raise _error("must start with https:// or http:// and a hostname")
    if "@" in url.netloc or url.query or url.fragment:
        raise _error("must not have credentials, a query or a fragment")
    if not _PREFIX.fullmatch(prefix := url.path.rstrip("/")):
        raise _error("can have only letters, digits and . _ ~ @ - in its path")
    host = f"[{hostname}]" if ":" in hostname else hostname
    suffix = "" if port in (None, _DEFAULT_PORTS[url.scheme]) else f":{port}"
    return PublicUrl(f"{url.scheme}://{host}{suffix}", hostname.rstrip("."), prefix)


def _error(problem: str) -> ConfigError:
    return ConfigError(f"--public-url {problem}. Example: https://tools.example.com/kafka/")
