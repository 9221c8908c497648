"""Watches the flows into a live cluster. It sends nothing unless the topic names show MirrorMaker."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Collection
from math import inf
from typing import Final

from ktui.adapters._mirror.checkpoints import read_checkpointed
from ktui.adapters._mirror.heartbeats import follow_heartbeats
from ktui.adapters._mirror.incoming import NO_FLOWS, FlowHeartbeat, IncomingFlows
from ktui.adapters._mirror.standby import CheckpointedGroups, as_standby, lacks_consumers
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.cluster._mirror_topics import MirrorLog, aliases_of, heartbeat_sources
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.concurrency import gather_all
from ktui.adapters.common.errors import AdapterError, FailureKind
from ktui.adapters.groups.snapshot import GroupsSnapshot

PERIOD_S: Final = 10.0
_START_DELAY_S: Final = 2.0
_SLOW_PERIOD_S: Final = 300.0
"""The interval for a denied read, which brokers log, and for checkpoints that nothing new calls for."""
_MAX_FAILING_S: Final = 30.0
"""How long a flow keeps its state while its heartbeats cannot be read, as during a leader election."""


class FlowPoller:
    """Reads the copied heartbeats every few seconds, and the checkpoints while a group seems to lack consumers."""

    def __init__(
        self,
        client: KafkaClient,
        snapshot: Callable[[], ClusterSnapshot],
        groups: Callable[[], GroupsSnapshot],
    ) -> None:
        self._client, self._snapshot, self._groups = client, snapshot, groups
        self._view = NO_FLOWS
        self._topics: TopicMap | None = None
        self._sources: Collection[str] = ()
        self._checkpoint_sources: Collection[str] = ()
        self._denied_at: dict[str, float] = {}
        self._examined_groups: set[str] = set()
        self._examined_at = -inf

    async def run(self, publish: Callable[[IncomingFlows], None], pause_s: Callable[[], float]) -> None:
        """Poll until cancelled. `pause_s` returns the time that the user's traffic limit adds to the period."""
        await asyncio.sleep(_START_DELAY_S)
        while True:
            snapshot = self._snapshot()
            if snapshot.is_loaded:
                before, self._view = self._view, await self._poll(snapshot.topics)
                if self._view is not before:
                    publish(self._view)
            await asyncio.sleep(PERIOD_S + pause_s() if snapshot.is_loaded else _START_DELAY_S)

    async def _poll(self, topics: TopicMap) -> IncomingFlows:
        if topics is not self._topics:
            self._topics, self._sources = topics, heartbeat_sources(topics)
            self._checkpoint_sources = aliases_of(topics, MirrorLog.CHECKPOINTS)
        if not self._sources and not self._checkpoint_sources:
            return NO_FLOWS
        known = {flow.source: flow for flow in self._view.flows}
        flows = await gather_all(
            self._read(known.get(source, FlowHeartbeat(source))) for source in self._sources
        )
        return IncomingFlows(tuple(filter(None, flows)), await self._read_checkpoints())

    async def _read(self, before: FlowHeartbeat) -> FlowHeartbeat | None:
        """Return the flow's next state, or None if its topic has no heartbeats."""
        source = before.source
        if time.monotonic() - self._denied_at.get(source, -inf) < _SLOW_PERIOD_S:
            return FlowHeartbeat(source)
        try:
            return await follow_heartbeats(self._client, before)
        except AdapterError as error:
            if error.kind is FailureKind.DENIED:
                self._denied_at[source] = time.monotonic()
            return before if time.time() - before.read_at < _MAX_FAILING_S else FlowHeartbeat(source)

    async def _read_checkpoints(self) -> CheckpointedGroups:
        known, details = self._view.checkpointed, self._groups().details
        unexplained = {
            name
            for name, detail in details.items()
            if lacks_consumers(detail) and as_standby(detail, known) is detail
        }
        is_due = time.monotonic() - self._examined_at >= _SLOW_PERIOD_S
        if not (unexplained if is_due else unexplained - self._examined_groups):
            return known
        self._examined_groups, self._examined_at = unexplained, time.monotonic()
        existing = {name: found for name, found in known.items() if name in details}
        return await read_checkpointed(self._client, self._checkpoint_sources, existing)
