"""Reads the offsets and configs of a flow's topics on both clusters, and reports the lag and losses of each."""

import time
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.requests.topic_settings import settings_from_configs
from ktui.adapters.client.types import OffsetRange, TopicPartition
from ktui.adapters.common.concurrency import gather_pair
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.groups.model import PartitionOffset
from ktui.adapters.groups.unread import FirstRecords, read_first_records
from ktui.adapters.mirror.model import MirroredTopic
from ktui.adapters.mirror.pairing import PairedFlow
from ktui.adapters.mirror.progress import PartitionState, count_lost
from ktui.adapters.mirror.refills import find_refilled
from ktui.adapters.mirror.samples import Sampler, restamped_topics
from ktui.adapters.topics.diff.compare import Comparison, Difference, compare_topics
from ktui.adapters.topics.diff.safety import is_weaker
from ktui.adapters.topics.diff.side import Side
from ktui.adapters.topics.diff.unchecked import Unchecked

_NO_RECORDS: Final = OffsetRange(0, 0)


class Backlog(NamedTuple):
    """The source offsets of one partition from its first uncopied record on, and the age of that record."""

    offsets: range
    age_s: float | None


class FlowProgress(NamedTuple):
    """The topics of a flow, and the state of their partitions by the source's names."""

    topics: tuple[MirroredTopic, ...]
    partitions: Mapping[TopicPartition, PartitionState]
    backlogs: Mapping[TopicPartition, Backlog]
    """Only the partitions whose lag is known."""
    has_source: bool
    sampler: Sampler | None = None


async def read_progress(
    source: Side | None, target: Side, flow: PairedFlow, unchecked: Unchecked
) -> FlowProgress:
    """Read the progress of a flow. Its positions and syncs were read earlier, so they cannot pass the source's end."""
    copies = await _read_ranges(target, flow.copies.values(), unchecked)
    originals: Mapping[TopicPartition, OffsetRange] = {}
    comparison = Comparison((), {})
    if source is not None:
        originals, comparison = await gather_pair(
            _read_ranges(source, flow.copies, unchecked),
            compare_topics(source, target, flow.copies, unchecked),
        )
    differences: defaultdict[str, list[Difference]] = defaultdict(list)
    for difference in comparison.differences:
        differences[difference.topic].append(difference)
    states = {name: _partition_states(source, target, flow, name, originals, copies) for name in flow.copies}
    partitions = {(name, index): state for name in states for index, state in enumerate(states[name])}
    sampler = None
    backlogs = {}
    refilled = set[str]()
    if source is not None:
        sampler = Sampler(source, target, restamped_topics(comparison.target_configs), unchecked)
        partitions |= await _find_unconfirmed(sampler, flow, partitions)
        states = {name: [partitions[name, index] for index in range(len(states[name]))] for name in states}
        refilled = await find_refilled(sampler, flow.copies, partitions)
        backlogs = await _read_backlogs(source, partitions, unchecked)
    topics = []
    for name, copy in flow.copies.items():
        topic = MirroredTopic(
            name,
            copy,
            is_deleted=name in comparison.absent_on_source,
            is_recreated=name in refilled,
            is_incomplete=any(state.count_dropped(0) for state in states[name]),
            is_contradicted=any(state.is_contradicted for state in states[name]),
            last_copy_age_s=_last_copy_age_s(states[name]),
            weaker_settings=tuple(filter(is_weaker, differences[name])),
        )
        settings = settings_from_configs(comparison.source_configs.get(name, {}).values())
        may_be_compacted = settings.is_compacted is not False
        topics.append(_with_lag(topic, states[name], backlogs, may_be_compacted=may_be_compacted))
    return FlowProgress(tuple(topics), partitions, backlogs, has_source=source is not None, sampler=sampler)


async def _read_ranges(
    side: Side, names: Iterable[str], unchecked: Unchecked
) -> dict[TopicPartition, OffsetRange]:
    topics = list(filter(None, map(side.topics.get, names)))
    keys = [(topic.name, index) for topic in topics for index in range(topic.partition_count)]
    known: dict[TopicPartition, OffsetRange] = {}
    for key, result in (await side.client.offset_ranges(keys, LeaderMap(topics))).items():
        if isinstance(result, AdapterError):
            unchecked.add("offsets", side.name, result, key[0])
        else:
            known[key] = result
    return known


