"""The columns of a tail grow with its records."""

import re

import pytest

from ktui.adapters.common.data_formats import DataFormat, RecordFormats
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.records.tail.lines import TailLineFormatter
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


AVRO = b"\0\0\0\0\5"
BINARY_KEYS = {
    "string": [
        AVRO + bytes([2 * len(name)]) + name
        for name in (b"customer-9", b"customer-12", b"customer-123", b"customer-124")
    ],
    "long": [AVRO + bytes([number, 0xDE, 3]) + b"\1" for number in (0x8A, 0x8C, 0x8E)],
    "large": [AVRO + b"\x90\x30" + b"c" * 3_000 + last for last in (b"1", b"2", b"3")],
    "id first": [AVRO + bytes([number, 3]) + b" acme-europe-west" for number in (0x8A, 0x8C, 0x8E)],
    "id in the middle": [AVRO + b"\x08acme\x06%d\x08west\x08west" % number for number in (197, 198, 199)],
    "id before a short constant": [
        AVRO + tenant + b"\x18order-%d\x04eu" % number
        for tenant in (b" acme-corporation", b"(globex-international")
        for number in (100_001, 100_002, 100_101)
    ],
    "padded int": [number.to_bytes(4) + bytes(20) for number in (199, 200, 201)],
}


@pytest.mark.parametrize("form", [DataFormat.AUTO, DataFormat.TEXT])
@pytest.mark.parametrize("kind", BINARY_KEYS)
@pytest.mark.parametrize("width", [80, 120, 200])
def test_undecoded_keys_with_a_shared_start_look_different(form: DataFormat, kind: str, width: int) -> None:
    formatter = TailLineFormatter(Decoder(formats=RecordFormats(form)), TimeFormatter(), width, 0.0)
    records = [record(key=key, value=b"v") for key in BINARY_KEYS[kind]]
    formatter.widen(records[:1])
    layout = formatter.layout
    formatter.widen(records[1:])
    lines = {plain(formatter.line(each)) for each in records}
    assert len(lines) == len(records)
    assert {text.rindex("v") for text in lines} == {plain(formatter.heading()).index("VALUE")}
    assert not any(re.search(r"…x[0-9a-f]{2}|\\x?.?…", text) for text in lines), "an escape is split"
    assert kind == "large" or formatter.layout != layout, "the first line must be drawn again"


def test_undecoded_keys_show_an_id_of_varying_length_before_a_field_with_few_values() -> None:
    names = [b"customer-%d" % number for number in (80, 87, 115, 122, 353)]
    keys = [
        AVRO + bytes([2 * len(name)]) + name + b"\x12" + region
        for name in names
        for region in (b"eu-west-1", b"us-east-2")
    ]
    formatter = TailLineFormatter(Decoder(), TimeFormatter(), 120, 0.0)
    records = [record(key=key, value=b"v") for key in keys]
    formatter.widen(records)
    assert len({plain(formatter.line(each)) for each in records}) == len(records)
