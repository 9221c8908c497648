"""One-off reads of a cluster's ID and broker addresses from ZooKeeper."""

import asyncio
from typing import Final

from ktui.adapters.client.connections.blocking.guard import Registrations
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.concurrency import gather_pair
from ktui.adapters.common.errors import (
    AuthorizationError,
    ConfigError,
    ConnectStep,
    FailureDetail,
    FailureKind,
    NoResponseError,
    ZooKeeperConnectError,
)
from ktui.adapters.zookeeper.connection.ensemble import Ensemble
from ktui.adapters.zookeeper.connection.protocol import OpenSession, SessionState, ZkSession
from ktui.adapters.zookeeper.connection.session import KazooSession
from ktui.adapters.zookeeper.connection.wire import decode_nodes
from ktui.adapters.zookeeper.connection.zk_config import NO_ZK_CONFIG, ZkConfig
from ktui.adapters.zookeeper.decode import (
    BROKER_IDS,
    CLUSTER_ID,
    CONTROLLER,
    UnreadableNodeError,
    parse_cluster_id,
    parse_controller,
)
from ktui.adapters.zookeeper.registered_brokers import parse_broker_registration
from ktui.frozen import frozen

POLL_INTERVAL_S: Final = 0.02
MAX_CONNECT_ROUNDS: Final = 2
"""The number of times that all addresses may fail before a lookup gives up."""


@frozen
class FoundCluster:
    """The ID, broker addresses and mode of a cluster, as registered in ZooKeeper."""

    cluster_id: str | None
    brokers: tuple[Address, ...]
    """The listeners for the client's security protocol, ordered by broker ID. Empty if no broker is registered."""
    mode: Mode
    """KRaft if its controller has taken over and no broker is registered. A total outage would then look the same."""

    def require_zookeeper_mode(self) -> None:
        """Raise ConfigError if the brokers can no longer be found through ZooKeeper."""
        if self.mode is Mode.KRAFT:
            raise ConfigError(
                "a KRaft controller has taken over, and no broker is registered in ZooKeeper. The brokers have "
                "migrated to KRaft, or are down. Connect with -b HOST:PORT instead of -z."
            )


async def look_up_cluster(
    ensemble: Ensemble,
    config: ZkConfig = NO_ZK_CONFIG,
    *,
    security_protocol: str = "PLAINTEXT",
    timeout_s: float = 10.0,
    open_session: OpenSession = KazooSession,
) -> FoundCluster:
    """Read the cluster's ID, broker addresses and mode, using a temporary session.

    Raises ZooKeeperConnectError with the address, the step that failed and the reason.
    """
    session = open_session(ensemble, config, lambda state: None, lambda path: None)
    session.start()
    try:
        async with asyncio.timeout(timeout_s):
            return await _read_cluster_with_retry(session, ensemble, security_protocol)
    except TimeoutError:
        raise session.failure or session.timeout_error() from None
    except AuthorizationError as error:
        raise ZooKeeperConnectError(
            str(ensemble), ConnectStep.PERMISSION, str(error), FailureKind.OTHER
        ) from error
    finally:
        await session.close()


async def read_registrations(session: ZkSession) -> Registrations:
    """Read the cluster id and the ids of the registered brokers. Raises AdapterError if ZooKeeper is not responding."""
    await _wait_until_connected(session)
    try:
        node, ids = await gather_pair(session.get(CLUSTER_ID), session.children(BROKER_IDS))
        cluster_id = parse_cluster_id(node.data) if node else None
    except AuthorizationError, UnreadableNodeError:
        return Registrations(None, None)
    return Registrations(cluster_id, frozenset(int(broker) for broker in ids or () if broker.isdecimal()))


async def _read_cluster_with_retry(session: ZkSession, ensemble: Ensemble, protocol: str) -> FoundCluster:
    """Read the cluster's description, and retry whenever the connection breaks."""
    while True:
        await _wait_until_connected(session)
        try:
            return await _read_cluster(session, ensemble, protocol)
        except NoResponseError:
            await asyncio.sleep(POLL_INTERVAL_S)


async def _wait_until_connected(session: ZkSession) -> None:
    """Wait for the session to connect. Raises its failure if it has ended or all addresses keep failing."""
    while session.state is not SessionState.CONNECTED:
        failure = session.failure
        if failure and (session.failed_rounds >= MAX_CONNECT_ROUNDS or session.state is SessionState.ENDED):
            raise failure
        await asyncio.sleep(POLL_INTERVAL_S)


async def _read_cluster(session: ZkSession, ensemble: Ensemble, protocol: str) -> FoundCluster:
    """Read the cluster's ID, broker addresses and mode. Raises ZooKeeperConnectError if no cluster is registered."""
    ids = await session.children(BROKER_IDS)
    if ids is None:
        reason = f"no Kafka cluster found ({BROKER_IDS} does not exist); check the chroot"
        error = ZooKeeperConnectError(str(ensemble), ConnectStep.PROTOCOL, reason, FailureKind.OTHER)
        raise error.with_cause(FailureDetail.CHROOT)
    node = await session.get(CLUSTER_ID)
    controller = await session.get(CONTROLLER)
    broker_ids = sorted(int(broker) for broker in ids if broker.isdecimal())
    nodes = decode_nodes(await session.read_many([f"{BROKER_IDS}/{broker}" for broker in broker_ids]))
    addresses: list[Address] = []
    for broker, registration in zip(broker_ids, nodes, strict=True):
        try:
            address = parse_broker_registration(broker, registration.data, registration.czxid).address(
                protocol
            )
        except UnreadableNodeError:
            continue  # The broker has left or its znode is corrupt. The other brokers are enough.
        addresses += [address] if address else []
    is_kraft = controller is not None and parse_controller(controller.data).is_kraft
    return FoundCluster(
        parse_cluster_id(node.data) if node else None,
        tuple(addresses),
        (Mode.MIGRATING if broker_ids else Mode.KRAFT) if is_kraft else Mode.ZOOKEEPER,
    )
