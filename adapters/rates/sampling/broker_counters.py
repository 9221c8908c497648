"""Poll the brokers' own counters over HTTP, from the metrics URLs in the profile.

Each request runs in a thread, so a request that hangs blocks nothing else.
"""

from __future__ import annotations

import asyncio
import http.client
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from functools import partial
from typing import Final, TypeVar
from urllib.parse import urlsplit

from ktui.adapters.cluster.model import broker_location
from ktui.adapters.common.daemon_thread import start
from ktui.adapters.common.errors import AdapterError, ConfigError, NoResponseError, ProtocolError
from ktui.adapters.common.secret import Secret
from ktui.adapters.common.web_address import parse_web_address
from ktui.adapters.polling.poller import Poller, PollState
from ktui.adapters.rates.exact import BrokerCounters, ExactRates
from ktui.adapters.rates.metrics_text import jolokia_request, parse_jolokia, parse_prometheus
from ktui.adapters.tunnels.login_gate import CredentialsRejectedError, login_gate_for
from ktui.adapters.tunnels.tunnel import Tunnel
from ktui.adapters.tunnels.web import NoRedirects, create_opener

T = TypeVar("T")

TIMEOUT_S: Final = 4.0
MAX_RESPONSE_BYTES: Final = 30_000_000
PERIOD_S: Final = 5.0


def check_url(url: str) -> None:
    """Raise ConfigError unless a metrics URL is an HTTP or HTTPS URL with a host."""
    parts = urlsplit(url)
    if parts.scheme not in ("http", "https") or not parts.hostname:
        raise ConfigError(f"metrics address {url}: expected http://HOST:PORT/… or https://HOST:PORT/…")


class MetricsEndpoint:
    """A client for one broker's metrics URL.

    A request that times out continues in its thread, and no second request starts until it ends.
    """

    def __init__(self, url: str, via: Tunnel | None = None) -> None:
        """Validate the URL, which may contain credentials. Raises ConfigError if it is invalid.

        A URL that contains /jolokia is queried as Jolokia, and any other as Prometheus text.
        """
        check_url(url)
        self._address = parse_web_address(url, "metrics address: expected http://HOST:PORT/…")
        parts = urlsplit(url)
        self._url = parts._replace(netloc=parts.netloc.rpartition("@")[2]).geturl()
        self._via = via
        self._in_flight: asyncio.Future[BrokerCounters | Exception] | None = None
        self.read_at = 0.0
        """The `time.monotonic()` at which the last counters were read, regardless of when they are processed."""

    async def fetch(self, *, timeout_s: float = TIMEOUT_S) -> BrokerCounters:
        """Return the broker's current counters.

        Raises NoResponseError if the request fails or times out, or ProtocolError if the response is unusable.
        """
        if self._in_flight is None:
            self._in_flight = start(self._request_counters, f"metrics of {self._url}")
        await asyncio.wait([self._in_flight], timeout=timeout_s)
        if not self._in_flight.done():
            raise NoResponseError(f"{self._url}: no response within {timeout_s:g} s")
        outcome, self._in_flight = self._in_flight.result(), None
        return self._unwrap(outcome)

    async def fetch_parsed(self, jolokia_body: bytes, parse: Callable[[str], T]) -> T:
        """Return other metrics than the counters, parsed in a thread. Raises NoResponseError like `fetch`."""
        request = partial(_request_text, self._url, self._via, self._address.login, jolokia_body)
        reading = start(lambda: parse(self._authenticated(request)), f"metrics of {self._url}")
        await asyncio.wait([reading], timeout=TIMEOUT_S)
        if not reading.done():
            raise NoResponseError(f"{self._url}: no response within {TIMEOUT_S:g} s")
        return self._unwrap(reading.result())

    def _authenticated(self, request: Callable[[], T]) -> T:
        """Run a request, through the login gate if the URL has credentials."""
        return request() if self._address.login is None else login_gate_for(self._address).run(request)

    def _unwrap(self, outcome: T | Exception) -> T:
        """Return a thread's result, or raise its exception as an AdapterError."""
        if isinstance(outcome, AdapterError):
            raise outcome
        if isinstance(outcome, Exception):
            raise NoResponseError(f"{self._url}: {_failure_reason(outcome)}") from outcome
        return outcome

    def _request_counters(self) -> BrokerCounters:
        """Fetch the counters and record when they were read. Runs in a worker thread."""
        requested_at = time.monotonic()
        request = partial(_request_counters, self._url, self._via, self._address.login)
        counters = self._authenticated(request)
        self.read_at = (requested_at + time.monotonic()) / 2
        return counters


