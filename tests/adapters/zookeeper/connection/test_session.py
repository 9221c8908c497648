import asyncio
import threading
from collections.abc import AsyncIterator, Callable
from pathlib import Path

import pytest
from kazoo.protocol.serialization import Create, Delete, SetData

from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AuthorizationError, ConnectError, ConnectStep, NoResponseError
from ktui.adapters.common.secret import Secret
from ktui.adapters.zookeeper.cluster_lookup import look_up_cluster
from ktui.adapters.zookeeper.connection import session as session_module
from ktui.adapters.zookeeper.connection.ensemble import Ensemble, parse_ensemble
from ktui.adapters.zookeeper.connection.protocol import SessionState
from ktui.adapters.zookeeper.connection.reads import ZNodeReader
from ktui.adapters.zookeeper.connection.session import KazooSession
from ktui.adapters.zookeeper.connection.wire import MULTI_READ, NO_AUTH, NO_NODE, decode_nodes
from ktui.adapters.zookeeper.connection.zk_config import NO_ZK_CONFIG, ZkConfig
from tests.adapters.zookeeper.server import FakeServer
from tests.adapters.zookeeper.tree import Tree
from tests.support.network.non_kafka_servers import closed_port
from tests.support.network.stream_server import StreamServer
from tests.support.patience import PATIENCE_S

Opened = Callable[..., KazooSession]


@pytest.fixture
async def server() -> AsyncIterator[FakeServer]:
    tree = Tree()
    tree.cluster()
    tree.topic("orders", [(1, 2)])
    async with FakeServer(tree) as server:
        yield server


@pytest.fixture
async def changes() -> list[str]:
    """Paths of watches that fired."""
    return []


@pytest.fixture
async def opened(server: FakeServer, changes: list[str]) -> AsyncIterator[Opened]:
    sessions: list[KazooSession] = []

    def begin(ensemble: Ensemble | None = None, config: ZkConfig = NO_ZK_CONFIG) -> KazooSession:
        session = KazooSession(ensemble or server.ensemble, config, lambda state: None, changes.append)
        sessions.append(session)
        session.start()
        return session

    yield begin
    for session in sessions:
        await session.close()


async def until(fact: Callable[[], object]) -> None:
    async with asyncio.timeout(PATIENCE_S):
        while not fact():  # noqa: ASYNC110 - kazoo's threads set what is waited for
            await asyncio.sleep(0.01)


async def connected(session: KazooSession) -> KazooSession:
    await until(lambda: session.state is SessionState.CONNECTED)
    return session


async def test_zookeeper_session_reads_znodes_and_their_children(server: FakeServer, opened: Opened) -> None:
    session = await connected(opened())
    node = await session.get("/controller_epoch")
    assert node is not None
    assert (node.data, node.version) == (b"7", 0)
    assert node.mzxid == server.tree.nodes["/controller_epoch"].mzxid
    assert await session.get("/nothing") is None
    assert sorted(await session.children("/brokers/ids") or []) == ["1", "2", "3"]
    assert await session.children("/nothing") is None
    assert session.heard_at is not None
    assert session.waiting_since() is None
    assert session.failure is None


async def test_reading_a_znode_raises_an_authorization_error_if_an_acl_denies_the_read(
    server: FakeServer, opened: Opened
) -> None:
    server.tree.hidden.add("/config/brokers")
    session = await connected(opened())
    with pytest.raises(AuthorizationError, match="/config/brokers is hidden by a ZooKeeper ACL"):
        await session.get("/config/brokers")
    nodes = decode_nodes(await session.read_many(["/config/brokers", "/controller_epoch"]))
    assert [node.error for node in nodes] == [NO_AUTH, 0]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("version", "has_multi_read", "is_used"),
    [
        ("3.8.4", True, True),
        ("3.4.14", False, False),
        (None, True, True),
        (None, False, False),
        ("3.9.2", False, False),
    ],
)
async def test_zookeeper_bulk_read_uses_multi_read_only_if_the_server_supports_it(
    server: FakeServer, opened: Opened, version: str | None, has_multi_read: bool, is_used: bool
) -> None:
    server.version = version
    server.has_multi_read = has_multi_read
    session = await connected(opened())
    paths = ["/controller_epoch", "/nothing", *["/cluster/id"] * 300]
    async with asyncio.timeout(PATIENCE_S):
        while True:
            try:
                nodes = decode_nodes(await session.read_many(paths))
                break
            except NoResponseError:
                await asyncio.sleep(0.01)  # the server that said 3.9.2 ended the session
    assert [node.data for node in nodes[:2]] == [b"7", b""]
    assert (nodes[1].error, len(nodes)) == (NO_NODE, 302)
    assert ((MULTI_READ in server.opcodes) if version else (server.opcodes.count(MULTI_READ) > 1)) == (
        is_used or version == "3.9.2"
    )


