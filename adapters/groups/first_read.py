"""Reads the groups once for a screen that summarises them, instead of waiting for the background rotation."""

from itertools import islice
from typing import Final

from ktui.adapters.groups.snapshot import GroupInterest, GroupsSnapshot

_MAX_GROUPS: Final = 200
"""The number of groups that are read at once. The others are read in rotation."""
LIST_THEN_UNREAD: Final = GroupInterest(has_list=True)
"""The poller follows this very object with the unread groups, without waiting for the screen's next update."""


def unread_groups(groups: GroupsSnapshot) -> GroupInterest:
    """Return what is still missing: the group list, or any of the first groups not yet read."""
    if not groups.is_listed:
        return LIST_THEN_UNREAD
    first = islice(groups.by_name, _MAX_GROUPS)
    return GroupInterest(groups=frozenset(name for name in first if name not in groups.details))
