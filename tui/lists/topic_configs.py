"""The configs of the listed topics, and what a `config:` term makes of them."""

from collections.abc import Mapping

from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue
from ktui.adapters.cluster.config_comparison import normalize_config_value
from ktui.adapters.common.topic_patterns import matches
lazy from ktui.adapters.changes.topic_spec import to_broker_value


class TopicConfigs:
    """The result of one read. Instances are compared by identity."""

    def __init__(self, configs: Mapping[str, Mapping[str, ConfigValue]]) -> None:
        self.by_topic = configs
        self._results: dict[tuple[str, int], bool] = {}
        """The result by condition and mapping, which topics with equal configs share."""

    def meets(self, topic: str, condition: str) -> bool | None:
        """Return whether a topic has the effective value in `KEY=VALUE`, or overrides `KEY`, or None if unknown.

        KEY can contain wildcards, and an empty one means any config.
        """
        if (configs := self.by_topic.get(topic)) is None:
            return None
        key = (condition, id(configs))
        if key not in self._results:
            self._results[key] = any(_meets(config, condition) for config in configs.values())
        return self._results[key]

    def has_config(self, condition: str) -> bool:
        """Return whether the condition's key exists. All topics have the same keys."""
        return any(_has_name(name, condition) for name in next(iter(self.by_topic.values()), ()))


def _has_name(name: str, condition: str) -> bool:
    return matches(condition.partition("=")[0] or "*", name)


def _meets(config: ConfigValue, condition: str) -> bool:
    if not _has_name(config.name, condition):
        return False
    _, has_value, value = condition.partition("=")
    if not has_value:
        return config.source is ConfigSource.TOPIC

    wanted = normalize_config_value(to_broker_value(config.name, value))
    return config.value is not None and normalize_config_value(config.value) == wanted
