"""The load on real clusters: one full Metadata request per snapshot, and little traffic when idle."""

import time
from unittest.mock import create_autospec

import pytest

from ktui.adapters.client.connections.endpoint import Endpoint
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.sandbox.cluster import Sandbox
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.live import Live, is_fully_loaded, target
from tests.support.patience import SERVER_PATIENCE_S

IDLE_S = 24.0
"""Long enough to average the response time probes, whose intervals are random."""
STARTUP_REQUESTS = 100
MAX_REQUESTS_PER_S = 9.0
MAX_BYTES_PER_S = 20_000.0


async def test_loading_the_cluster_state_sends_at_most_one_full_metadata_request_per_second(
    cluster: Sandbox, monkeypatch: pytest.MonkeyPatch
) -> None:
    # The traffic counters would not do: a slow broker seems distant, and its reads then count towards one lane.
    send = create_autospec(Endpoint.request, side_effect=Endpoint.request)
    monkeypatch.setattr(Endpoint, "request", send)
    started = time.monotonic()
    async with open_cluster(target(cluster.bootstrap_servers)) as opened:
        snapshot = await opened.snapshot()
        whole = sum(Lane.WHOLE in call.args for call in send.call_args_list)
    # Polls share a tick at each whole second of the clock, so the second one may closely follow the first.
    ticks = int(time.monotonic()) - int(started)
    assert snapshot.is_loaded
    assert 1 <= whole <= 1 + ticks


@pytest.mark.extended
def test_idle_console_sends_only_a_few_small_requests_per_second(cluster: Sandbox) -> None:
    client = Librdkafka(cluster.bootstrap_servers)
    client.create("questions-idle", 6, 3)
    with Live(target(cluster.bootstrap_servers)) as live:
        live.wait(lambda snapshot: len(snapshot.topics) > 0 and is_fully_loaded(snapshot))
        rates = live.feed.cluster.poll.rates
        wait_until(lambda: rates.knows_what_moves, SERVER_PATIENCE_S, "the first questions are over")
        wait_until(lambda: _traffic(live)[0] > STARTUP_REQUESTS, SERVER_PATIENCE_S, "the start-up is over")
        requests, size, at = _traffic(live)
        time.sleep(IDLE_S)
        more_requests, more_bytes, later = _traffic(live)
    client.delete("questions-idle")
    seconds = later - at
    assert (more_requests - requests) / seconds < MAX_REQUESTS_PER_S
    assert (more_bytes - size) / seconds < MAX_BYTES_PER_S


def _traffic(live: Live) -> tuple[int, int, float]:
    """Return the request count, the bytes in both directions, and the current time."""
    lanes = live.feed.cluster.pool.traffic().values()
    size = sum(lane.bytes_sent + lane.bytes_received for lane in lanes)
    return sum(lane.requests for lane in lanes), size, time.monotonic()
