"""Implements DescribeClientQuotas (48) and AlterClientQuotas (49), for user, client and IP address quotas."""

from collections.abc import Mapping
from typing import Any

from ktui.adapters.acls.model import Quota
from ktui.adapters.acls.quota_precedence import Entity
from ktui.adapters.client.connections.codec import ApiKey, Fields, exchange, supports
from ktui.adapters.client.connections.gate.denials import unless_denied
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import raise_for_code
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.requests.config_reader import blocking_link
from ktui.adapters.common.errors import NotSupportedError, ProtocolError


async def describe_quotas(link: Link) -> tuple[Quota, ...]:
    """Return all client quotas, sorted by entity.

    Raises AuthorizationError without DescribeConfigs on Cluster, and NotSupportedError before Kafka 2.6.
    """
    with unless_denied(link, ApiKey.DESCRIBE_CLIENT_QUOTAS):
        response = await _exchange(
            await blocking_link(link), ApiKey.DESCRIBE_CLIENT_QUOTAS, {"components": [], "strict": False}
        )
        raise_for_code(
            response.error_code,
            response.error_message,
            needs="DescribeConfigs on Cluster",
            api_name=ApiKey.DESCRIBE_CLIENT_QUOTAS.title,
        )
    quotas = [
        Quota(
            {
                part.entity_type: part.entity_name
                for part in sorted(entry.entity, key=lambda p: -len(p.entity_type))
            },
            {value.key: value.value for value in sorted(entry.values, key=lambda v: v.key)},
        )
        for entry in response.entries or ()
    ]
    return tuple(sorted(quotas, key=_sort_key))


async def alter_quota(
    link: Link, entity: Entity, limits: Mapping[str, float | None], *, validate_only: bool = False
) -> ChangeResult:
    """Set one entity's quota values by Kafka key. A value of None removes that quota.

    Raises NotSupportedError before Kafka 2.6.
    """
    entry = {
        "entity": [{"entity_type": kind, "entity_name": name} for kind, name in entity.items()],
        "ops": [
            {"key": key, "value": value or 0.0, "remove": value is None} for key, value in limits.items()
        ],
    }
    response = await _exchange(
        link, ApiKey.ALTER_CLIENT_QUOTAS, {"entries": [entry], "validate_only": validate_only}
    )
    if not response.entries:
        raise ProtocolError(f"{ApiKey.ALTER_CLIENT_QUOTAS.title}: the response does not include the quota")
    return ChangeResult.from_entry(response.entries[0])


async def _exchange(link: Link, api: ApiKey, values: Fields) -> Any:
    """Send a quota request and return the response. Raises NotSupportedError if the server lacks the API."""
    if not await supports(link, api):
        raise NotSupportedError(f"the server does not support {api.title}, which requires Kafka 2.6 or later")
    return await exchange(link, api, values)


def _sort_key(quota: Quota) -> list[tuple[str, bool, str]]:
    """Return a key that sorts quotas by entity, with named entities before defaults."""
    return [(kind, name is None, name or "") for kind, name in sorted(quota.entity.items())]
