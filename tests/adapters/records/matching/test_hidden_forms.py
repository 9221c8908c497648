"""A filter matches hexadecimal digits, or the number behind a date, only if it asks for that form."""

import json
from decimal import Decimal
from random import Random
from uuid import UUID

import pytest

from ktui.adapters.common.data_formats import AUTO_FORMATS, DataFormat, RecordFormats
from ktui.adapters.common.decoded_text import RecordPart, TextForm
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.schemas import SchemaRegistry
from ktui.adapters.records.filters.hints import syntax_hint
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.matching import matcher
from ktui.adapters.records.tail_spec import TailSpec
from tests.adapters.records.decoding.avro_samples import avro, framed
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.adapters.records.matching.encoded_values import envelope
from tests.support.record_lines import json_line
from tests.support.searches import key_option, offsets, search, search_with
from tests.tui.scripted_tail import record

TYPES = {
    "day": {"type": "int", "connect.name": "io.debezium.time.Date"},
    "at": {"type": "long", "connect.name": "io.debezium.time.MicroTimestamp"},
    "version": "string",
    "amount": ["null", {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}],
}
ROW = {
    "type": "record",
    "name": "Row",
    "fields": [{"name": name, "type": kind} for name, kind in TYPES.items()],
}
ROWS = [
    {"day": 20_260, "at": 1_700_000_000 * 10**6, "version": "1.10", "amount": Decimal("1.10")},  # 2025-06-21
    {"day": 20_513, "at": 1_750_000_000 * 10**6, "version": "1.1", "amount": None},  # 2026-03-01
]
ORDERS = [record(n, b"\n\norder-%d\x10\x01" % (1_000 + n), b"v") for n in range(12)]


@pytest.fixture(autouse=True)
def _skip_batches(monkeypatch):
    monkeypatch.setattr(matcher, "_DECODED_FIRST", 1)


@pytest.fixture(scope="module")
def stub():
    with StubRegistry() as registry:
        registry.add(1, ROW)
        yield registry


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        *((text, [1]) for text in (".day ^= 2026", "key.day ^= 2026", "2026", "key*=2026", "value~2026")),
        *(
            (text, [0])
            for text in (".day = 20260", ".day < 20300", "key.day = 20260", "20260", ".day !~ ^2026")
        ),
        (".at > 1720000000", [1]),
        (".at = 1750000000000000", [1]),
        ("key.version = 1.1", [1]),
        ("key.version != 1.1", [0]),
        ('{"version":1.1}', [1]),
        ("key.amount = 1.1", [0]),
        ('{"amount":1.1}', [0]),
    ],
)
async def test_schema_decides_how_dates_and_numeric_strings_are_compared(text, expected, stub):
    records = [record(n, data := framed(1, avro(ROW, row)), data) for n, row in enumerate(ROWS)]
    spec = TailSpec("orders", filter=parse_filter(text, 0), formats=AUTO_FORMATS)
    assert offsets(await search_with(spec, records, None, SchemaRegistry(stub.url))) == expected


@pytest.mark.parametrize(
    ("text", "form", "expected"),
    [
        ("key*=3131", "auto", []),
        ("key~3131", "auto", []),
        ("x0a", "auto", []),
        (r"key*=11\x10", "auto", [11]),
        (f"key^=0x{b'..order-101'.hex().replace('2e', '0a')}", "auto", [10, 11]),
        (f"key*={ORDERS[11].key.hex()}", "auto", [11]),
        ("key~^0x.*3131", "auto", [11]),
        ('key*="31 31"', "hex", [11]),
    ],
)
async def test_byte_notation_is_searched_only_on_request(text, form, expected):
    assert offsets(await search(text, ORDERS, RecordFormats(DataFormat(form)))) == expected


def test_json_keeps_the_hexadecimal_form_of_a_readable_key():
    decoded = json.loads(json_line(ORDERS[0], Decoder(formats=AUTO_FORMATS)))["decoded"]
    assert decoded.pop("key_digest")
    assert decoded == {"key": f"0x{ORDERS[0].key.hex()}", "key_format": "hex"}


