"""Implements DescribeAcls (29), CreateAcls (30) and DeleteAcls (31).

The codes come from Kafka's AclOperation, AclPermissionType, ResourceType and PatternType.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

from ktui.adapters.acls.model import ALL, AclEntry, Pattern, Permission, ResourceKind
from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode, check, refusal
from ktui.adapters.common.errors import ConfigError, RequestError

_ANY: Final = 1
_KINDS: Final[Mapping[int, str]] = dict(enumerate(ResourceKind, 2))
_PATTERNS: Final[Mapping[int, str]] = dict(enumerate(Pattern, 3))
_PERMISSIONS: Final[Mapping[int, str]] = {2: Permission.DENY, 3: Permission.ALLOW}
_OPERATIONS: Final[Mapping[int, str]] = {2: ALL, **dict(enumerate(AclOperation, 3))}
_READS: Final = "Describe on Cluster"
_CHANGES: Final = "Alter on Cluster"
NO_AUTHORIZER: Final = "no authorizer is configured, so every principal has full access"


async def describe_acls(link: Link, kind: ResourceKind | None = None) -> tuple[AclEntry, ...]:
    """Return all ACLs, or those on one resource type, sorted.

    Raises RequestError (SECURITY_DISABLED) without an authorizer, and AuthorizationError without Describe on Cluster.
    """
    request = {
        "resource_type_filter": _ANY if kind is None else _code(_KINDS, kind),
        "resource_name_filter": None,
        "pattern_type_filter": _ANY,
        "principal_filter": None,
        "host_filter": None,
        "operation": _ANY,
        "permission_type": _ANY,
    }
    answer = await exchange(link, ApiKey.DESCRIBE_ACLS, request)
    if answer.error_code == ErrorCode.SECURITY_DISABLED:
        raise _refusal(answer.error_code, answer.error_message, _READS)
    check(answer.error_code, answer.error_message, needs=_READS, asked=ApiKey.DESCRIBE_ACLS.title)
    return tuple(
        sorted(
            AclEntry(
                acl.principal,
                _word(_KINDS, resource.resource_type, "kind"),
                resource.resource_name,
                _word(_PATTERNS, resource.pattern_type, "pattern"),
                _word(_OPERATIONS, acl.operation, "operation"),
                _word(_PERMISSIONS, acl.permission_type, "permission"),
                acl.host,
            )
            for resource in answer.resources
            for acl in resource.acls
        )
    )


async def create_acls(link: Link, entries: Sequence[AclEntry]) -> list[RequestError | None]:
    """Create ACLs, and return an error or None for each entry, in order. An ACL that already exists is not an error.

    Send this to the node that handles changes.
    """
    creations = [
        {
            "resource_type": _code(_KINDS, entry.kind),
            "resource_name": entry.name,
            "resource_pattern_type": _code(_PATTERNS, entry.pattern),
            "principal": entry.principal,
            "host": entry.host,
            "operation": _code(_OPERATIONS, entry.operation),
            "permission_type": _code(_PERMISSIONS, entry.permission),
        }
        for entry in entries
    ]
    answer = await exchange(link, ApiKey.CREATE_ACLS, {"creations": creations})
    return [
        _refusal(result.error_code, result.error_message, _CHANGES) if result.error_code else None
        for result in answer.results
    ]


async def delete_acls(link: Link, entries: Sequence[AclEntry]) -> list[int | RequestError]:
    """Delete ACLs, and return an error or the number deleted for each entry: 1, or 0 if the ACL no longer existed."""
    filters = [
        {
            "resource_type_filter": _code(_KINDS, entry.kind),
            "resource_name_filter": entry.name,
            "pattern_type_filter": _code(_PATTERNS, entry.pattern),
            "principal_filter": entry.principal,
            "host_filter": entry.host,
            "operation": _code(_OPERATIONS, entry.operation),
            "permission_type": _code(_PERMISSIONS, entry.permission),
        }
        for entry in entries
    ]
    answer = await exchange(link, ApiKey.DELETE_ACLS, {"filters": filters})
    told: list[int | RequestError] = []
    for result in answer.filter_results:
        failed = next((match for match in result.matching_acls if match.error_code), None)
        if result.error_code:
            told.append(_refusal(result.error_code, result.error_message, _CHANGES))
        elif failed is not None:
            told.append(_refusal(failed.error_code, failed.error_message, _CHANGES))
        else:
            told.append(len(result.matching_acls))
    return told


def _refusal(code: int, message: str | None, needs: str) -> RequestError:
    """Return the exception for an error code, with a clearer message if the cluster has no authorizer."""
    if code == ErrorCode.SECURITY_DISABLED:
        return refusal(code, NO_AUTHORIZER)
    return refusal(code, message, needs=needs)


def _word(words: Mapping[int, str], code: int, what: str) -> str:
    """Return the name for a protocol code, or a placeholder such as `kind 9` if the code is not recognized."""
    return words.get(code) or f"{what} {code}"


def _code(words: Mapping[int, str], word: str) -> int:
    """Return the protocol code for a name. Raises ConfigError if the name is not recognized."""
    code = next((code for code, known in words.items() if known == word), None)
    if code is None:
        raise ConfigError(f"{word!r} is not recognized, so this ACL cannot be created or deleted.")
    return code
