"""An HTTP client for JSON APIs that are polled repeatedly, such as Schema Registry and Kafka Connect."""

from __future__ import annotations

import http.client
import ssl
import urllib.error
import urllib.request
from functools import partial
from typing import Final

from ktui.adapters.common.web_address import WebAddress
from ktui.adapters.tunnels.http_responses import rate_limit_for, repeatable
from ktui.adapters.tunnels.idle_sockets import IdleSocketPool
from ktui.adapters.tunnels.login_gate import CredentialsRejectedError, login_gate_for
from ktui.adapters.tunnels.tunnel import Tunnel
from ktui.adapters.tunnels.web import create_opener

_PLAINTEXT_SERVER_ERRORS: Final = frozenset({"WRONG_VERSION_NUMBER", "RECORD_LAYER_FAILURE", "HTTP_REQUEST"})


class JsonHttpClient:
    """A thread-safe, blocking HTTP client for one JSON API, with connection reuse and Basic authentication."""

    def __init__(
        self,
        address: WebAddress,
        timeout_s: float,
        via: Tunnel | None,
        tls: ssl.SSLContext | None,
        *handlers: type[urllib.request.BaseHandler],
        kind: str = "application/json",
        throttle_limit_s: float | None = None,
    ) -> None:
        """Create the client. If `tls` is None, the system's CAs are trusted. `kind` is the JSON media type.

        A request waits up to `throttle_limit_s` for the server's rate limit, by default as long as the timeout.
        """
        self.url = address.url
        self._login = address.login
        self._login_gate = login_gate_for(address)
        self._timeout_s = timeout_s
        self._throttle_limit_s = timeout_s if throttle_limit_s is None else throttle_limit_s
        self._media_type = kind
        self._opener = create_opener(via, *handlers, tls=tls, free=IdleSocketPool())

    def request(self, path: str, sent: bytes | None = None, method: str | None = None) -> bytes:
        """Send a request and return the response body. If there is a body (`sent`), the method defaults to POST.

        Raises HTTPError if the server rejects the request, and another URLError if nothing was sent. Any other
        OSError or an HTTPException means that the request was sent but got no response.
        """
        return rate_limit_for(self.url).run(
            partial(self._attempt, path, sent, method), self._throttle_limit_s
        )

    def _attempt(self, path: str, sent: bytes | None, method: str | None) -> bytes:
        """Send a request once, with the credentials if there are any."""
        request = urllib.request.Request(f"{self.url}{path}", sent, method=method)
        request.add_header("Accept", ", ".join(dict.fromkeys((self._media_type, "application/json"))))
        if sent is not None:
            request.add_header("Content-Type", self._media_type)
        if self._login is None:
            return self._send(request)
        request.add_unredirected_header("Authorization", f"Basic {self._login.reveal()}")
        return self._login_gate.run(partial(self._send_authenticated, request))

    def _send(self, request: urllib.request.Request) -> bytes:
        """Send a request and return the response body."""
        with self._opener.open(request, timeout=self._timeout_s) as response:
            body: bytes = response.read()
        return body

    def _send_authenticated(self, request: urllib.request.Request) -> bytes:
        """Send a request that carries credentials, and turn a 401 response into CredentialsRejectedError."""
        try:
            return self._send(request)
        except urllib.error.HTTPError as error:
            if error.code != http.client.UNAUTHORIZED:
                raise
            raise CredentialsRejectedError(repeatable(error)) from None


def describe_http_error(error: object) -> str:
    """Return a short explanation of why an HTTP request got no response."""
    match error:
        case ssl.SSLCertVerificationError():
            text = "add its CA certificate to ssl.truststore.location"
            return f"the server's certificate is not trusted ({error.verify_message}); {text}"
        case ssl.SSLError() if error.reason in _PLAINTEXT_SERVER_ERRORS:
            return "the server does not support HTTPS; http:// may work, but sends credentials unencrypted"
        case ssl.SSLError():
            return f"HTTPS failed ({(error.reason or str(error)).replace('_', ' ').lower()})"
        case TimeoutError():
            return "timed out"
        case http.client.RemoteDisconnected() | http.client.BadStatusLine():
            return "the server closed the connection; if it requires HTTPS, use https://"
        case OSError() if error.strerror:
            return error.strerror.lower()
    return str(error) or type(error).__name__
