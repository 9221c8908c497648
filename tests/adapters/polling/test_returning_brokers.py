import asyncio
from typing import cast

import pytest

from ktui.adapters.client.authentication.security import PLAINTEXT
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.requests.describe_cluster import ClusterDescription, DescribedBroker
from ktui.adapters.client.requests.log_dirs import LogDirs
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import ConnectError, ConnectStep, FailureKind
from ktui.adapters.live import poll_source as module
from ktui.adapters.live.poll_source import PollSource
from ktui.adapters.polling import brokers, mode_and_log_dirs
from tests.adapters.polling.poll_states import EmittedEvents, NowherePool


async def test_log_dirs_are_requested_again_soon_if_a_starting_broker_refuses_the_connection(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    responses: list[LogDirs | ConnectError] = [
        ConnectError("h:1", ConnectStep.CONNECT, "connection refused", FailureKind.REFUSED),
        LogDirs((), {}, 0),
    ]
    reported = asyncio.Event()

    async def describe_log_dirs(*_: object) -> LogDirs:
        response = responses.pop(0)
        if isinstance(response, ConnectError):
            raise response
        reported.set()
        return response

    async def describe_cluster(*_: object) -> ClusterDescription:
        return ClusterDescription("c", (DescribedBroker(1, "h", 1, None),), reports_fenced=True)

    monkeypatch.setattr(mode_and_log_dirs, "describe_log_dirs", describe_log_dirs)
    monkeypatch.setattr(brokers, "describe_cluster", describe_cluster)
    monkeypatch.setattr(module, "BROKER_STARTUP_GRACE_S", 0.05)
    pool = cast(BrokerPool, NowherePool())
    pool.security = PLAINTEXT  # type: ignore[misc]
    polling = PollSource(ConnectionConfig(), pool, pool)
    polling.state.sink = EmittedEvents()
    polling.state.mode = Mode.KRAFT
    polling.state.is_mode_reported = True
    await polling.brokers.poll()
    task = asyncio.create_task(polling.log_dirs.run())
    async with asyncio.timeout(5):
        await reported.wait()
    task.cancel()


def test_newly_under_replicated_topics_trigger_a_broker_poll(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Otherwise an offline partition would be shown for seconds without its cause."""
    pool = cast(BrokerPool, NowherePool())
    pool.security = PLAINTEXT  # type: ignore[misc]
    polling = PollSource(ConnectionConfig(), pool, pool)
    hurried = []
    monkeypatch.setattr(polling.brokers, "hurry", lambda: hurried.append(len(hurried)))
    short: set[str] = set()
    for name in ("orders", "orders", "audit", None):
        short.add(name) if name else short.clear()
        polling.on_names((), (), short)
    assert len(hurried) == 2
