"""A local HTTP server for tests."""

import ssl
from contextlib import suppress
from pathlib import Path
from typing import Any

from ktui.adapters.common.web_address import WebAddress, parse_web_address
from tests.support.network.http_server import HttpServer, QuietHandler

CERTIFICATES = Path(__file__).parents[3] / "support" / "certificates"


class KeepAliveHandler(QuietHandler):
    """A handler that keeps connections alive, as most servers do, and responds from `responses` by path."""

    protocol_version = "HTTP/1.1"
    responses: Any

    def do_GET(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"] or 0))
        self.server.requests.append(f"{self.command} {self.path}")
        self.server.headers.append(self.headers)
        body = self.server.responses.get(self.path)
        if self.path in self.server.scripts:
            self.close_connection = True
            with suppress(OSError):
                self.server.scripts[self.path](self.wfile)
            return
        if self.path in self.server.errors:
            status, headers, body = self.server.errors[self.path]
            self.send_response(status)
            for name, value in headers.items():
                self.send_header(name, value)
        elif self.server.retry_afters:
            self.send_response(429)
            self.send_header("Retry-After", self.server.retry_afters.pop(0))
        else:
            self.send_response(404 if body is None else 200)
        self.send_header("Content-Length", str(len(body or b"no")))
        self.end_headers()
        self.wfile.write(body or b"no")

    do_POST = do_PUT = do_DELETE = do_GET


class Server(HttpServer):
    def __init__(self, tls: ssl.SSLContext | None) -> None:
        self.responses: dict[str, bytes] = {"/a": b"[1]"}
        self.requests: list[str] = []
        self.headers: list[Any] = []
        self.errors: dict[str, tuple[int, dict[str, str], bytes]] = {}
        """The status, headers and body of the paths that do not succeed."""
        self.scripts: dict[str, Any] = {}
        """For some paths, a function that writes the whole response. The connection is closed afterwards."""
        self.retry_afters: list[str] = []
        """The `Retry-After` values of the next responses, which have the status 429."""
        super().__init__(KeepAliveHandler, tls)

    @property
    def address(self) -> WebAddress:
        return parse_web_address(f"http://127.0.0.1:{self.port}", "")


def server_tls() -> ssl.SSLContext:
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(CERTIFICATES / "server.pem")
    return tls


def serving(tls: ssl.SSLContext | None = None) -> Server:
    return Server(tls)
