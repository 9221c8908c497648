"""The output for a single record, which is a batch of one."""

from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.queries.field_reader import FieldReader
from ktui.adapters.records.queries.field_syntax import parse_fields
from ktui.adapters.records.queries.json_values import Selected
from ktui.adapters.records.record import Record
from ktui.tui.cli.records.tail_fields import field_formatter
from ktui.tui.cli.records.tail_text import text_lines
from ktui.tui.exports.record_json import json_lines


def json_line(record: Record, decoder: Decoder | None = None) -> str:
    return next(json_lines([record], decoder)).text


def text_line(record: Record, width: int | None, decoder: Decoder | None = None) -> str:
    return next(text_lines([record], width, decoder)).text


def fields_line(record: Record, fields: str, decoder: Decoder | None = None, *, as_csv: bool = False) -> str:
    return next(field_formatter(parse_fields(fields), decoder, as_json=False, as_csv=as_csv)([record])).text


def field_row(reader: FieldReader, record: Record) -> tuple[Selected, ...]:
    return tuple(column.selected()[0] for column in next(reader.columns([record])))
