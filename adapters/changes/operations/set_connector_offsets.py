"""Sets the offsets from which a stopped connector continues when it is resumed."""

import json
from collections.abc import Iterator

from ktui.adapters.changes.change import DocumentedChange
from ktui.adapters.changes.connectors.connector_operation import CONNECTOR
from ktui.adapters.changes.connectors.offsets_operation import (
    ConnectorOffsetsChange,
    ConnectorOffsetsOperation,
    Offsets,
)
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.parsing.fields import Field, Values
from ktui.adapters.common.secret import Secret
from ktui.adapters.connectors.offsets import merge_offsets, parse_offsets, read_offsets


class SetConnectorOffsets(ConnectorOffsetsChange):
    """A request to set some offsets of a stopped connector. The other offsets are unchanged."""

    __slots__ = ()


class SetConnectorOffsetsOperation(ConnectorOffsetsOperation[SetConnectorOffsets]):
    """The operation that sets the offsets of a stopped connector."""

    name = "set-connector-offsets"
    change = SetConnectorOffsets
    documented_changes = (DocumentedChange("set a stopped connector's offsets", "connector set-offsets"),)
    done = "set to these offsets"
    verb = "set-offsets"
    request = ("PATCH", "/offsets")
    fields = (
        CONNECTOR,
        Field("file", "File", metavar="[FILE]", is_file=True),
        Field("typed", "Offsets",
              "Set the next offset that a sink reads (repeatable).", option="--offset", metavar="TOPIC:P=OFFSET",
              is_many=True),
    )  # fmt: skip

    def build_change(self, values: Values) -> SetConnectorOffsets:
        saved = read_offsets(values["file"]) if values["file"] else ()
        offsets = merge_offsets(saved, parse_offsets(values["typed"]))
        return SetConnectorOffsets(values["worker"], values["connector"], offsets)

    def check(self, change: SetConnectorOffsets) -> None:
        """Raise ConfigError if no offsets are given."""
        if not change.offsets:
            raise ConfigError("No offsets specified. Pass a FILE or --offset TOPIC:PARTITION=OFFSET.")

    def command_args(self, change: SetConnectorOffsets) -> tuple[str, ...]:
        offset_args = [
            word
            for entry in change.offsets
            for word in ("--offset", f"{entry.partition_text}={entry.offset_text}")
        ]
        return (*super().command_args(change), *offset_args)

    def diff_lines(self, change: SetConnectorOffsets) -> Iterator[str]:
        before = {entry.partition_key: entry for entry in change.before}
        for entry in change.offsets:
            current = before.get(entry.partition_key)
            if not entry.is_at(current):
                current_text = "none" if current is None else current.offset_text
                yield f"{entry.partition_text}   {current_text} → {entry.offset_text}"

    def body(self, change: SetConnectorOffsets) -> Secret:
        """Return the new offsets as the JSON request body."""
        return Secret(json.dumps({"offsets": [entry.document for entry in change.offsets]}))

    def offsets_match(self, change: SetConnectorOffsets, offsets: Offsets) -> bool:
        current = {entry.partition_key: entry for entry in offsets}
        return all(entry.is_at(current.get(entry.partition_key)) for entry in change.offsets)
