"""Gives a pool its reader of ZooKeeper-mode topic configs. A KRaft cluster never imports that code."""

import asyncio
from collections.abc import Mapping
from functools import partial

from ktui.adapters.client.connections.blocking.classify import is_zookeeper_broker
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.requests.config_reader import check_outage
lazy from ktui.adapters.client.client import KafkaClient
lazy from ktui.adapters.zookeeper.configs.access import GivenRoute
lazy from ktui.adapters.zookeeper.configs.reader import TopicConfigReader
lazy from ktui.adapters.zookeeper.source import ZooKeeperSource


class ConfigReaders:
    """The owner of a pool's reader, which is created on first use and replaced along with the cluster."""

    def __init__(self, pool: BrokerPool, target: ConnectionConfig) -> None:
        self._pool = pool
        self._target = target
        self.source: ZooKeeperSource | None = None
        """The source whose session the reader shares."""
        self.topic_ids: Mapping[str, bytes | None] = {}
        self.current: TopicConfigReader | None = None
        self._given_route: GivenRoute | None = None
        self._closing: list[asyncio.Task[None]] = []
        self.policy = pool.guard.policy
        self.policy.is_overridden = target.configs_from_brokers
        self.policy.check_outage = partial(check_outage, pool, target.timeout_s)
        pool.config_reader = self.get
        pool.on_close = self._close

    def get(self) -> TopicConfigReader:
        if self.current is None or self.current.identity is not self._pool.identity:
            self._retire()
            self.current = TopicConfigReader(self._pool, self._target, self.source, self.topic_ids)
        return self.current

    async def diagnose(self) -> TopicConfigReader | None:
        """Return the reader after a full dial, or None if the broker does not use ZooKeeper. Raises AdapterError."""
        client = KafkaClient(self._pool, timeout_s=self._target.timeout_s)
        return await client.on_any_broker(ApiKey.DESCRIBE_CONFIGS, self._dial)

    async def _dial(self, link: Link) -> TopicConfigReader | None:
        if not is_zookeeper_broker(await link.versions()):
            return None
        await (reader := self.get()).connect(link)
        await reader.check_ensemble(link, always_waits=True)
        return reader

    def is_given_route_lost(self) -> bool:
        """Return whether the `-z` address, which fails now, has worked before."""
        return (route := self._route()) is not None and route.record_failure()

    async def retry(self) -> bool:
        """End the evidence of an outage at the user's request, and return whether there was any to end."""
        was_lost = False
        if self.source is not None and self.source.is_disconnected and (route := self._route()) is not None:
            was_lost = route.record_failure()
            route.record_failure(is_known_up=True)
        return (self.current is not None and await self.current.retry()) or was_lost

    def _route(self) -> GivenRoute | None:
        """Return the route of `-z`, or None without that option or before the cluster is known."""
        cluster_id = self._pool.identity.cluster_id if self._pool.identity else None
        if self._given_route is None and self.source is not None and cluster_id is not None:
            via = "" if self._target.via is None else self._target.via.written
            self._given_route = GivenRoute(self.source, cluster_id, via)
        return self._given_route

    def _retire(self) -> None:
        if self.current is not None:
            self._closing.append(asyncio.create_task(self.current.close()))

    async def _close(self) -> None:
        if (route := self._route()) is not None:
            route.save()
        self._retire()
        await asyncio.gather(*self._closing)