def _request_counters(url: str, via: Tunnel | None, credentials: Secret | None) -> BrokerCounters:
    """Send a blocking HTTP request to a Jolokia or Prometheus URL, and parse the counters.

    Raises ProtocolError if the response is too large, malformed or has no relevant metrics.
    """
    text = _request_text(url, via, credentials, jolokia_request())
    try:
        counters = parse_jolokia(text) if _is_jolokia(url) else parse_prometheus(text.splitlines())
    except ValueError as error:
        raise ProtocolError(f"{url}: {error}") from error
    if counters == BrokerCounters():
        raise ProtocolError(f"{url}: found no metrics for bytes in, bytes out or request handler idle time")
    return counters


def _is_jolokia(url: str) -> bool:
    return "/jolokia" in urlsplit(url).path


def _request_text(url: str, via: Tunnel | None, credentials: Secret | None, jolokia_body: bytes) -> str:
    """Send a blocking HTTP request and return the response's text. Raises ProtocolError if it is too large."""
    is_jolokia = _is_jolokia(url)
    request = urllib.request.Request(
        url, headers={"Accept": "application/json" if is_jolokia else "text/plain"}
    )
    if credentials is not None:
        request.add_unredirected_header("Authorization", f"Basic {credentials.reveal()}")
    if is_jolokia:
        request.data = jolokia_body
        request.add_header("Content-Type", "application/json")
    try:
        with create_opener(via, NoRedirects).open(request, timeout=TIMEOUT_S) as response:
            data: bytes = response.read(MAX_RESPONSE_BYTES + 1)
    except urllib.error.HTTPError as error:
        with error:
            make_error = partial(NoResponseError, f"{url}: HTTP {error.code} {error.reason}")
        if credentials is not None and error.code == http.client.UNAUTHORIZED:
            raise CredentialsRejectedError(make_error) from None
        raise make_error() from None
    if len(data) > MAX_RESPONSE_BYTES:
        raise ProtocolError(f"{url}: the response is larger than {MAX_RESPONSE_BYTES // 1_000_000} MB")
    return data.decode(errors="replace")


def _failure_reason(error: Exception) -> str:
    """Return a short description of a failed HTTP request."""
    if isinstance(error, urllib.error.URLError):
        return str(error.reason)
    return str(error) or type(error).__name__


class MetricsPoller(Poller):
    """A poller of the brokers that have a metrics URL. A failure at one broker does not affect the others."""

    what = "metrics"

    def __init__(self, state: PollState, exact: ExactRates) -> None:
        super().__init__(state)
        self._exact = exact
        self._endpoints = {
            broker: MetricsEndpoint(url, state.target.via)
            for broker, url in state.target.metrics_urls.items()
        }

    def period_s(self) -> float:
        return PERIOD_S

    async def poll(self) -> None:
        """Fetch the counters of all configured brokers concurrently."""
        await asyncio.gather(
            *(self._poll_broker(broker, endpoint) for broker, endpoint in self._endpoints.items())
        )

    async def _poll_broker(self, broker: int, endpoint: MetricsEndpoint) -> None:
        """Fetch one broker's counters and update its rates, or report the failure."""
        where = broker_location(broker)
        try:
            counters = await endpoint.fetch()
        except AdapterError as error:
            self.state.set_fault(self.what, where, str(error), kind=error.kind)
            return
        self.state.clear_fault(self.what, where)
        self._exact.update(broker, counters, endpoint.read_at)
