"""Serves pre-rendered metrics over HTTP on background threads: `/metrics` for all clusters, `/metrics/NAME` for one."""

import logging
import socket
import socketserver
import sys
import threading
import time
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler
from typing import Any, Final
from urllib.parse import quote, unquote

from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.watch.metrics.gzip_pieces import CompressedPiece, compress_piece, join_as_gzip
from ktui.adapters.watch.metrics.text import CONTENT_TYPE, CompressedPage, response_pieces

log = logging.getLogger(__name__)

PATH: Final = "/metrics"
CLIENT_TIMEOUT_S: Final = 20.0
"""The time that a client may take to send its request, and to read each piece of the response."""
MAX_CONNECTIONS: Final = 64
_STALLED_S: Final = 1.0
"""At the connection limit, a client that has made no progress for this long gives way to a new one."""
_BACKLOG: Final = 1024
_WRITE_BYTES: Final = 64 << 10
_POLL_S: Final = 1.0
"""How often the idle server checks for `shutdown`. Requests wake it at once."""

type PageProviders = Mapping[str, Callable[[], CompressedPage]]
"""A thread-safe function that returns the latest page, for each cluster name."""


class MetricsServer(socketserver.ThreadingTCPServer):
    """An HTTP server for Prometheus scrapes, which listens as soon as it is created.

    An empty host means every IPv4 and IPv6 address. Raises ConfigError if the address cannot be bound.
    """

    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = _BACKLOG

    def __init__(self, address: Address, pages: PageProviders) -> None:
        self._is_dual_stack = not address.host and socket.has_dualstack_ipv6()
        host = address.host or ("::" if self._is_dual_stack else "0.0.0.0")
        self.address = Address(host, address.port)
        self.address_family = socket.AF_INET6 if ":" in host else socket.AF_INET
        self.pages = pages
        self._progress_at: dict[socket.socket, float] = {}
        """When each open connection was accepted, or last took a part of its response."""
        self._slot_freed = threading.Condition()
        try:
            super().__init__((host, address.port), _MetricsHandler)
        except (OSError, TypeError) as error:
            reason = (getattr(error, "strerror", None) or str(error)).lower()
            raise ConfigError(
                f"cannot listen on {address}: {reason}; choose another address with --listen"
            ) from None

    def server_bind(self) -> None:
        if self._is_dual_stack:
            self.socket.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 0)
        super().server_bind()

    def start(self) -> None:
        """Start serving requests on a daemon thread."""
        threading.Thread(target=self.serve_forever, args=(_POLL_S,), name="ktui-http", daemon=True).start()

    def verify_request(self, request: Any, client_address: Any) -> bool:
        """Wait for a free connection slot. Stalled clients are disconnected, so that they cannot lock out others."""
        with self._slot_freed:
            while len(self._progress_at) >= MAX_CONNECTIONS:
                slowest = min(self._progress_at, key=self._progress_at.__getitem__)
                if (wait_s := self._progress_at[slowest] + _STALLED_S - time.monotonic()) > 0:
                    self._slot_freed.wait(wait_s)
                    continue
                log.info("closing a stalled metrics connection, because %d are open", MAX_CONNECTIONS)
                del self._progress_at[slowest]
                with suppress(OSError):
                    slowest.shutdown(socket.SHUT_RDWR)  # This ends its thread.
            self._progress_at[request] = time.monotonic()
        return True

    def note_progress(self, request: socket.socket) -> None:
        """Record that a client is still reading its response."""
        with self._slot_freed:
            if request in self._progress_at:
                self._progress_at[request] = time.monotonic()

    def shutdown_request(self, request: Any) -> None:
        """Release a connection's slot, and close it."""
        with self._slot_freed:
            self._progress_at.pop(request, None)
            self._slot_freed.notify()
        super().shutdown_request(request)

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Log an error from a request, unless it is a socket error."""
        if not isinstance(sys.exception(), OSError):
            log.exception("a metrics request failed")


class _MetricsHandler(BaseHTTPRequestHandler):
    """A handler that sends one response per connection, with a Content-Length so that truncation is detectable."""

    server: MetricsServer
    protocol_version = "HTTP/1.1"
    timeout = CLIENT_TIMEOUT_S
    disable_nagle_algorithm = True

    def do_GET(self) -> None:
        """Serve the metrics of all clusters or one cluster. For any other path, list the available paths."""
        path = self.path.partition("?")[0].rstrip("/")
        pages = self.server.pages
        name = unquote(path.removeprefix(f"{PATH}/"))
        if path == PATH:
            self._send(HTTPStatus.OK, response_pieces([page() for page in pages.values()]))
        elif path.startswith(f"{PATH}/") and name in pages:
            self._send(HTTPStatus.OK, response_pieces([pages[name]()]))
        else:
            paths = [PATH, *(f"{PATH}/{quote(name, safe=':', errors='replace')}" for name in pages)]
            listing = "ktui watch serves:\n" + "".join(f"{served_path}\n" for served_path in paths)
            self._send(HTTPStatus.NOT_FOUND if path else HTTPStatus.OK, [compress_piece(listing.encode())])

    do_HEAD = do_GET

    def _send(self, status: HTTPStatus, content: Iterable[CompressedPiece]) -> None:
        """Send the pieces as a response, gzip-encoded if the client accepts that."""
        pieces = list(content)
        self.send_response(status)
        self.send_header("Content-Type", CONTENT_TYPE)
        self.send_header("Connection", "close")
        parts: Iterable[bytes] = map(CompressedPiece.text, pieces)
        size = sum(piece.size for piece in pieces)
        if "gzip" in self.headers.get("Accept-Encoding", "").replace(",", " ").split():
            self.send_header("Content-Encoding", "gzip")
            body = join_as_gzip(pieces)
            parts = [body]
            size = len(body)
        self.send_header("Content-Length", str(size))
        self.end_headers()
        for part in () if self.command == "HEAD" else parts:
            for start in range(0, len(part), _WRITE_BYTES):
                self.server.note_progress(self.request)
                self.wfile.write(part[start : start + _WRITE_BYTES])

    def version_string(self) -> str:
        return "ktui"

    def log_message(self, format: str, *args: Any) -> None:
        """Suppress the access log, because Prometheus scrapes every few seconds."""
