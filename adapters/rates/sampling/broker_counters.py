"""Poll the brokers' own counters over HTTP, from the metrics URLs in the profile.

Each request runs in a thread, so a request that hangs blocks nothing else.
"""

from __future__ import annotations

import asyncio
import http.client
import time
import urllib.error
import urllib.request
from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Final, TypeVar
from urllib.parse import urlsplit

from ktui.adapters.cluster.model import ClusterSnapshot, broker_location
from ktui.adapters.common.daemon_thread import start
from ktui.adapters.common.errors import AdapterError, ConfigError, NoResponseError, ProtocolError
from ktui.adapters.common.formats import format_limit
from ktui.adapters.common.secret import Secret
from ktui.adapters.common.web_address import parse_web_address
from ktui.adapters.polling.poller import Poller, PollState
from ktui.adapters.rates.exact import BrokerCounters, ExactRates
from ktui.adapters.rates.metrics_text import full_jolokia_request, parse_jolokia, parse_prometheus
from ktui.adapters.tunnels.login_gate import CredentialsRejectedError, login_gate_for
from ktui.adapters.tunnels.redaction import redact_url_credentials
from ktui.adapters.tunnels.tunnel import Tunnel
from ktui.adapters.tunnels.web import NoRedirects, create_opener

T = TypeVar("T")

TIMEOUT_S: Final = 60.0
"""The time limit for a scrape. The JMX exporter can be very slow on a broker with many partitions."""
MAX_RESPONSE_BYTES: Final = 30_000_000
PERIOD_S: Final = 5.0
_POLL_WAIT_S: Final = 4.0
"""How long a poll waits for a scrape. A later poll collects a slower one."""
_REST_FACTOR: Final = 10
"""The pause after a scrape, as a multiple of its duration. A scrape can cost the broker seconds of CPU."""


def check_url(url: str) -> None:
    """Raise ConfigError unless a metrics URL is an HTTP or HTTPS URL with a host."""
    parts = urlsplit(url)
    if parts.scheme not in ("http", "https") or not parts.hostname:
        raise ConfigError(
            f"metrics address {_shown(url)}: expected http://HOST:PORT/… or https://HOST:PORT/…"
        )


def _shown(url: str) -> str:
    """Return a URL for messages, without its credentials or its query, which may have a token."""
    return redact_url_credentials(url).partition("?")[0]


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
        if parts.path.endswith("/jolokia"):  # Without the slash, Jolokia 2's JVM agent responds with 404.
            parts = parts._replace(path=f"{parts.path}/")
        self._url = parts._replace(netloc=parts.netloc.rpartition("@")[2]).geturl()
        self._via = via
        self._in_flight: asyncio.Future[BrokerCounters | Exception] | None = None
        self.read_at = 0.0
        """The `time.monotonic()` at which the last counters were read, regardless of when they are processed."""
        self._started_at = self._rests_until = 0.0

    @property
    def is_scraping(self) -> bool:
        """Whether a scrape has started, and `fetch` has not returned its outcome yet."""
        return self._in_flight is not None

    @property
    def is_overdue(self) -> bool:
        """Whether the current scrape has exceeded the timeout."""
        return self.is_scraping and time.monotonic() - self._started_at > TIMEOUT_S

    @property
    def wait_s(self) -> float:
        """The seconds that a repeating caller must wait before it starts another scrape."""
        return max(self._rests_until - time.monotonic(), 0.0)

    async def fetch(self, *, timeout_s: float = TIMEOUT_S) -> BrokerCounters:
        """Return the broker's current counters.

        Raises NoResponseError if the request fails or times out, or ProtocolError if the response is unusable.
        """
        if self._in_flight is None:
            self._started_at = time.monotonic()
            self._in_flight = start(self._request_counters, f"metrics of {_shown(self._url)}")
        await asyncio.wait([self._in_flight], timeout=timeout_s)
        if not self._in_flight.done():
            raise NoResponseError(f"{_shown(self._url)}: no response within {timeout_s:g} s")
        outcome, self._in_flight = self._in_flight.result(), None
        return self._unwrap(outcome)

    async def fetch_parsed(self, jolokia_body: bytes, parse: Callable[[str], T]) -> T:
        """Return other metrics than the counters, parsed in a thread. Raises NoResponseError like `fetch`."""
        request = partial(_request_text, self._url, self._via, self._address.login, jolokia_body)
        reading = start(lambda: parse(self._authenticated(request)), f"metrics of {_shown(self._url)}")
        await asyncio.wait([reading], timeout=TIMEOUT_S)
        if not reading.done():
            raise NoResponseError(f"{_shown(self._url)}: no response within {TIMEOUT_S:g} s")
        return self._unwrap(reading.result())

    def _authenticated(self, request: Callable[[], T]) -> T:
        """Run a request, through the login gate if the URL has credentials."""
        return request() if self._address.login is None else login_gate_for(self._address).run(request)

    def _unwrap(self, outcome: T | Exception) -> T:
        """Return a thread's result, or raise its exception as an AdapterError."""
        if isinstance(outcome, AdapterError):
            raise outcome
        if isinstance(outcome, Exception):
            raise NoResponseError(f"{_shown(self._url)}: {_failure_reason(outcome)}") from outcome
        return outcome

    def _request_counters(self) -> BrokerCounters:
        """Fetch the counters and record when they were read. Runs in a worker thread."""
        requested_at = time.monotonic()
        request = partial(_request_counters, self._url, self._via, self._address.login)
        rest_factor = _REST_FACTOR
        try:
            counters = self._authenticated(request)
        except urllib.error.URLError:
            rest_factor = 0  # The request never reached the endpoint.
            raise
        finally:
            ended_at = time.monotonic()
            self._rests_until = ended_at + rest_factor * (ended_at - requested_at)
        self.read_at = (requested_at + ended_at) / 2
        return counters


