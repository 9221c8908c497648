"""One look at a ZooKeeper: which cluster it is, and where its brokers listen."""

from __future__ import annotations

import asyncio
from typing import Final

from ktui.adapters.client.connections.blocking.guard import Registrations
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AuthorizationError, ConnectStep, NoResponseError, ZooKeeperFailed
from ktui.adapters.zookeeper.connection.ensemble import Ensemble
from ktui.adapters.zookeeper.connection.port import OpenSession, SessionState, ZkSession
from ktui.adapters.zookeeper.connection.session import KazooSession
from ktui.adapters.zookeeper.connection.wire import nodes_of
from ktui.adapters.zookeeper.connection.zk_config import NO_ZK_CONFIG, ZkConfig
from ktui.adapters.zookeeper.decode import (
    BROKER_IDS,
    CLUSTER_ID,
    CONTROLLER,
    UnreadableNode,
    cluster_id_of,
    controller_of,
)
from ktui.adapters.zookeeper.registered_brokers import broker_of
from ktui.frozen import frozen

LOOK_S: Final = 0.02
ROUNDS: Final = 2
"""A one-time look gives up early when all addresses have failed this many times."""


@frozen
class FoundCluster:
    """A cluster as its ZooKeeper names it."""

    cluster_id: str | None
    brokers: tuple[Address, ...]
    """Listeners for the client's security protocol, by broker id; empty when no broker is registered."""
    mode: Mode


async def look_up(
    ensemble: Ensemble,
    config: ZkConfig = NO_ZK_CONFIG,
    *,
    security_protocol: str = "PLAINTEXT",
    timeout_s: float = 10.0,
    open_session: OpenSession = KazooSession,
) -> FoundCluster:
    """Look once, with a session of its own. ZooKeeperFailed says which address, which step and why."""
    session = open_session(ensemble, config, lambda state: None, lambda path: None)
    session.start()
    try:
        async with asyncio.timeout(timeout_s):
            return await _found(session, ensemble, security_protocol)
    except TimeoutError:
        raise session.failure or session.under_way() from None
    except AuthorizationError as error:
        raise ZooKeeperFailed(str(ensemble), ConnectStep.PERMISSION, str(error)) from error
    finally:
        await session.close()


async def read_registrations(session: ZkSession) -> Registrations:
    """Read the cluster id and the ids of the registered brokers. Raises AdapterError if ZooKeeper is not responding."""
    await _connected(session)
    try:
        node, ids = await session.get(CLUSTER_ID), await session.children(BROKER_IDS)
        cluster_id = cluster_id_of(node.data) if node else None
    except (AuthorizationError, UnreadableNode):
        return Registrations(None, None)
    return Registrations(cluster_id, frozenset(int(broker) for broker in ids or () if broker.isdecimal()))


async def _found(session: ZkSession, ensemble: Ensemble, protocol: str) -> FoundCluster:
    while True:
        await _connected(session)
        try:
            return await _read(session, ensemble, protocol)
        except NoResponseError:
            await asyncio.sleep(LOOK_S)


async def _connected(session: ZkSession) -> None:
    while session.state is not SessionState.CONNECTED:
        failure = session.failure
        if failure and (session.failed_rounds >= ROUNDS or session.state is SessionState.ENDED):
            raise failure
        await asyncio.sleep(LOOK_S)


async def _read(session: ZkSession, ensemble: Ensemble, protocol: str) -> FoundCluster:
    ids = await session.children(BROKER_IDS)
    if ids is None:
        reason = f"no Kafka cluster found ({BROKER_IDS} does not exist); check the chroot"
        raise ZooKeeperFailed(str(ensemble), ConnectStep.PROTOCOL, reason)
    node, controller = await session.get(CLUSTER_ID), await session.get(CONTROLLER)
    wanted = sorted(int(broker) for broker in ids if broker.isdecimal())
    nodes = nodes_of(await session.read_many([f"{BROKER_IDS}/{broker}" for broker in wanted]))
    addresses: list[Address] = []
    for broker, registration in zip(wanted, nodes, strict=True):
        try:
            address = broker_of(broker, registration.data, registration.czxid).address(protocol)
        except UnreadableNode:
            continue  # gone meanwhile, or broken: the others will do
        addresses += [address] if address else []
    is_kraft = controller is not None and controller_of(controller.data).is_kraft
    return FoundCluster(
        cluster_id_of(node.data) if node else None,
        tuple(addresses),
        Mode.MIGRATING if is_kraft else Mode.ZOOKEEPER,
    )
