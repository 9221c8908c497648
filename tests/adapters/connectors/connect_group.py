"""Builds the group of a Connect cluster's workers, as its coordinator describes it."""

import struct
from collections.abc import Mapping

from ktui.adapters.client.connections.codec import ApiKey
from tests.support.clusters.responding_link import Responder


def metadata(worker: str) -> bytes:
    """Encode a member's metadata: the version, its address, and its offset in the config topic."""
    url = f"http://{worker}/".encode()
    return struct.pack(f">hh{len(url)}sq", 1, len(url), url, 42)


def connect_group(*workers: str, state: str = "Stable") -> Mapping[ApiKey, Responder]:
    listed = {
        "group_id": "connect",
        "protocol_type": "connect",
        "group_state": state,
        "group_type": "classic",
    }
    members = [{"member_id": worker, "member_metadata": metadata(worker)} for worker in workers]
    fields = {"group_id": "connect", "protocol_type": "connect", "group_state": state, "members": members}
    return {
        ApiKey.LIST_GROUPS: lambda _: {"groups": [listed]},
        ApiKey.DESCRIBE_GROUPS: lambda _: {"groups": [fields]},
    }
