"""Broker counters over HTTP: valid responses, failures and unrelated content."""

import threading
from collections.abc import Iterator

import pytest

from ktui.adapters.common.errors import ConfigError, NoResponseError, ProtocolError
from ktui.adapters.rates.sampling.broker_counters import MetricsEndpoint
from tests.adapters.rates.sample_metrics import STRIMZI
from tests.support.network.http_server import HttpServer, QuietHandler
from tests.support.network.non_kafka_servers import closed_port


class Handler(QuietHandler):
    """Respond by path. `hold` delays a response."""

    hold = threading.Event()

    def do_GET(self) -> None:
        if self.path == "/hangs":
            self.hold.wait(20)
        if self.path == "/moved":
            self.send_response(302)
            self.send_header("Location", "file:///etc/hostname")
            self.end_headers()
            return
        if self.path == "/locked" and self.headers["Authorization"] != "Basic bWU6aHVudGVyMg==":
            self.send_response(401)
            self.end_headers()
            return
        status = {"/metrics": 200, "/locked": 200, "/empty": 200, "/hangs": 200}.get(self.path, 404)
        self.send_response(status)
        self.end_headers()
        self.wfile.write(STRIMZI.encode() if self.path in ("/metrics", "/locked") else b"# nothing\n")

    def do_POST(self) -> None:
        self.send_response(404 if self.path == "/agent/jolokia" else 200)
        self.end_headers()
        if self.path == "/agent/jolokia/":
            self.wfile.write(b'[{"request": {"mbean": "name=BytesInPerSec"}, "value": 7}]')
            return
        self.wfile.write(b'{"status": 403}')


@pytest.fixture
def base_url() -> Iterator[str]:
    Handler.hold.clear()
    with HttpServer(Handler) as server:
        yield server.url
        Handler.hold.set()


async def test_broker_counters_are_fetched_from_the_metrics_endpoint(base_url: str) -> None:
    counters = await MetricsEndpoint(f"{base_url}/metrics").fetch()
    assert counters.topic_bytes_in["orders"] == 1000
    assert counters.handler_idle == 0.97


async def test_metrics_url_credentials_are_sent_but_left_out_of_error_messages(base_url: str) -> None:
    counters = await MetricsEndpoint(base_url.replace("//", "//me:hunter2@") + "/locked").fetch()
    assert counters.handler_idle == 0.97
    with pytest.raises(NoResponseError) as caught:
        await MetricsEndpoint(base_url.replace("//", "//me:hunter3@") + "/locked").fetch()
    assert str(caught.value) == f"{base_url}/locked: HTTP 401 Unauthorized"


@pytest.mark.parametrize(
    ("path", "error", "words"),
    [
        ("/missing", NoResponseError, "HTTP 404"),
        ("/moved", NoResponseError, "HTTP 302"),
        ("/empty", ProtocolError, "found no metrics"),
        ("/jolokia", ProtocolError, "not a Jolokia response"),
    ],
)
async def test_invalid_metrics_responses_raise_descriptive_errors(
    base_url: str, path: str, error: type[Exception], words: str
) -> None:
    with pytest.raises(error, match=words):
        await MetricsEndpoint(base_url + path).fetch()


async def test_refused_metrics_connection_raises_a_no_response_error() -> None:
    with pytest.raises(NoResponseError, match="refused"):
        await MetricsEndpoint(f"http://{closed_port()}/metrics").fetch()


async def test_repeated_scrapes_of_a_hung_metrics_endpoint_time_out_without_piling_up_threads(
    base_url: str,
) -> None:
    counters = MetricsEndpoint(f"{base_url}/hangs")
    before = threading.active_count()
    for _ in range(3):
        with pytest.raises(NoResponseError, match=r"within 0\.05 s"):
            await counters.fetch(timeout_s=0.05)
    assert threading.active_count() <= before + 2
    Handler.hold.set()
    with pytest.raises(ProtocolError):
        await counters.fetch()


@pytest.mark.parametrize(
    "url", ["file:///etc/passwd", "ftp://host/metrics", "host:9090", "http:///metrics", ""]
)
def test_invalid_metrics_urls_are_rejected(url: str) -> None:
    with pytest.raises(ConfigError, match="expected http"):
        MetricsEndpoint(url)


async def test_broker_counters_are_fetched_from_a_jolokia_url_that_lacks_the_trailing_slash(
    base_url: str,
) -> None:
    assert (await MetricsEndpoint(f"{base_url}/agent/jolokia").fetch()).bytes_in == 7
