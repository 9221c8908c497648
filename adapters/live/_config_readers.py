"""Gives a pool its reader of ZooKeeper-mode topic configs. A KRaft cluster never imports that code."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from typing import TYPE_CHECKING

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.pool import BrokerPool

if TYPE_CHECKING:
    from ktui.adapters.zookeeper._configs.reader import TopicConfigReader
    from ktui.adapters.zookeeper.source import ZooKeeperSource


class ConfigReaders:
    """The owner of a pool's reader, which is created on first use and replaced along with the cluster."""

    def __init__(self, pool: BrokerPool, target: ConnectionConfig) -> None:
        self._pool, self._target = pool, target
        self.source: ZooKeeperSource | None = None
        """The source whose session the reader shares."""
        self.topic_ids: Mapping[str, bytes | None] = {}
        self.current: TopicConfigReader | None = None
        self._closing: list[asyncio.Task[None]] = []
        self.policy = pool.guard._policy
        self.policy.is_overridden = target.configs_from_brokers
        pool._config_reader, pool._on_close = self.get, self._close

    def get(self) -> TopicConfigReader:
        if self.current is None or self.current.identity is not self._pool.identity:
            from ktui.adapters.zookeeper._configs.reader import TopicConfigReader

            self._retire()
            self.current = TopicConfigReader(self._pool, self._target, self.source, self.topic_ids)
        return self.current

    def _retire(self) -> None:
        if self.current is not None:
            self._closing.append(asyncio.create_task(self.current.close()))

    async def _close(self) -> None:
        self._retire()
        await asyncio.gather(*self._closing)
