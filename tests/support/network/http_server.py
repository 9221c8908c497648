"""The base of every HTTP stub.

The servers of `http.server` keep serving open connections after they stop, and notice a stop only by polling.
"""

import contextlib
import socket
import ssl
import traceback
from http.server import BaseHTTPRequestHandler

from tests.support.network.non_kafka_servers import LocalServer


class QuietHandler(BaseHTTPRequestHandler):
    """A handler that logs nothing."""

    def log_message(self, format: str, *arguments: object) -> None:
        """Print nothing."""


class HttpServer(LocalServer):
    """Serves HTTP, or HTTPS with `tls`. A handler finds this object in its `server` attribute."""

    def __init__(self, handler: type[BaseHTTPRequestHandler], tls: ssl.SSLContext | None = None) -> None:
        self._handler = handler
        super().__init__(self._handle, tls=tls)

    @property
    def url(self) -> str:
        return f"{'http' if self._tls is None else 'https'}://127.0.0.1:{self.port}"

    def _handle(self, connection: socket.socket) -> None:
        with connection, contextlib.suppress(OSError):
            try:
                self._handler(connection, connection.getpeername(), self)
            except TypeError, ValueError:  # A client that is killed leaves a truncated request.
                traceback.print_exc()
            # Closing with an unread request body would reset the connection instead of ending the response.
            connection.shutdown(socket.SHUT_WR)