async def test_zookeeper_watch_fires_once_and_reports_the_path(
    server: FakeServer, opened: Opened, changes: list[str]
) -> None:
    session = await connected(opened())
    await session.get("/controller_epoch", watch=True)
    await session.children("/brokers/ids", watch=True)
    assert await session.get("/migration", watch=True) is None
    server.tree.put("/controller_epoch", "8")
    server.tree.put("/controller_epoch", "9")
    await until(lambda: changes == ["/controller_epoch"])
    server.tree.delete("/brokers/ids/2")
    server.tree.put("/migration", "{}")
    await until(lambda: sorted(changes[1:]) == ["/brokers/ids", "/migration"])


@pytest.mark.slow
async def test_recursive_zookeeper_watch_reports_every_change_below_its_path_in_order(
    server: FakeServer, opened: Opened, changes: list[str]
) -> None:
    server.tree.put("/kafka/brokers/topics")
    session = await connected(opened(Ensemble(server.ensemble.addresses, "/kafka")))
    assert await session.watch_tree("/brokers/topics")
    threads = threading.active_count()
    server.tree.put("/kafka/brokers/elsewhere")
    for number in range(3_000):
        server.tree.put(f"/kafka/brokers/topics/t{number % 3}", str(number))
    await until(lambda: len(changes) == 3_000)
    assert changes == [f"/brokers/topics/t{number % 3}" for number in range(3_000)]
    assert threading.active_count() == threads


@pytest.mark.slow
async def test_thread_count_does_not_grow_with_zookeeper_watches_and_reconnects(
    server: FakeServer, opened: Opened
) -> None:
    session = await connected(opened())
    threads = threading.active_count()
    for _ in range(3):
        await session.watch_tree("/brokers/topics")
        for broker in (1, 2, 3):
            await session.get(f"/brokers/ids/{broker}", watch=True)
        server.drop()
        await until(lambda: session.state is not SessionState.CONNECTED)
        await connected(session)
    assert threading.active_count() <= threads


@pytest.mark.parametrize("version", ["3.4.14", "3.9.2"])
async def test_recursive_watch_is_reported_as_unsupported_on_an_older_zookeeper_server(
    server: FakeServer, opened: Opened, version: str
) -> None:
    server.version = version
    server.has_multi_read = False
    session = await connected(opened())
    async with asyncio.timeout(PATIENCE_S):
        while True:
            try:
                assert not await session.watch_tree("/brokers/topics")
                break
            except NoResponseError:
                await asyncio.sleep(0.01)  # the server that said 3.9.2 ended the session


async def test_zookeeper_reads_and_watches_are_relative_to_the_chroot(
    server: FakeServer, opened: Opened, changes: list[str]
) -> None:
    server.tree.put("/kafka/controller_epoch", "5")
    session = await connected(opened(Ensemble(server.ensemble.addresses, "/kafka")))
    node = await session.get("/controller_epoch", watch=True)
    assert node is not None
    assert node.data == b"5"
    assert decode_nodes(await session.read_many(["/controller_epoch"]))[0].data == b"5"
    server.tree.put("/kafka/controller_epoch", "6")
    await until(lambda: changes == ["/controller_epoch"])


async def test_zookeeper_session_connects_even_if_an_acl_denies_reading_the_root_znode(
    server: FakeServer, opened: Opened
) -> None:
    """Since 3.8.4, servers check permissions before they report whether a znode exists."""
    server.tree.hidden.add("/")
    session = await connected(opened())
    assert await session.get("/controller") is not None


