"""The login of `ktui serve`: a token that the page exchanges for a key. Requires the `serve` extra.

There is no cookie, because browsers send cookies to every port of a host. The page keeps the key in the storage of
its origin, and offers it as a WebSocket subprotocol, which unlike a URL stays out of a proxy's access log.
"""

import hmac
import re
import secrets
from pathlib import Path
from typing import Final

from aiohttp import hdrs, web

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.secret import Secret
from ktui.adapters.common.text_files import read_text
from ktui.tui.profiles.secret_sources import is_open_to_others

TOKEN_PARAMETER: Final = "token"
_PROTOCOL: Final = "ktui"
_TOKEN: Final = re.compile(r"[\w.~+/=-]{16,1024}", re.ASCII)
_MAX_FILE_BYTES: Final = 4096


def read_token(path: Path) -> Secret:
    """Return the token in a `--token-file`. Raises ConfigError if others can read or easily guess it."""
    try:
        text = read_text(path, largest=_MAX_FILE_BYTES).strip()
        if is_open_to_others(path):
            raise ConfigError(f"{path} is accessible to other users. Restrict it with chmod 600")
    except (ConfigError, OSError) as error:
        raise ConfigError(f"--token-file: {error}") from None
    if not _TOKEN.fullmatch(text):
        raise ConfigError(
            f"--token-file: {path} must have one line of 16 to 1,024 letters, digits or . _ ~ + / = -. "
            "Generate a token with: openssl rand -hex 24"
        )
    return Secret(text)


class Login:
    """The check that a request has the token or its key. Without `token`, a random one is used."""

    def __init__(self, token: Secret | None) -> None:
        self._token = token or Secret(secrets.token_hex(24))
        self.printed_query = "" if token else f"?{TOKEN_PARAMETER}={self._token.reveal()}"
        """The query of the URL to print, which is empty if the operator already has the token."""
        # The key stays valid after a restart with the same token, and has only characters that a subprotocol allows.
        self._key = Secret(hmac.new(self._token.reveal().encode(), b"page key", "sha256").hexdigest())

    async def exchange(self, request: web.Request) -> web.Response:
        """Return the key to a page that posts the token or the key. Raises HTTPUnauthorized.

        A visitor whose proxy sends the token gets an empty response, because the key would outlast their password.
        """
        form = await _read_form(request)
        # A terminal copies the printed URL as a whole.
        token = form.get(TOKEN_PARAMETER, "").rpartition(f"?{TOKEN_PARAMETER}=")[2].strip()
        if _matches(token, self._token) or _matches(form.get("key", ""), self._key):
            return web.Response(text=self._key.reveal())
        self.require(request)
        return web.Response(text="")

    def require(self, request: web.Request) -> None:
        """Raise HTTPUnauthorized unless the request has the bearer token, or the key as a subprotocol."""
        scheme, _, credentials = request.headers.get(hdrs.AUTHORIZATION, "").partition(" ")
        if scheme.lower() == "bearer" and _matches(credentials.strip(), self._token):
            return
        if not any(_matches(protocol, self._key) for protocol in _offered_protocols(request)):
            raise web.HTTPUnauthorized(
                text="The token is missing or wrong. Send it as Authorization: Bearer TOKEN.\n",
                headers={hdrs.WWW_AUTHENTICATE: "Bearer"},
            )


async def select_protocol(request: web.Request, response: web.StreamResponse) -> None:
    """Select the subprotocol that the page offers beside its key. Browsers close the socket if none is selected."""
    if isinstance(response, web.WebSocketResponse) and _PROTOCOL in _offered_protocols(request):
        response.headers[hdrs.SEC_WEBSOCKET_PROTOCOL] = _PROTOCOL


def _offered_protocols(request: web.Request) -> list[str]:
    return [name.strip() for name in request.headers.get(hdrs.SEC_WEBSOCKET_PROTOCOL, "").split(",")]


async def _read_form(request: web.Request) -> dict[str, str]:
    """Return the fields of a URL-encoded form, or no fields if the body is anything else."""
    if request.content_type != "application/x-www-form-urlencoded":
        return {}
    try:
        return {name: str(value) for name, value in (await request.post()).items()}
    except ValueError, LookupError:
        return {}


def _matches(text: str, secret: Secret) -> bool:
    return text.isascii() and hmac.compare_digest(text, secret.reveal())
