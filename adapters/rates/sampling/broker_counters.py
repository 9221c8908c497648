"""Poll the brokers' own counters over HTTP, from the metrics URLs in the profile.

Each request runs in a thread, so a request that hangs blocks nothing else.
"""

import asyncio
import time
from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from functools import cached_property
from typing import Final
from urllib.parse import urlsplit

from ktui.adapters.client.authentication.security import TlsSettings
from ktui.adapters.client.authentication.tls import create_https_context
from ktui.adapters.client.http.client import HttpClient
from ktui.adapters.client.http.errors import HttpError, Outcome, ResponseTooLargeError
from ktui.adapters.client.tunnels.redaction import redact_url_credentials
from ktui.adapters.client.tunnels.tunnel import Tunnel
from ktui.adapters.cluster.model import ClusterSnapshot, broker_location
from ktui.adapters.common.daemon_thread import start
from ktui.adapters.common.errors import AdapterError, ConfigError, NoResponseError, ProtocolError
from ktui.adapters.common.web_address import parse_web_address
from ktui.adapters.polling.poller import Poller, PollState
from ktui.adapters.rates.exact import BrokerCounters, ExactRates
from ktui.adapters.rates.metrics_text import full_jolokia_request, parse_jolokia, parse_prometheus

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

    def __init__(
        self, url: str, via: Tunnel | None = None, trust: Callable[[str], TlsSettings | None] = lambda _: None
    ) -> None:
        """Validate the URL, which may contain credentials. Raises ConfigError if it is invalid.

        A URL that contains /jolokia is queried as Jolokia, and any other as Prometheus text. `trust` returns the
        TLS settings for a URL.
        """
        check_url(url)
        self._address = parse_web_address(url, "metrics address: expected http://HOST:PORT/…")
        parts = urlsplit(url)
        if parts.path.endswith("/jolokia"):  # Without the slash, Jolokia 2's JVM agent responds with 404.
            parts = parts._replace(path=f"{parts.path}/")
        self._url = parts._replace(netloc=parts.netloc.rpartition("@")[2]).geturl()
        self._via = via
        self._trust = trust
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
        outcome = self._in_flight.result()
        self._in_flight = None
        return self._unwrap(outcome)

    async def fetch_parsed[T](self, jolokia_body: bytes, parse: Callable[[str], T]) -> T:
        """Return other metrics than the counters, parsed in a thread. Raises NoResponseError like `fetch`."""
        reading = start(lambda: parse(self._request_text(jolokia_body)), f"metrics of {_shown(self._url)}")
        await asyncio.wait([reading], timeout=TIMEOUT_S)
        if not reading.done():
            raise NoResponseError(f"{_shown(self._url)}: no response within {TIMEOUT_S:g} s")
        return self._unwrap(reading.result())

    @cached_property
    def _client(self) -> HttpClient:
        """The client, which is created in a worker thread because it may read certificates."""
        tls = create_https_context(self._trust(self._url))
        return HttpClient(
            self._address, TIMEOUT_S, self._via, tls, throttle_limit_s=0, max_bytes=MAX_RESPONSE_BYTES
        )

    def _request_text(self, jolokia_body: bytes) -> str:
        """Send a blocking request and return the response's text. Raises HttpError."""
        parts = urlsplit(self._url)
        # The address has neither the trailing slash nor the query.
        rest = parts.path[len(parts.path.rstrip("/")) :] + (f"?{parts.query}" if parts.query else "")
        if _is_jolokia(self._url):
            body = self._client.request(rest, jolokia_body)
        else:
            body = self._client.request(rest, headers={"Accept": "text/plain"})
        return body.decode(errors="replace")

    def _unwrap[T](self, outcome: T | Exception) -> T:
        """Return a thread's result, or raise its exception as an AdapterError."""
        if isinstance(outcome, AdapterError):
            raise outcome
        if isinstance(outcome, Exception):
            error_class = ProtocolError if isinstance(outcome, ResponseTooLargeError) else NoResponseError
            raise error_class(f"{_shown(self._url)}: {outcome}") from outcome
        return outcome

    def _request_counters(self) -> BrokerCounters:
        """Fetch the counters and record when they were read. Runs in a worker thread."""
        requested_at = time.monotonic()
        rest_factor = _REST_FACTOR
        try:
            counters = _parse_counters(self._url, self._request_text(full_jolokia_request()))
        except HttpError as error:
            if error.outcome is Outcome.NOT_SENT:
                rest_factor = 0
            raise
        finally:
            ended_at = time.monotonic()
            self._rests_until = ended_at + rest_factor * (ended_at - requested_at)
        self.read_at = (requested_at + ended_at) / 2
        return counters


def _parse_counters(url: str, text: str) -> BrokerCounters:
    """Parse the response of a Jolokia or Prometheus URL. Raises ProtocolError if it is malformed or has no metrics."""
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
            broker: MetricsEndpoint(url, state.target.via, state.target.metrics_trust)
            for broker, url in self._urls.items()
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
                    self._endpoints[broker] = MetricsEndpoint(url, target.via, target.metrics_trust)
                    self._urls[broker] = url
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