def _partition_states(
    source: Side | None,
    target: Side,
    flow: PairedFlow,
    name: str,
    originals: Mapping[TopicPartition, OffsetRange],
    copies: Mapping[TopicPartition, OffsetRange],
) -> list[PartitionState]:
    """Return the state of each partition of a topic. A partition that the copy lacks has no records."""
    copy = target.topics.get(flow.copies[name])
    topic = (source and source.topics.get(name)) or copy
    states = []
    for index in range(0 if topic is None else topic.partition_count):
        key = (name, index)
        is_absent = copy is not None and index >= copy.partition_count
        log = _NO_RECORDS if is_absent else copies.get((flow.copies[name], index))
        states.append(
            PartitionState(flow.incoming.positions.get(key), flow.syncs.get(key), originals.get(key), log)
        )
    return states


async def _find_unconfirmed(
    sampler: Sampler, flow: PairedFlow, partitions: Mapping[TopicPartition, PartitionState]
) -> dict[TopicPartition, PartitionState]:
    """Compare the records at the last sync of each partition. Return those that differ or could not be fetched."""
    originals = []
    copies = []
    for (topic, index), state in partitions.items():
        if state.synced and (source := state.source) and (copy := state.copy):
            last = state.synced.last
            if source.first <= last.upstream < source.end and copy.first <= last.downstream < copy.end:
                originals.append(PartitionOffset(topic, index, last.upstream))
                copies.append(PartitionOffset(flow.copies[topic], index, last.downstream))
    samples = await sampler.read(originals, copies)
    found = {}
    for left, right in zip(originals, copies, strict=True):
        if left not in samples.originals or right not in samples.copies:
            found[left[:2]] = partitions[left[:2]]._replace(is_unsampled=True)
        elif samples.is_same(left, right) is False:
            found[left[:2]] = partitions[left[:2]]._replace(has_other_record=True)
    return found


async def _read_backlogs(
    source: Side, partitions: Mapping[TopicPartition, PartitionState], unchecked: Unchecked
) -> dict[TopicPartition, Backlog]:
    """Fetch the first uncopied record of each partition, which gives its age and skips transaction markers."""
    uncopied = {key: offsets for key, state in partitions.items() if (offsets := state.uncopied) is not None}
    starts = {key: PartitionOffset(*key, offsets.start) for key, offsets in uncopied.items() if offsets}
    records = FirstRecords()
    try:
        records = await read_first_records(source.client, source.topics, starts.values())
    except AdapterError as error:
        unchecked.add("the age of uncopied records", source.name, error)
    now = time.time()
    backlogs = {}
    for key, offsets in uncopied.items():
        first = records.get(starts[key]) if offsets else None
        remaining = offsets if first is None else range(first.offset, offsets.stop)
        written_ms = None if first is None else first.written_ms
        age_s = None if written_ms is None else max(0.0, now - written_ms / 1000)
        backlogs[key] = Backlog(remaining, age_s if remaining else 0.0)
        if first is not None and first.is_denied:
            unchecked.add("uncopied records", source.name, "needs Read on the topic", key[0])
    for key, state in partitions.items():
        if state.source is not None and key not in uncopied:
            unchecked.add("the lag", source.name, _why_lag_is_unknown(state), key[0])
    return backlogs


def _why_lag_is_unknown(state: PartitionState) -> str:
    if state.is_contradicted:
        return "the copy does not match MirrorMaker's offsets. Check whether either topic was recreated"
    if state.is_unsampled:
        return "the last copied record could not be fetched"
    return "MirrorMaker has stored no position or offset sync"


def _last_copy_age_s(states: Iterable[PartitionState]) -> float | None:
    times = [entry.timestamp_ms for state in states for entry in (state.position, state.synced) if entry]
    return max(0.0, time.time() - max(times) / 1000) if times else None


def _with_lag(
    topic: MirroredTopic,
    states: Sequence[PartitionState],
    backlogs: Mapping[TopicPartition, Backlog],
    *,
    may_be_compacted: bool,
) -> MirroredTopic:
    known = [backlogs[key] for index in range(len(states)) if (key := (topic.name, index)) in backlogs]
    if not known or (all(state.copy is None for state in states) and not any(one.offsets for one in known)):
        return topic
    ages = [backlog.age_s for backlog in known if backlog.age_s is not None]
    is_recreated = topic.is_recreated or any(state.is_recreated for state in states)
    return replace(
        topic,
        lag=sum(len(backlog.offsets) for backlog in known),
        lag_s=max(ages) if len(ages) == len(known) else None,
        lost=None
        if is_recreated or topic.is_incomplete
        else count_lost(states, may_be_compacted=may_be_compacted),
        is_partial=len(known) < len(states),
        is_recreated=is_recreated,
    )
