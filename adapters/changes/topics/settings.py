"""Reads the effective configs that a plan depends on, whether the topic sets or inherits them."""

from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort
from ktui.adapters.client.requests.topic_settings import settings_from_configs
from ktui.adapters.cluster.topics import UNKNOWN_SETTINGS, TopicSettings


async def read_settings(admin: BrokerAdmin, topic: str) -> TopicSettings:
    """Return a topic's effective settings, which are unknown if they cannot be read."""
    configs = await best_effort(admin.client.topic_configs(topic))
    return UNKNOWN_SETTINGS if configs is UNKNOWN else settings_from_configs(configs.values())
