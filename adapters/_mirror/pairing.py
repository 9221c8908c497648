"""Decides which of the flows into the target come from the source, and what their copies are called.

Aliases need not match profile names, a target can have several sources with the same topics, and a source several
targets. The proof is therefore in the records: MirrorMaker keeps timestamps, so both ends of a sync have the same one.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from contextlib import suppress
from typing import Final, NamedTuple

from ktui.adapters._mirror.evidence import ClusterEvidence, IncomingFlow, Syncs
from ktui.adapters._topic_diff.side import Side
from ktui.adapters.client.types import OffsetSpec
from ktui.adapters.cluster._mirror_topics import (
    HEARTBEATS_TOPIC,
    MirrorLog,
    is_mirror_topic,
    parse_mirror_topic,
    remote_topic,
)
from ktui.adapters.common.concurrency import gather_all, gather_pair
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.groups.model import PartitionOffset
from ktui.adapters.groups.unread import FirstRecords, read_first_records
from ktui.frozen import frozen

_SAMPLED_SYNCS: Final = 8


@frozen
class PairedFlow:
    """A flow into the target, with the syncs that belong to it."""

    alias: str
    target_alias: str | None
    incoming: IncomingFlow
    syncs: Syncs
    copies: Mapping[str, str]
    """The name of each mirrored topic's copy, by the source's name."""


class _Votes(NamedTuple):
    """The sampled syncs whose records are the same on both clusters, and those whose records are not."""

    same: int
    different: int


def flows_into(target: Side, evidence: ClusterEvidence) -> list[PairedFlow]:
    """Return every flow that the target alone can show."""
    # Separate MirrorMakers may each have their own alias for the target.
    own = next(iter(evidence.aliases)) if len(evidence.aliases) == 1 else None
    return [
        _pair(target, alias, own, incoming, {})
        for alias, incoming in sorted(evidence.incoming.items())
        if _has_records(incoming)
    ]


async def flows_between(
    source: Side, target: Side, at_source: ClusterEvidence, at_target: ClusterEvidence
) -> list[PairedFlow]:
    """Return the flows from the source into the target."""
    # A new flow has copied records and written syncs a minute before its first position.
    aliases = sorted({*at_target.incoming, *_worker_aliases(target)})
    flows = await gather_all(_find_flow(source, target, at_source, at_target, alias) for alias in aliases)
    return [flow for flow in flows if flow is not None]


def _worker_aliases(target: Side) -> set[str]:
    internal = filter(None, (parse_mirror_topic(topic.name) for topic in target.topics))
    return {topic.alias for topic in internal if topic.log is MirrorLog.POSITIONS}


def _has_records(incoming: IncomingFlow) -> bool:
    return bool(incoming.positions or incoming.checkpoints) or incoming.heartbeat is not None


async def _find_flow(
    source: Side, target: Side, at_source: ClusterEvidence, at_target: ClusterEvidence, alias: str
) -> PairedFlow | None:
    """Return the flow from an alias with the syncs that fit it best, or None if the alias is another cluster."""
    incoming, own = at_target.incoming[alias], min(at_target.aliases, default=None)
    candidates = [
        _pair(target, alias, name, incoming, syncs) for name, syncs in at_source.syncs.items() if syncs
    ]
    if _has_records(incoming) and at_target.syncs.get(alias):  # offset-syncs.topic.location=target
        candidates.append(_pair(target, alias, own, incoming, at_target.syncs[alias]))
    votes = await gather_all(_vote(source, target, flow) for flow in candidates)
    ranked = sorted(
        zip(candidates, votes, strict=True),
        key=lambda pair: (pair[0].target_alias in at_target.aliases, pair[1].same - pair[1].different),
        reverse=True,
    )
    if proven := [flow for flow, vote in ranked if vote.same]:
        return proven[0]
    # The sampled records are gone or may not be read, so only names are left.
    is_named = alias == source.name or alias in at_source.aliases
    is_only = [name for name, flow in at_target.incoming.items() if _has_records(flow)] == [alias]
    possible = [flow for flow, vote in ranked if not vote.different]
    if not _has_records(incoming) or (candidates and not possible):
        return None
    if possible and (is_named or (is_only and _shares_partitions(possible[0]))):
        return possible[0]
    return _pair(target, alias, own, incoming, {}) if is_named else None


def _shares_partitions(flow: PairedFlow) -> bool:
    return not flow.incoming.positions or not flow.syncs.keys().isdisjoint(flow.incoming.positions)


def _pair(
    target: Side, alias: str, target_alias: str | None, incoming: IncomingFlow, syncs: Syncs
) -> PairedFlow:
    copied = {topic for topic, _ in (*incoming.positions, *syncs)}
    checkpointed = {checkpoint.topic for checkpoint in incoming.checkpoints or ()}
    return PairedFlow(alias, target_alias, incoming, syncs, _name_copies(target, alias, copied, checkpointed))


def _name_copies(
    target: Side, alias: str, copied: Collection[str], checkpointed: Collection[str]
) -> dict[str, str]:
    """Map source topics to their copies, which have the alias as a prefix or, by the identity policy, none."""
    prefix = remote_topic(alias, "")
    prefixed = {topic.name.removeprefix(prefix) for topic in target.topics if topic.name.startswith(prefix)}
    prefixed = {name for name in prefixed if not is_mirror_topic(prefix + name)}
    names = {name for name in copied if not is_mirror_topic(name)}
    unprefixed = names.union(checkpointed)
    if prefixed.isdisjoint(names) and any(
        target.topics.get(name) for name in unprefixed if not name.startswith(prefix)
    ):
        return {name: name for name in sorted(unprefixed)}
    return {name: prefix + name for name in sorted(names | prefixed)}


async def _vote(source: Side, target: Side, flow: PairedFlow) -> _Votes:
    """Compare the records at both ends of the newest syncs, starting with the heartbeats."""
    names = {HEARTBEATS_TOPIC: remote_topic(flow.alias, HEARTBEATS_TOPIC), **flow.copies}
    synced = [one for one in flow.syncs.values() if target.topics.get(names.get(one.last.topic, ""))]
    synced.sort(key=lambda one: (one.last.topic == HEARTBEATS_TOPIC, one.timestamp_ms), reverse=True)
    sample = [one.last for one in synced[:_SAMPLED_SYNCS]]
    originals = [PartitionOffset(sync.topic, sync.partition, sync.upstream) for sync in sample]
    copies = [PartitionOffset(names[sync.topic], sync.partition, sync.downstream) for sync in sample]
    (left, right), (ends, restamped) = await gather_pair(
        gather_pair(_timestamps(source, originals), _timestamps(target, copies)),
        gather_pair(
            target.client.list_offsets((copy[:2] for copy in copies), OffsetSpec.LATEST),
            _restamped(target, {copy.topic for copy in copies}),
        ),
    )
    same = different = 0
    for original, copy in zip(originals, copies, strict=True):
        if original in left and copy in right and copy.topic not in restamped:
            same += left[original] == right[copy]
            different += left[original] != right[copy]
        elif isinstance(end := ends[copy[:2]], int) and end <= copy.offset:
            different += 1
    return _Votes(same, different)


async def _timestamps(side: Side, offsets: Collection[PartitionOffset]) -> dict[PartitionOffset, int]:
    """Return the timestamps of those records that still exist and can be read."""
    records = FirstRecords()
    with suppress(AdapterError):
        records = await read_first_records(side.client, side.topics, offsets)
    return {
        at: record.written_ms
        for at, record in records.items()
        if record.offset == at.offset and record.written_ms is not None
    }


async def _restamped(target: Side, topics: Collection[str]) -> set[str]:
    """Return the copies whose broker replaces the timestamps."""
    return {
        name
        for name, configs in (await target.configs(list(topics))).items()
        if not isinstance(configs, AdapterError)
        and (entry := configs.get("message.timestamp.type")) is not None
        and entry.value == "LogAppendTime"
    }
