"""Reads the heartbeats that MirrorMaker writes and copies, which are the only sign of life of an idle flow."""

from __future__ import annotations

from typing import Final

from ktui.adapters._mirror.logs import read_compacted
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.records.decoding._mirror_records import Heartbeat, decode_heartbeat

_RECORDS: Final = 50


async def read_heartbeats(client: KafkaClient, topic: str) -> list[Heartbeat]:
    """Return the latest heartbeat of each flow that wrote to a topic recently. Raises AdapterError.

    Only `ALIAS.heartbeats` on the target shows that a flow copies: `heartbeats` stays fresh while the source is down.
    """
    return [
        entry.value for entry in (await read_compacted(client, topic, decode_heartbeat, _RECORDS)).entries
    ]
