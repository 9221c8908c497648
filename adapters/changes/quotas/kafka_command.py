"""Builds the `kafka-configs.sh` command that is equivalent to a quota change."""

from collections.abc import Iterator
from typing import Final

from ktui.adapters.acls.quota_precedence import ADDRESS, CLIENT, KINDS, USER, Entity
from ktui.adapters.changes.quotas.quota_fields import format_exact_quota
from ktui.adapters.changes.quotas.quota_operation import Limits

_ENTITY_TYPES: Final = {USER: "users", CLIENT: "clients", ADDRESS: "ips"}


def kafka_quota_command(entity: Entity, limits: Limits) -> tuple[str, ...]:
    """Return the `kafka-configs.sh` command line that applies these quotas to an entity."""
    return ("kafka-configs.sh", "--alter", *_quota_args(entity, limits))


def _quota_args(entity: Entity, limits: Limits) -> Iterator[str]:
    """Yield the `kafka-configs.sh` arguments that select the entity and add or delete its quotas."""
    for kind in KINDS:
        if kind in entity:
            name = entity[kind]
            yield from ("--entity-type", _ENTITY_TYPES[kind])
            yield from ("--entity-default",) if name is None else ("--entity-name", name)
    added = [f"{key}={format_exact_quota(value)}" for key, value in limits.items() if value is not None]
    if added:
        yield from ("--add-config", ",".join(added))
    if deleted := [key for key, value in limits.items() if value is None]:
        yield from ("--delete-config", ",".join(deleted))
