"""DescribeConfigs (32) of topics: few keys of many topics, or everything of one."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from typing import Final

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import refusal
from ktui.adapters.client.requests.config_values import ConfigValue, ResourceType, config_values
from ktui.adapters.common.errors import ProtocolError, RequestError

BATCH: Final = 1000
"""Topics in a request: a response is read in one go, and no step may hold the loop for long."""


async def describe_topic_configs(
    link: Link, names: Sequence[str], keys: Sequence[str], *, batch: int = BATCH
) -> dict[str, Mapping[str, ConfigValue] | RequestError]:
    """Values in force by topic and key, or why a topic's may not be read or does not exist."""
    configs: dict[str, Mapping[str, ConfigValue] | RequestError] = {}
    for start in range(0, len(names), batch):
        configs |= await _describe(link, names[start : start + batch], keys)
        await asyncio.sleep(0)
    return configs


async def describe_topic_configs_all(
    link: Link, name: str, *, include_documentation: bool = False
) -> Mapping[str, ConfigValue]:
    """All values in force of one topic, by key. Raises its refusal."""
    configs = (await _describe(link, [name], None, include_documentation=include_documentation)).get(name)
    if configs is None:
        raise ProtocolError(f"DescribeConfigs: the response does not include topic {name}")
    if isinstance(configs, RequestError):
        raise configs
    return configs


async def _describe(
    link: Link, names: Sequence[str], keys: Sequence[str] | None, *, include_documentation: bool = False
) -> dict[str, Mapping[str, ConfigValue] | RequestError]:
    wanted = None if keys is None else tuple(keys)
    request = {
        "resources": [
            {"resource_type": ResourceType.TOPIC, "resource_name": name, "configuration_keys": wanted}
            for name in names
        ],
        "include_synonyms": False,
        "include_documentation": include_documentation,
    }
    response = await exchange(link, ApiKey.DESCRIBE_CONFIGS, request)
    return {
        result.resource_name: refusal(
            result.error_code, result.error_message, needs=f"DescribeConfigs on topic {result.resource_name}"
        )
        if result.error_code
        else config_values(result.configs)
        for result in response.results
    }
