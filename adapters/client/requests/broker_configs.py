"""DescribeConfigs (32) for a broker."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.gate.denials import unless_denied
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import raise_for_code
from ktui.adapters.client.requests.config_values import ConfigResourceType, ConfigValue, config_values
from ktui.adapters.common.errors import ProtocolError


async def describe_broker_configs(
    link: Link,
    broker_id: int | None,
    *,
    keys: Sequence[str] | None = None,
    include_documentation: bool = False,
) -> Mapping[str, ConfigValue]:
    """Return a broker's effective configs by key. The link must lead to that broker.

    If `broker_id` is None, return only the dynamic cluster-wide defaults, which any broker can serve.
    """
    return config_values(
        await describe_broker_config_entries(
            link, broker_id, keys, synonyms=include_documentation, documented=include_documentation
        )
    )


async def describe_broker_config_entries(
    link: Link,
    broker_id: int | None,
    keys: Iterable[str] | None,
    *,
    synonyms: bool = False,
    documented: bool = False,
    kind: ConfigResourceType = ConfigResourceType.BROKER,
) -> Sequence[Any]:
    """Return a broker's raw DescribeConfigs entries. Raises AuthorizationError without DescribeConfigs on Cluster."""
    request = {
        "resources": [
            {
                "resource_type": kind,
                "resource_name": "" if broker_id is None else str(broker_id),
                "configuration_keys": None if keys is None else tuple(keys),
            }
        ],
        "include_synonyms": synonyms,
        "include_documentation": documented,
    }
    with unless_denied(link, ApiKey.DESCRIBE_CONFIGS):
        response = await exchange(link, ApiKey.DESCRIBE_CONFIGS, request)
        if not response.results:
            raise ProtocolError(f"DescribeConfigs: the response does not include broker {broker_id}")
        result = response.results[0]
        raise_for_code(result.error_code, result.error_message, needs="DescribeConfigs on Cluster")
    return tuple(result.configs)
