"""Follows the brokers, the controller, the cluster ID and the state of a migration to KRaft."""

import asyncio
import contextlib
import time
from collections.abc import Awaitable, Callable, Mapping
from typing import Final

from ktui.adapters.cluster.events import BrokersChanged, ClusterIdentified, ControllerChanged, Stamp
from ktui.adapters.cluster.model import LEFT_ZOOKEEPER, Broker, Controller, Migration, Mode
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AdapterError, AuthorizationError, NoResponseError
from ktui.adapters.zookeeper.connection.protocol import ZkSession
from ktui.adapters.zookeeper.connection.wire import NO_NODE, ZNode, decode_nodes
from ktui.adapters.zookeeper.decode import (
    BROKER_IDS,
    CLUSTER_ID,
    CONTROLLER,
    CONTROLLER_EPOCH,
    MIGRATION,
    ControllerNode,
    UnreadableNodeError,
    parse_cluster_id,
    parse_controller,
    parse_controller_epoch,
    parse_migration_node,
)
from ktui.adapters.zookeeper.registered_brokers import BrokerNode, parse_broker_registration
from ktui.adapters.zookeeper.reporter import SourceReporter, summarize_unreadable, zookeeper_stamp

FULL_READ_INTERVAL_S: Final = 5.0
"""The interval between full reads. A broker that leaves and returns between two reads fires no new watch."""
MIGRATION_S: Final = 60.0
"""The cluster counts as migrating for this long after `/migration` last advanced."""
MAX_MEMBERS_WAIT_S: Final = 0.5
"""The longest time that partition changes wait for earlier broker changes to be reported."""
MAX_CONTROLLER_READS: Final = 3
MAX_CHROOT_CANDIDATES: Final = 100
type PartReader = Callable[[ZkSession], Awaitable[str | None]]
"""A function that reads and reports one part of the cluster. It returns a failure reason, or None on success."""


