"""Detects dead Connect workers from their group membership.

Kafka Connect keeps reporting a dead worker's tasks as running for several minutes (five by default).
"""

import asyncio
import math
import time
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import replace
from typing import Final
from urllib.parse import urlsplit

from ktui.adapters.client.client import KafkaClient, LinkPool
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.connectors.model import RUNNING, UNASSIGNED, Connector
from ktui.adapters.groups.directory import GroupDirectory
from ktui.adapters.groups.requests.connect_groups import PROTOCOL, connect_workers

_RESPONSE_TIMEOUT_S: Final = 3.0
_LIST_INTERVAL_S: Final = 60.0
"""The minimum interval between searches for missing worker groups, because brokers may have many other groups."""


class ConnectMembers:
    """A tracker of the Connect workers' groups on the brokers. A worker that is in none of them is considered gone."""

    def __init__(self, pool: LinkPool, snapshot: Callable[[], ClusterSnapshot]) -> None:
        self._client = KafkaClient(pool, timeout_s=_RESPONSE_TIMEOUT_S)
        self._snapshot = snapshot
        self._coordinators: dict[str, int] = {}
        self._listed_at = -math.inf
        self._has_all_groups = False
        """Whether every required group was described successfully in the last poll."""
        self._workers: dict[str, frozenset[str]] = {}
        """The last reported workers of each group."""
        self._stale_groups: set[str] = set()
        """The groups whose workers could not be read in the current poll."""
        self._departed: dict[str, frozenset[str]] = {}
        """The workers that were gone when the group was last read, by Connect cluster."""

    async def mark_departed_workers(self, connectors: Sequence[Connector]) -> tuple[Connector, ...]:
        """Return the connectors with their departed workers marked, or unchanged if membership is unknown.

        This never raises AdapterError.
        """
        if not connectors:
            return ()
        if not self._has_all_groups and time.monotonic() - self._listed_at >= _LIST_INTERVAL_S:
            await self._discover_groups()
        self._has_all_groups = True
        await self._describe_all_groups()
        gone = {
            connect: self._departed_workers(
                connect, [connector for connector in connectors if connector.connect == connect]
            )
            for connect in {connector.connect for connector in connectors}
        }
        return tuple(with_departed_workers(connector, gone[connector.connect]) for connector in connectors)

    def _departed_workers(self, connect: str, connectors: Iterable[Connector]) -> frozenset[str]:
        """Return the workers of one Connect cluster that have left its group, which is the group with any of
        its workers.
        """
        named = {worker for connector in connectors for worker in connector.workers}
        known = named | {urlsplit(connect).netloc}
        living = {name: workers for name, workers in self._workers.items() if workers & known}
        self._has_all_groups = self._has_all_groups and bool(living)
        gone = frozenset(named.difference(*living.values()) if living else ())
        if self._stale_groups.isdisjoint(living):  # Otherwise, a worker that joined recently would look gone.
            self._departed[connect] = gone
        return gone.intersection(self._departed.get(connect, ()))

    async def _describe_all_groups(self) -> None:
        """Refresh the members of all known Connect groups, with one request per coordinator."""
        names: defaultdict[int, list[str]] = defaultdict(list)
        for name, broker in self._coordinators.items():
            names[broker].append(name)
        await asyncio.gather(*(self._describe_groups(broker, groups) for broker, groups in names.items()))

    async def _discover_groups(self) -> None:
        """List the groups on all live brokers, and remember the coordinator of each Connect group."""
        brokers = [broker.id for broker in self._snapshot().brokers if broker.state is BrokerState.UP]
        if brokers:
            self._listed_at = time.monotonic()
        # A group that is overlooked leaves its workers' membership unknown until the next search.
        listed = await GroupDirectory(self._client, brokers).list_unverified()
        self._coordinators |= {
            name: group.coordinator for name, group in listed.groups.items() if group.protocol == PROTOCOL
        }

    async def _describe_groups(self, broker: int, names: Sequence[str]) -> None:
        """Refresh the members of groups on one coordinator, keeping the old members during a rebalance or
        coordinator move.
        """
        try:
            members = await self._client.on_broker(
                ApiKey.DESCRIBE_GROUPS, broker, lambda link: connect_workers(link, names)
            )
        except AdapterError:
            members = dict.fromkeys(names)
        self._has_all_groups = self._has_all_groups and None not in members.values()
        self._stale_groups = self._stale_groups - members.keys() | {
            name for name in members if members[name] is None
        }
        self._workers |= {name: workers for name, workers in members.items() if workers is not None}


def with_departed_workers(connector: Connector, gone: Collection[str]) -> Connector:
    """Return the connector with its departed workers recorded, and anything running on them marked UNASSIGNED."""
    lost = sorted(
        {worker for worker, state in connector.assignments if worker in gone and state in _ACTIVE_STATES}
    )
    if not lost:
        return connector

    def state(reported: str, worker: str) -> str:
        return UNASSIGNED if reported == RUNNING and worker in gone else reported

    return replace(
        connector,
        state=state(connector.state, connector.worker),
        tasks=tuple(replace(task, state=state(task.state, task.worker)) for task in connector.tasks),
        departed_workers=tuple(lost),
    )


_ACTIVE_STATES: Final = frozenset({RUNNING, UNASSIGNED})
