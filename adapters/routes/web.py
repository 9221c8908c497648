"""HTTP through a route or without one, with Python's own client."""

from __future__ import annotations

import http.client
import io
import ssl
import time
import urllib.request
import urllib.response
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from typing import Any, Final
from urllib.parse import urlsplit

from ktui.adapters.common.addresses import Address
from ktui.adapters.routes.free_sockets import FreeSockets
from ktui.adapters.routes.route import Route

_LARGEST: Final = 128 << 20
"""Of an answer that is read here: every failed task of Kafka Connect has a trace of several kB."""
_PIECE: Final = 1 << 16


def opener(
    via: Route | None,
    *handlers: urllib.request.BaseHandler | type[urllib.request.BaseHandler],
    tls: ssl.SSLContext | None = None,
    free: FreeSockets | None = None,
) -> urllib.request.OpenerDirector:
    """Without a route by the proxies of the environment. `tls`: default is Python's own.

    `free` keeps connections for the next question. An answer is read before it is handed on then.
    """
    proxies = () if via is None else (urllib.request.ProxyHandler({}),)
    return urllib.request.build_opener(*proxies, _Http(via, free), _Https(via, free, tls), *handlers)


class NoRedirects(urllib.request.HTTPRedirectHandler):
    """Another place than the one that was named is not asked."""

    def redirect_request(self, *arguments: object, **named: object) -> None:
        return None


class _Connection(http.client.HTTPConnection):
    def __init__(
        self,
        host: str,
        *,
        via: Route | None,
        free: FreeSockets | None,
        tls: ssl.SSLContext | None = None,
        **named: Any,
    ) -> None:
        self.default_port = http.client.HTTP_PORT if tls is None else http.client.HTTPS_PORT
        super().__init__(host, **named)
        self._via = via
        self._free = free
        self._tls = tls
        self._server = self.host
        """Behind a proxy of the environment it is not the `host`."""

    @property
    def _way(self) -> str:
        return f"{self.host}:{self.port} {self._server}"

    def set_tunnel(
        self, host: str, port: int | None = None, headers: Mapping[str, str] | None = None
    ) -> None:
        super().set_tunnel(host, port, headers)
        self._server = urlsplit(f"//{host}").hostname or host

    def request(self, method: str, url: str, body: Any = None, headers: Any = None, **named: Any) -> None:
        """urllib wants each connection to end with its answer."""
        sent = dict(headers or {})
        if self._free is not None:
            sent.pop("Connection", None)
        super().request(method, url, body, sent, **named)

    def connect(self) -> None:
        self.sock = None if self._free is None else self._free.take(self._way)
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
            with self._explained():
                self.sock = self._tls.wrap_socket(self.sock, server_hostname=self._server)

    def getresponse(self) -> Any:
        with self._explained():
            answer = super().getresponse()
            return answer if self._free is None else self._read(answer, self._free)

    def _read(self, answer: http.client.HTTPResponse, free: FreeSockets) -> Any:
        """One that comes byte by byte is given up as well."""
        until, pieces, size = time.monotonic() + (self.timeout or 0), list[bytes](), 0
        while piece := answer.read1(_PIECE):
            pieces.append(piece)
            size += len(piece)
            if size > _LARGEST:
                raise http.client.HTTPException(f"the response is larger than {_LARGEST >> 20} MiB")
            if time.monotonic() > until:
                raise TimeoutError(f"no complete response within {self.timeout:g} s")
        if answer.length:
            raise http.client.IncompleteRead(b"".join(pieces), answer.length)
        answer.close()
        if self.sock is not None:  # the server does not close it
            free.put(self._way, self.sock)
            self.sock = None
        whole = urllib.response.addinfourl(io.BytesIO(b"".join(pieces)), answer.headers, "", answer.status)
        whole.reason = answer.reason  # type: ignore[attr-defined]  # urllib looks for it
        return whole

    @contextmanager
    def _explained(self) -> Iterator[None]:
        try:
            yield
        except OSError as error:
            if self._via is None:
                raise
            raise self._via.explained(Address(self.host, self.port), error) from None


class _Http(urllib.request.HTTPHandler):
    def __init__(self, via: Route | None, free: FreeSockets | None) -> None:
        super().__init__()
        self._make = partial(_Connection, via=via, free=free)

    def http_open(self, req: urllib.request.Request) -> http.client.HTTPResponse:
        return self.do_open(self._make, req)


class _Https(urllib.request.HTTPSHandler):
    def __init__(self, via: Route | None, free: FreeSockets | None, tls: ssl.SSLContext | None) -> None:
        super().__init__()
        self._make = partial(_Connection, via=via, free=free)
        self._tls = tls

    def https_open(self, req: urllib.request.Request) -> http.client.HTTPResponse:
        self._tls = self._tls or ssl.create_default_context()
        return self.do_open(partial(self._make, tls=self._tls), req)
