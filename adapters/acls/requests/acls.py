"""Implements DescribeAcls (29), CreateAcls (30) and DeleteAcls (31).

The codes come from Kafka's AclOperation, AclPermissionType, ResourceType and PatternType.
"""

from collections.abc import Mapping, Sequence
from typing import Final

from ktui.adapters.acls.model import ALL_OPERATIONS, AclEntry, AclPatternType, Permission, ResourceKind
from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.gate.denials import unless_denied
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code, raise_for_code
from ktui.adapters.common.errors import ConfigError, RequestError

_ANY: Final = 1
_KINDS: Final[Mapping[int, str]] = dict(enumerate(ResourceKind, 2))
_PATTERNS: Final[Mapping[int, str]] = dict(enumerate(AclPatternType, 3))
_PERMISSIONS: Final[Mapping[int, str]] = {2: Permission.DENY, 3: Permission.ALLOW}
_OPERATIONS: Final[Mapping[int, str]] = {2: ALL_OPERATIONS, **dict(enumerate(AclOperation, 3))}
_READ_PERMISSION: Final = "Describe on Cluster"
_ALTER_PERMISSION: Final = "Alter on Cluster"
NO_AUTHORIZER: Final = "no authorizer is configured, so every principal has full access"


async def describe_acls(link: Link, kind: ResourceKind | None = None) -> tuple[AclEntry, ...]:
    """Return all ACLs, or those on one resource type, sorted.

    Raises RequestError (SECURITY_DISABLED) without an authorizer, and AuthorizationError without Describe on Cluster.
    """
    request = {
        "resource_type_filter": _ANY if kind is None else _encode(_KINDS, kind),
        "resource_name_filter": None,
        "pattern_type_filter": _ANY,
        "principal_filter": None,
        "host_filter": None,
        "operation": _ANY,
        "permission_type": _ANY,
    }
    with unless_denied(link, ApiKey.DESCRIBE_ACLS):
        response = await exchange(link, ApiKey.DESCRIBE_ACLS, request)
        if response.error_code == ErrorCode.SECURITY_DISABLED:
            raise _request_error(response.error_code, response.error_message, _READ_PERMISSION)
        raise_for_code(
            response.error_code,
            response.error_message,
            needs=_READ_PERMISSION,
            api_name=ApiKey.DESCRIBE_ACLS.title,
        )
    return tuple(
        sorted(
            AclEntry(
                acl.principal,
                _decode(_KINDS, resource.resource_type, "kind"),
                resource.resource_name,
                _decode(_PATTERNS, resource.pattern_type, "pattern"),
                _decode(_OPERATIONS, acl.operation, "operation"),
                _decode(_PERMISSIONS, acl.permission_type, "permission"),
                acl.host,
            )
            for resource in response.resources
            for acl in resource.acls
        )
    )


async def create_acls(link: Link, entries: Sequence[AclEntry]) -> list[RequestError | None]:
    """Create ACLs, and return an error or None for each entry, in order. An ACL that already exists is not an error.

    Send this to the node that handles changes.
    """
    creations = [
        {
            "resource_type": _encode(_KINDS, entry.kind),
            "resource_name": entry.name,
            "resource_pattern_type": _encode(_PATTERNS, entry.pattern),
            "principal": entry.principal,
            "host": entry.host,
            "operation": _encode(_OPERATIONS, entry.operation),
            "permission_type": _encode(_PERMISSIONS, entry.permission),
        }
        for entry in entries
    ]
    response = await exchange(link, ApiKey.CREATE_ACLS, {"creations": creations})
    return [
        _request_error(result.error_code, result.error_message, _ALTER_PERMISSION)
        if result.error_code
        else None
        for result in response.results
    ]


async def delete_acls(link: Link, entries: Sequence[AclEntry]) -> list[int | RequestError]:
    """Delete ACLs, and return an error or the number deleted for each entry: 1, or 0 if the ACL no longer existed."""
    filters = [
        {
            "resource_type_filter": _encode(_KINDS, entry.kind),
            "resource_name_filter": entry.name,
            "pattern_type_filter": _encode(_PATTERNS, entry.pattern),
            "principal_filter": entry.principal,
            "host_filter": entry.host,
            "operation": _encode(_OPERATIONS, entry.operation),
            "permission_type": _encode(_PERMISSIONS, entry.permission),
        }
        for entry in entries
    ]
    response = await exchange(link, ApiKey.DELETE_ACLS, {"filters": filters})
    outcomes: list[int | RequestError] = []
    for result in response.filter_results:
        failed = next((match for match in result.matching_acls if match.error_code), None)
        if result.error_code:
            outcomes.append(_request_error(result.error_code, result.error_message, _ALTER_PERMISSION))
        elif failed is not None:
            outcomes.append(_request_error(failed.error_code, failed.error_message, _ALTER_PERMISSION))
        else:
            outcomes.append(len(result.matching_acls))
    return outcomes


def _request_error(code: int, message: str | None, needs: str) -> RequestError:
    """Return the exception for an error code, with a clearer message if the cluster has no authorizer."""
    if code == ErrorCode.SECURITY_DISABLED:
        return error_for_code(code, NO_AUTHORIZER)
    return error_for_code(code, message, needs=needs)


def _decode(names: Mapping[int, str], code: int, label: str) -> str:
    """Return the name for a protocol code, or a placeholder such as `kind 9` if the code is not recognized."""
    return names.get(code) or f"{label} {code}"


def _encode(names: Mapping[int, str], name: str) -> int:
    """Return the protocol code for a name. Raises ConfigError if the name is not recognized."""
    code = next((code for code, known in names.items() if known == name), None)
    if code is None:
        raise ConfigError(f"{name!r} is not recognized, so this ACL cannot be created or deleted.")
    return code
