"""ListGroups (16), which returns the groups that one broker coordinates.

The response is decoded by hand and incrementally, because a broker may coordinate tens of thousands of groups.
Source: ListGroupsResponse.json of Kafka 4.4.
"""

from typing import Final, NamedTuple

from ktui.adapters.client.connections.codec import ApiKey, get_codec, negotiate_version
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import raise_for_code
from ktui.adapters.client.protocol.primitive_types import WireReader, decoding
from ktui.adapters.common.steps import Steps, StepTimer, run_steps
from ktui.adapters.groups.model import GroupListing, GroupType

_MAX_VERSION: Final = 5
_FIRST_WITH_THROTTLE: Final = 1
_FIRST_FLEXIBLE: Final = 3
_FIRST_WITH_STATE: Final = 4
_FIRST_WITH_TYPE: Final = 5
_TYPES: Final = {kind.value: kind for kind in GroupType}


class _GroupFields(NamedTuple):
    """The fields that follow a group's name in the response. Most groups share these bytes, which are decoded once."""

    data: bytes
    protocol: str
    state: str | None
    type: GroupType | None


async def list_groups(link: Link, broker: int) -> tuple[GroupListing, ...]:
    """Return the broker's groups that the principal may describe. Raises RequestError while the broker is
    loading them.
    """
    api = ApiKey.LIST_GROUPS
    version = await negotiate_version(link, api, highest=_MAX_VERSION)
    codec = get_codec(api, version)
    body = codec.encode({"states_filter": [], "types_filter": []})
    data = await link.request(api, version, body, is_flexible=codec.is_flexible)
    return await run_steps(decode_groups(data, version, broker))


def decode_groups(data: bytes, version: int, broker: int) -> Steps[tuple[GroupListing, ...]]:
    """Decode a ListGroups response of versions 0 to 5, incrementally."""
    found: list[GroupListing] = []
    with decoding(ApiKey.LIST_GROUPS.title):
        pace = StepTimer()
        wire = WireReader(data, is_flexible=version >= _FIRST_FLEXIBLE)
        if version >= _FIRST_WITH_THROTTLE:
            wire.int32()
        code = wire.int16()
        fields: _GroupFields | None = None
        for _ in range(wire.array_length(item_bytes=2)):
            name = wire.string()
            if fields is not None and data.startswith(fields.data, wire.position):
                wire.position += len(fields.data)
            else:
                fields = _read_group_fields(wire, version)
            found.append(GroupListing(name, broker, fields.type, fields.protocol, fields.state))
            if pace.is_over():
                yield
                pace.restart()
        wire.tags()
        wire.end_response()
    raise_for_code(code)
    return tuple(found)


def _read_group_fields(wire: WireReader, version: int) -> _GroupFields:
    """Decode the protocol, state and type that follow a group's name."""
    start = wire.position
    protocol = wire.string()
    state = wire.string() if version >= _FIRST_WITH_STATE else None
    kind = wire.string() if version >= _FIRST_WITH_TYPE else GroupType.CLASSIC
    wire.tags()
    return _GroupFields(wire.data[start : wire.position], protocol, state or None, parse_group_type(kind))


def parse_group_type(word: str) -> GroupType | None:
    """Return the group type with this name, or None if it is not recognized. Case is ignored, since brokers differ."""
    return _TYPES.get(word.lower())
