"""Each operator finds the same bytes in each part of a record, in each format and in each usual notation."""

import gzip
import json
import re
from base64 import b64encode, urlsafe_b64encode
from ipaddress import ip_address
from uuid import UUID

import msgpack
import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.data_formats import DataFormat, RecordFormats
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.schema_file import SchemaFile
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.filters.key_words import quote
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.matching import matcher
from ktui.adapters.records.matching.byte_notations import ByteNotations
from ktui.adapters.records.reading.start import registry_for
from ktui.adapters.records.tail_spec import TailSpec
from tests.support.record_lines import text_line
from tests.support.searches import offsets, search, search_with
from tests.tui.scripted_tail import record

TRACE = bytes.fromhex("7c1e55aa90d34f0b8e21c4d6a3f9b003")
ADDRESS = bytes((198, 51, 100, 7))
SOUGHT = 6
HEXADECIMAL = [
    TRACE.hex(),
    TRACE.hex().upper(),
    f"0x{TRACE.hex()}",
    TRACE.hex(" "),
    TRACE.hex(":"),
    str(UUID(bytes=TRACE)),
]
BASE64 = [b64encode(TRACE).decode(), urlsafe_b64encode(TRACE).decode().rstrip("=")]
NOTATIONS = {
    TRACE: [*HEXADECIMAL, *BASE64, str(ip_address(TRACE))],
    ADDRESS: ["198.51.100.7", "0xc6336407", "xjNkBw=="],
}
CONNECT = {"type": "struct", "fields": [{"field": "id", "type": "bytes"}]}
CONTAINERS = {
    "protobuf": lambda data: b"\n%c%b" % (len(data), data),
    "avro": lambda data: b"%c%b" % (2 * len(data), data),
    "msgpack": lambda data: msgpack.packb({"id": data, "ok": True}),
    "gzip": lambda data: gzip.compress(msgpack.packb({"id": data})),
    "connect": lambda data: json.dumps(
        {"schema": CONNECT, "payload": {"id": b64encode(data).decode()}}
    ).encode(),
}
SCHEMAS = {
    "protobuf": ("span.proto", 'syntax = "proto3"; message Span { bytes id = 1; }'),
    "avro": ("span.avsc", '{"type": "record", "name": "Span", "fields": [{"name": "id", "type": "bytes"}]}'),
}


@pytest.fixture(autouse=True)
def _skip_batches(monkeypatch):
    monkeypatch.setattr(matcher, "_DECODED_FIRST", 1)


def records(part, sought, write=bytes):
    """Return records of which only one, after the first batch, has the bytes in the given part."""
    made = []
    for n in range(8):
        data = write(sought if n == SOUGHT else bytes((byte + n + 1) % 256 for byte in sought))
        headers = (("h", data if part == "header.h" else b"x"),)
        made.append(
            record(n, data if part == "key" else b"k", data if part == "value" else b"v", headers=headers)
        )
    return made


def filters(name, text, operators):
    return [f"{name}{operator}{quote(text)}" for operator in operators] + [quote(text)]


async def wrong_results(texts, made, formats, target=None):
    registry = registry_for(target or ConnectionConfig())
    wrong = []
    for text in texts:
        run = await search_with(
            TailSpec("orders", filter=parse_filter(text, 0), formats=formats), made, target, registry
        )
        if offsets(run) != [n for n in range(8) if (n == SOUGHT) is not bool(re.match(r"[\w.]+![=~]", text))]:
            wrong.append(text)
    return wrong


def schema_target(container, part, directory):
    if container not in SCHEMAS:
        return None
    name, text = SCHEMAS[container]
    (directory / name).write_text(text)
    return ConnectionConfig(
        schema_files=(SchemaFile("orders", str(directory / name), part=RecordPart(part)),)
    )


@pytest.mark.slow
@pytest.mark.parametrize("form", [DataFormat.AUTO, DataFormat.TEXT, DataFormat.HEX])
@pytest.mark.parametrize("part", ["key", "value", "header.h"])
@pytest.mark.parametrize("sought", NOTATIONS)
async def test_bytes_are_found_in_every_notation(sought, part, form):
    operators = ["=", "!=", "*=", *["^="] * (part == "key")]
    texts = [each for text in NOTATIONS[sought] for each in filters(part, text, operators)]
    if sought is TRACE:
        texts += [f"{part}~{quote(f'{text}$')}" for text in HEXADECIMAL]
        texts += [f"{part}~^7c1e55aa.*b[0-9]03$", "~(?i)7C1E55AA90", "7c1e55aa*"]
    formats = RecordFormats(DataFormat.AUTO if form is DataFormat.TEXT else form, form)
    assert await wrong_results(texts, records(part, sought), formats) == []


@pytest.mark.slow
@pytest.mark.parametrize("container", CONTAINERS)
@pytest.mark.parametrize("part", ["key", "value"])
@pytest.mark.parametrize("sought", NOTATIONS)
async def test_bytes_field_is_found_in_every_notation(sought, part, container, tmp_path):
    name = "key.id" if part == "key" else ".id"
    texts = [each for text in NOTATIONS[sought] for each in filters(name, text, ["=", "!=", "*=", "^="])]
    if sought is TRACE:
        texts += [
            f"{name}={TRACE.hex()}",
            f"{name}^=0x7c1e55",
            f"{name}~^7c1e55aa.*03$",
            f"{name}!~b003f|7c1e55aa",
        ]
    made = records(part, sought, CONTAINERS[container])
    target = schema_target(container, part, tmp_path)
    assert await wrong_results(texts, made, RecordFormats(DataFormat.AUTO, DataFormat.AUTO), target) == []


