"""Gives a pool its reader of ZooKeeper-mode topic configs. A KRaft cluster never imports that code."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from typing import TYPE_CHECKING

from ktui.adapters.client.connections.blocking.classify import is_zookeeper_broker
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.pool import BrokerPool

if TYPE_CHECKING:
    from ktui.adapters.zookeeper.configs.reader import TopicConfigReader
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
        self.policy = pool.guard.policy
        self.policy.is_overridden = target.configs_from_brokers
        pool.config_reader, pool.on_close = self.get, self._close

    def get(self) -> TopicConfigReader:
        if self.current is None or self.current.identity is not self._pool.identity:
            from ktui.adapters.zookeeper.configs.reader import TopicConfigReader

            self._retire()
            self.current = TopicConfigReader(self._pool, self._target, self.source, self.topic_ids)
        return self.current

    async def diagnose(self) -> TopicConfigReader | None:
        """Return the reader after a full dial, or None if the broker does not use ZooKeeper. Raises AdapterError."""
        from ktui.adapters.client.client import KafkaClient

        client = KafkaClient(self._pool, timeout_s=self._target.timeout_s)
        return await client.on_any_broker(ApiKey.DESCRIBE_CONFIGS, self._dial)

    async def _dial(self, link: Link) -> TopicConfigReader | None:
        if not is_zookeeper_broker(await link.versions()):
            return None
        await (reader := self.get()).connect(link)
        await reader.check_ensemble(link, always_waits=True)
        return reader

    def _retire(self) -> None:
        if self.current is not None:
            self._closing.append(asyncio.create_task(self.current.close()))

    async def _close(self) -> None:
        self._retire()
        await asyncio.gather(*self._closing)
