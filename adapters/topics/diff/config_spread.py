"""Finds how the values of configs are spread over the topics or brokers of one cluster."""

from collections.abc import Callable, Collection, Mapping
from typing import Final, NamedTuple

from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue
from ktui.adapters.cluster.config_comparison import normalize_config_value

type _Configs = Mapping[str, ConfigValue]
_BROKER_IDENTITY: Final = frozenset(
    {
        "broker.id", "node.id", "broker.rack", "listeners", "advertised.listeners", "host.name", "port",
        "advertised.host.name", "advertised.port",
    }
)  # fmt: skip
"""The configs that are expected to differ between brokers."""


class TopicsWithValue(NamedTuple):
    """The topics that have the same value of a config from the same source."""

    config: ConfigValue
    topics: list[str]


def group_topics(
    configs: Mapping[str, _Configs], is_wanted: Callable[[ConfigValue], bool]
) -> list[TopicsWithValue]:
    """Group the topics by each wanted config's value and source. The result is sorted by name, rarest value first."""
    alike: dict[int, list[str]] = {}
    for topic, values in configs.items():  # Topics with equal configs usually share one mapping.
        alike.setdefault(id(values), []).append(topic)
    groups: dict[tuple[str, str | None, ConfigSource], TopicsWithValue] = {}
    for topics in alike.values():
        for config in filter(is_wanted, configs[topics[0]].values()):
            key = (config.name, config.value, config.source)
            groups.setdefault(key, TopicsWithValue(config, [])).topics.extend(topics)
    for group in groups.values():
        group.topics.sort()
    return sorted(groups.values(), key=lambda group: (group.config.name, len(group.topics), group.topics[0]))


def differing_broker_configs(brokers: Collection[_Configs]) -> list[str]:
    """Return the configs that differ between the brokers, or may because they are sensitive and set.

    IDs, racks and addresses are skipped.
    """
    names = {name for configs in brokers for name in configs} - _BROKER_IDENTITY
    return sorted(name for name in names if _may_differ([configs.get(name) for configs in brokers]))


def _may_differ(configs: Collection[ConfigValue | None]) -> bool:
    if any(one and one.is_sensitive and one.source is not ConfigSource.DEFAULT for one in configs):
        return len(configs) > 1
    values = (None if one is None else one.value for one in configs)
    return len({None if value is None else normalize_config_value(value) for value in values}) > 1
