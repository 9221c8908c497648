"""Detected and stated formats, their limits, and masks under each of them."""

import gzip
import json
import struct
import tracemalloc
from random import Random

import cramjam
import msgpack
import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.data_formats import AUTO_FORMATS, DataFormat, RecordFormats
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import MASK, MaskRule, Masks
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.tui.cli.records.decoding import create_decoder
from tests.adapters.records.decoding.avro_samples import avro, framed
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.adapters.records.matching.encoded_values import WRITERS, envelope
from tests.support.record_lines import json_line, text_line
from tests.support.searches import offsets, search
from tests.tui.scripted_tail import record

AUTO = Decoder(formats=AUTO_FORMATS)


@pytest.mark.parametrize(
    ("data", "name", "content"),
    [
        (struct.pack(">d", 21.5), "float64", 21.5),
        (struct.pack(">q", 2**53 + 1), "int64", 2**53 + 1),
        (
            envelope(-5, 1, "é"),
            "connect json",
            {"total": -0.05, "at": "1970-01-01T00:00:00.001Z", "name": "é"},
        ),
        (
            msgpack.packb({1: b"\xff", "at": msgpack.Timestamp(10, 5_000)}),
            "msgpack",
            {"1": "/w==", "at": "1970-01-01T00:00:10.000005Z"},
        ),
        (gzip.compress(b'{\n"a": 1}', mtime=0), "gzip json", {"a": 1}),
        (bytes(cramjam.zstd.compress(b"hello")), "zstd text", "hello"),
    ],
)
def test_exported_record_has_both_the_decoded_value_and_the_original_bytes(
    data: bytes, name: str, content: object
) -> None:
    (line,) = json_line(record(0, value=data), AUTO).splitlines()
    document = json.loads(line)
    assert document["decoded"].pop("value_digest")
    assert document.pop("decoded") == {"value": content, "value_format": name}
    assert document == json.loads(json_line(record(0, value=data), Decoder()))


@pytest.mark.parametrize("path", [".name", ".payload.name", "..name"])
@pytest.mark.parametrize("form", DataFormat)
def test_record_mask_applies_under_every_decoding_format(form: DataFormat, path: str) -> None:
    masks = Masks([MaskRule("orders", path, part) for part in RecordPart])
    decoder = Decoder(masks=masks, formats=RecordFormats(form, form))
    wrapped = envelope(1, 1, "secret")
    packed = msgpack.packb({"name": "secret"})
    for data in (b'{"name":"secret"}', wrapped, gzip.compress(wrapped), packed, packed + b"x", b"secret\0\0"):
        each = record(0, data, data)
        document = json.loads(json_line(each, decoder))
        assert document["masked"] == ["key", "value"]
        assert MASK in document["value"]
        assert "secret" not in json.dumps(document) + text_line(each, None, decoder)


@pytest.mark.slow
@pytest.mark.parametrize("codec", ["gzip", "zstd"])
def test_value_decompression_is_limited_to_1_mib_for_previews_and_16_mib_for_whole_records(
    codec: str,
) -> None:
    fits, too_large = (
        bytes(getattr(cramjam, codec).compress(b"x" * size)) for size in (16 << 20, (16 << 20) + 1)
    )
    assert "1 MiB" in AUTO.read(fits, "t", RecordPart.VALUE).note
    assert len(AUTO.for_whole_records().read(fits, "t", RecordPart.VALUE).text) == 16 << 20
    assert "16 MiB" in AUTO.for_whole_records().read(too_large, "t", RecordPart.VALUE).note


@pytest.mark.slow
@pytest.mark.parametrize("form", DataFormat)
def test_corrupt_record_is_exported_as_valid_json_in_every_decoding_format(form: DataFormat) -> None:
    chance = Random(str(form))
    decoder = Decoder(formats=RecordFormats(form, form))
    for write in [*WRITERS.values()] * 10:
        data = bytearray(write(chance))
        data[chance.randrange(len(data))] = chance.randrange(256)
        each = record(0, bytes(data), bytes(data[: chance.randint(0, 2 * len(data))]))
        assert json.loads(json_line(each, decoder))["size"] == each.size


@pytest.mark.slow
async def test_key_that_looks_like_a_schema_id_is_decoded_as_a_number_if_the_format_is_int64() -> None:
    schema = {"type": "record", "name": "Scan", "fields": [{"name": "body", "type": "string"}]}
    each = record(0, (987_654_321).to_bytes(8), framed(1, avro(schema, {"body": "x" * (2 << 20)})))
    with StubRegistry() as registry:
        registry.add(1, schema)
        target = ConnectionConfig(schema_registry=registry.url)
        decoder = create_decoder(target, RecordFormats(DataFormat.INT64))
        await decoder.prepare([each])
        assert '  987654321  Scan {"body":"xx' in text_line(each, 200, decoder)
        run = await search("key=987654321 and .body", [each], decoder.formats, target)
        assert (offsets(run), run.view().notes) == ([0], ())


@pytest.mark.parametrize("path", [".card.number", ".payload.card.number"])
@pytest.mark.parametrize(
    "content",
    [
        [7, ["secret"]],
        {0: 7, 1: {0: "secret"}},
        {"card": ["secret"]},
        {"card": msgpack.packb({"number": "secret"})},
    ],
)
def test_whole_messagepack_value_is_masked_if_its_fields_have_no_names(content: object, path: str) -> None:
    decoder = Decoder(masks=Masks([MaskRule("t", path)]), formats=RecordFormats(value=DataFormat.MSGPACK))
    assert decoder.read(msgpack.packb(content), "t", RecordPart.VALUE).text == MASK
    named = msgpack.packb([{"tags": [1], "card": {"number": "secret"}}, {"card": None}])
    shown = json.loads(decoder.read(named, "t", RecordPart.VALUE).text)
    assert shown == [{"tags": [1], "card": {"number": MASK}}, {"card": None}]


@pytest.mark.parametrize(
    "data",
    [(b"\xdc\x27\x10" * 500).ljust(20_000), gzip.compress(Random(1).randbytes(20_000).hex().encode())],
    ids=["nested array headers", "gzip"],
)
def test_decoding_a_20_kb_value_allocates_less_than_4_mib(data: bytes) -> None:
    tracemalloc.start()
    try:
        AUTO.for_whole_records().read(data, "t", RecordPart.VALUE)
        assert tracemalloc.get_traced_memory()[1] < 4 << 20
    finally:
        tracemalloc.stop()


@pytest.mark.parametrize("card", [["secret"], {0: "secret"}, {"number": "secret"}])
def test_recursive_mask_hides_a_field_in_nested_messagepack(card: object) -> None:
    decoder = Decoder(
        masks=Masks([MaskRule("t", "..number")]), formats=RecordFormats(value=DataFormat.MSGPACK)
    )
    shown = decoder.read(msgpack.packb({"order": {"card": card}}), "t", RecordPart.VALUE).text
    assert "secret" not in shown
    assert (shown == MASK) == ("number" not in card)
