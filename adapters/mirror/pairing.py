"""Decides which of the flows into the target come from the source, and which offset syncs are theirs.

Aliases need not match profile names, a target can have several sources with the same topics, and a source several
targets. The proof is therefore in the records: MirrorMaker keeps timestamps, so both ends of a sync have the same one.
"""

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from ktui.adapters.client.types import OffsetSpec
from ktui.adapters.cluster.mirror_topics import (
    HEARTBEATS_TOPIC,
    MirrorLog,
    parse_mirror_topic,
    remote_topic,
)
from ktui.adapters.common.concurrency import gather_all, gather_pair
from ktui.adapters.groups.model import PartitionOffset
from ktui.adapters.mirror.evidence import ClusterEvidence, IncomingFlow, Syncs
from ktui.adapters.mirror.naming import Naming, find_naming
from ktui.adapters.mirror.samples import Sampler, restamped_topics
from ktui.adapters.topics.diff.side import Side
from ktui.adapters.topics.diff.unchecked import Unchecked
from ktui.frozen import frozen

_SAMPLED_SYNCS: Final = 8


@frozen
class PairedFlow:
    """A flow into the target, with the syncs that belong to it."""

    alias: str
    target_alias: str | None
    incoming: IncomingFlow
    syncs: Syncs
    naming: Naming

    @property
    def copies(self) -> Mapping[str, str]:
        return self.naming.copies


class _Votes(NamedTuple):
    """The sampled syncs whose records are the same on both clusters, and those whose records are not."""

    same: int
    different: int


def flows_into(target: Side, evidence: ClusterEvidence) -> list[PairedFlow]:
    """Return every flow that the target alone can show."""
    # Separate MirrorMakers may each have their own alias for the target.
    own = next(iter(evidence.aliases)) if len(evidence.aliases) == 1 else None
    aliases = evidence.aliases | evidence.peers
    return [
        PairedFlow(alias, own, incoming, {}, find_naming(target.topics, alias, incoming, {}, aliases))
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
    return (
        bool(incoming.positions or incoming.checkpoints or incoming.failures)
        or incoming.heartbeat is not None
    )


async def _find_flow(
    source: Side, target: Side, at_source: ClusterEvidence, at_target: ClusterEvidence, alias: str
) -> PairedFlow | None:
    """Return the flow from an alias with the syncs that fit it best, or None if the alias is another cluster."""
    incoming = at_target.incoming[alias]
    own = at_target.alias_by_source.get(alias) or min(at_target.aliases, default=None)
    aliases = {alias, *at_source.aliases, *at_source.peers, *at_target.aliases, *at_target.peers}

    def pair(target_alias: str | None, syncs: Syncs) -> PairedFlow:
        naming = find_naming(target.topics, alias, incoming, syncs, aliases)
        return PairedFlow(alias, target_alias, incoming, syncs, naming)

    candidates = [pair(name, syncs) for name, syncs in at_source.syncs.items() if syncs]
    if _has_records(incoming) and at_target.syncs.get(alias):  # offset-syncs.topic.location=target
        candidates.append(pair(own, at_target.syncs[alias]))
    votes = await gather_all(_vote(source, target, flow) for flow in candidates)

    def rank(entry: tuple[PairedFlow, _Votes]) -> tuple[bool, float, int]:
        flow, vote = entry
        fit = _share_of_positions(flow, candidates) - vote.different / max(1, sum(vote))
        return flow.target_alias in at_target.aliases, fit, vote.same

    ranked = sorted(zip(candidates, votes, strict=True), key=rank, reverse=True)
    if any(vote.same for vote in votes):
        return next(flow for flow, vote in ranked if vote.same or not vote.different)
    # The sampled records are gone or may not be read, so only names are left.
    is_named = alias == source.name or alias in at_source.aliases
    is_only = [name for name, flow in at_target.incoming.items() if _has_records(flow)] == [alias]
    possible = [flow for flow, vote in ranked if not vote.different]
    if not _has_records(incoming) or (candidates and not possible):
        return None
    if possible and (is_named or (is_only and _shares_partitions(possible[0]))):
        return possible[0]
    return pair(own, {}) if is_named else None


def _shares_partitions(flow: PairedFlow) -> bool:
    return not flow.incoming.positions or not flow.syncs.keys().isdisjoint(flow.incoming.positions)


def _share_of_positions(flow: PairedFlow, candidates: Sequence[PairedFlow]) -> float:
    """Return the share of the stored positions to which no other candidate has a closer sync.

    In a two-way setup, the sync topic of either cluster can belong to either direction, and the records of both match
    wherever a copy has the offsets of its source. Only the positions name their direction.
    """
    positions = flow.incoming.positions
    closest = 0
    for key in positions.keys() & flow.syncs.keys():
        offset = positions[key].offset
        distances = (abs(one.syncs[key].last.upstream - offset) for one in candidates if key in one.syncs)
        closest += abs(flow.syncs[key].last.upstream - offset) == min(distances)
    return closest / max(1, len(positions))


async def _vote(source: Side, target: Side, flow: PairedFlow) -> _Votes:
    """Compare the records at both ends of the newest syncs, starting with the heartbeats."""
    names = {
        HEARTBEATS_TOPIC: remote_topic(flow.alias, HEARTBEATS_TOPIC, flow.naming.separator),
        **flow.copies,
    }
    synced = [one for one in flow.syncs.values() if target.topics.get(names.get(one.last.topic, ""))]
    synced.sort(key=lambda one: (one.last.topic == HEARTBEATS_TOPIC, one.timestamp_ms), reverse=True)
    sample = [one.last for one in synced[:_SAMPLED_SYNCS]]
    originals = [PartitionOffset(sync.topic, sync.partition, sync.upstream) for sync in sample]
    copies = [PartitionOffset(names[sync.topic], sync.partition, sync.downstream) for sync in sample]
    samples, (ends, configs) = await gather_pair(
        Sampler(source, target, (), Unchecked()).read(originals, copies),
        gather_pair(
            target.client.list_offsets((copy[:2] for copy in copies), OffsetSpec.LATEST),
            target.configs(sorted({copy.topic for copy in copies})),
        ),
    )
    same = 0
    different = 0
    restamped = restamped_topics(configs)
    for original, copy in zip(originals, copies, strict=True):
        if copy.topic not in restamped and (is_same := samples.is_same(original, copy)) is not None:
            same += is_same
            different += not is_same
        elif isinstance(end := ends[copy[:2]], int) and end <= copy.offset:
            different += 1
    return _Votes(same, different)