@pytest.mark.slow
async def test_zookeeper_session_reconnects_after_the_server_is_rebuilt_with_a_lower_zxid(
    server: FakeServer, opened: Opened
) -> None:
    """The server silently closes the connection of a client that has seen a later zxid."""
    for number in range(50):
        server.tree.put("/config/changes", str(number))
    session = await connected(opened(config=ZkConfig(session_timeout_s=0.5)))
    await session.get("/controller")
    server.refuses_the_future = True
    server.tree = Tree()
    server.tree.cluster()
    server.drop()
    await until(lambda: session.state is not SessionState.CONNECTED)
    await connected(session)


@pytest.mark.slow
async def test_zookeeper_session_reports_a_missing_chroot_until_the_chroot_is_created(
    server: FakeServer, opened: Opened
) -> None:
    session = opened(Ensemble(server.ensemble.addresses, "/kafka"))
    await until(lambda: session.failure)
    assert "the chroot /kafka does not exist" in str(session.failure)
    assert session.state is SessionState.CONNECTING
    server.tree.put("/kafka")
    await connected(session)
    assert session.failure is None


@pytest.mark.slow
async def test_chroot_after_every_address_is_one_path_and_gets_advice_only_if_it_is_missing(
    server: FakeServer, opened: Opened
) -> None:
    address = server.ensemble.addresses[0]
    server.tree.put("/kafka/controller_epoch", "1")
    session = opened(parse_ensemble(f"{address}/kafka,{address}/kafka", "-z"))
    await until(lambda: session.failure)
    assert "chroot once" in str(session.failure)
    server.tree.put(f"/kafka,{address}/kafka/controller_epoch", "5")
    await connected(session)
    assert decode_nodes(await session.read_many(["/controller_epoch"]))[0].data == b"5"
    assert session.failure is None


async def test_zookeeper_digest_credentials_are_sent(server: FakeServer, opened: Opened) -> None:
    await connected(opened(config=ZkConfig(digest=Secret("ann:secret"))))
    assert b"digest" in server.auth[0]
    assert b"ann:secret" in server.auth[0]


@pytest.mark.slow
async def test_zookeeper_reads_fail_after_a_disconnect_until_the_session_reconnects(
    server: FakeServer, opened: Opened
) -> None:
    session = await connected(opened())
    server.is_silent = True
    pending_read = asyncio.create_task(session.get("/controller_epoch"))
    await until(session.waiting_since)
    server.drop()
    with pytest.raises(NoResponseError):
        await pending_read
    await until(lambda: session.state is SessionState.SUSPENDED)
    with pytest.raises(NoResponseError):
        await session.get("/controller_epoch")
    server.is_silent = False
    server.drop()
    await connected(session)
    assert await session.get("/controller_epoch") is not None


@pytest.mark.slow
async def test_zookeeper_client_reports_an_expired_session_and_then_reconnects(server: FakeServer) -> None:
    states: list[SessionState] = []
    session = KazooSession(server.ensemble, NO_ZK_CONFIG, states.append)
    session.start()
    await connected(session)
    server.expires_sessions = True
    server.drop()
    await until(lambda: states[-1] is SessionState.CONNECTED and len(states) > 1)
    await session.close()
    assert states == [
        SessionState.CONNECTED,
        SessionState.SUSPENDED,
        SessionState.LOST,
        SessionState.CONNECTED,
    ]


def refused_port() -> int:
    return int(closed_port().rpartition(":")[2])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("host", "step", "message"),
    [
        ("127.0.0.1", ConnectStep.CONNECT, "connection refused"),
        ("no-such-host.invalid", ConnectStep.NAME, "does not resolve"),
    ],
)
async def test_zookeeper_connect_error_distinguishes_a_dns_failure_from_a_refused_connection(
    host: str, step: ConnectStep, message: str
) -> None:
    with pytest.raises(ConnectError, match=message) as caught:
        await look_up_cluster(Ensemble((Address(host, refused_port()),)), timeout_s=20)
    assert caught.value.step is step


@pytest.mark.slow
async def test_broker_discovery_reports_no_response_if_zookeeper_accepts_the_connection_but_hangs(
    server: FakeServer,
) -> None:
    server.is_silent = True
    with pytest.raises(ConnectError, match="connected, but got no response"):
        await look_up_cluster(server.ensemble, timeout_s=1)


