"""Builds the state of the production-like workload without a cluster. Its rates pass through the real store."""

from dataclasses import replace
from functools import cache
from itertools import islice
from typing import Final

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.groups.model import GroupDetail, GroupThroughput, LagStatus, Member
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.adapters.rates.snapshot import RatesSnapshot
from tests.adapters.rates.samples import Cluster
from tests.support.production.catalogue import (
    GROUPS,
    IDS,
    SLOW_SHARE,
    TOPICS,
    Behaviour,
    GroupSpec,
    TopicSpec,
)
from tests.support.production.traffic import end_offsets
from tests.tui.builders import NOW, SETTINGS, kraft, sizes, topic, without_broker_2
from tests.tui.group_builders import detail, listed, part, view

_WATCHED_S: Final = 115
_DOWN_S: Final = 41
"""The age of the outage in `without_broker_2`."""
_AGE_S: Final = 3 * 86_400
_RECORD_BYTES: Final = 110
_PROGRESS: Final = {
    Behaviour.LIVE: (LagStatus.OK, 3.0, 1.0),
    Behaviour.SLOW: (LagStatus.WARNING, 70.0, SLOW_SHARE),
    Behaviour.SCHEDULED: (LagStatus.STOPPED, 100.0, 0.0),
    Behaviour.ABANDONED: (LagStatus.STOPPED, 2 * 86_400.0, 0.0),
}
"""A group's status, its time lag, and the share of the traffic that it consumes."""


def snapshot() -> ClusterSnapshot:
    by_topic = {spec.name: _record_count(spec) * _RECORD_BYTES for spec in TOPICS}
    return kraft(map(_topic, TOPICS), sizes=sizes(by_topic))


@cache
def rates(*, loses_broker_2: bool = False) -> RatesSnapshot:
    cluster = Cluster(*snapshot().topics, epoch=NOW - _WATCHED_S)
    cluster.store.partitions.select_topics([(spec.name, spec.partitions) for spec in TOPICS])
    names = [spec.name for spec in TOPICS]
    for offsets in islice(zip(*(end_offsets(spec, seed=0) for spec in TOPICS), strict=True), _WATCHED_S):
        if loses_broker_2 and cluster.number == _WATCHED_S - _DOWN_S:
            cluster.brokers[2] = None
            for moved in without_broker_2(snapshot()).topics:
                cluster.tracks[moved.name].update_metadata(moved)
        cluster.tick(dict(zip(names, offsets, strict=True)))
        for broker in (1, 2, 3) if cluster.number % 30 == 1 else ():
            cluster.read_sizes(
                broker,
                {
                    name: {index: end * _RECORD_BYTES for index, end in enumerate(ends)}
                    for name, ends in zip(names, offsets, strict=True)
                },
            )
    return cluster.view


def groups() -> GroupsSnapshot:
    specs = sorted(GROUPS, key=lambda spec: spec.name)
    listings = (listed(spec.name, "Stable" if _members(spec) else "Empty") for spec in specs)
    return view(*listings, details={spec.name: _group(spec) for spec in specs})


def _record_count(spec: TopicSpec) -> int:
    return len(IDS) + round(spec.per_s * _AGE_S)


def _topic(spec: TopicSpec) -> Topic:
    brokers = [1 + (TOPICS.index(spec) + step) % 3 for step in range(3)]
    settings = replace(SETTINGS, cleanup_policy="compact") if spec.is_compacted else SETTINGS
    return topic(spec.name, spec.partitions, brokers=brokers, settings=settings)


def _members(spec: GroupSpec) -> list[Member]:
    count = spec.members if spec.behaviour in (Behaviour.LIVE, Behaviour.SLOW) else 0
    shares = ({spec.topic.name: tuple(range(first, spec.topic.partitions, count))} for first in range(count))
    return [
        Member(f"m-{at}", None, f"consumer-{spec.name}", "10.0.0.7", share) for at, share in enumerate(shares)
    ]


def _group(spec: GroupSpec) -> GroupDetail:
    status, behind_s, share = _PROGRESS[spec.behaviour]
    members = _members(spec)
    count = spec.topic.partitions
    per_s = spec.topic.per_s / count
    end = _record_count(spec.topic) // count
    parts = (
        part(
            index,
            end - round(per_s * behind_s) if per_s else 1,
            end,
            topic=spec.topic.name,
            member=members[index % len(members)] if members else None,
            status=status,
            behind_s=behind_s,
            trend=per_s * (1 - share),
            throughput=GroupThroughput(per_s * share, per_s),
        )
        for index in range(count)
    )
    return detail(spec.name, *parts, members=members)
