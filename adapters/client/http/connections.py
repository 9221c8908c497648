"""urllib3's connections, extended with tunnels, a limit on idle time and a deadline for the whole response."""

import http.client
import io
import socket
import ssl
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Final

import urllib3
from urllib3.connection import HTTPConnection, HTTPSConnection

from ktui.adapters.client.tunnels.tunnel import Tunnel
from ktui.adapters.common.addresses import Address

FAILURES: Final = (OSError, ValueError, http.client.HTTPException, urllib3.exceptions.HTTPError)
"""The exceptions with which a request can fail."""
_MAX_IDLE_S: Final = 2.0
"""The longest time that an idle connection is reused. Servers close idle connections after five seconds at the
earliest, and a request must not race with that.
"""


class NotSentError(Exception):
    """Connecting or writing failed, with the reason as `__cause__`.

    urllib3 passes this error on, whereas its own errors do not say whether the request was sent.
    """


@contextmanager
def _before_sent() -> Iterator[None]:
    try:
        yield
    except FAILURES as error:
        raise NotSentError from error


class _DeadlineReader(io.RawIOBase):
    """A socket's stream, whose timeout also limits the time from the first byte to the last."""

    def __init__(self, stream: io.RawIOBase, sock: socket.socket) -> None:
        self._stream = stream
        self._socket = sock
        self._timeout_s = sock.gettimeout() or 0.0
        self._deadline: float | None = None

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int | None:
        if self._deadline is not None:
            if (remaining_s := self._deadline - time.monotonic()) <= 0:
                raise TimeoutError
            self._socket.settimeout(remaining_s)
        try:
            count = self._stream.readinto(buffer)
        except BrokenPipeError:
            # OpenSSL answers an abrupt end of the stream with an alert, which a relay's socket rejects.
            count = 0
        if self._deadline is None:
            self._deadline = time.monotonic() + self._timeout_s
        return count

    def close(self) -> None:
        self._stream.close()
        super().close()


class _TimedResponse(http.client.HTTPResponse):
    """A response that times out even if its headers or body keep trickling in."""

    def __init__(self, sock: socket.socket, *arguments: Any, **named: Any) -> None:
        super().__init__(sock, *arguments, **named)
        self.fp = io.BufferedReader(_DeadlineReader(self.fp.detach(), sock))


class _Connection(HTTPConnection):
    """A connection that may use a tunnel, and raises NotSentError if an unwritten request has no response."""

    response_class = _TimedResponse

    def __init__(self, *arguments: Any, via: Tunnel | None, **named: Any) -> None:
        super().__init__(*arguments, **named)
        self._via = via
        self._write_error: OSError | None = None
        self._responded_at = time.monotonic()

    def _new_conn(self) -> socket.socket:  # Private, but urllib3 has no other way to supply a socket.
        if self._via is None:
            return super()._new_conn()
        assert isinstance(self.timeout, int | float)
        sock = self._via.open(Address(self.host, self.port), self.timeout)
        sock.settimeout(self.timeout)
        return sock

    @property
    def is_connected(self) -> bool:
        """Whether the pool may reuse the connection."""
        return time.monotonic() - self._responded_at < _MAX_IDLE_S and super().is_connected

    def connect(self) -> None:
        with _before_sent():
            super().connect()

    def request(self, *arguments: Any, **named: Any) -> None:
        self._write_error = None
        with _before_sent():
            try:
                super().request(*arguments, **named)
            except (BrokenPipeError, ConnectionResetError, ssl.SSLEOFError) as error:
                # A server may respond and close without reading the whole body, as with HTTP 413.
                self._write_error = error

    def getresponse(self) -> urllib3.HTTPResponse:  # type: ignore[override]  # As in urllib3.
        try:
            response = super().getresponse()
        except FAILURES:
            if self._write_error is None:
                raise
            raise NotSentError from self._write_error
        self._responded_at = time.monotonic()
        return response


class _TlsConnection(_Connection, HTTPSConnection):
    """A `_Connection` with TLS."""


class HttpPool(urllib3.HTTPConnectionPool):
    """A pool of ktui's connections. It takes their tunnel as `via`."""

    ConnectionCls = _Connection


class HttpsPool(urllib3.HTTPSConnectionPool):
    """An `HttpPool` with TLS."""

    ConnectionCls = _TlsConnection
