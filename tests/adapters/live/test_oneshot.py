"""The snapshot of a one-shot command is complete before it is shown."""

import asyncio
from types import SimpleNamespace
from typing import Any, cast
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.client.authentication.security import PLAINTEXT
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.cluster.events import (
    BrokersChanged,
    ClusterIdentified,
    ControllerChanged,
    SourceName,
    Stamp,
    TopicsReplaced,
)
from ktui.adapters.cluster.model import Broker, BrokerState, ClusterSnapshot, Controller, Mode, ReadFailure
from ktui.adapters.cluster.source import EventSink
from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.live.connect import LiveCluster
from ktui.adapters.live.oneshot import OpenCluster, require_topics
from ktui.adapters.live.poll_source import PollSource
from ktui.adapters.live.state_publisher import StatePublisher
from ktui.adapters.polling.poller import Poller
from ktui.adapters.polling.scope import LIVE, WHOLE_CLUSTER, Scope
from ktui.adapters.zookeeper.source import ZooKeeperSource
from tests.adapters.cluster.clusters import state
from tests.adapters.polling.poll_states import NowherePool
from tests.adapters.zookeeper.conftest import ENSEMBLE
from tests.adapters.zookeeper.tree import FakeSession, Tree
from tests.support.patience import PATIENCE_S

AT = Stamp(SourceName.ZOOKEEPER, 1.0)
POLLED = Stamp(SourceName.POLL, 1.0)


class SlowZooKeeper:
    """A source that reports the controller only after its earlier events were inspected."""

    name = SourceName.ZOOKEEPER
    has_read_members = False

    def __init__(self) -> None:
        self._looked_at = asyncio.Event()

    async def run(self, sink: EventSink) -> None:
        brokers = [Broker(1, "one", 9092, None, BrokerState.UP)]
        sink([
            ClusterIdentified(AT, "id", Mode.ZOOKEEPER, None),
            BrokersChanged(AT, brokers),
            TopicsReplaced(AT, [], [], is_complete=True),
        ])  # fmt: skip
        self._looked_at.clear()
        await self._looked_at.wait()
        sink([ControllerChanged(AT, Controller(1, 7, "zookeeper", "one:9092"))])
        self.has_read_members = True
        await asyncio.Event().wait()

    def last_error(self) -> str | None:
        self._looked_at.set()
        return None

    def wrong_cluster(self) -> str | None:
        return None


def open_fake_cluster(cluster: Any) -> OpenCluster:
    changed = asyncio.Event()
    cluster.publisher = StatePublisher(lambda cluster_state: changed.set())
    cluster._loops = []
    cluster.run = lambda **wanted: LiveCluster.run(cluster, **wanted)
    return OpenCluster(cluster, changed)


def open_with_zookeeper(zookeeper: Any, *others: Any, scope: Scope = LIVE) -> OpenCluster:
    async def nothing() -> None: ...

    state = SimpleNamespace(
        is_mode_reported=True, log=SimpleNamespace(is_pending=False), scope=scope, mode=None
    )
    settings = SimpleNamespace(has_failed=False)
    poll = SimpleNamespace(first_round=nothing, last_error=lambda: None, state=state, settings=settings)
    poll.controller = SimpleNamespace(foreign={})
    cluster: Any = SimpleNamespace(
        sources=[zookeeper, *others],
        zookeeper=zookeeper,
        zookeeper_in_use=zookeeper,
        poll=poll,
        pool=BrokerPool(()),
        target=ConnectionConfig(),
        close=nothing,
        last_error=lambda: None,
    )
    return open_fake_cluster(cluster)


async def test_cluster_snapshot_waits_for_zookeeper_to_report_the_controller() -> None:
    opened = open_with_zookeeper(SlowZooKeeper())
    try:
        async with asyncio.timeout(PATIENCE_S):
            controller = (await opened.snapshot()).controller
        assert controller is not None
        assert (controller.epoch, controller.source) == (7, "zookeeper")
    finally:
        await opened.close()


class BrokersWithoutTopics:
    """A source that reports no topics, like brokers whose only topic is queued for deletion."""

    name = SourceName.POLL

    async def run(self, sink: EventSink) -> None:
        sink([TopicsReplaced(POLLED, [], [], is_complete=True)])
        await asyncio.Event().wait()