@pytest.mark.slow
async def test_error_says_the_server_is_not_zookeeper_if_it_disconnects_without_responding() -> None:
    async def close(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.close()

    async with StreamServer(close) as other:
        with pytest.raises(ConnectError, match="closed without a response: the server is not ZooKeeper"):
            await look_up_cluster(Ensemble((other.address,)), timeout_s=20)


async def test_brokers_are_discovered_if_only_one_of_two_zookeeper_servers_is_reachable(
    server: FakeServer,
) -> None:
    ensemble = Ensemble((Address("127.0.0.1", refused_port()), *server.ensemble.addresses))
    found = await look_up_cluster(ensemble)
    assert (found.cluster_id, len(found.brokers)) == ("st1C5ysiS-iZI1dMWpEtBg", 3)


@pytest.mark.slow
async def test_broker_discovery_error_identifies_a_wrong_chroot_or_a_denied_zookeeper_read(
    server: FakeServer,
) -> None:
    server.tree.put("/brokers/ids/2", "{")
    found = await look_up_cluster(server.ensemble)
    assert found.brokers == (Address("b1", 9092), Address("b3", 9092))
    server.tree.put("/empty")
    with pytest.raises(ConnectError, match="check the chroot"):
        await look_up_cluster(Ensemble(server.ensemble.addresses, "/empty"))
    with pytest.raises(ConnectError, match="does not exist in this ZooKeeper"):
        await look_up_cluster(Ensemble(server.ensemble.addresses, "/none"))
    server.tree.hidden.add("/brokers/ids")
    with pytest.raises(ConnectError, match="hidden by a ZooKeeper ACL") as caught:
        await look_up_cluster(server.ensemble)
    assert caught.value.step is ConnectStep.PERMISSION


@pytest.mark.slow
@pytest.mark.parametrize("host", [None, "127.0.0.1", "no-such-host.invalid"])
async def test_closing_a_zookeeper_session_does_not_wait_for_the_kazoo_client_to_stop(
    server: FakeServer, opened: Opened, host: str | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Covers closing before and after connecting. Stopping the client blocks until the test
    ends.
    """
    session = opened(None if host is None else Ensemble((Address(host, refused_port()),)))
    await until(lambda: session.failure or session.state is SessionState.CONNECTED)
    is_heard = threading.Event()
    end = session._stop_client

    def stop_when_released() -> None:
        is_heard.wait()
        end()

    monkeypatch.setattr(session, "_stop_client", stop_when_released)
    async with asyncio.timeout(PATIENCE_S):
        await session.close()
    assert all(thread.daemon for thread in threading.enumerate() if thread.name.startswith("zookeeper"))
    is_heard.set()


@pytest.mark.parametrize("is_silent", [True, False])
async def test_closing_a_zookeeper_session_leaves_only_daemon_threads_running(
    server: FakeServer, opened: Opened, is_silent: bool
) -> None:
    session = await connected(opened())
    server.is_silent = is_silent
    await session.close()
    assert all(thread.daemon for thread in threading.enumerate() if thread.name.startswith("zookeeper"))


@pytest.mark.parametrize("write", [Create("/a", b"", [], 0), Delete("/a", 0), SetData("/a", b"", 0)])
async def test_zookeeper_session_refuses_write_requests(
    server: FakeServer, opened: Opened, write: object
) -> None:
    session = await connected(opened())
    with pytest.raises(AssertionError, match="is not a read-only request"):
        session._send_request(write)
    public = {name for name in dir(session) if not name.startswith("_")}
    assert public == {
        "start", "close", "state", "failure", "failed_rounds", "heard_at", "waiting_since", "timeout_error",
        "get", "children", "read_many", "read_ensemble_config", "watch_tree",
    }  # fmt: skip
    assert isinstance(session, ZNodeReader)


def test_source_code_calls_no_kazoo_write_method() -> None:
    directory = Path(session_module.__file__).parent
    text = "".join(path.read_text(encoding="utf-8") for path in directory.glob("*.py"))
    calls = ("create", "set", "delete", "ensure_path", "transaction", "set_acls", "reconfig", "create2")
    assert [call for call in calls if f"_client.{call}" in text or f" client.{call}(" in text] == []
