"""Creates an executor for Schema Registry and Kafka Connect changes when no Kafka cluster is configured.

These changes send nothing to Kafka, but every guard still applies. If a cluster ID is expected and none is
reported, the change is refused.
"""

from collections.abc import Awaitable, Callable
from typing import Any, cast

from ktui.adapters.changes.admin import ClusterInfo
from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import ConfigError

type ClusterIdFetcher = Callable[[], Awaitable[str | None]]
"""A function that returns the ID of the underlying Kafka cluster, as a Connect worker reports it."""


async def _unknown_cluster_id() -> None:
    """Return None, as the default when no server reports a cluster ID."""
    return None


def create_clusterless_executor(
    target: ConnectionConfig, cluster_id: ClusterIdFetcher = _unknown_cluster_id
) -> ChangeExecutor:
    """Create an executor that has no Kafka connection, for Schema Registry and Kafka Connect changes."""
    return ChangeExecutor(cast(BrokerAdmin, _ClusterlessAdmin(cluster_id)), target)


class _ClusterlessAdmin:
    """A stand-in admin client that provides only the cluster ID, and raises ConfigError for anything else."""

    def __init__(self, cluster_id: ClusterIdFetcher) -> None:
        self._cluster_id = cluster_id

    async def identity(self) -> ClusterInfo:
        """Return an identity that has the fetched cluster ID and no brokers."""
        return ClusterInfo(await self._cluster_id(), Mode.UNKNOWN, {}, "nobody")

    confirmed_identity = identity

    def __getattr__(self, name: str) -> Any:
        raise ConfigError("no cluster specified: use -b HOST:PORT for brokers or -z HOST:PORT for ZooKeeper")
