"""Fetches, validates and describes ACLs for the operations that create and delete them."""

from collections.abc import Collection, Iterable, Iterator, Sequence
from operator import attrgetter
from typing import Final

from ktui.adapters.acls.model import (
    ALL_OPERATIONS,
    ANY_HOST,
    ANY_NAME,
    ANY_PRINCIPAL,
    AclEntry,
    AclPatternType,
    Permission,
    ResourceKind,
    quote_if_padded,
)
from ktui.adapters.acls.requests.acls import describe_acls
from ktui.adapters.changes.acls.acl_fields import acl_command_args
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.common.errors import ConfigError

_KNOWN_VALUES: Final = (
    (attrgetter("kind"), frozenset(ResourceKind)),
    (attrgetter("pattern"), frozenset(AclPatternType)),
    (attrgetter("operation"), frozenset({ALL_OPERATIONS, *AclOperation})),
    (attrgetter("permission"), frozenset(Permission)),
)
"""The enumerated fields of an ACL, each with the values that ktui recognizes."""
_MAX_LISTED = 20


async def fetch_current_acls(admin: BrokerAdmin) -> tuple[AclEntry, ...]:
    """Fetch all ACLs of the cluster.

    Raises RequestError (SECURITY_DISABLED) if there is no authorizer, and AuthorizationError without Describe
    on Cluster.
    """
    return await admin.client.on_any_broker(ApiKey.DESCRIBE_ACLS, describe_acls)


def validate_acls(entries: Sequence[AclEntry]) -> None:
    """Raise ConfigError if there are no ACLs, or if one of them is invalid for any authorizer."""
    if not entries:
        raise ConfigError("Specify at least one ACL.")
    for entry in entries:
        unknown = next(
            (get_field(entry) for get_field, known in _KNOWN_VALUES if get_field(entry) not in known), None
        )
        if unknown is not None:
            raise ConfigError(f"ktui does not recognize {unknown!r}, so it cannot create or delete this ACL.")
        if ":" not in entry.principal:
            raise ConfigError(f"The principal must include its type, e.g. User:{entry.principal}.")
        if not entry.name:
            raise ConfigError("An ACL requires a resource name.")
        if entry.kind == ResourceKind.CLUSTER and entry.pattern != AclPatternType.LITERAL:
            raise ConfigError("ACLs on the Cluster resource cannot use the prefixed pattern type.")


def distinct_principals(entries: Iterable[AclEntry]) -> tuple[str, ...]:
    """Return the principals of the ACLs without duplicates, in order."""
    return tuple(dict.fromkeys(entry.principal for entry in entries))


def uncovered_acls(entries: Iterable[AclEntry], others: Collection[AclEntry]) -> list[AclEntry]:
    """Return one of `entries` for each resource that no ACL in `others` fully covers."""
    by_resource = {(entry.kind, entry.name, entry.pattern): entry for entry in entries}
    return [entry for entry in by_resource.values() if not any(_covers_all(other, entry) for other in others)]


def _covers_all(other: AclEntry, entry: AclEntry) -> bool:
    """Return whether `other` applies to every resource that `entry` applies to."""
    if entry.pattern == AclPatternType.PREFIXED and other.pattern == AclPatternType.LITERAL:
        return other.kind == entry.kind and other.name == ANY_NAME
    return other.covers(entry.kind, entry.name)


def describe_acl_resource(entry: AclEntry) -> str:
    """Return a phrase for an ACL's resource, such as `Topic orders` or `every Topic with the prefix ord`."""
    if entry.kind == ResourceKind.CLUSTER:
        return "the Cluster"
    if entry.pattern == AclPatternType.PREFIXED:
        return f"every {entry.kind} with the prefix {quote_if_padded(entry.name)}"
    return f"every {entry.kind}" if entry.name == ANY_NAME else f"{entry.kind} {quote_if_padded(entry.name)}"


def denial_warnings(entries: Iterable[AclEntry]) -> Iterator[str]:
    """Yield a warning for each ACL that denies an operation to all users."""
    for entry in entries:
        if entry.permission == Permission.DENY and entry.principal == ANY_PRINCIPAL:
            host = "" if entry.host == ANY_HOST else f" connecting from {entry.host}"
            yield (
                f"This denies {entry.operation} on {describe_acl_resource(entry)} "
                f"to all users{host} except super users."
            )


def kafka_acl_args(entries: Sequence[AclEntry]) -> tuple[str, ...]:
    """Return the kafka-acls options of the first command for these ACLs.

    Returns () if a value has surrounding spaces, because kafka-acls trims them and would not find the ACL.
    """
    texts = (text for entry in entries for text in (entry.principal, entry.name, entry.host))
    return () if any(text != text.strip() for text in texts) else acl_command_args(entries)[0]


def acl_diff_lines(entries: Sequence[AclEntry], sign: str) -> tuple[str, ...]:
    """Return one line per ACL, prefixed with `sign`. A long list is cut off with "and N more"."""
    more = (f"and {len(entries) - _MAX_LISTED} more",) if len(entries) > _MAX_LISTED else ()
    return (*(f"{sign} {entry.text}" for entry in entries[:_MAX_LISTED]), *more)
