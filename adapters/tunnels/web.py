"""HTTP with urllib, either directly or through a tunnel."""

from __future__ import annotations

import http.client
import io
import ssl
import time
import urllib.error
import urllib.request
import urllib.response
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from typing import Any, Final
from urllib.parse import urlsplit

from ktui.adapters.common.addresses import Address
from ktui.adapters.common.formats import format_limit
from ktui.adapters.tunnels.idle_sockets import IdleSocketPool
from ktui.adapters.tunnels.tunnel import Tunnel, TunnelError

_MAX_RESPONSE_BYTES: Final = 128 << 20
"""The maximum size of a buffered response. It is large because each failed Connect task has a stack trace of
several kB.
"""
_CHUNK_BYTES: Final = 1 << 16


def create_opener(
    via: Tunnel | None,
    *handlers: urllib.request.BaseHandler | type[urllib.request.BaseHandler],
    tls: ssl.SSLContext | None = None,
    free: IdleSocketPool | None = None,
) -> urllib.request.OpenerDirector:
    """Create a urllib opener that connects through `via`, or through the environment's proxies if `via` is None.

    `tls` defaults to trusting the system's CAs. If the pool `free` is given, connections are reused, and each
    response is read completely before it is returned.
    """
    proxies = () if via is None else (urllib.request.ProxyHandler({}),)
    return urllib.request.build_opener(
        *proxies, _HttpHandler(via, free), _HttpsHandler(via, free, tls), *handlers
    )


class NoRedirects(urllib.request.HTTPRedirectHandler):
    """A urllib handler that never follows redirects, so that only the configured URL is contacted."""

    def redirect_request(self, *arguments: object, **named: object) -> None:
        return None


class _TunnelConnection(http.client.HTTPConnection):
    """An HTTP connection that can use a tunnel, TLS and a pool of idle sockets."""

    def __init__(
        self,
        host: str,
        *,
        via: Tunnel | None,
        free: IdleSocketPool | None,
        tls: ssl.SSLContext | None = None,
        **named: Any,
    ) -> None:
        self.default_port = http.client.HTTP_PORT if tls is None else http.client.HTTPS_PORT
        super().__init__(host, **named)
        self._via = via
        self._idle_pool = free
        self._tls = tls
        self._server = self.host
        """The name of the origin server. It differs from `host` behind a proxy from the environment."""

    @property
    def _pool_key(self) -> str:
        """Return the key of this connection's socket in the idle pool."""
        return f"{self.host}:{self.port} {self._server}"

    def set_tunnel(
        self, host: str, port: int | None = None, headers: Mapping[str, str] | None = None
    ) -> None:
        super().set_tunnel(host, port, headers)
        self._server = urlsplit(f"//{host}").hostname or host

    def request(self, method: str, url: str, body: Any = None, headers: Any = None, **named: Any) -> None:
        """Send a request. If sockets are pooled, drop the `Connection: close` header that urllib adds."""
        sent = dict(headers or {})
        if self._idle_pool is not None:
            sent.pop("Connection", None)
        with self._explain_tunnel_errors():
            super().request(method, url, body, sent, **named)

    def connect(self) -> None:
        """Reuse an idle socket, or connect (through the tunnel, if there is one) and start TLS if required."""
        self.sock = None if self._idle_pool is None else self._idle_pool.take(self._pool_key)
        if self.sock is not None:
            self.sock.settimeout(self.timeout)
            return
        if self._via is None:
            super().connect()
        else:
            assert self.timeout is not None
            self.sock = self._via.open(Address(self.host, self.port), self.timeout)
            self.sock.settimeout(self.timeout)
        if self._tls is not None and self.sock is not None:
            self.sock = self._tls.wrap_socket(self.sock, server_hostname=self._server)

    def getresponse(self) -> Any:
        """Return the response. If sockets are pooled, it is read completely first."""
        with self._explain_tunnel_errors():
            response = super().getresponse()
            return response if self._idle_pool is None else self._buffer_response(response, self._idle_pool)

    def _buffer_response(self, response: http.client.HTTPResponse, free: IdleSocketPool) -> Any:
        """Read a whole response into memory, and return its socket to the pool.

        The timeout applies to the whole body, so a response that trickles in also fails.
        """
        deadline, chunks, size = time.monotonic() + (self.timeout or 0), list[bytes](), 0
        while chunk := response.read1(_CHUNK_BYTES):
            chunks.append(chunk)
            size += len(chunk)
            if size > _MAX_RESPONSE_BYTES:
                raise http.client.HTTPException(
                    f"the response is larger than {format_limit(_MAX_RESPONSE_BYTES)}"
                )
            if time.monotonic() > deadline:
                raise TimeoutError(f"no complete response within {self.timeout:g} s")
        if response.length:
            raise http.client.IncompleteRead(b"".join(chunks), response.length)
        response.close()
        if self.sock is not None:  # The server keeps the connection open.
            free.put(self._pool_key, self.sock)
            self.sock = None
        buffered = urllib.response.addinfourl(
            io.BytesIO(b"".join(chunks)), response.headers, "", response.status
        )
        buffered.reason = response.reason  # type: ignore[attr-defined]  # urllib looks for it
        return buffered

    @contextmanager
    def _explain_tunnel_errors(self) -> Iterator[None]:
        """Replace a bare connection error in the block with the tunnel's explanation, if it has one."""
        try:
            yield
        except OSError as error:
            if self._via is None:
                raise
            raise self._via.explain_error(Address(self.host, self.port), error) from None


class _UnsentTunnelError(urllib.error.URLError, TunnelError):
    """A tunnel failure before the request was sent, which callers recognize by `URLError`."""


@contextmanager
def _keep_tunnel_errors() -> Iterator[None]:
    """Keep a tunnel failure a `TunnelError`. Only timing decides whether it occurs while urllib would wrap it."""
    try:
        yield
    except urllib.error.URLError as error:
        if isinstance(error.reason, TunnelError):
            raise _UnsentTunnelError(error.reason) from None
        raise


class _HttpHandler(urllib.request.HTTPHandler):
    """A urllib handler for http URLs that supports tunnels and socket reuse."""

    def __init__(self, via: Tunnel | None, free: IdleSocketPool | None) -> None:
        super().__init__()
        self._connection_factory = partial(_TunnelConnection, via=via, free=free)

    def http_open(self, req: urllib.request.Request) -> http.client.HTTPResponse:
        with _keep_tunnel_errors():
            return self.do_open(self._connection_factory, req)


def _default_tls() -> ssl.SSLContext:
    """Return Python's default context without the strict mode of 3.13, which rejects private CAs that Java accepts."""
    context = ssl.create_default_context()
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context


class _HttpsHandler(urllib.request.HTTPSHandler):
    """A urllib handler for https URLs that supports tunnels and socket reuse."""

    def __init__(self, via: Tunnel | None, free: IdleSocketPool | None, tls: ssl.SSLContext | None) -> None:
        super().__init__()
        self._connection_factory = partial(_TunnelConnection, via=via, free=free)
        self._tls = tls

    def https_open(self, req: urllib.request.Request) -> http.client.HTTPResponse:
        self._tls = self._tls or _default_tls()
        with _keep_tunnel_errors():
            return self.do_open(partial(self._connection_factory, tls=self._tls), req)
