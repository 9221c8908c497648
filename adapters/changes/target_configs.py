"""Reads the configs of a topic that records are about to be written to. A producer often lacks the permission."""

from __future__ import annotations

from collections.abc import Mapping

from ktui.adapters.changes.harm_evidence import Unread, read_evidence
from ktui.adapters.changes.kafka_admin import BrokerAdmin


async def read_target_configs(admin: BrokerAdmin, topic: str) -> Mapping[str, str] | Unread:
    """Return the topic's effective configs, or why they could not be read."""
    configs = await read_evidence(
        admin.client.topic_configs(topic), f"the configs of {topic}", f"DescribeConfigs on topic {topic}"
    )
    return (
        configs if isinstance(configs, Unread) else {name: one.value or "" for name, one in configs.items()}
    )


def known_configs(configs: Mapping[str, str] | Unread) -> Mapping[str, str]:
    """Return the configs that were read, for a caller that treats each missing config as unknown."""
    return {} if isinstance(configs, Unread) else configs
