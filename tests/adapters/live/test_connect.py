import asyncio
import logging
import re
import socket
from collections.abc import AsyncIterator, Sequence
from pathlib import Path

import pytest

from ktui.adapters.changes.audit import AuditLog
from ktui.adapters.changes.operations.unregister_broker import UnregisterBroker
from ktui.adapters.cluster.events import BrokersChanged, ClusterEvent, TopicsReplaced
from ktui.adapters.cluster.model import ClusterSnapshot, Mode
from ktui.adapters.common.errors import WrongClusterError
from ktui.adapters.live import state_publisher
from ktui.adapters.live.connect import make_cluster
from ktui.adapters.live.oneshot import open_cluster
from tests.adapters.changes.examples import EXAMPLES
from tests.adapters.cluster.clusters import broker, stamp
from tests.adapters.zookeeper.server import FakeServer
from tests.adapters.zookeeper.tree import Tree
from tests.support.clusters.foreign import TOPIC, Foreign
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.live import Live, target
from tests.support.network.non_kafka_servers import closed_port


async def connection_error(zookeeper: str) -> str:
    """Return the connection error as soon as it includes advice."""
    with Live(target(zookeeper=zookeeper)) as live:
        async with asyncio.timeout(30):
            while not re.search("; (check|set) ", message := live.feed.last_error() or ""):  # noqa: ASYNC110 - of another thread
                await asyncio.sleep(0.05)
    return message


@pytest.mark.slow
async def test_refused_zookeeper_connection_gives_one_error_that_suggests_checking_the_port() -> None:
    with socket.create_server(("127.0.0.1", 0)) as closed:
        port = closed.getsockname()[1]
    message = await connection_error(f"127.0.0.1:{port}")
    assert message.startswith(f"ZooKeeper 127.0.0.1:{port}: connect: connection refused; check the port")
    assert message.count("refused") == 1


@pytest.mark.slow
async def test_error_suggests_zookeeper_authentication_if_an_acl_hides_the_broker_list() -> None:
    tree = Tree()
    tree.cluster()
    tree.hidden.add("/brokers/ids")
    async with FakeServer(tree) as server:
        message = await connection_error(str(server.ensemble))
    assert "/brokers/ids is hidden by a ZooKeeper ACL; set zookeeper.auth" in message


def shows_brokers_view(snapshot: ClusterSnapshot) -> bool:
    return (
        [topic.name for topic in snapshot.topics] == [TOPIC]
        and {broker.host for broker in snapshot.brokers} == {"127.0.0.1"}
        and any("this ZooKeeper belongs to cluster" in fault.reason for fault in snapshot.faults)
    )


@pytest.fixture
async def other_zookeeper() -> AsyncIterator[FakeServer]:
    """A ZooKeeper that belongs to a different cluster than the brokers."""
    tree = Tree()
    tree.cluster()
    tree.topic("of-another-cluster", [(1,)])
    async with FakeServer(tree) as server:
        yield server


@pytest.mark.slow
async def test_cli_fails_if_zookeeper_belongs_to_a_different_cluster_than_the_brokers(
    other_zookeeper: FakeServer,
) -> None:
    with Foreign() as brokers:
        async with open_cluster(
            target(str(brokers.address), zookeeper=str(other_zookeeper.ensemble))
        ) as cluster:
            with pytest.raises(WrongClusterError, match="this ZooKeeper belongs to cluster"):
                await cluster.snapshot()


@pytest.mark.slow
async def test_console_uses_broker_metadata_if_zookeeper_belongs_to_a_different_cluster(
    other_zookeeper: FakeServer,
) -> None:
    with (
        Foreign() as brokers,
        Live(target(str(brokers.address), zookeeper=str(other_zookeeper.ensemble))) as live,
    ):
        await asyncio.to_thread(live.wait, shows_brokers_view)


async def test_a_broker_unregistered_by_ktui_is_not_shown_as_missing(tmp_path: Path) -> None:
    """Brokers before Kafka 4.0 do not report which brokers are registered."""
    cluster = make_cluster(target(closed_port()))
    reducer = cluster.publisher.reducer
    reducer.apply([BrokersChanged(stamp(), [broker(1), broker(9)])])
    assert [each.id for each in reducer.apply([BrokersChanged(stamp(), [broker(1)])]).brokers] == [1, 9]
    operator = cluster.operator
    kafka = SimulatedCluster()
    operator._audit = AuditLog(tmp_path / "audit")
    operator.admin = kafka.admin
    EXAMPLES["unregister-broker"].prepare(kafka)
    plan = await operator.plan(UnregisterBroker(9))
    await operator.apply(plan, typed="9")
    assert [each.id for each in reducer.apply([BrokersChanged(stamp(), [broker(1)])]).brokers] == [1]


async def test_zookeeper_responses_do_not_update_the_last_response_time_of_a_kraft_cluster() -> None:
    cluster = make_cluster(target(closed_port(), zookeeper=closed_port()))
    assert cluster.zookeeper is not None
    cluster.zookeeper.heard_at = lambda: 7.0  # type: ignore[method-assign]
    cluster.poll.state.heard_at = 3.0
    heard = {}
    for mode in Mode:
        cluster.poll.state.mode = mode
        heard[mode] = cluster.heard_at()
    assert heard == {Mode.KRAFT: 3.0, Mode.MIGRATING: 3.0, Mode.ZOOKEEPER: 7.0, Mode.UNKNOWN: 7.0}
    await cluster.close()


@pytest.mark.slow
async def test_topics_are_loaded_again_after_an_internal_error_drops_their_update(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    """Sources report only changes, so a partition would keep its old leader on the screen."""
    monkeypatch.setattr(state_publisher, "RESYNC_DELAY_S", 0.0)
    with Foreign() as brokers, caplog.at_level(logging.CRITICAL):
        async with open_cluster(target(str(brokers.address))) as cluster:
            reducer = cluster._publisher.reducer
            apply = reducer.apply
            failures: list[Sequence[ClusterEvent]] = []

            def fail_once(events: Sequence[ClusterEvent]) -> ClusterSnapshot:
                if not failures and any(isinstance(event, TopicsReplaced) for event in events):
                    failures.append(events)
                    raise ZeroDivisionError("a bug")
                return apply(events)

            monkeypatch.setattr(reducer, "apply", fail_once)
            snapshot = await cluster.snapshot()
    assert failures
    assert [each.name for each in snapshot.topics] == [TOPIC]
