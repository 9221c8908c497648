"""Describes where the cluster's metadata comes from when the metadata log is requested."""

from __future__ import annotations

from typing import Final

from ktui.adapters.cluster.events import SourceName
from ktui.adapters.cluster.model import ClusterSnapshot

METADATA_LOG: Final = "metadata log"
"""The `what` field of a read failure about the metadata log."""
FOLLOWED: Final = "metadata log (requires ClusterAction, which allows impersonation)"
PLAYED: Final = "the metadata log"
"""The label for a metadata log in a recording or directory, which needs no permission."""
ASKED: Final = "broker polling (the metadata log cannot be read)"


def told_by(snapshot: ClusterSnapshot, *, is_replay: bool = False) -> str | None:
    """Return a label for the source of the metadata, or None if the metadata log was not requested."""
    if any(fault.what == METADATA_LOG for fault in snapshot.faults):
        return ASKED
    if SourceName.METADATA_LOG not in snapshot.sources:
        return None
    return PLAYED if is_replay else FOLLOWED
