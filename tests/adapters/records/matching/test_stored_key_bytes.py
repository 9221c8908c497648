"""A search for the stored bytes of a schema-encoded key is complete although the keys cannot be decoded."""

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.records.record import Record, TimestampType
from tests.adapters.records.decoding.avro_samples import avro, framed
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.support.searches import key_option, offsets, search, search_with

PRINTED = "0x0000000001d80f"
KEYS = [framed(1, avro("long", 1003)), framed(1, avro("long", 1004)), framed(2, avro("long", 1004))]
ID_HEADER = (("__key_schema_id", b"\0\0\0\0\1"),)


def records(keys: list[bytes], *, has_header: bool = False) -> list[Record]:
    headers = ID_HEADER if has_header else ()
    return [
        Record("orders", 0, at, 1, TimestampType.CREATE, key, b"v", headers) for at, key in enumerate(keys)
    ]


@pytest.mark.parametrize("key_format", [None, "text"])
@pytest.mark.parametrize(
    "key",
    [
        PRINTED,
        "0000000001D80F",
        "00:00:00:00:01:d8:0f",
        "AAAAAAHYDw==",
        '{"base64":"AAAAAAHYDw=="}',
        r"\x00\x00\x00\x00\x01\xd8\x0f",
    ],
)
async def test_key_in_any_notation_of_its_bytes_needs_no_registry(key, key_format):
    run = await search_with(key_option("orders", key, key_format), records(KEYS), None, None)
    view = run.view()
    assert (offsets(run), view.has_undecoded, view.notes, view.hints) == ([1], False, (), ())


@pytest.mark.parametrize(
    ("text", "found", "is_complete"),
    [
        (f"key=={PRINTED}", [1], True),
        (f"key!={PRINTED}", [0, 2], True),
        (f"key={PRINTED} or key=0x0000000002d80f", [1, 2], True),
        ("key^=0x0000000001d8", [1], False),  # A decoded string may start like this.
        ("key=0x0000000001da0f", [], True),
        ("key=1004", [], False),
        (f"key={PRINTED} or key=1003", [1], False),
        ("key=0xd80f", [], False),  # These bytes may be a field of the key.
    ],
)
async def test_search_is_complete_only_if_every_key_condition_has_a_schema_id(text, found, is_complete):
    run = await search(text, records(KEYS))
    assert (offsets(run), run.view().has_undecoded) == (found, not is_complete)


async def test_key_whose_schema_is_not_in_the_registry_is_compared_exactly():
    with StubRegistry() as registry:
        target = ConnectionConfig(schema_registry=registry.url)
        run = await search(f"key={PRINTED}", records(KEYS), target=target)
    assert (offsets(run), run.view().has_undecoded) == ([1], False)


async def test_key_whose_schema_id_is_in_a_header_is_compared_exactly():
    made = records([b"\xd6\x0f", b"\xd8\x0f"], has_header=True)
    run = await search("key=0xd80f", made)
    assert (offsets(run), run.view().has_undecoded) == ([1], False)


@pytest.mark.parametrize("has_header", [False, True])
@pytest.mark.parametrize("text", ["0xdeadbeef01", PRINTED])
async def test_avro_string_that_looks_like_bytes_is_not_reported_absent(text, has_header):
    keys = [avro("string", each) for each in ("0xfeedface02", text)]
    made = records(keys if has_header else [framed(1, key) for key in keys], has_header=has_header)
    run = await search(f"key={text}", made)
    assert offsets(run) == [1] or run.view().has_undecoded


@pytest.mark.parametrize("key_format", [None, "text"])
@pytest.mark.parametrize(
    "text", ["0012abcd-1111-4222-8333-444455556666", "00:1a:2b:3c:4d:5e", "ABx9kQ2mZ7pL0aWq3Rt5Yg=="]
)
async def test_avro_string_that_spells_a_schema_id_by_chance_is_not_reported_absent(text, key_format):
    made = records([avro("string", "other"), avro("string", text)], has_header=True)
    run = await search_with(key_option("orders", text, key_format), made, None, None)
    assert run.view().has_undecoded
