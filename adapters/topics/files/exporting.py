"""Takes the definitions of topics from a cluster."""

from collections.abc import Sequence

from ktui.adapters.client.requests.config_values import ConfigSource
from ktui.adapters.cluster.model import ClusterSnapshot, Mode
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.topics.diff.compare import is_throttle, known_configs
from ktui.adapters.topics.diff.side import Configs, Side
from ktui.adapters.topics.diff.unchecked import Unchecked
from ktui.adapters.topics.files.model import DeclaredTopic


async def export_topics(side: Side, topics: Sequence[Topic], unchecked: Unchecked) -> list[DeclaredTopic]:
    """Return the topics' definitions. A partly known topic is left out, because an operator would reset the rest.

    If its partitions have different replica counts, the definition has the highest.
    """
    configs = await known_configs(side, [topic.name for topic in topics], unchecked)
    exported = []
    for topic in topics:
        if topic.name not in configs:
            continue
        values = overrides(configs[topic.name])
        known = {key: value for key, value in values.items() if value is not None}
        if hidden := values.keys() - known.keys():
            unchecked.add(min(hidden), side.name, "the broker reports no value", topic.name)
        elif (replicas := topic.replica_counts) is None:
            unchecked.add("the replication factor", side.name, "it is unknown", topic.name)
        else:
            exported.append(DeclaredTopic(topic.name, topic.partition_count, replicas.most, known))
    return exported


def strimzi_api_version(snapshot: ClusterSnapshot) -> str:
    """Return a version that the cluster's Strimzi accepts. `v1` came with 0.49, which needs Kafka 4."""
    is_before_4 = snapshot.mode in (Mode.ZOOKEEPER, Mode.MIGRATING) or any(
        (broker.version or "").startswith("3.") for broker in snapshot.brokers
    )
    return "v1beta2" if is_before_4 else "v1"


def overrides(configs: Configs) -> dict[str, str | None]:
    """Return the configs that are set on the topic itself, except throttles. A sensitive value is None."""
    own = ConfigSource.TOPIC
    return {
        key: entry.value for key, entry in configs.items() if entry.source is own and not is_throttle(key)
    }
