"""Sets up the broker connection pool, and finds broker addresses through ZooKeeper if necessary.

This is all that reading records requires, and it is the first step of `make_cluster`.
"""

from collections.abc import Awaitable, Callable
from functools import partial

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.identity import ClusterIdentity
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.requests.cluster_id import verified_pool
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConfigError, ConnectError, ConnectStep, FailureKind
from ktui.adapters.live.config_readers import ConfigReaders
lazy from ktui.adapters.client.connections.blocking.guard import Registrations
lazy from ktui.adapters.zookeeper.cluster_lookup import look_up_cluster, read_registrations
lazy from ktui.adapters.zookeeper.connection.ensemble import parse_ensemble
lazy from ktui.adapters.zookeeper.connection.session import KazooSession
lazy from ktui.adapters.zookeeper.connection.zk_config import load_target_zk_config
lazy from ktui.adapters.zookeeper.source import ZooKeeperSource


class BrokerLookup:
    """A broker connection pool, with an optional ZooKeeper lookup for its bootstrap addresses."""

    def __init__(self, target: ConnectionConfig, pool: BrokerPool, zookeeper: ZooKeeperAccess | None) -> None:
        self.target = target
        self.pool = pool
        self.zookeeper = zookeeper
        self.config_readers = ConfigReaders(pool, target)

    @property
    def find(self) -> Callable[[], Awaitable[tuple[Address, ...]]] | None:
        """Return a function that finds bootstrap addresses in ZooKeeper, or None if they were given or there is
        no ZooKeeper.
        """
        if self.zookeeper is None or self.target.bootstrap_servers:
            return None
        return partial(self.zookeeper.find_brokers, self.pool.identity)

    async def find_once(self) -> None:
        """Look up the bootstrap addresses in ZooKeeper if none were given. Raises AdapterError if that fails."""
        if self.find is not None:
            self.pool.set_bootstrap(await self.find())

    async def close(self) -> None:
        """Close every connection. This takes well under a second, even if a connection hangs."""
        await self.pool.close()


def create_broker_lookup(target: ConnectionConfig, pool: BrokerPool | None = None) -> BrokerLookup:
    """Create the broker pool and ZooKeeper lookup for a connection config, without connecting.

    Raises ConfigError if a file or value is invalid.
    """
    pool = pool or verified_pool(target)
    if target.zookeeper is None and not target.bootstrap_servers:
        raise ConfigError(
            "no bootstrap server given, and controllers do not report broker addresses; add -b HOST:PORT"
        )
    entry = None if target.zookeeper is None else ZooKeeperAccess(target, str(pool.security.protocol))
    if entry is not None:
        pool.guard.read_registrations = entry.registrations
    return BrokerLookup(target, pool, entry)


class ZooKeeperAccess:
    """The parsed `--zookeeper` options, with methods that read brokers from that ensemble or create a source for it."""

    def __init__(self, target: ConnectionConfig, protocol: str) -> None:
        self._ensemble = parse_ensemble(str(target.zookeeper), "--zookeeper")
        self._config = load_target_zk_config(target)
        self._protocol = protocol
        self._timeout_s = target.timeout_s

    def source(self, expected_cluster_id: Callable[[], str | None]) -> ZooKeeperSource:
        """Create a metadata source that watches this ZooKeeper ensemble."""
        return ZooKeeperSource(
            self._ensemble,
            self._config,
            security_protocol=self._protocol,
            expected_cluster_id=expected_cluster_id,
        )

    async def registrations(self) -> Registrations:
        """Read the broker registrations in a temporary session, for commands that keep none open.

        Raises AdapterError if that fails.
        """
        session = KazooSession(self._ensemble, self._config, lambda state: None, lambda path: None)
        session.start()
        try:
            return await read_registrations(session)
        finally:
            await session.close()

    async def find_brokers(self, identity: ClusterIdentity | None = None) -> tuple[Address, ...]:
        """Return the addresses of the brokers that are registered with a listener for our security protocol.

        These are advertised addresses, so `identity` is pinned to the cluster ID stored in ZooKeeper. Raises
        ConnectError if there is no such broker, and ConfigError if the cluster has left ZooKeeper.
        """
        found = await look_up_cluster(
            self._ensemble, self._config, security_protocol=self._protocol, timeout_s=self._timeout_s
        )
        found.require_zookeeper_mode()
        if not found.brokers:
            raise ConnectError(
                str(self._ensemble),
                ConnectStep.CONNECT,
                f"no broker with a {self._protocol} listener is registered",
                FailureKind.OTHER,
            )
        if identity is not None and found.cluster_id is not None:
            identity.pin(found.cluster_id)
        return found.brokers
