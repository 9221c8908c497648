"""The gate for changes of a schema registry or of Kafka Connect where no Kafka cluster is named.

They ask nothing of Kafka. Every guard holds; the one for the cluster's id refuses where an id is expected and nobody
tells it.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Any, cast

from ktui.adapters.changes.admin import AdminClient, Identity
from ktui.adapters.changes.operator import Operator
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import ConfigError

AskId = Callable[[], Awaitable[str | None]]
"""Of the Kafka cluster behind it, as a worker tells it."""


async def _nobody_tells() -> None:
    return None


def operator_without_cluster(target: ConnectionConfig, cluster_id: AskId = _nobody_tells) -> Operator:
    return Operator(cast(AdminClient, _NoCluster(cluster_id)), target)


class _NoCluster:
    def __init__(self, cluster_id: AskId) -> None:
        self._cluster_id = cluster_id

    async def identity(self) -> Identity:
        return Identity(await self._cluster_id(), Mode.UNKNOWN, {}, "nobody")

    def __getattr__(self, question: str) -> Any:
        raise ConfigError("no cluster specified: use -b HOST:PORT for brokers or -z HOST:PORT for ZooKeeper")
