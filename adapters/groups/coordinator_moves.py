"""Distinguishes groups that are moving to another coordinator from deleted ones. No broker lists either."""

from collections.abc import Sequence
from typing import Final

from ktui.adapters.client.connections.link import Link
from ktui.adapters.groups.model import GroupListing
from ktui.adapters.groups.reading import read_groups

_MAX_PROBED_GROUPS: Final = 5
"""Groups that vanish together almost always share the reason, and there can be thousands."""


async def are_moving(link: Link, vanished: Sequence[GroupListing]) -> bool:
    """Return whether a broker has stopped coordinating groups that it no longer lists. Raises AdapterError.

    Metadata cannot decide this, because it may be older than the list.
    """
    reports = await read_groups(link, vanished[:_MAX_PROBED_GROUPS], with_members=False)
    return any(report.has_moved or report.is_loading for report in reports.values())
