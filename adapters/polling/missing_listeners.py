"""Finds the running brokers that Kafka omits, because they lack the listener through which ktui connects.

Nothing is sent unless an unlisted broker shows a sign of life. Brokers serve both requests from memory.
"""

import asyncio
import time
from collections.abc import Callable, Mapping, Set
from contextlib import suppress
from math import inf
from typing import Final, NamedTuple

from ktui.adapters.client.connections.blocking.classify import is_zookeeper_broker
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.requests.broker_configs import describe_broker_configs
from ktui.adapters.client.requests.metadata.named import read_named_metadata
from ktui.adapters.cluster.broker_shares import EMPTY_SHARE
from ktui.adapters.cluster.model import MISSING_LISTENER, ClusterSnapshot, broker_location
from ktui.adapters.cluster.partitions import Column, column, joined_columns, partitions
from ktui.adapters.cluster.problems.quorum_replicas import is_fetching
from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import AdapterError, NotSupportedError, RequestError
from ktui.adapters.polling.missed_updates import CONFIRM_S
from ktui.adapters.polling.poller import BEAT_S, QUICK_TIMEOUT_S, Poller, PollState

_RECHECK_S: Final = 10.0
_LISTENER_KEYS: Final = ("advertised.listeners", "listeners")
_INTER_BROKER_KEYS: Final = ("inter.broker.listener.name", "security.inter.broker.protocol")


class Listener(NamedTuple):
    """The listener through which ktui connects."""

    label: str
    is_inter_broker: bool = False
    """Whether the brokers use it among themselves, so that none can lack it."""


class MissingListenerPoller(Poller):
    """A poller that reports the brokers that may lack ktui's listener. The fault is urgent if that is proven."""

    what = MISSING_LISTENER

    def __init__(self, state: PollState, snapshot: Callable[[], ClusterSnapshot]) -> None:
        super().__init__(state)
        self._snapshot = snapshot
        self._listener: Listener | None = None
        self._checked: Mapping[int, bool] = {}
        self._checked_at = -inf
        self._is_checking = asyncio.Lock()

    def period_s(self) -> float:
        return BEAT_S

    async def poll(self) -> None:
        async with self._is_checking:
            snapshot = self._snapshot()
            suspects = self._suspects(snapshot)
            self.state.clear_faults_except(self.what, [broker_location(broker) for broker in suspects])
            before = self._checked
            self._checked = suspects
            if not suspects:
                self._listener = None
            elif suspects != before or time.monotonic() - self._checked_at >= _RECHECK_S:
                self._checked_at = time.monotonic()
                with suppress(AdapterError):  # Other pollers report a broker that does not respond.
                    await self._check(snapshot, suspects.keys())

    def _suspects(self, snapshot: ClusterSnapshot) -> Mapping[int, bool]:
        """Return the unlisted brokers that may be running, each with whether it is in an ISR."""
        if not self.state.up or snapshot.is_compatible_server or snapshot.is_unanswered:
            return {}
        shares = (snapshot.reported_topics or snapshot.topics).shares
        suspects = {}
        for broker in snapshot.hosts.keys() - self.state.brokers.keys():
            is_in_isr = shares.get(broker, EMPTY_SHARE).in_sync > 0
            fetches = _fetches(snapshot, broker)
            if fetches or (fetches is None and is_in_isr):
                suspects[broker] = is_in_isr
        return suspects

    async def _check(self, snapshot: ClusterSnapshot, suspects: Set[int]) -> None:
        listener = self._listener = self._listener or await self._read_listener()
        if listener.is_inter_broker:
            return
        topics = snapshot.reported_topics or snapshot.topics
        names = sorted({name for broker in suspects if (name := _topic_with_isr_member(topics, broker))})
        active = await self._find_active(names) if names else set()
        for broker in suspects:
            where = broker_location(broker)
            if broker in active:
                reason = (
                    f"it runs without {listener.label}, whose clients cannot use the partitions that it leads"
                )
                self.state.set_fault(self.what, where, reason, is_urgent=True)
            elif _fetches(snapshot, broker):
                reason = f"it is running, but either lacks {listener.label}, or is starting or unregistered"
                self.state.set_fault(self.what, where, reason)
            else:
                self.state.clear_fault(self.what, where)

    async def _read_listener(self) -> Listener:
        """Find the name of a listed address in its broker's configs, if the principal may read them."""
        broker = self.state.brokers[self.state.nearest_first(self.state.up)[0]]
        link = self.state.pool.link(broker.id, Lane.BULK, timeout_s=QUICK_TIMEOUT_S)
        values: dict[str, str] = {}
        with suppress(RequestError, NotSupportedError):
            configs = await describe_broker_configs(
                link, broker.id, keys=(*_LISTENER_KEYS, *_INTER_BROKER_KEYS)
            )
            values = {key: config.value or "" for key, config in configs.items()}
        return find_listener(values, broker.host, broker.port)

    async def _find_active(self, names: list[str]) -> set[int]:
        """Return the unlisted brokers that the controller considers active."""
        if not is_zookeeper_broker(await self.state.any_broker().versions()):
            return await self._unlisted_isr_members(names, is_kraft=True)
        if active := await self._unlisted_isr_members(names, is_kraft=False):
            # The controller updates the brokers and the partitions separately.
            await asyncio.sleep(CONFIRM_S)
            active &= await self._unlisted_isr_members(names, is_kraft=False)
        return active

    async def _unlisted_isr_members(self, names: list[str], *, is_kraft: bool) -> set[int]:
        """Compare the brokers and the ISRs of a single response.

        KRaft leaves an inactive broker in an ISR only as its last member, and the leader is then absent rather than
        withheld. In ZooKeeper mode, several can stay, but only inactive brokers count as offline replicas.
        """
        metadata = await read_named_metadata(self.state.any_broker(), names)
        members = {
            broker
            for topic in metadata.topics
            for row in partitions(topic.table)
            for broker in row.isr
            if (len(row.isr) > 1 or not row.is_loaded if is_kraft else broker not in (row.offline or ()))
        }
        return members.difference(broker.id for broker in metadata.header.brokers)


def find_listener(configs: Mapping[str, str], host: str | None, port: int | None) -> Listener:
    """Return the listener that a broker with these configs advertises at an address."""
    listeners, inter_broker = (
        next(filter(None, map(configs.get, keys)), "") for keys in (_LISTENER_KEYS, _INTER_BROKER_KEYS)
    )
    for entry in listeners.split(","):
        name, _, address = entry.strip().partition("://")
        if address in (f"{host}:{port}", f"[{host}]:{port}", f":{port}"):
            return Listener(f"the listener {name}", name.upper() == inter_broker.upper())
    return Listener(f"the listener that serves {host}:{port}")


def _fetches(snapshot: ClusterSnapshot, broker: int) -> bool | None:
    quorum = snapshot.quorum
    return None if quorum is None else broker == quorum.leader_id or is_fetching(quorum, broker)


def _topic_with_isr_member(topics: TopicMap, broker: int) -> str | None:
    """Return a topic that has the broker in an ISR, preferably along with another broker."""
    name = None
    for chunk in topics.chunks if topics.shares.get(broker, EMPTY_SHARE).in_sync else ():
        current = [topic for topic in chunk.topics if not topic.is_deleting]
        for number in set(joined_columns([topic.table for topic in current], Column.ISR)):
            isr = lookup_replicas(number)
            if broker in isr and (name is None or len(isr) > 1):
                name = next(topic.name for topic in current if number in column(topic.table, Column.ISR))
                if len(isr) > 1:
                    return name
    return name
