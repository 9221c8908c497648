"""Keeps the topic and group names that commands and consoles have read, so that completion need not connect."""

from binascii import crc32
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Final, Literal

from ktui.adapters.common.state_directory import (
    default_state_directory,
    make_private_directory,
    write_private,
)
lazy from ktui.adapters.client.connections.config import ConnectionConfig
lazy from ktui.adapters.cluster.model import ClusterSnapshot

Kind = Literal["topics", "groups"]
MAX_FILES: Final = 200


def save_topics(target: ConnectionConfig, snapshot: ClusterSnapshot) -> None:
    """Save the topic names of a snapshot of the whole cluster, unless they could not be read."""
    if snapshot.knows_topics:
        save_names(
            target, "topics", [topic.name for chunk in snapshot.topics.chunks for topic in chunk.topics]
        )


def save_names(target: ConnectionConfig, kind: Kind, names: Iterable[str]) -> None:
    """Replace the saved names. Errors are ignored, because the command has another job.

    A name with control characters is left out: a shell would print it raw, or split it into several.
    """
    path = _path(target, kind)
    data = "\n".join(filter(str.isprintable, names)).encode()
    with suppress(OSError, ImportError):
        if not path.exists():
            make_private_directory(path.parent)
            for old in sorted(path.parent.iterdir(), key=lambda each: -each.stat().st_mtime)[MAX_FILES - 1 :]:
                old.unlink()
        elif path.read_bytes() == data:
            path.touch()
            return
        write_private(path, data)


def saved_names(target: ConnectionConfig, kind: Kind) -> list[str]:
    """Return the names that were saved last for this cluster, if any."""
    try:
        lines = _path(target, kind).read_text(encoding="utf-8").split("\n")
    except OSError, ValueError:
        return []
    return [name for name in lines if name and name.isprintable()]


def _path(target: ConnectionConfig, kind: Kind) -> Path:
    """Return the file for the cluster as the user names it, because its ID is unknown without a connection."""
    addresses = sorted(map(str, target.bootstrap_servers or target.bootstrap_controllers)) or target.zookeeper
    key = ascii((target.name, addresses, target.via and target.via.suggested_value))
    return default_state_directory() / "names" / f"{crc32(key.encode()):08x}.{kind}"
