"""Finds missing permissions before a change is sent, from the authorized operations that brokers report."""

from collections.abc import Collection, Sequence
from typing import Final

from ktui.adapters.changes.change import PermissionRequirement, ResourcePermission, SubjectKind
from ktui.adapters.changes.concurrent_reads import best_effort_each
from ktui.adapters.changes.guard import GuardName, GuardRefusal
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.optional_reads import best_effort, unknown_to_none
from ktui.adapters.changes.topics.bulk import TOPICS_PER_BATCH
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode

_ERROR_CODES: Final = {
    SubjectKind.TOPIC: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
    SubjectKind.GROUP: ErrorCode.GROUP_AUTHORIZATION_FAILED,
    SubjectKind.TRANSACTIONAL_ID: ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
}
type _Resource = tuple[SubjectKind, str]
type _Granted = dict[_Resource, frozenset[AclOperation] | None]


async def missing_permissions(
    admin: BrokerAdmin, needs: Sequence[PermissionRequirement], not_done_text: str
) -> tuple[GuardRefusal, ...]:
    """Return a refusal for each requirement that the principal is known not to meet.

    Unknown permissions cause no refusal. Too many refusals to read are merged into one.
    """
    resources = {(permission.kind, permission.name) for need in needs for permission in need.any_of}
    granted = await _fetch_authorized_operations(admin, resources)
    unmet = [need for need in needs if all(_is_missing(permission, granted) for permission in need.any_of)]
    rest = f", and {len(unmet) - 1:,} more permissions" if len(unmet) > TOPICS_PER_BATCH else ""
    return tuple(
        GuardRefusal(
            GuardName.PERMISSION,
            f"Not authorized: {not_done_text}. Requires {need.text}{rest}.",
            _ERROR_CODES.get(need.any_of[0].kind, ErrorCode.CLUSTER_AUTHORIZATION_FAILED),
        )
        for need in (unmet[:1] if rest else unmet)
    )


async def _fetch_authorized_operations(admin: BrokerAdmin, resources: Collection[_Resource]) -> _Granted:
    """Return the principal's authorized operations for each resource, with None where they are unknown."""
    topics = [name for kind, name in resources if kind is SubjectKind.TOPIC]
    granted: _Granted = {}
    if len(topics) > TOPICS_PER_BATCH:
        found = unknown_to_none(await best_effort(admin.topic_operations(topics))) or {}
        granted = {(SubjectKind.TOPIC, name): found.get(name) for name in topics}
    ordered = [resource for resource in resources if resource not in granted]
    results = await best_effort_each(lambda resource: admin.authorized_operations(*resource), ordered)
    return granted | dict(zip(ordered, map(unknown_to_none, results), strict=True))


def _is_missing(permission: ResourcePermission, granted: _Granted) -> bool:
    """Return whether the broker reported the resource's authorized operations and this permission is not among them."""
    known = granted[permission.kind, permission.name]
    return known is not None and permission.operation not in known
