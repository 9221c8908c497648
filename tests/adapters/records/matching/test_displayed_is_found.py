"""Whatever ktui displays of a record finds that record, in every format."""

from __future__ import annotations

import gzip
import json
import struct
from base64 import b64encode
from collections.abc import Callable
from random import Random
from typing import Any
from uuid import UUID

import cramjam
import msgpack
import pytest

from ktui.adapters.common.data_formats import DataFormat, RecordFormats
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.exact_json import dump_exact_json, parse_json
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.matching import matcher
from ktui.tui.cli.records.tail_text import record_line
from tests.support.searches import offsets, search
from tests.tui.scripted_tail import record


def word(chance: Random) -> str:
    return "".join(chance.choices("abcxyz019-é東", k=chance.randint(1, 12)))


def row(chance: Random) -> dict[str, Any]:
    return {"id": chance.getrandbits(63), "name": word(chance), "price": chance.uniform(-9, 9), "ok": True}


def window(chance: Random, count: int) -> bytes:
    start = chance.randrange(15 * 10**11, 2 * 10**12)
    return struct.pack(">qq", start + 5, start)[-8 * count :]


def envelope(total: int, at: int, name: str) -> bytes:
    logical = "org.apache.kafka.connect.data."
    fields = [
        {"field": "total", "type": "bytes", "name": f"{logical}Decimal", "parameters": {"scale": "2"}},
        {"field": "at", "type": "int64", "name": f"{logical}Timestamp"},
        {"field": "name", "type": "string"},
    ]
    payload = {"total": b64encode(total.to_bytes(5, signed=True)).decode(), "at": at, "name": name}
    return json.dumps({"schema": {"type": "struct", "fields": fields}, "payload": payload}).encode()


WRITERS: dict[str, Callable[[Random], bytes]] = {
    "text": lambda c: word(c).encode(),
    "hex": lambda c: b"\xff" + c.randbytes(10),
    "int32": lambda c: struct.pack(">i", c.randint(-1, 1) * c.getrandbits(c.randint(1, 31))),
    "int64": lambda c: struct.pack(">q", c.randint(-1, 1) * c.getrandbits(c.randint(1, 63))),
    "float32": lambda c: struct.pack(">f", c.uniform(-1e4, 1e4)),
    "float64": lambda c: struct.pack(">d", c.uniform(-1e4, 1e4)),
    "uuid": lambda c: UUID(int=c.getrandbits(128), version=4).bytes,
    "uuid text": lambda c: str(UUID(int=c.getrandbits(128))).encode(),
    "json": lambda c: json.dumps(row(c)).encode(),
    "json string": lambda c: json.dumps(word(c)).encode(),
    "json field": lambda c: json.dumps({"id": word(c)}).encode(),
    "json envelope": lambda c: envelope(c.randint(-(10**9), 10**9), c.getrandbits(41), word(c)),
    "windowed": lambda c: word(c).encode() + window(c, 1),
    "windowed session": lambda c: word(c).encode() + window(c, 2),
    "windowed changelog": lambda c: c.getrandbits(20).to_bytes(8) + window(c, 1) + bytes(4),
    "msgpack": lambda c: msgpack.packb(row(c)),
    "gzip": lambda c: gzip.compress(json.dumps(row(c)).encode()),
    "zstd": lambda c: bytes(cramjam.zstd.compress(msgpack.packb(row(c)))),
}


def test_every_format_has_a_writer() -> None:
    assert {name.split()[0] for name in WRITERS} == set(DataFormat) - {DataFormat.AUTO}


@pytest.mark.parametrize("is_detected", [True, False])
@pytest.mark.parametrize("name", WRITERS)
async def test_displayed_text_finds_its_record(
    name: str, is_detected: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(matcher, "_DECODED_FIRST", 0)  # The byte search must not skip a match either.
    chance, write = Random(name), WRITERS[name]
    form = DataFormat.AUTO if is_detected else DataFormat(name.split()[0])
    is_key_only = name.startswith("windowed")
    write_value = WRITERS["int64"] if is_key_only else write
    decoder = Decoder(formats=RecordFormats(form, DataFormat.AUTO if is_key_only else form))
    write_header = WRITERS["text" if form is DataFormat.TEXT else chance.choice(["int32", "float64", "uuid"])]
    records = [
        record(n, write(chance), write_value(chance), headers=(("h", write_header(chance)),))
        for n in range(12)
    ]
    rows = [record_line(each, None, decoder).rstrip("\n").split("  ")[3:] for each in records]
    for each, (key, header, value) in zip(records, rows, strict=True):
        assert key == decoder.read_part(each, RecordPart.KEY).text  # As the console shows it.
        for column, text in enumerate((f"key='{key}'", f"header.h='{header[3:-1]}'", f"value='{value}'")):
            expected = [n for n, other in enumerate(rows) if other[column] == rows[each.offset][column]]
            assert offsets(await search(text, records, decoder.formats)) == expected, text
        content = parse_json(value) if value.startswith('{"') else {}
        assert isinstance(content, dict)
        for text in (
            f"'{key}'",
            *(f".{field} = {dump_exact_json(shown)}" for field, shown in content.items()),
        ):
            assert each.offset in offsets(await search(text, records, decoder.formats)), text
