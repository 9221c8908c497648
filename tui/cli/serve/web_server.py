"""The web server behind `ktui serve`. Requires the `serve` extra."""

import asyncio
import ipaddress
import logging
import os
import shlex
import sys
from contextvars import ContextVar
from copy import copy
from importlib.metadata import version
from pathlib import Path
from typing import Any, Final
from urllib.parse import urlencode, urlsplit

from aiohttp import WSCloseCode, WSMsgType, web
from aiohttp.http import HttpProcessingError
from aiohttp.typedefs import Handler
from textual_serve.app_service import AppService
from textual_serve.server import Server

from ktui.adapters.common.addresses import is_loopback
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.secret import Secret
from ktui.tui.actions import paths
from ktui.tui.actions.page_stack import Location
from ktui.tui.cli.screens import SCREENS
from ktui.tui.cli.serve.public_url import PublicUrl
from ktui.tui.cli.serve.web_login import TOKEN_PARAMETER, Login, select_protocol
from ktui.tui.tty.charset import ASCII_VARIABLE

_log = logging.getLogger(__name__)

_MAX_SIZE: Final = {"width": 1000, "height": 300}
"""The maximum terminal size in cells, larger than any real display. The console keeps a buffer of the requested size.
"""
_DEFAULT_SIZE: Final = {"width": 80, "height": 24}
_TERMINAL_ENV: Final = {"TERM": "xterm-256color", "COLORTERM": "truecolor", ASCII_VARIABLE: "0"}
"""The terminal capabilities of a browser, which do not depend on the terminal that started the server."""

_CONTENT_SECURITY_POLICY: Final = "default-src 'self' 'unsafe-inline' data:"
"""The policy that prevents the page from loading anything from another origin."""
_HEALTH_PATH: Final = "/healthz"
_LOGIN_PATH: Final = "/login"

_GUARDED_METHODS: Final = ("_make_app", "_process_messages", "handle_index", "handle_websocket")
"""The textual-serve methods that are overridden to check requests. If it renamed any, the checks would be bypassed."""
_is_admitted: Final = ContextVar("is_admitted", default=False)
"""True if the Host header and the login of the current request have been verified."""


