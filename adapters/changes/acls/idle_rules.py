"""Rules that Kafka takes and that are about nobody or nothing: a denial among them denies nothing."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from ktui.adapters.acls.evaluate import OPERATIONS
from ktui.adapters.acls.hosts import broker_notation, parse_cidr
from ktui.adapters.acls.model import ALL, ANY_HOST, ANY_NAME, AclEntry, Pattern, ResourceKind

_USER: Final = "User"
_STAR: Final = "*"


def idle_warnings(entry: AclEntry, *, has_cidr: bool | None = None) -> Iterator[str]:
    """What Kafka's own authorizer compares as it stands, where more was meant."""
    possible = OPERATIONS.get(ResourceKind(entry.kind), ())
    if entry.operation not in (ALL, *possible):
        asked = ", ".join(possible)
        yield f"{entry.operation} on a {entry.kind} does nothing: there Kafka asks for {asked}."
    stem = entry.name.removesuffix(_STAR)
    if _STAR in entry.name and not (entry.name == ANY_NAME and entry.pattern == Pattern.LITERAL):
        yield f'The * in {entry.name} stands for itself. For names that begin with "{stem}" give that, as prefixed.'
    kind, _, who = entry.principal.partition(":")
    if kind != _USER and kind.strip().lower() == _USER.lower():
        yield f"{entry.principal} is nobody: Kafka writes {_USER}:{who}."
    elif _STAR in who and who != _STAR:
        yield f"The * in {entry.principal} stands for itself: only {_USER}:* is for more than one."
    if entry.host != ANY_HOST:
        yield from _host_warnings(entry.host, has_cidr)


def _host_warnings(host: str, has_cidr: bool | None) -> Iterator[str]:
    if parse_cidr(host) is not None:
        if has_cidr is None:
            yield f"{host} may match no client: CIDR ranges need Kafka 4.4, and this cluster's release is unknown."
        elif not has_cidr:
            yield (
                f"No client comes from {host}: before 4.4, Kafka compares single addresses, such as 10.0.0.1. "
                "The ACL will take effect when the brokers are upgraded."
            )
    elif (printed := broker_notation(host)) is None:
        ranges = ", and CIDR ranges, such as 10.0.0.0/8" if has_cidr else ""
        yield f"No client comes from {host}: Kafka compares single addresses, such as 10.0.0.1{ranges}."
    elif printed != host:
        yield f"{host} matches no client, because Kafka compares addresses as text. Write {printed} instead."
