"""The columns of a tail grow with its records."""

from __future__ import annotations

import pytest

from ktui.adapters.common.data_formats import DataFormat, RecordFormats
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.tail.lines import TailLineFormatter
from ktui.widgets.text.cells import plain
from tests.support.records import record


@pytest.mark.parametrize("rows", [3, 12, 40])
def test_json_column_grows_with_its_values_at_any_screen_height(rows: int) -> None:
    formatter = TailLineFormatter(Decoder(), TimeFormatter(), 80, 0.0)
    for first in (10_000, 1_000_000):
        records = [record(key=b"k", value=b'{"n":%d}' % (first + row)) for row in range(rows)]
        formatter.widen(records)
        assert plain(formatter.line(records[0])).split()[-1] == str(first)


@pytest.mark.parametrize(("width", "shown"), [(80, "{…1007,…2}"), (160, '{"order_id":1007,"line_no":2}')])
def test_json_key_loses_its_field_names_before_its_values(width: int, shown: str) -> None:
    formatter = TailLineFormatter(Decoder(), TimeFormatter(), width, 0.0)
    order_line = record(key=b'{"order_id":1007,"line_no":2}', value=b"v")
    formatter.widen([order_line])
    assert shown in plain(formatter.line(order_line))


@pytest.mark.parametrize("form", [DataFormat.AUTO, DataFormat.TEXT])
@pytest.mark.parametrize("prefix", [b"\x18customer-12", b"\x90\xde", b"\x90\x03" + b"c" * 199])
def test_avro_keys_without_a_registry_differ_at_80_columns(form: DataFormat, prefix: bytes) -> None:
    formatter = TailLineFormatter(Decoder(formats=RecordFormats(form)), TimeFormatter(), 80, 0.0)
    records = [record(key=b"\0\0\0\0\5" + prefix + last, value=b"v") for last in (b"1", b"2", b"3")]
    formatter.widen(records)
    lines = {plain(formatter.line(each)) for each in records}
    assert len(lines) == len(records)
    assert not any("18customer" in text for text in lines), "half of an escape looks like data"
    assert {text.rindex("v") for text in lines} == {plain(formatter.heading()).index("VALUE")}