class ConsoleServer(Server):
    """A web server that runs a console for each visitor who has logged in, and rejects other hosts and origins.

    The page and its static files need no login, so they must say nothing about the cluster.
    The page's links have no scheme or host, because the listen address may be a wildcard or behind a proxy.
    """

    def __init__(
        self,
        command: str,
        *,
        host: str,
        port: int = 8000,
        proxy: PublicUrl | None = None,
        token: Secret | None = None,
    ) -> None:
        self._login = Login(token)
        self._sockets: set[web.WebSocketResponse] = set()
        self._proxy = proxy
        self._prefix = "" if proxy is None else proxy.prefix
        super().__init__(
            command, host=host, port=port, title="ktui", templates_path=Path(__file__).with_name("web")
        )
        if proxy is not None:
            self.public_url = proxy.origin + proxy.prefix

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

    def initialize_logging(self) -> None:
        """Log no requests, because their URLs and headers have the token and the visitors' filters.

        This also replaces textual-serve's tracebacks, whose local variables can hold secrets.
        """
        logging.basicConfig(level="DEBUG" if self.debug else "INFO", format="%(message)s", stream=sys.stdout)
        logging.getLogger("aiohttp.access").disabled = True
        logging.getLogger(
            "aiohttp.websocket"
        ).disabled = True  # It quotes the subprotocols, which have the key.
        logging.getLogger("aiohttp.server").addFilter(_omit_malformed_request)

    async def on_startup(self, app: web.Application) -> None:
        """Print the URL. textual-serve would print the console's command, which can have a password."""
        # aiohttp listens only afterwards. A server that cannot do so must not print a URL.
        probe = await asyncio.get_running_loop().create_server(
            asyncio.Protocol, self.host, self.port, start_serving=False
        )
        probe.close()
        query = self._login.printed_query
        if self._proxy is None:
            where = f"{self._listen_url}/{query}"
        else:
            where = f"{self._proxy}{query} (listening on {self._listen_url})"
        self.console.out(f"Serving a read-only console at {where}", highlight=False)

    async def on_shutdown(self, app: web.Application) -> None:
        """End the visitors' consoles. aiohttp would wait for them."""
        await asyncio.gather(
            *(socket.close(code=WSCloseCode.GOING_AWAY, drain=False) for socket in self._sockets)
        )

    @property
    def _listen_url(self) -> str:
        return f"http://[{self.host}]:{self.port}" if ":" in self.host else f"http://{self.host}:{self.port}"

    async def _make_app(self) -> web.Application:
        """Create the aiohttp application, with the Host check, the login and the routes for deep links."""
        app = await super()._make_app()
        app.middlewares.append(self._admit)
        app.on_response_prepare.append(_keep_private)
        app.on_response_prepare.append(select_protocol)
        if self._prefix:  # Some proxies pass the prefix on, and others remove it.
            app.router.add_static(f"{self._prefix}/static", self.statics_path)
            app.router.add_get(f"{self._prefix}/ws", self.handle_websocket)
            app.router.add_get(self._prefix + "/ws/{place:.*}", self.handle_websocket)
        app.router.add_get("/ws/{place:.*}", self.handle_websocket)
        app.router.add_get("/{place:.+}", self.handle_index)
        return app

    def _path(self, request: web.Request) -> str:
        """Return the requested path without the proxy's prefix."""
        path = request.rel_url.raw_path
        return path.removeprefix(self._prefix) if f"{path}/".startswith(f"{self._prefix}/") else path

    def _accepts_host(self, header: str) -> bool:
        if self._proxy is None:
            return is_allowed_host(self.host, header)
        name = _hostname(header)
        # Health checks use the server's IP address, which no website can rebind.
        is_address = _ip_address(name) is not None and is_allowed_host(self.host, header)
        return is_address or name == self.host.lower() or is_allowed_host(self._proxy.hostname, header)

    def _accepts_origin(self, origin: str, host: str) -> bool:
        if self._proxy is not None and origin == self._proxy.origin:
            return True
        name = _hostname(host)
        is_proxied = self._proxy is not None and name == self._proxy.hostname and not is_loopback(name)
        return not is_proxied and origin.partition("://")[2] == host

    @web.middleware
    async def _admit(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        """Reject a request whose Host header does not name this server, or that lacks a login that it needs.

        The first prevents DNS rebinding: any website could point its name at this machine and read cluster data.
        """
        if not self._accepts_host(request.host):
            raise web.HTTPForbidden(
                text=f"ktui serve does not accept this hostname. Open {self._proxy or self._listen_url}, or restart "
                "the server with --public-url set to the URL that you opened. A proxy must pass on the Host header.\n"
            )
        path = self._path(request)
        if path == _HEALTH_PATH:
            return web.Response(text="ok\n")
        if path == _LOGIN_PATH and request.method == "POST":
            return await self._login.exchange(request)
        route = request.match_info.route
        if route.handler == self.handle_index or isinstance(route.resource, web.StaticResource):
            return await handler(request)
        self._login.require(request)
        token = _is_admitted.set(True)
        try:
            return await handler(request)
        finally:
            _is_admitted.reset(token)

    async def handle_index(self, request: web.Request) -> Any:
        """Serve the HTML page for a valid path, with a Content-Security-Policy header."""
        if "screen" in request.query:
            target = self._prefix + paths.location_path(_resolve_path(request.query["screen"]))
            if token := request.query.get(TOKEN_PARAMETER):  # The page has yet to log in with it.
                target += f"{'&' if '?' in target else '?'}{urlencode({TOKEN_PARAMETER: token})}"
            raise web.HTTPFound(target)
        if paths.parse_location(path := f"{self._path(request)}?{request.rel_url.raw_query_string}") is None:
            if TOKEN_PARAMETER in request.query:  # An error page would leave it in the address bar.
                rest = request.rel_url.without_query_params(TOKEN_PARAMETER).raw_query_string
                raise web.HTTPFound(f"?{rest or 'error'}")
            if error := paths.start_error(" ".join(request.query.getall("start", ["earliest"]))):
                raise web.HTTPBadRequest(text=f"The link's start parameter is invalid. {error}\n")
            _resolve_path(path)
        response = await super().handle_index(request)
        sockets = f"ws://{request.host} wss://{request.host}"
        if self._proxy is not None:
            sockets += f" ws{self._proxy.origin.removeprefix('http')}"
        response.headers["Content-Security-Policy"] = (
            f"{_CONTENT_SECURITY_POLICY}; connect-src 'self' {sockets}"
        )
        return response

    async def handle_websocket(self, request: web.Request) -> web.WebSocketResponse:
        """Start a console for a WebSocket connection, rejecting cross-origin requests.

        Browsers let any website open a WebSocket to this server, but only ktui's own page may see cluster data.
        """
        origin = request.headers.get("Origin")
        if not _is_admitted.get() or (origin is not None and not self._accepts_origin(origin, request.host)):
            _log.warning(
                "Refused a page from %r. If that is your proxy, set --public-url to its URL.", origin
            )
            raise web.HTTPForbidden
        size = {name: str(clamp_dimension(name, request.query.get(name))) for name in _DEFAULT_SIZE}
        # The path becomes part of a command line, which other users can see.
        query = request.rel_url.without_query_params(TOKEN_PARAMETER).raw_query_string
        path = f"{self._path(request).removeprefix('/ws')}?{query}"
        _log.info("A visitor from %s opened the %s screen", request.remote, _resolve_path(path).screen)
        visitor_server = copy(self)  # other visitors may arrive before this console has started
        visitor_server.command = f"export {paths.VARIABLE}={shlex.quote(path)}; exec {self.command}"
        return await Server.handle_websocket(
            visitor_server, request.clone(rel_url=request.rel_url.update_query(size))
        )

    async def _process_messages(self, websocket: web.WebSocketResponse, app_service: AppService) -> None:
        """Forward the visitor's messages to the console until the socket closes."""
        self._sockets.add(websocket)
        try:
            async for message in websocket:
                if message.type is WSMsgType.TEXT:
                    await _forward(message.json(), app_service)
        finally:
            self._sockets.discard(websocket)


async def _forward(message: object, console: AppService) -> None:
    """Pass one message from the page to its console, limiting the terminal size that it can request."""
    match message:
        case ["stdin", str(text)]:
            await console.send_bytes(text.encode(errors="replace"))
        case ["resize", {"width": width, "height": height}]:
            await console.set_terminal_size(
                clamp_dimension("width", width), clamp_dimension("height", height)
            )
        case ["address", str(path)]:
            await console.send_meta({"type": "address", "path": path})
        case ["focus"]:
            await console.focus()
        case ["blur"]:
            await console.blur()


async def _keep_private(request: web.Request, response: web.StreamResponse) -> None:
    """Tell browsers to send no Referer, and shared caches to keep no response."""
    response.headers["Referrer-Policy"] = "no-referrer"
    response.headers["Cache-Control"] = "private, no-cache"


def _omit_malformed_request(record: logging.LogRecord) -> bool:
    """Remove the parser's error from a log record, because it quotes the request."""
    if record.exc_info and isinstance(record.exc_info[1], HttpProcessingError):
        record.msg = f"{record.msg}: malformed HTTP"
        record.exc_info = None
    return True


def _resolve_path(path: str) -> Location:
    """Return the console location for a URL path. Raises HTTPNotFound if the path is unknown."""
    location = paths.parse_location(path)
    if location is None:
        known = ", ".join(f"/{name}" for name in SCREENS)
        raise web.HTTPNotFound(text=f"Page not found. Try /topics/NAME, /groups/NAME, or one of {known}.\n")
    return location


def clamp_dimension(name: str, requested: object) -> int:
    """Return the requested terminal width or height, clamped to the limits, or the default if it is not a number."""
    try:
        return min(max(int(str(requested)), 1), _MAX_SIZE[name])
    except ValueError:
        return _DEFAULT_SIZE[name]


def is_allowed_host(listens: str, host_header: str) -> bool:
    """Return whether the Host header refers to the server that listens on `listens`.

    A wildcard address (0.0.0.0, ::) accepts any hostname.
    """
    if (host := _hostname(host_header)) == "" and host_header:
        return False
    if (address := _ip_address(listens)) is not None and address.is_unspecified:
        return True
    return is_loopback(host) or host.endswith(".localhost") or host == listens.lower().rstrip(".")


def _hostname(header: str) -> str:
    """Return the name in a Host header, or an empty string if the header is invalid."""
    try:
        return (urlsplit(f"//{header}").hostname or "").rstrip(".")
    except ValueError:
        return ""


def _ip_address(host: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address | None:
    try:
        return ipaddress.ip_address(host)
    except ValueError:
        return None
