"""Deletes all offsets of a stopped connector, so that it starts over when it is resumed."""

from collections.abc import Iterator

from ktui.adapters.changes.change import DocumentedChange
from ktui.adapters.changes.connectors.offsets_operation import (
    ConnectorOffsetsChange,
    ConnectorOffsetsOperation,
    Offsets,
)


class ResetConnectorOffsets(ConnectorOffsetsChange):
    """A request to delete all offsets of a stopped connector."""

    __slots__ = ()


class ResetConnectorOffsetsOperation(ConnectorOffsetsOperation[ResetConnectorOffsets]):
    """The operation that deletes all offsets of a stopped connector."""

    name = "reset-connector-offsets"
    change = ResetConnectorOffsets
    documented_changes = (DocumentedChange("reset a stopped connector's offsets", "connector reset-offsets"),)
    done = "reset"
    verb = "reset-offsets"
    request = ("DELETE", "/offsets")

    def diff_lines(self, change: ResetConnectorOffsets) -> Iterator[str]:
        return (f"{entry.partition_text}   {entry.offset_text} → none" for entry in change.before)

    def offsets_match(self, change: ResetConnectorOffsets, offsets: Offsets) -> bool:
        """Return whether all the connector's offsets have been cleared."""
        return all(entry.offset is None for entry in offsets)
