"""Reads everything that the internal topics of two clusters say about flows, without deciding which belong together."""

from collections import defaultdict
from collections.abc import Awaitable, Mapping
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.mirror_topics import (
    HEARTBEATS_TOPIC,
    MirrorLog,
    MirrorTopic,
    flow_topics,
    parse_mirror_topic,
)
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.concurrency import gather_all
from ktui.adapters.common.errors import AdapterError, FailureKind
from ktui.adapters.mirror.followers import (
    LatestRecords,
    LogFollower,
    SyncedPartition,
    SyncHistory,
    read_failures,
)
from ktui.adapters.mirror.heartbeats import follow_heartbeats, newest_heartbeat, read_heartbeats
from ktui.adapters.mirror.incoming import FlowHeartbeat
from ktui.adapters.records.decoding.mirror_records import (
    SOURCE_CONNECTOR,
    Checkpoint,
    FailedTask,
    decode_checkpoint,
    decode_position,
)
from ktui.adapters.records.reading.compacted_log import read_compacted
from ktui.adapters.topics.diff.side import Side
from ktui.adapters.topics.diff.unchecked import Unchecked

type Syncs = Mapping[TopicPartition, SyncedPartition]
_SAMPLED_RECORDS: Final = 4


class CopiedOffset(NamedTuple):
    """The source offset of the last record that was copied, and when MirrorMaker stored it."""

    offset: int
    timestamp_ms: int


@dataclass
class IncomingFlow:
    """What the target knows about the flow from one alias."""

    positions: dict[TopicPartition, CopiedOffset] = field(default_factory=dict)
    checkpoints: list[Checkpoint] | None = field(default_factory=list)
    """None if they could not be read."""
    heartbeat: FlowHeartbeat | None = None
    connectors: set[str] = field(default_factory=set)
    """The connectors that stored the positions."""
    failures: tuple[FailedTask, ...] = ()
    are_tasks_unreadable: bool = False
    last_stored: tuple[int, bool] = (-1, False)
    """The time of the newest position in ms, and whether a Connect cluster stored it."""

    @property
    def runs_on_connect(self) -> bool:
        return self.last_stored[1]

    @property
    def has_failed_copying(self) -> bool:
        """Whether a task that copies records has failed."""
        copying = {SOURCE_CONNECTOR, *self.connectors}
        return any(failure.connector in copying for failure in self.failures)


@dataclass
class ClusterEvidence:
    """The contents of one cluster's internal topics."""

    incoming: defaultdict[str, IncomingFlow] = field(default_factory=lambda: defaultdict(IncomingFlow))
    """The flows into the cluster, by the source's alias. Names alone prove no flow, so some may be empty."""
    syncs: dict[str, Syncs] = field(default_factory=dict)
    """The offset syncs, by the other cluster's alias."""
    aliases: set[str] = field(default_factory=set)
    """The cluster's own aliases, from the heartbeats that were written to it."""
    alias_by_source: dict[str, str] = field(default_factory=dict)
    """The alias that the flow from each source uses for the cluster."""
    peers: set[str] = field(default_factory=set)
    """The aliases in the names of its internal topics."""
    on_connect: set[str] = field(default_factory=set)
    """The aliases of the flows that run on a Connect cluster, and not in dedicated mode."""