@pytest.mark.slow
@pytest.mark.parametrize("size", [16, 20, 32])
@pytest.mark.parametrize("has_registry", [False, True])
async def test_hash_that_starts_like_a_schema_id_leaves_a_search_complete(size, has_registry, stub):
    chance = Random(size)
    keys = [(start + chance.randbytes(size))[:size] for start in (b"\0\x11", *[b""] * 19, b"\0\0\x70")]
    records = [record(n, key) for n, key in enumerate(keys)]
    requests = len(stub.received)
    for typed, expected in (f"0x{keys[20].hex()}", [20]), (f"0x{'ab' * size}", []), ("order-7", []):
        registry = SchemaRegistry(stub.url) if has_registry else None
        run = await search_with(key_option("orders", typed), records, None, registry)
        assert (offsets(run), run.view().has_undecoded) == (expected, False)
    assert len(stub.received) == requests


@pytest.mark.slow
@pytest.mark.parametrize(("size", "form"), [(4, TextForm.INT32), (16, TextForm.UUID), (20, TextForm.HEX)])
def test_random_keys_are_hardly_ever_taken_for_binary_text(size, form):
    chance = Random(size)
    decoder = Decoder(formats=AUTO_FORMATS)
    names = [decoder.read(chance.randbytes(size), "orders", RecordPart.KEY).format_name for _ in range(2_000)]
    assert names.count("binary") <= 2
    assert names.count(form) > 1_900


@pytest.mark.slow
@pytest.mark.parametrize("text", ["key.id=65a1", '{"id":"65a1"}', 'key.id["$oid"]=65a1', "key^=65a1"])
async def test_field_of_a_mongodb_key_is_found_by_its_value(text):
    keys = [json.dumps({"id": json.dumps({"$oid": each})}).encode() for each in ("65a0", "65a1")]
    assert offsets(await search(text, [record(n, key) for n, key in enumerate(keys)])) == [1]


async def test_hash_is_found_by_eight_characters_and_fewer_get_advice():
    records = [record(0, bytes.fromhex("1966e694bad9") + Random(1).randbytes(14))]
    assert offsets(await search("key~1966e694", records)) == [0]
    assert "put 0x before" in (await search("key*=1966", records)).view().hints[0]
    assert offsets(await search("key*=0x1966", records)) == [0]


async def test_short_protobuf_key_is_not_searched_as_the_long_of_its_bytes():
    key = b"\n\x03c-7\x10\xac\x02"
    assert offsets(await search(f"key*={str(int.from_bytes(key))[:4]}", [record(0, key)])) == []


@pytest.mark.slow
async def test_composite_binary_keys_are_not_taken_for_hashes():
    records = [record(n, Random(n).randbytes(16) + (1_000 + n).to_bytes(4)) for n in range(30)]
    assert (await search("key=1007", records)).view().has_undecoded


@pytest.mark.slow
async def test_dotnet_guid_is_found_by_its_displayed_start():
    keys = [UUID(int=Random(n).getrandbits(128), version=4).bytes_le for n in range(30)]
    assert offsets(
        await search(f"key*={keys[9].hex()[:5]}", list(map(record, range(30), keys, strict=False)))
    ) == [9]


async def test_miss_shows_the_key_that_spells_the_number_differently():
    view = (await search("key=9.5", [record(0, b"Struct{a=1.00}"), record(1, b"Struct{a=9.50}")])).view()
    assert (view.counts.matched, view.hints[-1].split()[-1]) == (0, "Struct{a=9.50}")


@pytest.mark.parametrize("key", [b"Key(id=order-7777)", b"\n\norder-7777"])
async def test_exhaustive_search_notices_a_wrapper_in_the_middle_of_a_batch(key):
    records = [*(record(n, b"order-%d" % n) for n in range(10)), record(10, key)]
    assert (await search("key=order-7777", records, all_partitions=True)).view().has_undecoded


@pytest.mark.slow
async def test_number_is_compared_with_the_stored_time_in_a_connect_envelope():
    records = [record(n, value=envelope(1, at, "Ann")) for n, at in enumerate((5, 30_000))]
    assert offsets(await search(".at > 20000", records)) == [1]


def test_whole_key_with_wildcards_gets_the_filter_that_was_meant():
    assert syntax_hint(key_option("orders", "*my-key-1*").filter).endswith("key*=my-key-1")
