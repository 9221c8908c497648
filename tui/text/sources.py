"""Where the picture comes from, where it is not the brokers alone."""

from __future__ import annotations

from typing import Final

from ktui.adapters.cluster.events import SourceName
from ktui.adapters.cluster.model import ClusterSnapshot

METADATA_LOG: Final = "metadata log"
"""The fault of it."""
FOLLOWED: Final = "metadata log (requires ClusterAction, which allows impersonation)"
PLAYED: Final = "the metadata log"
"""In a recording or a folder: nobody needs a right for it."""
ASKED: Final = "broker polling (the metadata log cannot be read)"


def told_by(snapshot: ClusterSnapshot, *, is_replay: bool = False) -> str | None:
    """In words; None: nobody wants the metadata log."""
    if any(fault.what == METADATA_LOG for fault in snapshot.faults):
        return ASKED
    if SourceName.METADATA_LOG not in snapshot.sources:
        return None
    return PLAYED if is_replay else FOLLOWED