class EvidenceReader:
    """A reader of one cluster's internal topics. Keep it between checks, so that it reads each record once."""

    def __init__(self) -> None:
        self._syncs = defaultdict[str, LogFollower[SyncHistory]](lambda: LogFollower(SyncHistory))
        self._latest = defaultdict[str, LogFollower[LatestRecords]](lambda: LogFollower(LatestRecords))

    async def read(self, side: Side, unchecked: Unchecked, *, is_target: bool) -> ClusterEvidence:
        """Read the syncs and the cluster's aliases, and on a target also the positions, checkpoints and heartbeats."""
        internal = {topic.name: topic for topic in flow_topics(side.topics)}
        found = ClusterEvidence(peers={topic.alias for topic in internal.values()})

        async def attempt(topic: Topic, read: Awaitable[None]) -> None:
            try:
                await read
            except AdapterError as error:
                unchecked.add("records", side.name, error, topic.name)

        reads = (
            (topic, self._start(side, topic, internal.get(topic.name), found, is_target=is_target))
            for topic in side.topics
        )
        await gather_all(attempt(topic, read) for topic, read in reads if read is not None)
        known = (internal.get(topic.name) or parse_mirror_topic(topic.name) for topic in side.topics)
        visible = {one.alias for one in known if one is not None and one.log is MirrorLog.STATUS}
        for alias, flow in found.incoming.items():
            # ACLs can hide a status topic, and the one that dedicated mode left behind is out of date.
            if flow.runs_on_connect or alias not in visible:
                flow.failures = ()
                flow.are_tasks_unreadable = True
        if found.on_connect:
            named = (
                topic
                for topic in side.topics
                if "status" in topic.name.lower() and topic.name not in internal
            )
            await gather_all(attempt(topic, self._read_worker_status(side, topic, found)) for topic in named)
        return found

    def _start(
        self,
        side: Side,
        topic: Topic,
        internal: MirrorTopic | None,
        found: ClusterEvidence,
        *,
        is_target: bool,
    ) -> Awaitable[None] | None:
        """Return the read that adds a topic's contents to `found`, or None if the topic is of no interest."""
        log, alias, separator = internal or parse_mirror_topic(topic.name) or (None, "", "")
        if topic.name == HEARTBEATS_TOPIC:
            return _read_aliases(side, found)
        if log is MirrorLog.SYNCS:
            return self._read_syncs(side, topic, alias, found)
        if not is_target:
            return None
        if log is MirrorLog.POSITIONS:
            return self._read_positions(side, topic, found)
        if log is MirrorLog.CHECKPOINTS:
            return self._read_checkpoints(side, topic, found.incoming[alias])
        if log is MirrorLog.HEARTBEATS and "." not in alias:  # `b.a.heartbeats` took two hops.
            return _read_heartbeat(side, FlowHeartbeat(alias, separator=separator), found.incoming[alias])
        if log is MirrorLog.STATUS:
            return self._read_status(side, topic, found.incoming[alias])
        if log is None and "offset" in topic.name.lower() and not topic.belongs_to_kafka:
            return self._read_worker_offsets(side, topic, found)
        return None

    async def _read_syncs(self, side: Side, topic: Topic, alias: str, found: ClusterEvidence) -> None:
        found.syncs[alias] = (await self._syncs[topic.name].catch_up(side.client, topic)).partitions()

    async def _read_checkpoints(self, side: Side, topic: Topic, flow: IncomingFlow) -> None:
        flow.checkpoints = None
        latest = await self._latest[topic.name].catch_up(side.client, topic)
        flow.checkpoints = [checkpoint for checkpoint, _ in latest.decoded(decode_checkpoint)]

    async def _read_positions(self, side: Side, topic: Topic, found: ClusterEvidence) -> None:
        latest = await self._latest[topic.name].catch_up(side.client, topic)
        is_dedicated = parse_mirror_topic(topic.name) is not None
        for position, timestamp_ms in latest.decoded(decode_position):
            flow = found.incoming[position.cluster]
            flow.connectors.add(position.connector)
            flow.last_stored = max(flow.last_stored, (timestamp_ms, not is_dedicated))
            if not is_dedicated:
                found.on_connect.add(position.cluster)
            known = flow.positions
            key = (position.topic, position.partition)
            # The flow may have moved to Connect.
            if key not in known or known[key].timestamp_ms < timestamp_ms:
                known[key] = CopiedOffset(position.offset, timestamp_ms)

    async def _read_worker_offsets(self, side: Side, topic: Topic, found: ClusterEvidence) -> None:
        """Read a topic whose name suggests a Connect worker's offsets, if a sample of its keys agrees."""
        if await _has_keys(side, topic, b'["'):
            await self._read_positions(side, topic, found)

    async def _read_status(self, side: Side, topic: Topic, flow: IncomingFlow) -> None:
        try:
            flow.failures = await read_failures(self._latest[topic.name], side.client, topic)
        except AdapterError as error:
            flow.are_tasks_unreadable = True
            if error.kind is not FailureKind.DENIED:  # Read on the status topic is optional.
                raise

    async def _read_worker_status(self, side: Side, topic: Topic, found: ClusterEvidence) -> None:
        """Read a topic whose name suggests a Connect worker's task states, if a sample of its keys agrees."""
        if await _has_keys(side, topic, b"status-"):
            failures = await read_failures(self._latest[topic.name], side.client, topic)
            for flow in (each for each in found.incoming.values() if each.runs_on_connect):
                flow.are_tasks_unreadable = False
                flow.failures += tuple(one for one in failures if one.connector in flow.connectors)


async def _has_keys(side: Side, topic: Topic, prefix: bytes) -> bool:
    try:
        sample = await read_compacted(side.client, topic.name, lambda key, _: key, _SAMPLED_RECORDS)
    except AdapterError:
        return False  # It may be any application's topic.
    return any(entry.value.startswith(prefix) for entry in sample.entries)


async def _read_aliases(side: Side, found: ClusterEvidence) -> None:
    for beat in await read_heartbeats(side.client, HEARTBEATS_TOPIC):
        found.aliases.add(beat.target)
        found.alias_by_source[beat.source] = beat.target


async def _read_heartbeat(side: Side, unread: FlowHeartbeat, flow: IncomingFlow) -> None:
    flow.heartbeat = newest_heartbeat((await follow_heartbeats(side.client, unread), flow.heartbeat))
