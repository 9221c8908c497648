"""Interprets the configs that decide when a topic deletes records."""

from collections.abc import Mapping

from ktui.adapters.client.protocol.topic_settings import topic_settings
from ktui.adapters.cluster.topics import TopicSettings


def cleanup_policies(configs: Mapping[str, str]) -> frozenset[str]:
    """Return the items of `cleanup.policy`, which is `delete` by default."""
    return topic_settings(configs, TopicSettings(cleanup_policy="delete")).policies


def config_limit(configs: Mapping[str, str], key: str) -> int | None:
    """Return a numeric limit, or None if it is unlimited or unknown."""
    try:
        limit = int(configs[key])
    except KeyError, ValueError:
        return None
    return limit if limit >= 0 else None


def retention_limit(configs: Mapping[str, str], key: str) -> int | None:
    """Return `retention.ms` or `retention.bytes`, or None if it is unlimited, unknown or has no effect."""
    return None if topic_settings(configs).has_retention is False else config_limit(configs, key)
