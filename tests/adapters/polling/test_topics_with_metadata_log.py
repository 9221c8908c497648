"""Topic polling while the metadata log alternates between live and stale."""

from typing import cast

import pytest

from ktui.adapters.client.authentication.security import PLAINTEXT
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.requests.metadata.request import RawMetadata
from ktui.adapters.cluster.events import SourceName, SourceState, TopicsReplaced
from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.live.poll_source import PollSource
from ktui.adapters.live.reducer import TimelineReducer
from ktui.adapters.polling import topics as module
from ktui.adapters.polling.log_coverage import LogState
from tests.adapters.client.requests.metadata.responses import metadata_response, topic
from tests.adapters.cluster.clusters import stamp, state
from tests.adapters.polling.poll_states import NowherePool

VERSION = 12
LOG = stamp(source=SourceName.METADATA_LOG)


class Console:
    """Brokers and the metadata log both know one topic, and the log is stale."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        pool = cast(BrokerPool, NowherePool())
        pool.security = PLAINTEXT  # type: ignore[misc]
        self.polling = PollSource(ConnectionConfig(live_log=True), pool, pool)
        self.reducer = TimelineReducer()
        self.polling.state.sink = self.reducer.apply
        self.polling.state.is_oriented.set()
        monkeypatch.setattr(module, "fetch_metadata", self.fetch)
        self.log_is_given_up()

    async def fetch(self, *_: object) -> RawMetadata:
        return RawMetadata(VERSION, metadata_response(VERSION, [topic("orders", 3)]))

    def log_is_given_up(self) -> None:
        self.reducer.apply([SourceState(LOG, "metadata log", "controllers", "no leader now", blocks=True)])
        self.polling.state.log.set_state(LogState.STALE)

    def log_is_live(self) -> None:
        self.reducer.apply([SourceState(LOG, "metadata log", "controllers", None)])
        self.reducer.apply([TopicsReplaced(LOG, [state("orders")], is_complete=True)])
        self.polling.state.log.set_state(LogState.LIVE)

    async def shown(self) -> list[str]:
        """Poll the brokers, and return the displayed topics."""
        await self.polling.topics.poll()
        return [topic.name for topic in self.reducer.snapshot.topics]


async def test_topic_list_is_kept_after_switching_to_the_metadata_log_and_back_to_polling(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    console = Console(monkeypatch)
    assert await console.shown() == ["orders"]
    console.log_is_live()
    console.log_is_given_up()
    assert await console.shown() == ["orders"]


async def test_topic_list_is_kept_if_the_metadata_log_connects_and_fails_during_one_poll(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    console = Console(monkeypatch)
    assert await console.shown() == ["orders"]

    async def meanwhile(*_: object) -> RawMetadata:
        console.log_is_live()
        console.log_is_given_up()
        return await console.fetch()

    monkeypatch.setattr(module, "fetch_metadata", meanwhile)
    assert await console.shown() == ["orders"]


async def test_polling_errors_are_cleared_once_the_metadata_log_replaces_polling(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    console = Console(monkeypatch)
    polling = console.polling
    for poller in (polling.topics, polling.settings, polling.moving):
        poller.on_failure(NoResponseError("silent"))
    polling.state.set_fault("some topics", "cluster", "orders: broken")
    assert len(console.reducer.snapshot.faults) == 5
    console.log_is_live()
    for poller in (polling.topics, polling.settings, polling.moving):
        poller.on_covered()
    assert console.reducer.snapshot.faults == ()