def _request_counters(url: str, via: Tunnel | None, credentials: Secret | None) -> BrokerCounters:
    """Send a blocking HTTP request to a Jolokia or Prometheus URL, and parse the counters.

    Raises ProtocolError if the response is too large, malformed or has no relevant metrics.
    """
    text = _request_text(url, via, credentials, full_jolokia_request())
    try:
        counters = parse_jolokia(text) if _is_jolokia(url) else parse_prometheus(text.splitlines())
    except ValueError as error:
        raise ProtocolError(f"{_shown(url)}: {error}") from error
    if counters == BrokerCounters() and not counters.requests.produce:
        raise ProtocolError(
            f"{_shown(url)}: found no metrics for bytes in, bytes out, request times or request handler idle time"
        )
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
            make_error = partial(NoResponseError, f"{_shown(url)}: HTTP {error.code} {error.reason}")
        if credentials is not None and error.code == http.client.UNAUTHORIZED:
            raise CredentialsRejectedError(make_error) from None
        raise make_error() from None
    if len(data) > MAX_RESPONSE_BYTES:
        raise ProtocolError(f"{_shown(url)}: the response is larger than {format_limit(MAX_RESPONSE_BYTES)}")
    return data.decode(errors="replace")


def _failure_reason(error: Exception) -> str:
    """Return a short description of a failed HTTP request."""
    if isinstance(error, urllib.error.URLError):
        return str(error.reason)
    return str(error) or type(error).__name__


class MetricsPoller(Poller):
    """A poller of the brokers that have a metrics URL. A failure at one broker does not affect the others."""

    what = "metrics"

    def __init__(
        self, state: PollState, exact: ExactRates, snapshot: Callable[[], ClusterSnapshot] = ClusterSnapshot
    ) -> None:
        super().__init__(state)
        self.on_reading: Callable[[int, BrokerCounters, float, float], None] = lambda *_: None
        """Receives a broker's ID, its counters, the time of the reading and the seconds until the next one."""
        self.errors: dict[int, str] = {}
        """The reason for each broker whose last scrape failed."""
        self._exact = exact
        self._snapshot = snapshot
        self._urls = dict(state.target.metrics_urls)
        self._endpoints = {
            broker: MetricsEndpoint(url, state.target.via) for broker, url in self._urls.items()
        }

    def period_s(self) -> float:
        return PERIOD_S

    def wait_s(self, broker: int) -> float | None:
        """Return the seconds until a broker may be scraped again, or None if it has no metrics URL."""
        return self._endpoints[broker].wait_s if broker in self._endpoints else None

    async def poll(self) -> None:
        """Scrape the endpoints that have rested long enough, and collect the scrapes that were still running."""
        if self.state.target.metrics_template:
            await self.state.is_oriented.wait()
            self._follow_brokers()
        await asyncio.gather(
            *(
                self._poll_broker(broker, endpoint)
                for broker, endpoint in self._endpoints.items()
                if endpoint.is_scraping or not endpoint.wait_s
            )
        )

    def _follow_brokers(self) -> None:
        """Keep one endpoint for the current address of each broker."""
        target = self.state.target
        urls = target.metrics_urls_for({broker.id: broker.host for broker in self.state.brokers.values()})
        uses = Counter(urls.values())
        for broker, url in urls.items():
            try:
                if uses[url] > 1:
                    raise ConfigError(
                        "brokers on one host would share a metrics URL. Use {id}, or a URL per broker"
                    )
                if url != self._urls.get(broker):
                    self._endpoints[broker], self._urls[broker] = MetricsEndpoint(url, target.via), url
            except ConfigError as error:
                self._remove_endpoint(broker)
                self._report(broker, error)
        for broker in (self._urls.keys() | self.errors.keys()) - urls.keys():
            self._remove_endpoint(broker)
            self._report(broker, None)

    def _remove_endpoint(self, broker: int) -> None:
        self._urls.pop(broker, None)
        self._endpoints.pop(broker, None)

    def _report(self, broker: int, error: AdapterError | None) -> None:
        if error is None:
            self.errors.pop(broker, None)
            self.state.clear_fault(self.what, broker_location(broker))
        else:
            self.errors[broker] = str(error)
            self.state.set_fault(self.what, broker_location(broker), str(error), kind=error.kind)

    async def _poll_broker(self, broker: int, endpoint: MetricsEndpoint) -> None:
        """Fetch one broker's counters and update its rates, or report the failure."""
        try:
            counters = self._without_controller_idle(broker, await endpoint.fetch(timeout_s=_POLL_WAIT_S))
        except AdapterError as error:
            if not endpoint.is_scraping:
                self._report(broker, error)
            elif endpoint.is_overdue:
                self._report(broker, NoResponseError(f"the scrape has not ended within {TIMEOUT_S:g} s"))
            return
        self._report(broker, None)
        next_in_s = endpoint.wait_s + PERIOD_S * self.state.pace
        self._exact.update(broker, counters, endpoint.read_at)
        self._exact.expect_next(broker, next_in_s)
        self.on_reading(broker, counters, endpoint.read_at, next_in_s)

    def _without_controller_idle(self, broker: int, counters: BrokerCounters) -> BrokerCounters:
        """Drop a combined node's idle time if it covers both handler pools, as before Kafka 4.2 (KAFKA-19606)."""
        quorum = self._snapshot().quorum
        if (
            counters.is_idle_of_broker_pool
            or not quorum
            or all(voter.id != broker for voter in quorum.voters)
        ):
            return counters
        return replace(counters, handler_idle=None, handler_idle_ns=None)
