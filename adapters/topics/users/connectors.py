"""Finds the connectors that read or write some topics."""

import asyncio
from collections.abc import Iterator, Mapping
from functools import partial
from http import HTTPStatus
from typing import Final

from ktui.adapters.common.errors import AdapterError, RequestError
from ktui.adapters.connectors.clusters import create_workers, list_all_connectors
from ktui.adapters.connectors.model import SINK, Connector
from ktui.adapters.connectors.worker import ConnectWorker
from ktui.adapters.topics.users.model import DEAD_LETTERS, Check, Gap, Role, TopicUser, UserKind
from ktui.adapters.topics.users.sources import UserSources

_CONCURRENT_REQUESTS: Final = 8
_BY_CONFIG: Final = "the connector's config"
_NO_TOPIC_TRACKING: Final = (HTTPStatus.FORBIDDEN, HTTPStatus.NOT_FOUND)
"""The responses of a worker with topic.tracking.enable=false, and of one that is too old to track topics."""


class ConnectorScan:
    """One pass over the connectors of all configured workers. It keeps what it has found, even if it is cancelled."""

    def __init__(self, sources: UserSources) -> None:
        self._sources = sources
        self._connectors: tuple[Connector, ...] = ()
        self._active_topics: dict[str, tuple[str, ...]] = {}
        self._slots = asyncio.Semaphore(_CONCURRENT_REQUESTS)
        self.gaps: list[Gap] = []

    async def run(self) -> None:
        """List the connectors, and the active topics of those whose config does not name them. Raises AdapterError."""
        workers = create_workers(self._sources.target)
        listing = await self._sources.once("connectors", partial(list_all_connectors, workers))
        self._connectors = listing.connectors
        if listing.reason is not None:
            self.gaps.append(Gap(Check.CONNECTORS, listing.reason))
        by_url = {worker.url: worker for worker in workers}
        await asyncio.gather(
            *(self._read_active_topics(by_url, one) for one in self._connectors if _is_routed(one))
        )

    def users_of(self, topic: str) -> Iterator[TopicUser]:
        """Yield the connectors that use the topic."""
        for connector in self._connectors:
            user = partial(
                TopicUser, UserKind.CONNECTOR, name=connector.key, is_running=bool(connector.running)
            )
            if topic == connector.dead_letters:
                yield user(Role.PRODUCER, evidence=_BY_CONFIG, holds=DEAD_LETTERS)
            elif topic in self._active_topics.get(connector.key, ()):
                yield user(Role.PRODUCER, evidence="the connector's active topics")
            elif connector.uses_topic(topic) and not _is_mirror(connector):
                yield user(Role.CONSUMER if connector.kind == SINK else Role.PRODUCER, evidence=_BY_CONFIG)

    async def _read_active_topics(self, workers: Mapping[str, ConnectWorker], connector: Connector) -> None:
        read = partial(workers[connector.connect].active_topics, connector.name)
        try:
            async with self._slots:
                self._active_topics[connector.key] = await self._sources.once(
                    f"topics of {connector.key}", read
                )
        except AdapterError as error:
            is_permanent = isinstance(error, RequestError) and error.code in _NO_TOPIC_TRACKING
            reason = f"cannot read the topics of {connector.key}: {error}"
            self.gaps.append(Gap(Check.CONNECTORS, reason, is_permanent))


def _is_routed(connector: Connector) -> bool:
    """Return whether a source connector may write to topics that its config does not name."""
    is_renamed = bool(connector.config.get("transforms")) or _is_mirror(connector)
    return connector.kind != SINK and (is_renamed or not connector.topics)


def _is_mirror(connector: Connector) -> bool:
    """Return whether the connector is part of MirrorMaker, whose `topics` are those of another cluster."""
    return connector.class_name.startswith("Mirror")
