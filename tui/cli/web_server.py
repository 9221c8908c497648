"""The web server behind `ktui serve`. Requires the `serve` extra."""

from __future__ import annotations

import ipaddress
import os
import shlex
from contextvars import ContextVar
from copy import copy
from importlib.metadata import version
from pathlib import Path
from typing import Any, Final, cast
from urllib.parse import urlsplit

from aiohttp import web
from textual_serve.app_service import AppService
from textual_serve.server import Server

from ktui.adapters.common.addresses import is_loopback
from ktui.adapters.common.errors import ConfigError
from ktui.tui.actions import paths
from ktui.tui.actions.page_stack import Location
from ktui.tui.cli.screens import SCREENS
from ktui.tui.tty.charset import ASCII_VARIABLE

_MAX_SIZE: Final = {"width": 1000, "height": 300}
"""The maximum terminal size in cells, larger than any real display. The console keeps a buffer of the requested size.
"""
_DEFAULT_SIZE: Final = {"width": 80, "height": 24}
_TERMINAL_ENV: Final = {"TERM": "xterm-256color", "COLORTERM": "truecolor", ASCII_VARIABLE: "0"}
"""The terminal capabilities of a browser, which do not depend on the terminal that started the server."""

_CONTENT_SECURITY_POLICY: Final = "default-src 'self' 'unsafe-inline' data:"
"""The policy that prevents the page from loading anything from another origin."""


_GUARDED_METHODS: Final = ("_make_app", "_process_messages", "handle_index", "handle_websocket")
"""The textual-serve methods that are overridden to check requests. If it renamed any, the checks would be bypassed."""
_is_host_verified: Final = ContextVar("was_looked_at", default=False)
"""True if the Host header of the current request has been verified."""


class ConsoleServer(Server):
    """A web server that runs a console for each visitor and rejects requests for other hosts or origins.

    It links assets to the address that the browser requested, because the listen address may be a wildcard such
    as 0.0.0.0.
    """

    def __init__(self, command: str, *, host: str, port: int = 8000, title: str = "ktui") -> None:
        super().__init__(
            command, host=host, port=port, title=title, templates_path=Path(__file__).with_name("web")
        )

    def serve(self, debug: bool = False) -> None:
        """Serve until ctrl+c. Raises ConfigError if the installed textual-serve lacks a method that the request
        checks override.
        """
        if missing := [method for method in _GUARDED_METHODS if not hasattr(Server, method)]:
            raise ConfigError(
                f"textual-serve {version('textual-serve')} is not supported, because ktui needs its "
                f"{missing[0]} method to check incoming requests. Install textual-serve==1.1.3 beside ktui."
            )
        os.environ.update(_TERMINAL_ENV)
        os.environ.pop("NO_COLOR", None)
        super().serve(debug)

    async def _make_app(self) -> web.Application:
        """Create the aiohttp application, with the Host check and the routes for deep links."""
        app = await super()._make_app()
        app.middlewares.append(self._verify_host)
        app.router.add_get("/ws/{place:.*}", self.handle_websocket)
        app.router.add_get("/{place:.+}", self.handle_index)
        return app

    @web.middleware
    async def _verify_host(self, request: web.Request, handler: Any) -> web.StreamResponse:
        """Reject a request whose Host header does not name this server.

        This prevents DNS rebinding: any website could point its name at this machine and read cluster data.
        """
        if not is_allowed_host(self.host, request.host):
            host = self.host if ":" not in self.host else f"[{self.host}]"
            raise web.HTTPForbidden(
                text=f"ktui serve does not accept this hostname. Open http://{host}:{self.port}, or restart the "
                "server with --host set to this hostname.\n"
            )
        token = _is_host_verified.set(True)
        try:
            response: web.StreamResponse = await handler(request)
        finally:
            _is_host_verified.reset(token)
        return response

    async def handle_index(self, request: web.Request) -> Any:
        """Serve the HTML page for a valid path, with a Content-Security-Policy header."""
        if "screen" in request.query:
            raise web.HTTPFound(paths.location_path(_resolve_path(request.query["screen"])))
        _resolve_path(request.rel_url.raw_path)
        self.public_url = f"{request.scheme}://{request.host}"
        response = await super().handle_index(request)
        sockets = f"ws://{request.host} wss://{request.host}"
        response.headers["Content-Security-Policy"] = (
            f"{_CONTENT_SECURITY_POLICY}; connect-src 'self' {sockets}"
        )
        return response

    async def handle_websocket(self, request: web.Request) -> web.WebSocketResponse:
        """Start a console for a WebSocket connection, rejecting cross-origin requests.

        Browsers let any website open a WebSocket to this server, but only ktui's own page may see cluster data.
        """
        origin = request.headers.get("Origin")
        if not _is_host_verified.get() or (origin is not None and urlsplit(origin).netloc != request.host):
            raise web.HTTPForbidden
        size = {name: str(clamp_dimension(name, request.query.get(name))) for name in _DEFAULT_SIZE}
        path = request.rel_url.raw_path.removeprefix("/ws")
        _resolve_path(path)
        visitor_server = copy(self)  # other visitors may arrive before this console has started
        visitor_server.command = f"export {paths.VARIABLE}={shlex.quote(path)}; exec {self.command}"
        return await Server.handle_websocket(
            visitor_server, request.clone(rel_url=request.rel_url.update_query(size))
        )

    async def _process_messages(self, websocket: web.WebSocketResponse, app_service: AppService) -> None:
        """Forward the visitor's messages to the console, limiting the terminal size that they can request."""
        await super()._process_messages(websocket, cast(AppService, _SizeLimitedService(app_service)))


def _resolve_path(path: str) -> Location:
    """Return the console location for a URL path. Raises HTTPNotFound if the path is unknown."""
    location = paths.parse_location(path)
    if location is None:
        known = ", ".join(f"/{name}" for name in SCREENS)
        raise web.HTTPNotFound(text=f"Page not found. Try /topics/NAME, /groups/NAME, or one of {known}.\n")
    return location


class _SizeLimitedService:
    """A proxy for a visitor's console that clamps resize requests and forwards the other messages."""

    def __init__(self, console: AppService) -> None:
        self.send_bytes = console.send_bytes
        self.blur = console.blur
        self.focus = console.focus
        self._resize = console.set_terminal_size

    async def set_terminal_size(self, width: object, height: object) -> None:
        """Resize the console, clamping the width and height to the limits."""
        await self._resize(clamp_dimension("width", width), clamp_dimension("height", height))


def clamp_dimension(name: str, asked: object) -> int:
    """Return the requested terminal width or height, clamped to the limits, or the default if it is not a number."""
    try:
        return min(max(int(str(asked)), 1), _MAX_SIZE[name])
    except ValueError:
        return _DEFAULT_SIZE[name]


def is_allowed_host(listens: str, asked: str) -> bool:
    """Return whether the Host header `asked` refers to the server that listens on `listens`.

    A wildcard address (0.0.0.0, ::) accepts any hostname.
    """
    try:
        host = (urlsplit(f"//{asked}").hostname or "").rstrip(".")
    except ValueError:
        return False
    try:
        if ipaddress.ip_address(listens).is_unspecified:
            return True
    except ValueError:
        pass
    return is_loopback(host) or host.endswith(".localhost") or host == listens.lower().rstrip(".")
