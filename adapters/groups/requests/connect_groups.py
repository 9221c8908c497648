"""DescribeGroups (15) for the groups that Kafka Connect workers use to distribute their work."""

from collections.abc import Mapping, Sequence
from typing import Any, Final
from urllib.parse import urlsplit

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.primitive_types import WireReader, decoding
from ktui.adapters.common.errors import ProtocolError

PROTOCOL: Final = "connect"
_STABLE_STATES: Final = frozenset({"Stable", "Empty"})
"""The states in which member metadata is reported."""


async def connect_workers(link: Link, names: Sequence[str]) -> Mapping[str, frozenset[str] | None]:
    """Return the workers of each Connect group as HOST:PORT, or None for a group that does not report them now.

    Connectors identify their workers in the same format.
    """
    request = {"groups": list(names), "include_authorized_operations": False}
    response = await exchange(link, ApiKey.DESCRIBE_GROUPS, request)
    return {str(group.group_id): _worker_addresses(group) for group in response.groups}


def _worker_addresses(group: Any) -> frozenset[str] | None:
    """Return the addresses of a described group's workers, or None if it has an error, is rebalancing or cannot
    be decoded.
    """
    if group.error_code or group.group_state not in _STABLE_STATES:
        return None
    try:
        return frozenset(_decode_worker_address(bytes(member.member_metadata)) for member in group.members)
    except ProtocolError, ValueError:
        return None


def _decode_worker_address(data: bytes) -> str:
    """Decode a worker's HOST:PORT from its member metadata.

    Source: ConnectProtocol.java. All versions begin with the address that other workers use.
    """
    wire = WireReader(data, is_flexible=False)
    with decoding("ConnectProtocol"):
        wire.int16()
        return urlsplit(wire.string()).netloc
