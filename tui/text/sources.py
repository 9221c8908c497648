"""Describes where the cluster's metadata comes from when the metadata log is requested."""

from typing import Final

from ktui.adapters.cluster.events import SourceName
from ktui.adapters.cluster.model import ClusterSnapshot

METADATA_LOG: Final = "metadata log"
"""The `what` field of a read failure about the metadata log."""
LIVE_LOG_LABEL: Final = "metadata log (requires ClusterAction, which allows impersonation)"
LOG_LABEL: Final = "the metadata log"
"""The label where the help explains the permission, or where a recording or directory needs none."""
POLLING_FALLBACK_LABEL: Final = "broker polling (the metadata log cannot be read)"


def describe_metadata_source(snapshot: ClusterSnapshot, *, is_brief: bool = False) -> str | None:
    """Return a label for the source of the metadata, or None if the metadata log was not requested."""
    if any(fault.what == METADATA_LOG for fault in snapshot.faults):
        return POLLING_FALLBACK_LABEL
    if SourceName.METADATA_LOG not in snapshot.sources:
        return None
    return LOG_LABEL if is_brief else LIVE_LOG_LABEL
