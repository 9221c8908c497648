"""The HTTP client, with its rules for credentials and redirects."""

import ssl
from collections.abc import Mapping
from functools import cached_property, partial
from http import HTTPStatus
from typing import Final
from urllib.parse import urljoin, urlsplit

from ktui import __version__
from ktui.adapters.client.http.errors import HttpError, Outcome, status_error
from ktui.adapters.client.http.rate_limit import parse_retry_after, rate_limit_for
from ktui.adapters.client.tunnels.login_gate import CredentialsRejectedError, login_gate_for
from ktui.adapters.client.tunnels.tunnel import Tunnel
from ktui.adapters.common.web_address import WebAddress
lazy from ktui.adapters.client.http.transport import Response, Transport

_MAX_RESPONSE_BYTES: Final = 128 << 20
"""The default size limit. It is large because each failed Connect task has a stack trace of several kB."""
_MAX_REDIRECTS: Final = 5
_REDIRECTS: Final = frozenset({301, 302, 303, 307, 308})
_DEFAULT_PORTS: Final = {"http": 80, "https": 443}


class HttpClient:
    """A thread-safe, blocking client for one server, with connection reuse and Basic authentication."""

    def __init__(
        self,
        address: WebAddress,
        timeout_s: float,
        via: Tunnel | None = None,
        tls: ssl.SSLContext | None = None,
        *,
        media_type: str = "application/json",
        throttle_limit_s: float | None = None,
        max_bytes: int | None = _MAX_RESPONSE_BYTES,
        ca_advice: str = "add its CA certificate to ssl.truststore.location",
        host_check: str | None = None,
    ) -> None:
        """Create the client. Without `via`, the environment's proxies apply, and without `tls`, the system's CAs.

        A request waits up to `throttle_limit_s` for the server's rate limit, by default as long as the timeout.
        If `max_bytes` is None, the body of a successful response is not read. `host_check` is the client
        property that turns off the hostname check for this server, if there is one.
        """
        self.url = address.url
        self._login = address.login
        self._refusal = address.refusal
        self._login_gate = login_gate_for(address)
        self._timeout_s = timeout_s
        self._via = via
        self._tls = tls
        self._media_type = media_type
        self._throttle_limit_s = timeout_s if throttle_limit_s is None else throttle_limit_s
        self._max_bytes = max_bytes
        self._ca_advice = ca_advice
        self._host_check = host_check

    @cached_property
    def _transport(self) -> Transport:
        return Transport(
            self._timeout_s, self._via, self._tls, self._max_bytes, self._ca_advice, self._host_check
        )

    def request(
        self,
        path: str,
        body: bytes | None = None,
        method: str | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> bytes:
        """Send a request to the base URL plus `path`, and return the response body. Raises HttpError.

        If there is a body, the method defaults to POST.
        """
        if self._refusal is not None:
            raise HttpError(self._refusal, Outcome.NOT_SENT)
        all_headers = {
            "User-Agent": f"ktui/{__version__}",
            "Accept": ", ".join(dict.fromkeys((self._media_type, "application/json"))),
            **({} if body is None else {"Content-Type": self._media_type}),
            **({} if self._login is None else {"Authorization": f"Basic {self._login.reveal()}"}),
            **(headers or {}),
        }
        method = method or ("GET" if body is None else "POST")
        send = partial(self._send, method, f"{self.url}{path}", body, all_headers)
        attempt = send if self._login is None else partial(self._login_gate.run, send)
        return rate_limit_for(self.url).run(attempt, self._throttle_limit_s)

    def _send(self, method: str, url: str, body: bytes | None, headers: Mapping[str, str]) -> bytes:
        """Send a request, and follow the redirects of a GET that stay on the server."""
        for _ in range(_MAX_REDIRECTS + 1):
            response = self._transport.send(method, url, body, headers)
            if response.is_success:
                return response.body
            if response.status not in _REDIRECTS or not response.location:
                raise self._response_error(response)
            url = _redirect_target(method, url, response)
        raise _redirect_error(response, "too many redirects")

    def _response_error(self, response: Response) -> Exception:
        """Return the error for a response. Rejected credentials are reported to the login gate."""
        error = status_error(response.status, response.body, parse_retry_after(response.retry_after))
        if self._login is not None and response.status == HTTPStatus.UNAUTHORIZED:
            return CredentialsRejectedError(error.copy)
        return error


def _redirect_target(method: str, url: str, response: Response) -> str:
    """Return the URL to which a request is redirected. Raises HttpError if ktui must not follow.

    Another server would get the password or the client certificate, and a change could be applied twice.
    """
    try:
        target = urljoin(url, response.location)
        scheme, host, port = _origin(url)
        new_scheme, new_host, new_port = _origin(target)
    except ValueError, KeyError:
        raise _redirect_error(response, "the redirect has an invalid URL") from None
    is_upgrade = (scheme, new_scheme) == ("http", "https")
    if new_host != host or not (is_upgrade or (new_scheme, new_port) == (scheme, port)):
        server = f"{new_scheme}://{urlsplit(target).netloc.rpartition('@')[2]}"
        raise _redirect_error(response, f"ktui does not follow redirects to another server ({server})")
    if method != "GET":
        advice = ", so use the server's https:// URL" if is_upgrade else ""
        raise _redirect_error(response, f"ktui does not follow redirects of a {method} request{advice}")
    return target


def _origin(url: str) -> tuple[str, str | None, int]:
    """Return a URL's scheme, host and port. Raises ValueError or KeyError unless it is an HTTP or HTTPS URL."""
    parts = urlsplit(url)
    default_port = _DEFAULT_PORTS[parts.scheme]
    return parts.scheme, parts.hostname, parts.port or default_port


def _redirect_error(response: Response, reason: str) -> HttpError:
    return HttpError(f"{status_error(response.status)}; {reason}", Outcome.REJECTED, response.status)