@pytest.mark.parametrize("container", ["protobuf", "avro", "msgpack"])
async def test_text_in_a_bytes_field_is_found(container, tmp_path):
    texts = [".id*=INV-7703", ".id^=INV-77", r".id~INV-\d+", "INV-7703", ".id!~INV"]
    made = records("value", b"INV-7703\xff", CONTAINERS[container])
    target = schema_target(container, "value", tmp_path)
    assert await wrong_results(texts, made, RecordFormats(value=DataFormat.AUTO), target) == []


@pytest.mark.parametrize("part", ["key", "value", "header.h"])
@pytest.mark.parametrize(
    "stored",
    [
        r'{"t": "Z\u00fcrich \/cart\/77 R&D"}',
        r'{"t": "Zürich /cart/77 R\u0026D"}',
        r'{"t": "Z\u00FCrich /cart/77 R\u0026D"}',
    ],
)
async def test_regular_expression_finds_escaped_json(stored, part):
    patterns = ["Zürich", "(?i)zÜrich", r"/cart/\d+", "R&D", "Z.rich"]
    texts = [f"{name}~{quote(pattern)}" for pattern in patterns for name in (part, "")]
    texts += [f"{part}!~Zürich", f"{part}*=Zürich"]
    made = records(part, b"+", lambda data: stored.encode() if data == b"+" else b'{"t": "other"}')
    assert await wrong_results(texts, made, RecordFormats(DataFormat.AUTO)) == []


@pytest.mark.parametrize("part", ["key", "value", "header.h"])
@pytest.mark.parametrize(
    "stored", [b"one\ttwo\nthree", "zero\u200bwidth".encode(), b"a\x01b", b"\xff\xfe\x00\x01\x80"]
)
async def test_escapes_that_the_command_line_prints_find_the_record(stored, part):
    made = records(part, b"+", lambda data: stored if data == b"+" else stored[:1] + b"other")
    formats = RecordFormats(DataFormat.AUTO)
    key, header, value = text_line(made[SOUGHT], None, Decoder(formats=formats)).rstrip("\n").split("  ")[3:]
    printed = {"key": key, "value": value, "header.h": header[3:-1]}[part]
    assert await wrong_results(filters(part, printed, ["=", "*="]), made, formats) == []


@pytest.mark.parametrize("text", ["e781aa$", "^029a.*aa$", "(?i)E781AA", "e7:81:a[ab]$", "81 aa$"])
async def test_regular_expression_on_hexadecimal_keys_ignores_the_notation(text):
    made = records("key", bytes.fromhex("029acbe781aa"))
    assert await wrong_results([f"key~{quote(text)}"], made, RecordFormats(DataFormat.HEX)) == []


@pytest.mark.parametrize("text", ["value*=0x5a", '.id*="<"', "10.0.0.1", ".n=0x07"])
async def test_text_and_numbers_are_not_taken_for_bytes(text):
    made = [record(0, b"k", b"Z"), record(1, b"k", msgpack.packb({"id": "PAID", "n": [10, 0, 0, 1]}))]
    assert offsets(await search(text, made)) == []


@pytest.mark.parametrize(
    "text", ["failed", "PaymentFailed", "order-1234567", "eu/ORD-7/Items", "2026-03-01", "1234567"]
)
def test_ordinary_words_need_no_second_byte_search(text):
    condition = parse_filter(f"value={text}", 0).conditions[0]
    assert ByteNotations(condition, DataFormat.AUTO).needles == []


def test_text_with_separators_is_readable_if_it_has_the_size_of_a_uuid():
    data = b"berlin\x01shelf1001"
    line = text_line(
        record(0, data, data, headers=(("h", data),)), None, Decoder(formats=RecordFormats(DataFormat.AUTO))
    )
    assert line.count(r"berlin\x01shelf1001") == 3


@pytest.mark.parametrize(
    ("text", "is_complete"),
    [
        ("value*=0x7c1e55", True),
        (TRACE.hex(":"), True),
        (quote(BASE64[0]), True),
        ("value*=0x7c1e55 or value*=PAID", False),  # An enum symbol is stored as a number.
        ("value*=0x7c1e55 or .status=PAID", False),
    ],
)
@pytest.mark.parametrize("form", [DataFormat.AUTO, DataFormat.TEXT])
async def test_binary_values_need_no_format_for_a_complete_search_of_bytes(text, is_complete, form):
    made = records("value", TRACE, lambda data: data + b"\xff\xfe")
    run = await search(text, made, RecordFormats(DataFormat.AUTO, form))
    assert (offsets(run), run.view().has_undecoded) == ([SOUGHT], not is_complete)


async def test_search_of_bytes_is_incomplete_if_values_stay_compressed():
    made = records("value", TRACE * 9, gzip.compress)
    run = await search("value*=0x7c1e55", made, RecordFormats(DataFormat.AUTO, DataFormat.TEXT))
    assert run.view().has_undecoded


@pytest.mark.parametrize(
    ("text", "found"), [(".status==paid", [1]), (".status!=paid", [0]), (".status^=pai", [1])]
)
async def test_avro_string_is_not_decoded_as_base64(text, found, tmp_path):
    fields = [{"name": name, "type": "string"} for name in ("status", "note")]
    (schema := tmp_path / "order.avsc").write_text(
        json.dumps({"type": "record", "name": "Order", "fields": fields})
    )
    target = ConnectionConfig(schema_files=(SchemaFile("orders", str(schema)),))
    made = [record(0, b"k", b"\x10cGFpZA==\x08paid"), record(1, b"k", b"\x08paid\x00")]
    spec = TailSpec("orders", filter=parse_filter(text, 0))
    assert offsets(await search_with(spec, made, target, registry_for(target))) == found
