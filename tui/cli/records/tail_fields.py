"""Formats the records of `ktui tail --fields` and `--csv`."""

from __future__ import annotations

import sys
from collections.abc import Callable, Sequence

from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.queries.field_reader import FieldReader
from ktui.adapters.records.queries.stored_keys import ReadableKey
from ktui.adapters.records.query_spec import RecordField
from ktui.adapters.records.record import Record
from ktui.tui.exports.record_fields import fields_csv, fields_json, value_label
from ktui.tui.text.sanitise import safe


def field_formatter(
    fields: Sequence[RecordField], decoder: Decoder | None, *, as_json: bool, as_csv: bool
) -> Callable[[Record], str]:
    """Return a function that formats a record's fields as a line of JSON, CSV or tab-separated text."""
    reader, is_terminal = FieldReader(fields, decoder or Decoder()), sys.stdout.isatty()

    def format_record(record: Record) -> str:
        row = reader.row(record)
        if as_json:
            line = fields_json(fields, row)
        elif as_csv:
            line = safe(fields_csv(row)) if is_terminal else fields_csv(row)
        else:
            line = "\t".join(
                safe(value.label if is_terminal and isinstance(value, ReadableKey) else value_label(value))
                for value in row
            )
        # A JSON string can hold half of a surrogate pair.
        return line.encode("utf-8", "backslashreplace").decode() + "\n"

    return format_record
