"""IncrementalAlterConfigs (44): sets and deletes individual configs, and leaves the others unchanged.

The controller handles it in either mode. In ZooKeeper mode, a change to one broker goes to that broker, which
validates the values against its own (`Admin.incrementalAlterConfigs` does the same).
"""

from collections.abc import Iterable, Mapping
from enum import IntEnum

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.requests.config_values import ConfigResourceType
from ktui.adapters.common.errors import ProtocolError


class ConfigStep(IntEnum):
    """The operation to apply to one config key (`AlterConfigOp.OpType`)."""

    SET = 0
    DELETE = 1
    APPEND = 2
    SUBTRACT = 3


type ConfigSteps = Iterable[tuple[str, ConfigStep, str | None]]


async def alter_configs(
    link: Link,
    resources: Mapping[tuple[ConfigResourceType, str], ConfigSteps],
    *,
    validate_only: bool = False,
) -> dict[tuple[ConfigResourceType, str], ChangeResult]:
    """Apply config operations, and return the result for each resource.

    Resources are keyed by type and name. A broker's name is its ID, or empty for the cluster-wide defaults.
    """
    request = {
        "resources": [
            {
                "resource_type": int(kind),
                "resource_name": name,
                "configs": [
                    {"name": key, "config_operation": int(step), "value": value} for key, step, value in steps
                ],
            }
            for (kind, name), steps in resources.items()
        ],
        "validate_only": validate_only,
    }
    response = await exchange(link, ApiKey.INCREMENTAL_ALTER_CONFIGS, request)
    results = {
        (ConfigResourceType(entry.resource_type), entry.resource_name): ChangeResult.from_entry(entry)
        for entry in response.responses
    }
    missing = [name for kind, name in resources if (kind, name) not in results]
    if missing:
        raise ProtocolError(
            "IncrementalAlterConfigs: the response does not include "
            f"{missing[0] or 'the cluster-wide defaults'}"
        )
    return results
