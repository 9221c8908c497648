"""Unpacks and compares recordings of real clusters."""

import zlib
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.partitions import partitions
from ktui.adapters.recordings.frames import FRAME_HEADER_BYTES, FrameKind, parse_frame_header, read_payload
from ktui.adapters.recordings.recording import Recording
from ktui.adapters.sandbox.cluster import Sandbox
from tests.support.live import target

PLANTED: Final = "planted-7f3a"


def target_of(sandbox: Sandbox, *, live_log: bool = False) -> ConnectionConfig:
    whole = target(
        sandbox.bootstrap_servers, controllers=sandbox.bootstrap_controllers, zookeeper=sandbox.zookeeper
    )
    return replace(whole, live_log=live_log)


def stable_fields(snapshot: ClusterSnapshot) -> dict[str, Any]:
    """Return the fields on which two snapshots of a cluster agree if they were taken at about the same time."""
    return {
        "cluster": (snapshot.cluster_id, snapshot.mode, snapshot.metadata_version),
        "controller": snapshot.controller and (snapshot.controller.id, snapshot.controller.epoch),
        "brokers": [(b.id, b.host, b.port, b.rack, b.state) for b in snapshot.brokers],
        "topics": {
            t.name: (
                t.id,
                t.settings.min_isr,
                [(p.leader, p.leader_epoch, p.replicas, p.isr) for p in partitions(t.table)],
            )
            for t in snapshot.topics
        },
    }


def unpacked(path: Path) -> bytes:
    """Return a recording's decompressed content."""
    data = path.read_bytes()
    parts = list[bytes]()
    stream = zlib.decompressobj()
    for chapter in Recording(path).index.chapters:
        place = chapter.offset
        while (header := parse_frame_header(data, place)) is not None:
            payload = read_payload(data, place, header)
            if payload is None or (place != chapter.offset and header.kind is FrameKind.STATE):
                break
            if header.kind is FrameKind.STATE:
                parts.append(zlib.decompress(payload))
                stream = zlib.decompressobj()
            else:
                parts.append(stream.decompress(payload))
            place += FRAME_HEADER_BYTES + header.size
    return b"".join(parts)
