"""The few topic configs that the cluster model stores: their topic-level and broker-level names, and their parsing."""

from collections.abc import Mapping
from typing import Final

from ktui.adapters.cluster.topics import UNKNOWN_SETTINGS, TopicSettings

_UNCLEAN: Final = "unclean.leader.election.enable"
TIERING_NAMES: Final = (
    "remote.storage.enable",
    "confluent.tier.enable",
    "redpanda.remote.read",
    "redpanda.remote.write",
)
TOPIC_NAMES: Final = (
    "min.insync.replicas",
    "retention.ms",
    "retention.bytes",
    "cleanup.policy",
    _UNCLEAN,
    *TIERING_NAMES,
)
BROKER_NAMES: Final[Mapping[str, tuple[str, int]]] = {
    "min.insync.replicas": ("min.insync.replicas", 1),
    "log.retention.ms": ("retention.ms", 1),
    "log.retention.minutes": ("retention.ms", 60_000),
    "log.retention.hours": ("retention.ms", 3_600_000),
    "log.retention.bytes": ("retention.bytes", 1),
    "log.cleanup.policy": ("cleanup.policy", 1),
}
"""The topic-level name and unit factor of each broker config. Finer time units take precedence over coarser ones."""


def topic_settings(texts: Mapping[str, str], below: TopicSettings = UNKNOWN_SETTINGS) -> TopicSettings:
    """Parse topic-level configs into settings.

    A missing config takes its value from `below`. A number that cannot be parsed is unknown.
    """
    tiering = [texts[key].strip().lower() for key in TIERING_NAMES if key in texts]
    return TopicSettings(
        min_isr=_parse_int_config(texts, "min.insync.replicas", below.min_isr),
        retention_ms=_parse_int_config(texts, "retention.ms", below.retention_ms),
        retention_bytes=_parse_int_config(texts, "retention.bytes", below.retention_bytes),
        cleanup_policy=texts.get("cleanup.policy", below.cleanup_policy),
        allows_unclean_election=(
            texts[_UNCLEAN].strip().lower() == "true" if _UNCLEAN in texts else below.allows_unclean_election
        ),
        is_tiered="true" in tiering if tiering else below.is_tiered,
    )


def broker_settings(texts: Mapping[str, str], below: TopicSettings = UNKNOWN_SETTINGS) -> TopicSettings:
    """Parse broker-level configs into the topic settings that they imply. Missing ones come from `below`."""
    values: dict[str, str] = {}
    for name, (key, factor) in BROKER_NAMES.items():
        if name in texts and key not in values:
            values[key] = _scale_number(texts[name], factor)
    return topic_settings(values, below)


def _parse_int_config(texts: Mapping[str, str], key: str, fallback: int | None) -> int | None:
    """Return a config as an integer, `fallback` if it is missing, or None if it is not a number."""
    text = texts.get(key)
    if text is None:
        return fallback
    try:
        return int(text)
    except ValueError:
        return None


def _scale_number(text: str, factor: int) -> str:
    """Multiply a numeric string by `factor`. Any other text is returned unchanged."""
    try:
        return text if factor == 1 else str(int(text) * factor)
    except ValueError:
        return text
