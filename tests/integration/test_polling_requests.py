"""How much is asked of real servers of both kinds: once for one picture, and little while nothing happens."""

from __future__ import annotations

import time

import pytest

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.sandbox.cluster import Sandbox
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.live import Live, is_whole, target
from tests.support.patience import SERVER_PATIENCE_S

IDLE_S = 8.0
MOST_REQUESTS_A_SECOND = 9.0
MOST_BYTES_A_SECOND = 20_000.0


async def test_one_picture_asks_for_all_topics_once(cluster: Sandbox) -> None:
    started = time.monotonic()
    async with open_cluster(target(cluster.bootstrap_servers)) as opened:
        snapshot = await opened.snapshot()
        whole = opened.pool.traffic()[Lane.WHOLE].requests
    periods = int(time.monotonic() - started)
    assert snapshot.is_loaded
    assert 1 <= whole <= 1 + periods


@pytest.mark.thorough
def test_an_idle_second_is_a_few_small_questions(cluster: Sandbox) -> None:
    client = Librdkafka(cluster.bootstrap_servers)
    client.create("questions-idle", 6, 3)
    with Live(target(cluster.bootstrap_servers)) as live:
        live.wait(lambda snapshot: len(snapshot.topics) > 0 and is_whole(snapshot))
        rates = live.feed.cluster.poll.rates
        wait_until(lambda: rates.knows_what_moves, SERVER_PATIENCE_S, "the first questions are over")
        requests, size, at = _moved(live)
        time.sleep(IDLE_S)
        more_requests, more_bytes, later = _moved(live)
    client.delete("questions-idle")
    seconds = later - at
    assert (more_requests - requests) / seconds < MOST_REQUESTS_A_SECOND
    assert (more_bytes - size) / seconds < MOST_BYTES_A_SECOND


def _moved(live: Live) -> tuple[int, int, float]:
    """Requests, bytes both ways, and when they were counted."""
    lanes = live.feed.cluster.pool.traffic().values()
    size = sum(lane.bytes_sent + lane.bytes_received for lane in lanes)
    return sum(lane.requests for lane in lanes), size, time.monotonic()
