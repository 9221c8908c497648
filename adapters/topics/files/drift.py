"""Finds where a cluster differs from the topics that files declare. What cannot be read is never a difference."""

from collections.abc import Iterator, Mapping, Sequence

from ktui.adapters.cluster.config_comparison import normalize_config_value
from ktui.adapters.cluster.topics import ReplicaCounts, Topic
from ktui.adapters.common.concurrency import gather_pair
from ktui.adapters.topics.diff.compare import Difference, DifferenceKind, confirmed_absent, known_configs
from ktui.adapters.topics.diff.side import Configs, Side
from ktui.adapters.topics.diff.unchecked import Unchecked
from ktui.adapters.topics.files.exporting import overrides
from ktui.adapters.topics.files.model import DeclaredTopic


async def find_drift(
    declared: Mapping[str, DeclaredTopic], side: Side, names: Sequence[str], unchecked: Unchecked
) -> list[Difference]:
    """Compare the named topics, with the files as the source.

    An override that they lack has None as its source, and a config that the cluster does not know has None as its
    target.
    """
    actual = {name: topic for name in names if (topic := side.topics.get(name)) is not None}
    configs, missing = await gather_pair(
        known_configs(side, [name for name in actual if name in declared], unchecked),
        confirmed_absent(side, [name for name in names if name not in actual], unchecked),
    )
    differences: list[Difference] = []
    for name in names:
        if name in missing:
            differences.append(Difference(name, DifferenceKind.MISSING))
        elif name not in declared:
            differences.append(Difference(name, DifferenceKind.EXTRA))
        elif name in actual:
            differences += _layout_drift(declared[name], actual[name], side.name, unchecked)
            if name in configs:
                differences += _config_drift(declared[name], configs[name], side.name, unchecked)
    return differences


def _layout_drift(
    wanted: DeclaredTopic, topic: Topic, cluster: str, unchecked: Unchecked
) -> Iterator[Difference]:
    if topic.is_deleting:
        unchecked.add("existence", cluster, "it is being deleted", topic.name)
    replicas = None if wanted.replicas is None else ReplicaCounts(wanted.replicas, wanted.replicas)
    for kind, source, target in (
        (DifferenceKind.PARTITIONS, wanted.partitions, topic.partition_count or None),
        (DifferenceKind.REPLICATION_FACTOR, replicas, topic.replica_counts),
    ):
        if source is not None and target is None:
            unchecked.add(kind.replace("-", " "), cluster, "it is unknown", topic.name)
        elif source is not None and source != target:
            yield Difference(topic.name, kind, None, source, target)


def _config_drift(
    wanted: DeclaredTopic, configs: Configs, cluster: str, unchecked: Unchecked
) -> Iterator[Difference]:
    for key in sorted(wanted.configs.keys() | overrides(configs).keys()):
        source = wanted.configs.get(key)
        if key not in configs:
            yield Difference(wanted.name, DifferenceKind.CONFIG, key, source, None)
        elif (target := configs[key].value) is None:
            unchecked.add(key, cluster, "the broker reports no value", wanted.name)
        elif source is None or (
            source != target and normalize_config_value(source) != normalize_config_value(target)
        ):
            yield Difference(wanted.name, DifferenceKind.CONFIG, key, source, target)