@pytest.mark.parametrize("pending", [["doomed"], []])
async def test_snapshot_waits_for_the_topics_in_zookeeper_only_if_a_deletion_is_pending(
    pending: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    async def watch_slowly(*_: object) -> bool:
        await asyncio.sleep(2)
        return False

    monkeypatch.setattr(FakeSession, "watch_tree", watch_slowly)
    tree = Tree()
    tree.cluster()
    tree.topic("doomed", [(3,)])
    for name in pending:
        tree.put(f"/admin/delete_topics/{name}")
    zookeeper = ZooKeeperSource(ENSEMBLE, open_session=tree.open_session)
    opened = open_with_zookeeper(zookeeper, BrokersWithoutTopics(), scope=WHOLE_CLUSTER)
    try:
        topics = (await opened.snapshot()).topics
    finally:
        await opened.close()
    assert [(topic.name, topic.is_deleting) for topic in topics] == [(name, True) for name in pending]


class SlowSettings:
    """A source that reports brokers and topics, but no topic configs."""

    name = SourceName.POLL

    async def run(self, sink: EventSink) -> None:
        sink([
            ClusterIdentified(POLLED, "id", Mode.KRAFT, None),
            BrokersChanged(POLLED, [Broker(1, "one", 9092, None, BrokerState.UP)]),
            TopicsReplaced(POLLED, [state("orders"), state("payments")], [], is_complete=True),
        ])  # fmt: skip
        await asyncio.Event().wait()


@pytest.mark.parametrize("is_held", [False, True])
async def test_partial_snapshot_lists_the_data_that_was_still_missing_at_the_timeout(is_held: bool) -> None:
    pool = cast(BrokerPool, NowherePool())
    pool.security = PLAINTEXT  # type: ignore[misc]
    polling = PollSource(ConnectionConfig(), pool, pool)
    for poller in (polling.brokers, polling.kind, polling.topics, polling.log_dirs):
        poller.first_round.set()
    polling.controller.is_decided.set()
    polling.settings.on_names(["orders", "payments"], [], [])
    polling.last_error = lambda: None  # type: ignore[method-assign]
    polling.state.is_mode_reported = True
    target = ConnectionConfig(timeout_s=0.01)
    cluster: Any = SimpleNamespace(
        sources=[SlowSettings()],
        zookeeper_in_use=None,
        zookeeper=None,
        poll=polling,
        pool=BrokerPool(()),
        target=target,
    )
    cluster.close = _nothing
    cluster.last_error = lambda: None
    opened = open_fake_cluster(cluster)
    opened._publisher.is_held = lambda: is_held
    try:
        async with asyncio.timeout(PATIENCE_S):
            snapshot = await opened.snapshot()
    finally:
        await opened.close()
    assert snapshot.is_partial
    assert {(fault.what, fault.where): fault.reason for fault in snapshot.faults} == {
        ("reassignments", "cluster"): "timed out after 0.01 s; increase --timeout",
        (
            "min.insync.replicas",
            "topics",
        ): "timed out after 0.01 s with 2 topics left; increase --timeout",
    }


@pytest.mark.parametrize("failing", ["brokers", "topics", None])
async def test_snapshot_is_partial_if_a_stale_view_could_not_be_replaced(failing: str | None) -> None:
    pool = cast(BrokerPool, NowherePool())
    pool.security = PLAINTEXT  # type: ignore[misc]
    target = ConnectionConfig(timeout_s=PATIENCE_S)
    polling: Any = PollSource(target, pool, pool)
    polling._pollers = [polling.brokers, polling.topics]
    polling.first_round = _nothing
    polling.last_error = lambda: None
    for name in ("brokers", "topics"):
        getattr(polling, name).poll = AsyncMock(
            side_effect=NoResponseError("closed") if name == failing else None
        )
    cluster: Any = SimpleNamespace(
        sources=[SlowSettings()],
        zookeeper_in_use=None,
        zookeeper=None,
        poll=polling,
        pool=BrokerPool(()),
        target=target,
    )
    cluster.close = _nothing
    cluster.last_error = lambda: None
    opened = open_fake_cluster(cluster)
    running = [asyncio.create_task(Poller.run(poller)) for poller in polling._pollers]
    try:
        assert (await opened._poll_again()).is_partial == (failing is not None)
    finally:
        for task in running:
            task.cancel()
        await opened.close()


@pytest.mark.parametrize(
    ("stale", "stale_later", "reads_again"),
    [
        pytest.param(set(), set(), False, id="never-stale"),
        pytest.param({1}, {1}, True, id="still-stale"),
        pytest.param({1}, set(), True, id="caught-up-meanwhile"),
        pytest.param(set(), {1}, True, id="found-later"),
    ],
)
async def test_snapshot_is_read_again_if_any_check_finds_a_stale_broker(
    stale: set[int], stale_later: set[int], reads_again: bool
) -> None:
    pool = cast(BrokerPool, NowherePool())
    pool.security = PLAINTEXT  # type: ignore[misc]
    target = ConnectionConfig(timeout_s=PATIENCE_S)
    polling: Any = PollSource(target, pool, pool)
    polling.stale_views.check = AsyncMock(side_effect=lambda: polling.cut_off.set_stale(stale))
    polling.cut_off.poll = AsyncMock(side_effect=lambda: polling.cut_off.set_stale(stale_later))
    cluster = SimpleNamespace(
        sources=[], zookeeper=None, poll=polling, pool=BrokerPool(()), target=target, close=_nothing
    )
    opened: Any = open_fake_cluster(cluster)
    opened._poll_again = AsyncMock()
    try:
        await opened._with_cut_off_brokers(ClusterSnapshot(is_loaded=True))
    finally:
        await opened.close()

    assert opened._poll_again.called is reads_again


def test_failed_topic_listing_raises_an_error_instead_of_returning_no_topics() -> None:
    whole = ClusterSnapshot(is_loaded=True)
    assert require_topics(whole) is whole
    late = ClusterSnapshot(faults=(ReadFailure("topics", "cluster", "time ran out", 1.0),))
    with pytest.raises(NoResponseError, match="the topics could not be read: time ran out"):
        require_topics(late)


async def _nothing() -> None: ...
