"""Sends one HTTP request with urllib3: directly, through a tunnel or through the environment's proxy."""

import base64
import http.client
import logging
import ssl
import urllib.request
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import field
from functools import partial
from typing import Any, Final
from urllib.parse import SplitResult, unquote, urlsplit

import urllib3

from ktui.adapters.client.http.connections import FAILURES, HttpPool, HttpsPool, NotSentError
from ktui.adapters.client.http.errors import HttpError, Outcome, ResponseTooLargeError
from ktui.adapters.client.tunnels.tunnel import Tunnel, TunnelError
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.formats import format_limit
from ktui.frozen import frozen

_MAX_IDLE_CONNECTIONS: Final = 16
_MAX_ERROR_BYTES: Final = 1 << 20
_CHUNK_BYTES: Final = 1 << 16
_SUCCESSES: Final = range(200, 300)
_PLAINTEXT_SERVER_ERRORS: Final = frozenset({"WRONG_VERSION_NUMBER", "RECORD_LAYER_FAILURE", "HTTP_REQUEST"})
_NAME_MISMATCHES: Final = frozenset({62, 64})
"""OpenSSL's codes for a certificate that names another host or IP address."""

# urllib3 logs paths and queries, which may contain tokens.
logging.getLogger("urllib3").setLevel(logging.CRITICAL)


@frozen
class Response:
    """A response of any status. The body of an error response may be incomplete."""

    status: int
    body: bytes = field(repr=False)
    location: str = field(repr=False)
    retry_after: str

    @property
    def is_success(self) -> bool:
        return self.status in _SUCCESSES


class Transport:
    """A thread-safe pool of connections. It never resends a request, and follows no redirect."""

    def __init__(
        self,
        timeout_s: float,
        via: Tunnel | None,
        tls: ssl.SSLContext | None,
        max_bytes: int | None,
        ca_advice: str,
        host_check: str | None,
    ) -> None:
        self._timeout_s = timeout_s
        self._via = via
        self._tls = tls
        self._max_bytes = max_bytes
        self._ca_advice = ca_advice
        self._host_check = host_check
        self._pools: dict[tuple[str, str], urllib3.HTTPConnectionPool] = {}

    def send(self, method: str, url: str, body: bytes | None, headers: Mapping[str, str]) -> Response:
        """Send a request and read its response. Raises HttpError if there is no usable response."""
        try:
            parts = urlsplit(url)
            pool = self._pool_for(parts)
        except FAILURES:  # The library's message would quote the URL.
            raise HttpError("the URL of the server or its proxy is invalid", Outcome.NOT_SENT) from None
        # Only a proxy that forwards plain HTTP needs the whole URL.
        is_forwarded = pool.proxy is not None and parts.scheme == "http"
        target = url if is_forwarded else (parts.path or "/") + (f"?{parts.query}" if parts.query else "")
        try:
            response = pool.urlopen(
                method,
                target,
                body,
                headers,
                retries=False,
                redirect=False,
                assert_same_host=False,
                timeout=self._timeout_s,
                preload_content=False,
                decode_content=False,
            )
            return self._read(response)
        except NotSentError as error:
            raise self._failure(pool, error.__cause__ or error, Outcome.NOT_SENT) from None
        except FAILURES as error:
            raise self._failure(pool, error, Outcome.UNKNOWN) from None

    def _read(self, response: urllib3.BaseHTTPResponse) -> Response:
        """Read a response within the size limit. Its connection is reused only if it was read to the end."""
        body = bytearray()
        try:
            if response.status not in _SUCCESSES:
                with suppress(*FAILURES):  # The status is still valid.
                    _read_into(body, response, _MAX_ERROR_BYTES)
            elif self._max_bytes is not None:
                _read_into(body, response, self._max_bytes)
                if len(body) > self._max_bytes:
                    reason = f"the response is larger than {format_limit(self._max_bytes)}"
                    raise ResponseTooLargeError(reason, Outcome.UNKNOWN)
        finally:
            response.close()
            response.release_conn()
        headers = response.headers
        return Response(
            response.status, bytes(body), headers.get("Location", ""), headers.get("Retry-After", "")
        )

    def _pool_for(self, url: SplitResult) -> urllib3.HTTPConnectionPool:
        key = (url.scheme, url.netloc)
        if key not in self._pools:
            self._pools[key] = self._create_pool(url)
        return self._pools[key]

    def _create_pool(self, url: SplitResult) -> urllib3.HTTPConnectionPool:
        options: dict[str, Any] = {"maxsize": _MAX_IDLE_CONNECTIONS}
        if url.scheme == "https":
            tls = options["ssl_context"] = self._tls or _default_tls()
            if not tls.check_hostname:
                options["assert_hostname"] = False  # Otherwise, urllib3 checks it in place of OpenSSL.
        proxy = _environment_proxy(url) if self._via is None else None
        manager = urllib3.PoolManager(**options) if proxy is None else _proxy_manager(proxy, options)
        pool_classes: Any = {
            "http": partial(HttpPool, via=self._via),
            "https": partial(HttpsPool, via=self._via),
        }
        manager.pool_classes_by_scheme = pool_classes
        return manager.connection_from_url(f"{url.scheme}://{url.netloc}")

    def _failure(self, pool: urllib3.HTTPConnectionPool, error: BaseException, outcome: Outcome) -> HttpError:
        """Return the error for a request without a response. This blocks, because a tunnel may probe the server."""
        cause = _underlying_error(error)
        if self._via is not None and isinstance(cause, Exception):
            cause = self._via.explain_error(Address(pool.host, pool.port or 0), cause)
        reason = _describe(cause, self._ca_advice, self._host_check)
        route = "" if pool.proxy is None else f" (through the proxy {pool.proxy.netloc})"
        failure = HttpError(reason + route, outcome)
        if isinstance(cause, TunnelError):
            failure.cause = cause.cause
        return failure


