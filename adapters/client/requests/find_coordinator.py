"""FindCoordinator (10): which broker keeps a group, also one that does not exist yet."""

from __future__ import annotations

from typing import Final

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import check

_HIGHEST: Final = 4
_GROUP: Final = 0


async def find_coordinator(link: Link, group: str) -> int:
    """The broker's id. RequestError while there is no coordinator; the broker then makes the topic of the offsets."""
    request = {"key": group, "coordinator_keys": [group], "key_type": _GROUP}
    answer = await exchange(link, ApiKey.FIND_COORDINATOR, request, highest=_HIGHEST)
    (told,) = getattr(answer, "coordinators", (answer,))
    check(told.error_code, getattr(told, "error_message", None), needs=f"Describe on group {group}")
    return int(told.node_id)
