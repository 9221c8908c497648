"""Takes the definitions of topics from a cluster."""

from __future__ import annotations

from collections.abc import Sequence

from ktui.adapters.client.requests.config_values import ConfigSource
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.topic_diff.compare import is_throttle, known_configs
from ktui.adapters.topic_diff.side import Configs, Side
from ktui.adapters.topic_diff.unchecked import Unchecked
from ktui.adapters.topic_files.model import DeclaredTopic


async def export_topics(side: Side, topics: Sequence[Topic], unchecked: Unchecked) -> list[DeclaredTopic]:
    """Return the topics' definitions. A partly known topic is left out, because an operator would reset the rest."""
    configs = await known_configs(side, [topic.name for topic in topics], unchecked)
    exported = []
    for topic in topics:
        if topic.name not in configs:
            continue
        values = overrides(configs[topic.name])
        known = {key: value for key, value in values.items() if value is not None}
        if hidden := values.keys() - known.keys():
            unchecked.add(min(hidden), side.name, "the broker reports no value", topic.name)
        elif (replicas := topic.replication_factor) is None:
            unchecked.add("the replication factor", side.name, "it is unknown", topic.name)
        else:
            exported.append(DeclaredTopic(topic.name, topic.partition_count, replicas, known))
    return exported


def overrides(configs: Configs) -> dict[str, str | None]:
    """Return the configs that are set on the topic itself, except throttles. A sensitive value is None."""
    own = ConfigSource.TOPIC
    return {
        key: entry.value for key, entry in configs.items() if entry.source is own and not is_throttle(key)
    }