def _read_into(body: bytearray, response: urllib3.BaseHTTPResponse, max_bytes: int) -> None:
    """Read until the response ends or exceeds the limit."""
    while len(body) <= max_bytes and (chunk := response.read1(_CHUNK_BYTES, decode_content=False)):
        body += chunk


def _default_tls() -> ssl.SSLContext:
    """Return Python's default context, made to accept the same private CAs as Java."""
    context = ssl.create_default_context()
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    return context


def _environment_proxy(url: SplitResult) -> SplitResult | None:
    """Return the proxy that HTTP_PROXY, HTTPS_PROXY and NO_PROXY select. Raises HttpError if it is unsupported."""
    text = urllib.request.getproxies().get(url.scheme)
    if not text or urllib.request.proxy_bypass(url.netloc):
        return None
    proxy = urlsplit(text if "://" in text else f"http://{text}")
    if proxy.scheme not in ("http", "https"):
        reason = f"{url.scheme.upper()}_PROXY must be an http or https URL; for SOCKS, use --via"
        raise HttpError(reason, Outcome.NOT_SENT)
    return proxy


def _proxy_manager(proxy: SplitResult, options: dict[str, Any]) -> urllib3.ProxyManager:
    headers = {}
    if proxy.username is not None:
        pair = f"{unquote(proxy.username)}:{unquote(proxy.password or '')}"
        headers["Proxy-Authorization"] = f"Basic {base64.b64encode(pair.encode()).decode()}"
    return urllib3.ProxyManager(
        f"{proxy.scheme}://{proxy.netloc.rpartition('@')[2]}",
        proxy_headers=headers,
        proxy_ssl_context=_default_tls() if proxy.scheme == "https" else None,
        **options,
    )


def _underlying_error(error: BaseException) -> BaseException:
    """Return the error of the socket, of TLS or of the HTTP parser that urllib3 has wrapped."""
    while isinstance(error, urllib3.exceptions.HTTPError):
        inner = next((part for part in error.args if isinstance(part, BaseException)), error.__cause__)
        if inner is None:
            break
        error = inner
    return error


def _describe(error: BaseException, ca_advice: str, host_check: str | None) -> str:
    """Return a short explanation of a network error."""
    match error:
        case ssl.SSLCertVerificationError() if error.verify_code in _NAME_MISMATCHES:
            reason = "the server's certificate is for another host; use a hostname that the certificate names"
            return (
                f"{reason}, or set {host_check} to an empty value to skip the check" if host_check else reason
            )
        case ssl.SSLCertVerificationError():
            return f"the server's certificate is not trusted ({error.verify_message}); {ca_advice}"
        case ssl.SSLError() if error.reason in _PLAINTEXT_SERVER_ERRORS:
            return "the server does not support HTTPS; http:// may work, but sends credentials unencrypted"
        case ssl.SSLError():
            return f"HTTPS failed ({(error.reason or str(error)).replace('_', ' ').lower()})"
        case TimeoutError():
            return "timed out"
        case http.client.BadStatusLine():
            return "the server closed the connection; if it requires HTTPS, use https://"
        case http.client.IncompleteRead():
            return "the response is incomplete"
        case http.client.InvalidURL() | urllib3.exceptions.LocationValueError():
            return "the URL is invalid"  # The message would quote it.
        case OSError() if error.strerror:
            return error.strerror.lower()
    return str(error) or type(error).__name__
