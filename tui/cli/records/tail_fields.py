"""Chooses the format of `ktui tail --fields` and `--csv`."""

import sys
from collections.abc import Sequence
from functools import partial

from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.queries.field_reader import FieldReader
from ktui.adapters.records.query_spec import RecordField
from ktui.tui.exports.field_lines import field_csv_lines, field_json_lines, field_text_lines
from ktui.tui.exports.record_lines import LineFormat


def field_formatter(
    fields: Sequence[RecordField], decoder: Decoder | None, *, as_json: bool, as_csv: bool
) -> LineFormat:
    """Return a function that formats the fields of records as lines of JSON, CSV or tab-separated text."""
    reader = FieldReader(fields, decoder or Decoder())
    if as_json:
        return partial(field_json_lines, reader=reader)
    return partial(
        field_csv_lines if as_csv else field_text_lines, reader=reader, is_terminal=sys.stdout.isatty()
    )
