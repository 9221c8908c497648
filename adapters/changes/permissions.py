"""Finds missing permissions before a change is sent, from the authorized operations that brokers report."""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Sequence
from typing import Final

from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.changes.change import PermissionRequirement, ResourcePermission, SubjectKind
from ktui.adapters.changes.guard import GuardName, GuardRefusal
from ktui.adapters.changes.optional_reads import best_effort, unknown_to_none
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode

_ERROR_CODES: Final = {
    SubjectKind.TOPIC: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
    SubjectKind.GROUP: ErrorCode.GROUP_AUTHORIZATION_FAILED,
    SubjectKind.TRANSACTIONAL_ID: ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
}
_Resource = tuple[SubjectKind, str]
_Granted = dict[_Resource, frozenset[AclOperation] | None]


async def missing_permissions(
    admin: AdminClient, needs: Sequence[PermissionRequirement], undone: str
) -> tuple[GuardRefusal, ...]:
    """Return a refusal for each requirement that the principal is known not to meet.

    Unknown permissions cause no refusal.
    """
    resources = {(permission.kind, permission.name) for need in needs for permission in need.any_of}
    granted = await _fetch_authorized_operations(admin, resources)
    return tuple(
        GuardRefusal(
            GuardName.PERMISSION,
            f"Not authorized: {undone}. Requires {need.text}.",
            _ERROR_CODES.get(need.any_of[0].kind, ErrorCode.CLUSTER_AUTHORIZATION_FAILED),
        )
        for need in needs
        if all(_is_missing(permission, granted) for permission in need.any_of)
    )


async def _fetch_authorized_operations(admin: AdminClient, resources: Collection[_Resource]) -> _Granted:
    """Return the principal's authorized operations for each resource, with None where they are unknown."""
    ordered = list(resources)
    results = await asyncio.gather(
        *(best_effort(admin.authorized_operations(*resource)) for resource in ordered)
    )
    return dict(zip(ordered, map(unknown_to_none, results), strict=True))


def _is_missing(permission: ResourcePermission, granted: _Granted) -> bool:
    """Return whether the broker reported the resource's authorized operations and this permission is not among them."""
    known = granted[permission.kind, permission.name]
    return known is not None and permission.operation not in known
