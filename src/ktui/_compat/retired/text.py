"""Released definitions from `text`."""

from __future__ import annotations

from ktui._adapters.cluster.health import PartitionClass
from ktui._adapters.cluster.model import is_denied_reason
from ktui._tui.text.labels import CLASS_TONE, PARTITION_CLASS_LABELS
from ktui._widgets.text.cells import TextRun


def partition_class_text(which: PartitionClass) -> TextRun:
    """Return the styled label of a partition health class, such as `under-replicated`."""
    return TextRun(PARTITION_CLASS_LABELS[which], CLASS_TONE[which])


def is_permission_failure(reason: str | None) -> bool:
    """Return whether a failure reason reports a missing permission."""
    return is_denied_reason(reason)
