"""When the exporter renders a new page."""

import asyncio
import time
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest

from ktui.adapters.cluster.model import Broker, BrokerState, ClusterSnapshot
from ktui.adapters.groups.model import GroupDetail
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.watch.metrics.exporter import MetricsExporter
from ktui.adapters.watch.metrics.text import response_pieces
from tests.support.clusters.stubs import StubPool
from tests.support.virtual_time import run_virtual


def with_broker(state: ClusterState, broker_state: BrokerState) -> ClusterState:
    brokers = (Broker(1, "one", 9092, None, broker_state),)
    return replace(state, snapshot=replace(state.snapshot, brokers=brokers, brokers_loaded=True))


@pytest.mark.slow
def test_metrics_page_is_rendered_again_only_after_a_change_or_when_it_expires(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(time, "thread_time", lambda: 0.0)
    state = with_broker(ClusterState(), BrokerState.UP)
    publisher = SimpleNamespace(state=state, snapshot=ClusterSnapshot)
    cluster: Any = SimpleNamespace(
        pool=StubPool(),
        publisher=publisher,
        groups=SimpleNamespace(view=state.groups, set_interest=lambda _: None, is_mid_cycle=False),
    )
    exporter = MetricsExporter(cluster, "production", interval_s=60)

    async def is_rendered_within(seconds: float) -> bool:
        before = exporter.page
        await asyncio.sleep(seconds)
        return exporter.page is not before

    async def scenario() -> None:
        running = asyncio.create_task(exporter.run())
        assert await is_rendered_within(1)
        assert not await is_rendered_within(20)
        publisher.state = with_broker(state, BrokerState.MISSING)
        assert await is_rendered_within(1)
        assert b"\nkafka_brokers 0" in [piece.text() for piece in response_pieces([exporter.page])]
        assert not await is_rendered_within(20)
        groups = replace(state.groups, details={"billing": GroupDetail("billing", read_at=1.0)})
        publisher.state = replace(publisher.state, groups=groups)
        assert await is_rendered_within(1)
        assert await is_rendered_within(121)  # so that stale samples expire
        running.cancel()

    run_virtual(scenario(), monkeypatch)