class MembersFollower:
    """A follower that reports changes to the brokers, the controller and the cluster's identity.

    One task of the source runs it. It calls `on_moved` when the brokers or the controller change, and
    `on_whole` after each full read.
    """

    def __init__(
        self,
        report: SourceReporter,
        protocol: str,
        on_moved: Callable[[], None],
        on_whole: Callable[[], None],
    ) -> None:
        self._report = report
        self._protocol = protocol
        self._on_membership_change = on_moved
        self._on_read_complete = on_whole
        self._wake = asyncio.Event()
        self._is_current = asyncio.Event()
        self._nodes: dict[int, BrokerNode] | None = None
        self._controller: tuple[ControllerNode | None, int | None] | None = None
        self._controller_stamp: tuple[float | None, int | None] = (None, None)
        """The time and transaction ID of the last write to `/controller`."""
        self._last_controller_event: ControllerChanged | None = None
        self._identity: tuple[str | None, Mode | None, Migration | None] | None = None
        self._copied: tuple[int, float | None] | None = None
        """The offset up to which the metadata log has been copied to ZooKeeper, and the time of that write."""
        self._advanced_at: float | None = None

    def path_changed(self, path: str) -> None:
        """Schedule a read if the watch that fired is for the brokers or the controller."""
        if path in (BROKER_IDS, CONTROLLER, CONTROLLER_EPOCH):
            self._is_current.clear()
            self._wake.set()

    def refresh(self) -> None:
        """Schedule an immediate read of the brokers, the controller and the cluster ID."""
        self._wake.set()

    async def wait_until_current(self) -> None:
        """Wait briefly until all changes signalled by watches have been read and reported."""
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(MAX_MEMBERS_WAIT_S):
                await self._is_current.wait()

    async def follow(self, session: ZkSession) -> None:
        """Read the members now, whenever a watch fires, and periodically.

        Raises NoResponseError when the connection breaks.
        """
        while True:
            self._wake.clear()
            await self._read_part("brokers", self._read_brokers, session)
            await self._read_part("controller", self._read_controller, session)
            await self._read_part("cluster id", self._read_identity, session)
            self._update_authority_fault()
            self._on_read_complete()
            if not self._wake.is_set():
                self._is_current.set()
            try:
                async with asyncio.timeout(FULL_READ_INTERVAL_S):
                    await self._wake.wait()
            except TimeoutError:
                pass

    async def _read_part(self, fault_name: str, read: PartReader, session: ZkSession) -> None:
        """Run one reader, and set or clear the named fault. NoResponseError propagates."""
        reason: str | None
        try:
            reason = await read(session)
            kind = None
        except NoResponseError:
            raise
        except AdapterError as error:
            reason = str(error)
            kind = error.kind
        self._report.set_fault(fault_name, reason, kind=kind)

    # -- brokers ----------------------------------------------------------------------------------------

    async def _read_brokers(self, session: ZkSession) -> str | None:
        """Read the broker registrations and report changes. Return a failure reason, or None on success."""
        names = await session.children(BROKER_IDS, watch=True)
        if names is None:
            return (
                f"{BROKER_IDS} does not exist, so no Kafka cluster is registered "
                f"here{await _chroot_hint(session)}"
            )
        ids = sorted(int(name) for name in names if name.isdecimal())
        nodes = decode_nodes(await session.read_many([f"{BROKER_IDS}/{broker}" for broker in ids]))
        previous = self._nodes or {}
        unreadable = dict[str, str]()
        current: dict[int, BrokerNode] = {}
        for broker, node in zip(ids, nodes, strict=True):
            if node.error == NO_NODE:
                continue
            try:
                current[broker] = _decode_registration(broker, node)
            except UnreadableNodeError as error:
                unreadable[str(broker)] = str(error)
                current[broker] = previous.get(broker) or BrokerNode(broker, (), None, None, node.czxid)
        self._report.set_fault("broker nodes", summarize_unreadable(unreadable, "broker nodes"))
        if not current:  # The controller decides whether this is an outage, or the end of a migration.
            await self._read_part("controller", self._read_controller, session)
        self._update_brokers(current)
        return None

    def _update_brokers(self, current: dict[int, BrokerNode]) -> None:
        """Store the broker registrations, and report them if they changed."""
        previous = self._nodes
        self._nodes = current
        if current == previous:
            return
        if not current:
            self._update_authority_fault()
        self._report.emit(
            BrokersChanged(_broker_change_stamp(previous or {}, current), self._registered_brokers())
        )
        self._report_controller()
        if previous is not None:
            self._on_membership_change()

    def _registered_brokers(self) -> list[Broker]:
        """Return the registered brokers as `Broker` objects."""
        return [node.as_broker(self._protocol) for node in (self._nodes or {}).values()]

    # -- controller -------------------------------------------------------------------------------------

    async def _read_controller(self, session: ZkSession) -> str | None:
        """Read the controller and its epoch, and report a change.

        Both znodes are written in one transaction, so the read is repeated until they are consistent.
        """
        for _ in range(MAX_CONTROLLER_READS):
            before = await session.get(CONTROLLER_EPOCH, watch=True)
            node = await session.get(CONTROLLER, watch=True)
            epoch = await session.get(CONTROLLER_EPOCH)
            if _node_version(before) == _node_version(epoch):
                break
        previous = self._controller
        self._controller = (
            parse_controller(node.data) if node else None,
            parse_controller_epoch(epoch.data) if epoch else None,
        )
        self._controller_stamp = (node.written_at, node.mzxid) if node else (None, None)
        self._report_controller()
        if previous is not None and previous != self._controller:
            self._copied = self._advanced_at = (
                None  # After a rollback, earlier progress is no sign of a migration.
            )
            self._on_membership_change()
        return None

    def _report_controller(self) -> None:
        """Emit a `ControllerChanged` event if the controller differs from the last one reported."""
        if self._controller is None or self._nodes is None:
            return
        node, epoch = self._controller
        if node is None:
            event = ControllerChanged(
                zookeeper_stamp(),
                None,
                f"no broker holds the {CONTROLLER} znode in ZooKeeper",
                is_absent=True,
            )
        else:
            since, _ = self._controller_stamp
            event = ControllerChanged(
                zookeeper_stamp(*self._controller_stamp),
                Controller(node.broker_id, epoch, "zookeeper", self._controller_endpoint(node), since),
            )
        last_event = self._last_controller_event
        if last_event is None or (last_event.controller, last_event.reason) != (
            event.controller,
            event.reason,
        ):
            self._last_controller_event = event
            self._report.emit(event)

    def _controller_endpoint(self, node: ControllerNode) -> str | None:
        """Return the controller's "host:port", or None if it is not a registered broker with a listener."""
        broker = (self._nodes or {}).get(node.broker_id)
        endpoint = broker.endpoint(self._protocol) if broker else None
        return str(Address(endpoint.host, endpoint.port)) if endpoint else None

    # -- identity ---------------------------------------------------------------------------------------

    async def _read_identity(self, session: ZkSession) -> str | None:
        """Read the cluster ID and the migration state, and report them if they changed."""
        node = await session.get(CLUSTER_ID)
        migration = await session.get(MIGRATION)
        if migration is not None:
            self._record_migration_offset(
                parse_migration_node(migration.data).metadata_offset, migration.written_at
            )
        mode = self._cluster_mode()
        identity = (parse_cluster_id(node.data) if node else None, mode, self._migration_progress(mode))
        if identity != self._identity and (node is not None or self._nodes):
            self._identity = identity
            cluster_id, _, progress = identity
            self._report.emit(ClusterIdentified(zookeeper_stamp(), cluster_id, mode, migration=progress))
        return None

    def _record_migration_offset(self, offset: int, written_at: float | None) -> None:
        """Store the migration's metadata offset, and note the time if it has advanced."""
        if self._copied is not None and offset > self._copied[0]:
            self._advanced_at = time.monotonic()
        self._copied = (offset, written_at)

    def _migration_progress(self, mode: Mode | None) -> Migration | None:
        """Return the progress of the migration, or None unless a KRaft controller is migrating the cluster."""
        node = self._controller[0] if self._controller else None
        if mode is not Mode.MIGRATING or node is None or not node.is_kraft:
            return None
        offset, written_at = self._copied or (-1, None)
        has_copied = offset >= 0
        return Migration(
            node.broker_id,
            node.kraft_epoch,
            offset if has_copied else None,
            written_at if has_copied else None,
            tuple(sorted(self._nodes or ())),
        )

    def _cluster_mode(self) -> Mode | None:
        """Return whether the cluster is in ZooKeeper mode or migrating, or None if it has left ZooKeeper."""
        if self._has_left_zookeeper():
            return None
        node = self._controller[0] if self._controller else None
        is_advancing = self._advanced_at is not None and time.monotonic() < self._advanced_at + MIGRATION_S
        return Mode.MIGRATING if is_advancing or (node is not None and node.is_kraft) else Mode.ZOOKEEPER

    def _has_left_zookeeper(self) -> bool:
        """Return whether a KRaft controller has taken over and no broker is registered any more.

        The migration is then over, and only the brokers know the cluster's current state.
        """
        node = self._controller[0] if self._controller else None
        return node is not None and node.is_kraft and self._nodes == {}

    def _update_authority_fault(self) -> None:
        """Set a blocking fault if the cluster has left ZooKeeper, and clear it otherwise."""
        reason = (
            "a KRaft controller has taken over and no broker is registered in ZooKeeper, so ZooKeeper's data "
            "may be out of date"
        )
        self._report.set_fault(LEFT_ZOOKEEPER[0], reason if self._has_left_zookeeper() else None, blocks=True)


