"""DescribeConfigs (32) for a group. A group can have configs before it exists."""

from collections.abc import Mapping
from typing import Final

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.gate.denials import unless_denied
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code
from ktui.adapters.client.requests.config_values import ConfigResourceType, ConfigValue, config_values
from ktui.adapters.common.errors import NotSupportedError, ProtocolError

NEEDS_KAFKA_4: Final = "Group configs require Kafka 4.0 or later."


async def describe_group_configs(
    link: Link, name: str, *, include_documentation: bool = False
) -> Mapping[str, ConfigValue]:
    """Return all effective configs of a group by key. Raises RequestError, or NotSupportedError before Kafka 4.0."""
    resource = {"resource_type": ConfigResourceType.GROUP, "resource_name": name, "configuration_keys": None}
    request = {
        "resources": [resource],
        "include_synonyms": include_documentation,
        "include_documentation": include_documentation,
    }
    with unless_denied(link, ApiKey.DESCRIBE_CONFIGS, "group", name):
        response = await exchange(link, ApiKey.DESCRIBE_CONFIGS, request)
        if not response.results:
            raise ProtocolError(f"DescribeConfigs: the response does not include group {name}")
        result = response.results[0]
        # No version of the request announces the resource type, so older brokers reject it as invalid.
        if result.error_code == ErrorCode.INVALID_REQUEST or not (result.error_code or result.configs):
            raise NotSupportedError(NEEDS_KAFKA_4)
        if result.error_code:
            needs = f"DescribeConfigs on group {name}"
            raise error_for_code(result.error_code, result.error_message, needs=needs)
    return config_values(result.configs)
