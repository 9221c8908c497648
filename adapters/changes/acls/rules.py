"""What creating and deleting access rules have in common: the rules of now, and what a change of them means."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from operator import attrgetter
from typing import Final

from ktui.adapters.acls.model import (
    ALL,
    ANY_HOST,
    ANY_NAME,
    ANY_PRINCIPAL,
    AclEntry,
    Pattern,
    Permission,
    ResourceKind,
    exact,
)
from ktui.adapters.acls.requests.acls import describe_acls
from ktui.adapters.changes.acls.rule_fields import rule_words
from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.common.errors import ConfigError

_WORDS: Final = (
    (attrgetter("kind"), frozenset(ResourceKind)),
    (attrgetter("pattern"), frozenset(Pattern)),
    (attrgetter("operation"), frozenset({ALL, *AclOperation})),
    (attrgetter("permission"), frozenset(Permission)),
)
"""What of a rule must be a word that is known."""
_SEEN = 20


async def rules_now(admin: AdminClient) -> tuple[AclEntry, ...]:
    """RequestError SECURITY_DISABLED: there is no authorizer. AuthorizationError needs Describe on Cluster."""
    return await admin.client.on_any_broker(ApiKey.DESCRIBE_ACLS, describe_acls)


def check_entries(entries: Sequence[AclEntry]) -> None:
    """ConfigError for what no authorizer takes."""
    if not entries:
        raise ConfigError("Specify at least one ACL.")
    for entry in entries:
        unknown = next((word(entry) for word, known in _WORDS if word(entry) not in known), None)
        if unknown is not None:
            raise ConfigError(f"ktui does not recognize {unknown!r}, so it cannot create or delete this ACL.")
        if ":" not in entry.principal:
            raise ConfigError(f"The principal must include its type, e.g. User:{entry.principal}.")
        if not entry.name:
            raise ConfigError("An ACL requires a resource name.")
        if entry.kind == ResourceKind.CLUSTER and entry.pattern != Pattern.LITERAL:
            raise ConfigError("ACLs on the Cluster resource cannot use the prefixed pattern type.")


def principals(entries: Iterable[AclEntry]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(entry.principal for entry in entries))


def first_of_resource(entries: Iterable[AclEntry], others: Collection[AclEntry]) -> Iterator[str]:
    """Resources that no other rule is about, or not as a whole, in words."""
    told = dict.fromkeys(
        resource_text(entry) for entry in entries if not any(_covers_all(other, entry) for other in others)
    )
    yield from told


def _covers_all(other: AclEntry, entry: AclEntry) -> bool:
    """Whether each resource that the entry is about has the other rule too."""
    if entry.pattern == Pattern.PREFIXED and other.pattern == Pattern.LITERAL:
        return other.kind == entry.kind and other.name == ANY_NAME
    return other.covers(entry.kind, entry.name)


def resource_text(entry: AclEntry) -> str:
    """`Topic orders`, `every Topic that begins with ord`, `the Cluster`."""
    if entry.kind == ResourceKind.CLUSTER:
        return "the Cluster"
    if entry.pattern == Pattern.PREFIXED:
        return f"every {entry.kind} with the prefix {exact(entry.name)}"
    return f"every {entry.kind}" if entry.name == ANY_NAME else f"{entry.kind} {exact(entry.name)}"


def denial_warnings(entries: Iterable[AclEntry]) -> Iterator[str]:
    for entry in entries:
        if entry.permission == Permission.DENY and entry.principal == ANY_PRINCIPAL:
            host = "" if entry.host == ANY_HOST else f" connecting from {entry.host}"
            yield f"This denies {entry.operation} on {resource_text(entry)} to all users{host} except super users."


def kafka_rule_words(entries: Sequence[AclEntry]) -> tuple[str, ...]:
    """Those of the first command; none where kafka-acls would not find the rule: it cuts off blanks."""
    texts = (text for entry in entries for text in (entry.principal, entry.name, entry.host))
    return () if any(text != text.strip() for text in texts) else rule_words(entries)[0]


def texts(entries: Sequence[AclEntry], sign: str) -> tuple[str, ...]:
    more = (f"and {len(entries) - _SEEN} more",) if len(entries) > _SEEN else ()
    return (*(f"{sign} {entry.text}" for entry in entries[:_SEEN]), *more)
