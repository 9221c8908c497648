"""Rules, users and quotas asked of any broker."""

from __future__ import annotations

from typing import Final, Protocol

from ktui.adapters.acls.model import AclEntry, Quota, ScramUser
from ktui.adapters.acls.requests.acls import describe_acls
from ktui.adapters.acls.requests.client_quotas import describe_quotas
from ktui.adapters.acls.requests.scram_users import describe_scram_users
from ktui.adapters.client.connections.link import Lane, Link
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import RequestError

ANSWER_S: Final = 5.0


class AclLinks(Protocol):
    """The part of `BrokerPool` that is used here."""

    def bootstrap_link(self, lane: Lane, *, timeout_s: float) -> Link: ...


async def fetch_acls(pool: AclLinks, *, timeout_s: float = ANSWER_S) -> tuple[AclEntry, ...]:
    """All rules. RequestError SECURITY_DISABLED: there is no authorizer."""
    return await describe_acls(pool.bootstrap_link(Lane.BULK, timeout_s=timeout_s))


async def fetch_users(pool: AclLinks, *, timeout_s: float = ANSWER_S) -> tuple[ScramUser, ...]:
    return await describe_scram_users(pool.bootstrap_link(Lane.BULK, timeout_s=timeout_s))


async def fetch_quotas(pool: AclLinks, *, timeout_s: float = ANSWER_S) -> tuple[Quota, ...]:
    return await describe_quotas(pool.bootstrap_link(Lane.BULK, timeout_s=timeout_s))


def has_no_authorizer(error: Exception | None) -> bool:
    """Whether rules cannot be read because there are none: everybody may do everything."""
    return isinstance(error, RequestError) and error.code == ErrorCode.SECURITY_DISABLED