def _decode_registration(broker: int, node: ZNode) -> BrokerNode:
    """Decode a broker's registration znode. Raises UnreadableNodeError if the read failed or the data is invalid."""
    if node.error:
        raise UnreadableNodeError(f"cannot read {BROKER_IDS}/{broker} (ZooKeeper error {node.error})")
    return parse_broker_registration(broker, node.data, node.czxid, node.written_at)


def _broker_change_stamp(before: Mapping[int, BrokerNode], after: Mapping[int, BrokerNode]) -> Stamp:
    """Return the stamp for a change to the set of brokers.

    If brokers only joined, it carries the time of the newest registration. A deleted znode leaves no time, so
    the stamp has none if a broker left.
    """
    joined = [
        node
        for node in after.values()
        if (previous := before.get(node.id)) is None or previous.epoch != node.epoch
    ]
    newest = max(joined, key=lambda node: node.epoch, default=None)
    if newest is None or not before.keys() <= after.keys():
        return zookeeper_stamp()
    return zookeeper_stamp(newest.written_at, newest.epoch)


def _node_version(node: ZNode | None) -> tuple[int, int] | None:
    """Return the czxid and data version of a znode, or None if there is no znode."""
    return (node.czxid, node.version) if node else None


async def _chroot_hint(session: ZkSession) -> str:
    """Return a hint that names the top-level znodes containing a cluster, or "" if there are none.

    This helps a user who forgot the chroot.
    """
    try:
        directories = (await session.children("/") or [])[:MAX_CHROOT_CANDIDATES]
    except AuthorizationError:
        return ""
    nodes = decode_nodes(await session.read_many([f"/{directory}{BROKER_IDS}" for directory in directories]))
    chroots = [f"/{directory}" for directory, node in zip(directories, nodes, strict=True) if not node.error]
    return f"; found a cluster under the chroot {' or '.join(chroots[:3])}" if chroots else ""
