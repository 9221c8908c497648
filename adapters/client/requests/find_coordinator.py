"""FindCoordinator (10): the broker that coordinates a group or a transactional ID, even one that is new."""

from typing import Final

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.gate.denials import unless_denied
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import raise_for_code
from ktui.adapters.client.types import CoordinatorType

_HIGHEST: Final = 4
_FIRST_WITH_KEY_TYPE: Final = 1


async def find_coordinator(link: Link, group: str, key_type: CoordinatorType = CoordinatorType.GROUP) -> int:
    """Return the coordinator's broker ID. `group` is a transactional ID if `key_type` says so.

    Raises RequestError while there is no coordinator. The broker then creates the internal topic if it is missing.
    """
    is_group = key_type is CoordinatorType.GROUP
    request = {"key": group, "coordinator_keys": [group], "key_type": int(key_type)}
    lowest = 0 if is_group else _FIRST_WITH_KEY_TYPE
    with unless_denied(link, ApiKey.FIND_COORDINATOR, "group" if is_group else "transactional ID", group):
        response = await exchange(link, ApiKey.FIND_COORDINATOR, request, lowest=lowest, highest=_HIGHEST)
        (coordinator,) = getattr(response, "coordinators", (response,))
        needs = f"Describe on {'group' if is_group else 'transactional ID'} {group}"
        raise_for_code(coordinator.error_code, getattr(coordinator, "error_message", None), needs=needs)
    return int(coordinator.node_id)
