"""Warns about ACLs that Kafka accepts but that match nothing. A Deny ACL of that kind denies nothing."""

from collections.abc import Iterator
from typing import Final

from ktui.adapters.acls.evaluate import OPERATIONS
from ktui.adapters.acls.hosts import broker_notation, parse_cidr
from ktui.adapters.acls.model import (
    ALL_OPERATIONS,
    ANY_HOST,
    ANY_NAME,
    AclEntry,
    AclPatternType,
    Permission,
    ResourceKind,
)
from ktui.adapters.client.protocol.acl_operation import AclOperation

_USER: Final = "User"
_STAR: Final = "*"


def ineffective_acl_warnings(entry: AclEntry, *, has_cidr: bool | None = None) -> Iterator[str]:
    """Yield a warning for each part of an ACL that will not match as intended, such as a literal `*` in a name.

    The warnings follow the exact comparisons of Kafka's own authorizer.
    """
    possible = OPERATIONS.get(ResourceKind(entry.kind), ())
    if entry.kind == ResourceKind.CLUSTER and entry.operation == AclOperation.DELETE:
        if entry.permission == Permission.ALLOW:
            yield (
                "On KRaft, Delete on Cluster allows deleting any topic, even one with a Deny ACL. With ZooKeeper, "
                "it has no effect."
            )
    elif entry.operation not in (ALL_OPERATIONS, *possible):
        applicable = ", ".join(possible)
        yield f"{entry.operation} has no effect on a {entry.kind} resource. The operations that apply are {applicable}."
    stem = entry.name.removesuffix(_STAR)
    if entry.name == ANY_NAME:
        if entry.pattern != AclPatternType.LITERAL:
            yield "A prefixed * is not a wildcard. To match all names, use * with the literal pattern type."
    elif _STAR in entry.name:
        yield (
            f'The * in {entry.name} is not a wildcard. To match names that start with "{stem}", use that name '
            "with the prefixed pattern type."
        )
    kind, _, user = entry.principal.partition(":")
    if kind != _USER and kind.strip().lower() == _USER.lower():
        yield f"{entry.principal} matches no user, because the principal type must match exactly. Use {_USER}:{user}."
    elif _STAR in user and user != _STAR:
        yield f"The * in {entry.principal} is not a wildcard. The only wildcard principal is {_USER}:*."
    if entry.host != ANY_HOST:
        yield from _host_warnings(entry.host, has_cidr)


def _host_warnings(host: str, has_cidr: bool | None) -> Iterator[str]:
    """Yield a warning if an ACL's host can match no client. `has_cidr` says whether brokers support CIDR ranges."""
    if parse_cidr(host) is not None:
        if has_cidr is None:
            yield (
                f"{host} might not match any client: CIDR ranges require Kafka 4.4, and this cluster's version is "
                "unknown."
            )
        elif not has_cidr:
            yield (
                f"{host} matches no client: before 4.4, Kafka only supports single IP addresses, such as "
                "10.0.0.1. The ACL will take effect when the brokers are upgraded."
            )
    elif (printed := broker_notation(host)) is None:
        ranges = ", and CIDR ranges, such as 10.0.0.0/8" if has_cidr else ""
        yield f"{host} matches no client: Kafka only supports single IP addresses, such as 10.0.0.1{ranges}."
    elif printed != host:
        yield f"{host} matches no client, because Kafka compares addresses as text. Write {printed} instead."
