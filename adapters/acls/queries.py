"""Fetches ACLs, SCRAM users and quotas from any broker."""

from typing import Final

from ktui.adapters.acls.model import AclEntry, Quota, ScramUser
from ktui.adapters.acls.requests.acls import describe_acls
from ktui.adapters.acls.requests.client_quotas import describe_quotas
from ktui.adapters.acls.requests.scram_users import describe_scram_users
from ktui.adapters.client.client import KafkaClient, LinkPool
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import RequestError

RESPONSE_TIMEOUT_S: Final = 5.0


async def fetch_acls(pool: LinkPool, *, timeout_s: float = RESPONSE_TIMEOUT_S) -> tuple[AclEntry, ...]:
    """Fetch all ACLs. Raises RequestError (SECURITY_DISABLED) if the cluster has no authorizer."""
    return await KafkaClient(pool, timeout_s=timeout_s).on_any_broker(ApiKey.DESCRIBE_ACLS, describe_acls)


async def fetch_users(pool: LinkPool, *, timeout_s: float = RESPONSE_TIMEOUT_S) -> tuple[ScramUser, ...]:
    """Fetch all SCRAM users."""
    return await KafkaClient(pool, timeout_s=timeout_s).on_any_broker(
        ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS, describe_scram_users
    )


async def fetch_quotas(pool: LinkPool, *, timeout_s: float = RESPONSE_TIMEOUT_S) -> tuple[Quota, ...]:
    """Fetch all client quotas."""
    return await KafkaClient(pool, timeout_s=timeout_s).on_any_broker(
        ApiKey.DESCRIBE_CLIENT_QUOTAS, describe_quotas
    )


def has_no_authorizer(error: Exception | None) -> bool:
    """Return whether the error means that the cluster has no authorizer, so that every principal has full access."""
    return isinstance(error, RequestError) and error.code == ErrorCode.SECURITY_DISABLED
