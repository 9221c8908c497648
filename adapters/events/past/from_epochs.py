"""A hint at the past from the leader epochs of records, which needs only Describe on Topic.

ListOffsets by timestamp returns the epoch of the record that it finds. A record from an older epoch proves a later
change of leadership, but neither its time nor its cause.
"""

import asyncio
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from ktui.adapters.acls.releases import are_at_least
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.protocol.topic_settings import TIERING_NAMES
from ktui.adapters.client.requests.list_offsets import leader_epochs_at
from ktui.adapters.client.requests.topic_settings import fetch_topic_settings
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.events import SourceName, Stamp
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.cluster.partitions import count_partitions, partition_at
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.events.entries import TimelineEntry
from ktui.adapters.events.kinds import EventKind
from ktui.adapters.events.past.model import EventHistory, PastSource, SourceUnavailableError
from ktui.adapters.events.timeline import Timeline

_UNKNOWN: Final = ("restarts", "controller", "topics", "configs")
_KEEPS_EPOCH_ON_SHRINK: Final = (3, 6)
"""Before this metadata.version, a broker that leaves an ISR also changes the epochs of other brokers' partitions."""
_SAMPLES_PER_BROKER: Final = 10
_ROUNDS: Final = 7
_MAX_SCANNED: Final = 2_000
_TIMEOUT_S: Final = 2.0
"""A broker that takes longer gets no further lookups."""


@dataclass
class _Sample:
    """One partition, and the bisection for the last record of its oldest epoch in the period. Times are in ms."""

    partition: TopicPartition
    preferred: int
    last_epoch: int
    low: int
    high: int
    has_configs: bool
    first_epoch: int | None = None
    after: int = 0
    """The timestamp of the newest record that is known to have `first_epoch`."""

    @property
    def has_changed(self) -> bool:
        return self.first_epoch is not None and self.first_epoch < self.last_epoch

    @property
    def next_lookup(self) -> int:
        return self.low if self.first_epoch is None else (self.low + self.high) // 2

    def narrow(self, found: tuple[int, int] | None) -> None:
        """Apply the result of `next_lookup`. A timestamp beyond the period proves nothing about it."""
        if found is not None and found[0] <= self.high and self.first_epoch in (None, found[1]):
            self.after, self.first_epoch = found
            self.low = self.after
        else:
            self.high = self.next_lookup


async def read_epochs(
    pool: BrokerPool, first: ClusterSnapshot, current: ClusterSnapshot, since: float, until: float
) -> EventHistory:
    """Return the brokers whose preferred partitions changed epoch before the snapshot `first`. Raises AdapterError."""
    if are_at_least(_KEEPS_EPOCH_ON_SHRINK, [first.metadata_version]) is False:
        raise SourceUnavailableError("before metadata.version 3.6, every ISR shrink changes them")
    by_leader = _choose_samples(first, current, round(since * 1000), round(until * 1000))
    failures = await asyncio.gather(*(_bisect(pool, leader, own) for leader, own in by_leader.items()))
    notes = tuple(filter(None, failures))
    known = [sample for own in by_leader.values() for sample in own if sample.first_epoch is not None]
    if not known:
        raise SourceUnavailableError(
            notes[0] if notes else "no sampled partition has a record from that time"
        )
    entries = []
    unsampled = []
    begins_at = since
    # The first snapshot can have the topics before the brokers.
    for broker in sorted({each.id for each in first.brokers}.union(sample.preferred for sample in known)):
        if not (own := [sample for sample in known if sample.preferred == broker]):
            unsampled.append(str(broker))
            continue
        if not (bounds := [sample.after for sample in own if sample.has_changed]):
            # An unchanged epoch says nothing about the time before the partition's first record.
            begins_at = max(begins_at, min(sample.after for sample in own) / 1000)
            continue
        stamp = Stamp(SourceName.POLL, min(bounds) / 1000)
        detail = f"{len(bounds)} of {len(own)} sampled partitions"
        entries.append(TimelineEntry(EventKind.LEADER_EPOCH_CHANGED, stamp, broker, detail=detail))
    incidents = Timeline().incidents
    for entry in sorted(entries, key=lambda entry: (entry.at, entry.broker)):
        incidents.add(entry, entry.kind)
    groups = incidents.store.snapshot().groups
    begins_at = min((begins_at, *(entry.at for entry in entries)))
    if unsampled:
        brokers = f"broker{'s' if len(unsampled) > 1 else ''} {', '.join(unsampled)}"
        notes = (*notes, f"no hint for {brokers}: no record of that time was sampled")
    return EventHistory(
        PastSource.LEADER_EPOCHS, begins_at, until, groups, _UNKNOWN, notes, sampled=len(known)
    )


def _choose_samples(
    first: ClusterSnapshot, current: ClusterSnapshot, since_ms: int, until_ms: int
) -> dict[int, list[_Sample]]:
    """Return some partitions of each preferred leader, by their current leader. Large topics are likelier active."""
    up = {each.id for each in current.brokers if each.state is BrokerState.UP and each.silent_since is None}
    sizes = current.sizes.by_topic
    topics = sorted(first.topics, key=lambda topic: (topic.is_internal, -(sizes.get(topic.name) or 0)))
    chosen: defaultdict[int, int] = defaultdict(int)
    by_leader: defaultdict[int, list[_Sample]] = defaultdict(list)
    scanned = 0
    for topic in topics:
        now = current.topics.get(topic.name)
        if now is None or now.id != topic.id or now.settings.is_tiered or scanned >= _MAX_SCANNED:
            continue
        # Two partitions per broker at most, so that one idle topic does not take all samples.
        for index in range(min(count_partitions(topic.table), count_partitions(now.table), 2 * len(up))):
            scanned += 1
            partition = partition_at(topic.table, index)
            leader = partition_at(now.table, index).leader
            if leader in up and partition.replicas and chosen[partition.replicas[0]] < _SAMPLES_PER_BROKER:
                preferred = partition.replicas[0]
                chosen[preferred] += 1
                has_configs = now.settings.cleanup_policy is not None
                sample = _Sample(
                    (topic.name, index), preferred, partition.leader_epoch, since_ms, until_ms, has_configs
                )
                by_leader[leader].append(sample)
    return by_leader


async def _bisect(pool: BrokerPool, leader: int, samples: Sequence[_Sample]) -> str | None:
    """Look up one leader's samples, one small request at a time. Return why that ended early, if it did."""
    link = pool.link(leader, Lane.BULK, timeout_s=_TIMEOUT_S)
    try:
        samples = await _without_tiered(link, samples)
        for _ in range(_ROUNDS):
            if not samples:
                break
            found = await leader_epochs_at(link, {each.partition: each.next_lookup for each in samples})
            for sample in samples:
                sample.narrow(found.get(sample.partition))
            samples = [sample for sample in samples if sample.has_changed]
    except AdapterError as error:
        return f"broker {leader}: {error}"
    return None


async def _without_tiered(link: Link, samples: Sequence[_Sample]) -> Sequence[_Sample]:
    """Read the configs that the snapshot lacks, because a lookup in tiered storage can block a request handler."""
    if not (names := sorted({each.partition[0] for each in samples if not each.has_configs})):
        return samples
    response = await fetch_topic_settings(link, names, TIERING_NAMES)
    tiered = {name for name, settings in response.settings.items() if settings.is_tiered}
    return [each for each in samples if each.partition[0] not in tiered]
