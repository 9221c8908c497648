"""Watches the flows into a live cluster. It sends nothing unless the topic names show MirrorMaker."""

import time
from collections import defaultdict
from collections.abc import Callable, Collection
from math import inf
from typing import Final

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.gate.activity import Activity, Priority, automatic
from ktui.adapters.cluster.mirror_topics import MirrorLog, MirrorTopic, flow_topics
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.concurrency import gather_all
from ktui.adapters.common.errors import AdapterError, FailureKind
from ktui.adapters.common.poll_loop import PollLoop
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.adapters.groups.standby import CheckpointedGroups, GroupActivity, as_standby, lacks_consumers
from ktui.adapters.mirror.checkpoints import read_checkpointed
from ktui.adapters.mirror.followers import LatestRecords, LogFollower, read_failures
from ktui.adapters.mirror.heartbeats import follow_heartbeats, newest_heartbeat
from ktui.adapters.mirror.incoming import NO_FLOWS, FlowHeartbeat, IncomingFlows
from ktui.adapters.mirror.model import masked_failures
from ktui.adapters.records.decoding.mirror_records import FailedTask

PERIOD_S: Final = 10.0
_START_DELAY_S: Final = 2.0
_SLOW_PERIOD_S: Final = 300.0
"""The interval for checkpoints that nothing new calls for."""
_RECHECK_PERIOD_S: Final = 60.0
"""The interval for checkpoints that a standby group has passed, normally because MirrorMaker wrote newer ones."""
_MAX_FAILING_S: Final = 30.0
"""How long a flow keeps its state while its heartbeats cannot be read, as during a leader election."""


class FlowPoller(PollLoop):
    """Reads the heartbeats and task states every few seconds, and the checkpoints while a group lacks consumers."""

    _min_hurried_pause_s = 1.0

    def __init__(
        self,
        client: KafkaClient,
        snapshot: Callable[[], ClusterSnapshot],
        groups: Callable[[], GroupsSnapshot],
        has_masks: Callable[[], bool] = lambda: False,
        publish: Callable[[IncomingFlows], None] = lambda flows: None,
    ) -> None:
        super().__init__()
        self._publish = publish
        self._has_masks = has_masks
        self._client = client
        self._snapshot = snapshot
        self._groups = groups
        self._view = NO_FLOWS
        self._topics: TopicMap | None = None
        self._internal: Collection[MirrorTopic] = ()
        self._heartbeats: dict[MirrorTopic, FlowHeartbeat | None] = {}
        self._task_states = defaultdict[str, LogFollower[LatestRecords]](lambda: LogFollower(LatestRecords))
        self._tasks_read_at: dict[str, float] = {}
        self._examined_groups: set[str] = set()
        self._examined_at = -inf

    async def run(self) -> None:
        """Poll until cancelled."""
        await self._poll_forever(_START_DELAY_S)

    async def _step(self) -> float:
        snapshot = self._snapshot()
        if not snapshot.is_loaded:
            return _START_DELAY_S
        before = self._view
        with automatic(Activity(Priority.POLLED_RECORDS)):
            self._view = await self._poll(snapshot.topics)
        if self._view is not before:
            self._publish(self._view)
        return PERIOD_S

    async def _poll(self, topics: TopicMap) -> IncomingFlows:
        if topics is not self._topics:
            self._internal = flow_topics(topics)
            self._topics = topics
        if not self._internal:
            return NO_FLOWS
        beating = self._topics_of(MirrorLog.HEARTBEATS)
        statuses = self._topics_of(MirrorLog.STATUS)
        self._heartbeats = dict(zip(beating, await gather_all(map(self._read, beating)), strict=True))
        flows = (
            newest_heartbeat(self._heartbeats[one] for one in beating if one.alias == alias)
            for alias in dict.fromkeys(one.alias for one in beating)
        )
        failures = {one.alias: await self._read_failures(one, topics) for one in statuses}
        return IncomingFlows(tuple(filter(None, flows)), await self._read_checkpoints(), failures)

    def _topics_of(self, log: MirrorLog) -> list[MirrorTopic]:
        return [topic for topic in self._internal if topic.log is log]

    async def _read(self, internal: MirrorTopic) -> FlowHeartbeat | None:
        """Return the flow's next state, or None if its topic has no heartbeats."""
        unread = FlowHeartbeat(internal.alias, separator=internal.separator)
        before = self._heartbeats.get(internal) or unread
        try:
            return await follow_heartbeats(self._client, before)
        except AdapterError as error:
            is_recent = time.time() - before.read_at < _MAX_FAILING_S
            return before if is_recent and error.kind is not FailureKind.DENIED else unread

    async def _read_failures(self, internal: MirrorTopic, topics: TopicMap) -> tuple[FailedTask, ...] | None:
        """Return the flow's failed tasks, or None if they are unknown."""
        alias = internal.alias
        topic = topics.get(internal.name)
        if topic is None:
            return None
        try:
            failures = await read_failures(self._task_states[alias], self._client, topic)
        except AdapterError as error:
            is_recent = time.monotonic() - self._tasks_read_at.get(alias, -inf) < _MAX_FAILING_S
            return (
                self._view.failures.get(alias) if is_recent and error.kind is not FailureKind.DENIED else None
            )
        self._tasks_read_at[alias] = time.monotonic()
        return masked_failures(failures) if self._has_masks() else failures

    async def _read_checkpoints(self) -> CheckpointedGroups:
        known = self._view.checkpointed
        details = self._groups().details
        idle = {name: detail for name, detail in details.items() if lacks_consumers(detail)}
        unexplained = {name for name, detail in idle.items() if as_standby(detail, known) is detail}
        age_s = time.monotonic() - self._examined_at
        has_moved = age_s >= _RECHECK_PERIOD_S and any(
            known[name].is_passed_by(GroupActivity.of(idle[name])) for name in idle.keys() - unexplained
        )
        if not has_moved and not (
            unexplained if age_s >= _SLOW_PERIOD_S else unexplained - self._examined_groups
        ):
            return known
        self._examined_groups = unexplained
        self._examined_at = time.monotonic()
        existing = {name: found for name, found in known.items() if name in details}
        aliases = [topic.alias for topic in self._topics_of(MirrorLog.CHECKPOINTS)]
        return {
            name: found._replace(was_passed=found.is_passed_by(GroupActivity.of(details[name])))
            if name in details and found is not existing.get(name)
            else found
            for name, found in (
                await read_checkpointed(self._client, aliases, existing, self._topics)
            ).items()
        }
