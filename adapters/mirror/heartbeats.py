"""Reads the heartbeats that MirrorMaker writes and copies, which are the only sign of life of an idle flow."""

import time
from collections.abc import Iterable
from typing import Final

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.cluster.mirror_topics import MirrorLog, MirrorTopic
from ktui.adapters.mirror.incoming import FlowHeartbeat
from ktui.adapters.records.decoding.mirror_records import Heartbeat, decode_heartbeat
from ktui.adapters.records.reading.compacted_log import read_compacted

_RECORDS: Final = 50


async def read_heartbeats(client: KafkaClient, topic: str) -> list[Heartbeat]:
    """Return the latest heartbeat of each flow that wrote to a topic recently. Raises AdapterError.

    Only `ALIAS.heartbeats` on the target shows that a flow copies: `heartbeats` stays fresh while the source is down.
    """
    return [
        entry.value for entry in (await read_compacted(client, topic, decode_heartbeat, _RECORDS)).entries
    ]


async def follow_heartbeats(client: KafkaClient, before: FlowHeartbeat) -> FlowHeartbeat | None:
    """Return a flow's state after another read, or None if it never had a heartbeat. Raises AdapterError."""
    heartbeats = await read_heartbeats(
        client, MirrorTopic(MirrorLog.HEARTBEATS, before.source, before.separator).name
    )
    # If retention has removed them, the flow has not recovered.
    written_at = max((beat.timestamp_ms / 1000 for beat in heartbeats), default=before.written_at)
    return None if written_at is None else before.followed_by(written_at, time.time())


def newest_heartbeat(found: Iterable[FlowHeartbeat | None]) -> FlowHeartbeat | None:
    """Return the newest of one flow's heartbeats. A change of the separator leaves the old topic behind."""
    return max(filter(None, found), key=lambda one: one.written_at or 0.0, default=None)
