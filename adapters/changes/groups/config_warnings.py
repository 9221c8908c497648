"""Warns about group configs that Kafka accepts, but that will have no effect."""

from collections.abc import Collection
from typing import Final

from ktui.adapters.changes.groups.coordinators import search_groups
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort
from ktui.adapters.groups.model import GroupType

_TYPES_BY_PREFIX: Final = {
    "consumer": GroupType.CONSUMER,
    "share": GroupType.SHARE,
    "errors": GroupType.SHARE,
    "streams": GroupType.STREAMS,
}
"""The type of group that reads a config, by the first word of the config's name."""
_OFFSET_RESET: Final = "share.auto.offset.reset"


async def group_config_warnings(admin: BrokerAdmin, name: str, keys: Collection[str]) -> list[str]:
    """Return warnings if the group does not exist, or ignores some of the configs that will be set."""
    if not keys:
        return []
    found = await best_effort(search_groups(admin, (name,)))
    if found is UNKNOWN or found.possible_coordinators(name):
        return [f"Could not check whether group {name} exists."]
    if (group := found.groups.get(name)) is None:
        text = (
            f"Group {name} does not exist, or you are not authorized to describe it. Kafka keeps the configs for a "
            "future group, so check that the name is correct."
        )
        return [text]
    warnings = [
        f"{key} has no effect on {name}: the config is for {reader} groups, and the group's type is {group.type}."
        for key in keys
        if group.type
        and (reader := _TYPES_BY_PREFIX.get(key.partition(".")[0], group.type)) is not group.type
    ]
    if _OFFSET_RESET in keys and group.type is GroupType.SHARE:
        warnings.append(
            f"{_OFFSET_RESET} applies only to partitions that the group has not started to consume. To move the "
            "others, reset the group's offsets."
        )
    return warnings
