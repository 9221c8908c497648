"""Describes quota entities and their precedence: the most specific matching entity wins.

This follows `DefaultQuotaCallback` in Kafka's ClientQuotaManager. Each quota type is resolved separately.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import Final

from ktui.adapters.acls.model import Quota, quote_if_padded

type Entity = Mapping[str, str | None]
"""The names by entity type, as in `Quota.entity`. None means the default for that type."""
USER: Final = "user"
CLIENT: Final = "client-id"
ADDRESS: Final = "ip"
KINDS: Final = (USER, CLIENT, ADDRESS)
DEFAULT: Final = "(default)"


def entity_text(entity: Entity) -> str:
    """Format a quota entity, such as `user alice, client-id (default)`."""
    return ", ".join(
        f"{kind} {DEFAULT if name is None else quote_if_padded(name)}"
        for kind, name in sort_entity(entity).items()
    )


def sort_entity(entity: Entity) -> Entity:
    """Return the entity with its types in display order: user, client ID, IP address, then any others."""
    kinds = (*(kind for kind in KINDS if kind in entity), *sorted(entity.keys() - {*KINDS}))
    return {kind: entity[kind] for kind in kinds}


def is_default_entity(entity: Entity) -> bool:
    """Return whether any part of the entity is a default instead of a name."""
    return None in entity.values()


def overriding_quotas(entity: Entity, key: str, quotas: Iterable[Quota]) -> Iterator[Quota]:
    """Yield the more specific quotas that override this entity's value for some of its clients, most specific first."""
    yield from _overlapping_quotas(
        entity, key, (quota for quota in quotas if _precedence(quota.entity) < _precedence(entity))
    )


def fallback_quotas(entity: Entity, key: str, quotas: Iterable[Quota]) -> Iterator[Quota]:
    """Yield the quotas that apply if this entity has no value for `key`, most specific first.

    The last one is the first quota that covers all of the entity's clients.
    """
    for quota in _overlapping_quotas(entity, key, (quota for quota in quotas if quota.entity != entity)):
        yield quota
        if all(name is None or entity.get(kind) == name for kind, name in quota.entity.items()):
            return


def _overlapping_quotas(entity: Entity, key: str, quotas: Iterable[Quota]) -> list[Quota]:
    """Return the quotas that set `key` and can apply to the same client as the entity, most specific first."""
    found = [quota for quota in quotas if key in quota.limits and _can_overlap(quota.entity, entity)]
    return sorted(found, key=lambda quota: _precedence(quota.entity))


def _can_overlap(first: Entity, second: Entity) -> bool:
    """Return whether a single client could match both entities."""
    if (ADDRESS in first) is not (ADDRESS in second):
        return False
    name_pairs = ((first[kind], second[kind]) for kind in first.keys() & second.keys())
    return all(a is None or b is None or a == b for a, b in name_pairs)


def _precedence(entity: Entity) -> tuple[int, ...]:
    """Return a sort key that is lower for more specific entities.

    A name ranks before a default, and a default before an absent type. Users rank before client IDs.
    """
    return tuple(2 if kind not in entity else 1 if entity[kind] is None else 0 for kind in KINDS)
