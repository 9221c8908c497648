"""DescribeConfigs (32) for topics: a few configs of many topics, or all configs of one."""

import asyncio
from collections.abc import Mapping, Sequence
from typing import Final

from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.config_reader import config_reader_for
from ktui.adapters.client.requests.config_values import ConfigValue
from ktui.adapters.client.requests.topic_settings import fetch_config_values
from ktui.adapters.common.errors import ProtocolError, RequestError

TOPICS_PER_REQUEST: Final = 1000
"""The maximum topics per request, because a response is decoded without yielding to the event loop."""


async def describe_topic_configs(
    link: Link, names: Sequence[str], keys: Sequence[str] | None, *, batch: int = TOPICS_PER_REQUEST
) -> dict[str, Mapping[str, ConfigValue] | RequestError]:
    """Return each topic's effective values for these keys, or for all if None, or else the topic's error."""
    configs: dict[str, Mapping[str, ConfigValue] | RequestError] = {}
    for start in range(0, len(names), batch):
        configs |= await fetch_config_values(link, names[start : start + batch], keys)
        await asyncio.sleep(0)
    return configs


async def describe_topic_configs_all(
    link: Link, name: str, *, include_documentation: bool = False
) -> Mapping[str, ConfigValue]:
    """Return all effective configs of one topic. Raises RequestError if they are refused, or the read is skipped."""
    if (reader := await config_reader_for(link)) is not None:
        described = await reader.describe(link, [name], None, with_documentation=include_documentation)
    else:
        described = await fetch_config_values(link, [name], include_documentation=include_documentation)
    configs = described.get(name)
    if configs is None:
        raise ProtocolError(f"DescribeConfigs: the response does not include topic {name}")
    if isinstance(configs, RequestError):
        raise configs
    return configs
