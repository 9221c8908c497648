"""Finds the differences between pairs of topics. What cannot be read is unknown, and never a difference."""

from collections.abc import Container, Iterator, Mapping, Sequence
from enum import StrEnum
from typing import Final, NamedTuple

from ktui.adapters.client.requests.config_values import ConfigSource
from ktui.adapters.cluster.config_comparison import normalize_config_value
from ktui.adapters.cluster.mirror_topics import internal_topics
from ktui.adapters.cluster.topics import ReplicaCounts, Topic
from ktui.adapters.common.concurrency import gather_pair
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.name_selection import select_topic_names
from ktui.adapters.topics.diff.side import Configs, Side
from ktui.adapters.topics.diff.unchecked import Unchecked

_THROTTLE_SUFFIX: Final = ".replication.throttled.replicas"


class DifferenceKind(StrEnum):
    """The ways in which two topics differ. Scripts rely on the values."""

    MISSING = "missing"
    """Only the source has the topic."""
    EXTRA = "extra"
    PARTITIONS = "partitions"
    REPLICATION_FACTOR = "replication-factor"
    CONFIG = "config"


class Difference(NamedTuple):
    """One difference, with the value on each cluster. `topic` is the source's name."""

    topic: str
    kind: DifferenceKind
    config: str | None = None
    source: int | str | ReplicaCounts | None = None
    target: int | str | ReplicaCounts | None = None


class Comparison(NamedTuple):
    """The differences in order of topic, and the source's configs of the topics that both clusters have."""

    differences: tuple[Difference, ...]
    source_configs: Mapping[str, Configs]
    absent_on_source: Container[str] = ()
    """The topics that the source confirms it does not have, whether or not the target has them."""
    target_configs: Mapping[str, Configs] = {}


def is_throttle(config: str) -> bool:
    """Return whether a config lists throttled replicas, which belong to a reassignment rather than to the topic."""
    return config.endswith(_THROTTLE_SUFFIX)


def select_topics(source: Side, target: Side, patterns: Sequence[str]) -> list[str]:
    """Return the topics of either cluster that match any pattern, or all topics, without Kafka's own.

    MirrorMaker's internal topics are named after the other cluster and always differ, so only a pattern selects them.
    """
    names = {topic.name for side in (source, target) for topic in side.topics if not topic.belongs_to_kafka}
    if patterns:
        return sorted(select_topic_names(patterns, names).names)
    return sorted(names.difference(internal_topics(source.topics), internal_topics(target.topics)))


async def compare_topics(
    source: Side, target: Side, pairs: Mapping[str, str], unchecked: Unchecked
) -> Comparison:
    """Compare each source topic in `pairs` with the target topic that it maps to."""
    found = {name: (source.topics.get(name), target.topics.get(other)) for name, other in pairs.items()}
    shared = {name: (left, right) for name, (left, right) in found.items() if left and right}
    (left_configs, right_configs), (absent, missing) = await gather_pair(
        gather_pair(
            known_configs(source, list(shared), unchecked),
            known_configs(target, [pairs[name] for name in shared], unchecked),
        ),
        gather_pair(
            confirmed_absent(source, [name for name, (left, _) in found.items() if not left], unchecked),
            confirmed_absent(
                target,
                [pairs[name] for name, (left, right) in found.items() if left and not right],
                unchecked,
            ),
        ),
    )
    differences: list[Difference] = []
    for name, other in sorted(pairs.items()):
        if name in absent and found[name][1]:
            differences.append(Difference(name, DifferenceKind.EXTRA))
        elif other in missing:
            differences.append(Difference(name, DifferenceKind.MISSING))
        elif name in shared:
            differences += _compare_layouts(*shared[name], (source.name, target.name), unchecked)
            if name in left_configs and other in right_configs:
                configs = left_configs[name], right_configs[other]
                differences += _compare_configs(name, *configs, (source.name, target.name), unchecked)
    return Comparison(tuple(differences), left_configs, absent, right_configs)


async def known_configs(side: Side, names: Sequence[str], unchecked: Unchecked) -> dict[str, Configs]:
    """Return the effective configs of those topics whose configs can be read."""
    known: dict[str, Configs] = {}
    for name, configs in (await side.configs(names)).items():
        if isinstance(configs, AdapterError):
            unchecked.add("configs", side.name, configs, name)
        else:
            known[name] = configs
    return known


async def confirmed_absent(side: Side, unlisted: Sequence[str], unchecked: Unchecked) -> set[str]:
    """Return those of the unlisted topics that the cluster confirms it does not have."""
    doubts = await side.doubts_about_absence(unlisted)
    for name, reason in doubts.items():
        unchecked.add("existence", side.name, reason, name)
    return set(unlisted).difference(doubts)


def _compare_layouts(
    left: Topic, right: Topic, clusters: tuple[str, str], unchecked: Unchecked
) -> Iterator[Difference]:
    factors = left.replica_counts, right.replica_counts
    if None in factors:
        unchecked.add("partitions", clusters[factors.index(None)], "the broker listed none", left.name)
        return
    if left.partition_count != right.partition_count:
        counts = left.partition_count, right.partition_count
        yield Difference(left.name, DifferenceKind.PARTITIONS, None, *counts)
    if factors[0] != factors[1] or (
        factors[0] and factors[0].is_mixed and _has_unequal_partition(left, right)
    ):
        yield Difference(left.name, DifferenceKind.REPLICATION_FACTOR, None, *factors)


def _has_unequal_partition(left: Topic, right: Topic) -> bool:
    """Return whether a partition's replica count differs, which two equal ranges do not rule out."""
    others = right.settled_replica_counts()
    return any(others.get(index, count) != count for index, count in left.settled_replica_counts().items())


def _compare_configs(
    topic: str, left: Configs, right: Configs, clusters: tuple[str, str], unchecked: Unchecked
) -> Iterator[Difference]:
    """Yield the configs whose effective values differ.

    Kafka versions know different configs, so one that only a single cluster reports matters only if the topic sets it.
    """
    for key in sorted(left.keys() | right.keys()):
        if is_throttle(key):
            continue
        entries = left.get(key), right.get(key)
        first, second = values = tuple(None if entry is None else entry.value for entry in entries)
        if first is None or second is None:
            if any(entry is not None and entry.source is ConfigSource.TOPIC for entry in entries):
                unchecked.add(key, clusters[values.index(None)], "the broker reports no value", topic)
        elif first != second and normalize_config_value(first) != normalize_config_value(second):
            yield Difference(topic, DifferenceKind.CONFIG, key, first, second)
