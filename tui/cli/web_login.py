"""The login of `ktui serve`: a token that visitors exchange for a cookie. Requires the `serve` extra."""

from __future__ import annotations

import hashlib
import hmac
import re
import secrets
from pathlib import Path
from string import Template
from typing import Final
from urllib.parse import unquote_plus

from aiohttp import web

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.secret import Secret
from ktui.adapters.common.text_files import read_text
from ktui.tui.cli.public_url import PublicUrl
from ktui.tui.profiles.secret_sources import is_open_to_others

_PARAMETER: Final = "token"
_TOKEN: Final = re.compile(r"[\w.~+/=-]{16,1024}", re.ASCII)
_MAX_FILE_BYTES: Final = 4096
_FORM: Final = Path(__file__).with_name("web") / "login.html"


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
    """The check that a request has the token or its cookie. Without `token`, a random one is used."""

    def __init__(self, token: Secret | None, *, port: int, proxy: PublicUrl | None) -> None:
        self._token = token or Secret(secrets.token_hex(24))
        self.printed_query = "" if token else f"?{_PARAMETER}={self._token.reveal()}"
        """The query of the URL to print, which is empty if the operator already has the token."""
        self._port = port
        self._proxy = proxy
        self._prefix = "" if proxy is None else proxy.prefix
        # Browsers send a cookie to every port of a host, so it must not be the token itself.
        self._cookie = Secret(hmac.new(self._token.reveal().encode(), b"cookie", "sha256").hexdigest())

    async def intercept(self, request: web.Request, path: str, *, is_https: bool) -> web.Response | None:
        """Return the response to a login or to a visitor who needs one, or None if the request may proceed.

        `path` is the requested path without the proxy's prefix.
        """
        offered = await _offered_token(request)
        is_logged_in = self._is_logged_in(request)
        if offered is None:
            return None if is_logged_in else _form("")
        is_right = _matches(offered.strip(), self._token)
        if not (is_right or is_logged_in):
            return _form("That token is wrong. The token may have changed when the server restarted.")
        response = web.Response(status=303, headers={"Location": self._address_without_token(request, path)})
        if is_right:
            # With Strict, a link in a chat or an alert would lead to the form every time.
            response.set_cookie(
                self._cookie_name(request),
                self._cookie.reveal(),
                path=self._prefix or "/",
                httponly=True,
                samesite="Lax",
                secure=is_https,
            )
        return response

    def _is_logged_in(self, request: web.Request) -> bool:
        scheme, _, credentials = request.headers.get("Authorization", "").partition(" ")
        if scheme.lower() == "bearer" and _matches(credentials.strip(), self._token):
            return True
        # aiohttp's parser can drop every cookie after a malformed one from another application on the host.
        cookies = (cookie.strip().partition("=") for cookie in request.headers.get("Cookie", "").split(";"))
        name = self._cookie_name(request)
        return any(key == name and _matches(value, self._cookie) for key, _, value in cookies)

    def _cookie_name(self, request: web.Request) -> str:
        """Return a name that differs between the servers on a host, even if SSH forwards them from equal ports.

        It stays the same after a restart, so that old cookies do not pile up.
        """
        server = repr((request.host, self._port, self._proxy))
        return f"ktui-{hashlib.sha256(server.encode()).hexdigest()[:12]}"

    def _address_without_token(self, request: web.Request, path: str) -> str:
        pairs = request.rel_url.raw_query_string.split("&")
        query = "&".join(pair for pair in pairs if unquote_plus(pair.partition("=")[0]) != _PARAMETER)
        relative = path.lstrip("/\\")  # Browsers read what follows two slashes as a host.
        return f"{self._prefix}/{relative}{'?' if query else ''}{query}"


async def _offered_token(request: web.Request) -> str | None:
    """Return the token in the submitted form or in the URL, or None if there is none."""
    if request.method == "POST" and request.content_type == "application/x-www-form-urlencoded":
        try:
            text = str((await request.post()).get(_PARAMETER, ""))
        except (ValueError, LookupError):
            return ""
        return text.rpartition(f"?{_PARAMETER}=")[2]  # A terminal copies the printed URL as a whole.
    return request.query.get(_PARAMETER)


def _matches(text: str, secret: Secret) -> bool:
    return text.isascii() and hmac.compare_digest(text, secret.reveal())


def _form(problem: str) -> web.Response:
    """Return the login form. It posts to its own address, so a deep link opens after the login."""
    return web.Response(
        status=401,
        text=Template(_FORM.read_text(encoding="utf-8")).substitute(problem=problem),
        content_type="text/html",
        headers={"WWW-Authenticate": "Bearer"},
    )
