"""Reads the topic defaults in a broker's static config, which the metadata log does not contain."""

from typing import Final

from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.topic_settings import BROKER_NAMES, broker_settings
from ktui.adapters.client.requests.broker_configs import describe_broker_config_entries
from ktui.adapters.client.requests.config_values import ConfigSource, decode_config_source
from ktui.adapters.cluster.topics import TopicSettings

_STATIC_SOURCES: Final = frozenset({ConfigSource.STATIC, ConfigSource.DEFAULT})


async def describe_broker_defaults(link: Link, broker_id: int) -> TopicSettings:
    """Return the settings that a topic gets unless its own or the cluster's dynamic config overrides them.

    The link must lead to that broker. Raises AuthorizationError without DescribeConfigs on Cluster.
    """
    defaults: dict[str, str] = {}
    for entry in await describe_broker_config_entries(link, broker_id, BROKER_NAMES, synonyms=True):
        for synonym in entry.synonyms:
            if decode_config_source(synonym.source) in _STATIC_SOURCES and synonym.value is not None:
                defaults.setdefault(synonym.name, synonym.value)
    return broker_settings(defaults)
