"""Reads the heartbeats that MirrorMaker writes and copies, which are the only sign of life of an idle flow."""

from __future__ import annotations

from typing import Final

from ktui.adapters._mirror.logs import read_compacted
from ktui.adapters._mirror.records import Heartbeat, decode_heartbeat
from ktui.adapters.client.client import KafkaClient

STOPPED_AFTER_S: Final = 60.0
"""The age of the newest copied heartbeat from which a flow counts as stopped. By default, one is due every second."""
_RECORDS: Final = 50


async def read_heartbeats(client: KafkaClient, topic: str) -> list[Heartbeat]:
    """Return the latest heartbeat of each flow that wrote to a topic recently. Raises AdapterError.

    Only `ALIAS.heartbeats` on the target shows that a flow copies: `heartbeats` stays fresh while the source is down.
    """
    return [
        entry.value for entry in (await read_compacted(client, topic, decode_heartbeat, _RECORDS)).entries
    ]
