"""The console and the command line agree on keys in other spellings, and on numbers that are searched for text."""

import json
import struct
from collections.abc import Callable
from dataclasses import replace
from unittest.mock import patch
from uuid import UUID

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.data_formats import AUTO_FORMATS
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import MaskRule
from ktui.adapters.records.decoding.schemas import SchemaRegistry
from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.matching import matcher
from ktui.adapters.records.tail_spec import TailSpec
from tests.adapters.records.decoding.avro_samples import avro, framed
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.support.searches import key_option, offsets, search_with
from tests.tui.scripted_tail import record

ID = UUID("3b1f6c0a-52d4-4e7b-9a18-c07de2f4a6b9")
RARE = 22
"""An offset in the middle of a batch that a byte search may skip."""


@pytest.fixture(params=["command line", "console"])
def find(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> Callable:
    monkeypatch.setattr(matcher, "_DECODED_FIRST", 1)

    async def run(text, records, registry=None, target=None):
        wanted = parse_filter(text, 0)
        spec = TailSpec("orders", filter=wanted, formats=AUTO_FORMATS)
        if request.param == "command line":
            spec = replace(key_option("orders", "any"), filter=wanted)
        return await search_with(spec, records, target, registry)

    return run


def among(rare: bytes, write: Callable[[int], bytes] = lambda n: b"D%d" % n) -> list:
    return [record(n, rare if n == RARE else write(5000 + n), b"v") for n in range(RARE + 2)]


@pytest.mark.parametrize(
    ("typed", "stored"),
    [
        *(("C1002", stored) for stored in ("C1002     ", " C1002", "C1002\n", "C1002\r", "\ufeffC1002")),
        *(("C1002", stored) for stored in ("C1002\xa0", "\u200bC1002\t")),
        ("7", "7 "),
        ('"C1002 "', "C1002"),
        *((str(ID), stored) for stored in (str(ID).upper(), ID.hex, f"{{{ID}}}", ID.urn, f"{ID} ")),
        (str(ID).upper(), str(ID)),
    ],
)
@pytest.mark.parametrize("wrap", [str, lambda text: json.dumps({"id": text})])
async def test_similar_key_is_named_with_a_filter_that_finds_it(find, typed, stored, wrap):
    records = among(wrap(stored).encode(), lambda n: wrap(f"D{n}").encode())
    view = (await find(f"key={typed}", records)).view()
    assert (view.counts.matched, view.has_undecoded, view.has_suspect) == (0, True, True)
    (hint,) = view.hints
    assert hint.isprintable()
    assert offsets(await find(hint.partition("use the filter ")[2], records)) == [RARE]


@pytest.mark.parametrize("stored", [b"\nc1", b"c1\0", b"Key(id=c1)"])
async def test_short_key_is_noticed_beside_control_characters_and_in_a_wrapper(find, stored):
    assert (await find("key=c1", among(stored))).view().has_suspect


@pytest.mark.slow
@pytest.mark.parametrize(("typed", "stored"), [("C1002", "C1002".ljust(40)), (str(ID), str(ID).upper())])
async def test_similar_key_is_noticed_inside_avro(find, typed, stored):
    records = among(framed(7, avro("string", stored)), lambda n: framed(7, avro("string", f"D{n}")))
    with StubRegistry() as stub:
        stub.responses["/schemas/ids/7"] = {"schema": '"string"'}
        (hint,) = (await find(f"key={typed}", records, SchemaRegistry(stub.url))).view().hints
    assert hint.endswith(f'key="{stored}"')


async def test_masked_similar_key_is_not_revealed(find):
    target = ConnectionConfig(mask_rules=(MaskRule("orders", "", RecordPart.KEY),))
    view = (await find(f"key={ID}", among(str(ID).upper().encode()), target=target)).view()
    assert view.has_suspect
    assert str(ID).upper() not in " ".join(view.hints)


@pytest.mark.parametrize("stored", [b"C10020", b"xC1002", b"C1002 b", b"c1002", b"C 1002"])
async def test_key_that_differs_visibly_leaves_a_miss_certain(find, stored):
    assert not (await find("key=C1002", among(stored))).view().has_undecoded


async def test_long_is_not_taken_for_a_padded_digit(find):
    records = [record(n, (ord("0") + n).to_bytes(8)) for n in range(10)]
    assert not (await find("key=1", records)).view().has_undecoded


@pytest.mark.parametrize("size", [4, 8])
async def test_text_that_nuls_pad_to_the_size_of_a_number_is_noticed(find, size):
    records = among(b"C1".ljust(size, b"\0"), lambda n: (b"D%d" % (n % 10)).ljust(size, b"\0"))
    view = (await find("key=C1", records)).view()
    assert view.has_suspect
    (hint,) = view.hints
    named = hint.partition(", but ")[2].split()[0]
    assert offsets(await find(f"key={named}", records)) == [RARE]


async def test_match_outweighs_a_similar_key(find):
    run = await find("key=C1002", [record(0, b"C1002 "), record(1, b"C1002")])
    assert (offsets(run), run.view().has_undecoded, run.view().hints) == ([1], False, ())


async def test_example_key_shows_its_padding(find):
    (hint,) = (await find("key=other", [record(0, "C1001\xa0 ".encode())])).view().hints
    assert hint.endswith(r'"C1001\u00a0 "')


@pytest.mark.parametrize(
    ("typed", "stored"),
    [
        (1007, struct.pack(">q", 1007)),
        (1007, struct.pack(">i", 1007)),
        (1007, struct.pack(">d", 1007)),
        (-5, struct.pack(">q", -5)),
        (1_790_000_000_000, struct.pack(">q", 1_790_000_000_000)),
        (ID, ID.bytes),
    ],
)
@pytest.mark.parametrize("text", ["key={}", "key in ({}, other)", "key={} and value=v", '"{}"', "key^={}"])
async def test_number_or_uuid_is_found_in_binary_among_text_keys(find, text, typed, stored):
    assert offsets(await find(text.format(typed), among(stored))) == [RARE]


async def test_many_numbers_in_a_filter_do_not_multiply_the_passes_over_the_data(find):
    run = await find(" ".join(map(str, range(1000, 1010))), [])
    assert len(run.filter.wide_needle_sets) == 3  # As text, as an integer and as a double.


async def test_batch_is_not_tested_for_text_in_values_or_inside_longer_keys(find):
    records = [record(n, b"1007%d" % n, b"at 1007 \0\0\3\xef") for n in range(40)]
    with patch.object(Filter, "holds", autospec=True, side_effect=Filter.holds) as holds:
        assert not (await find("key=1007", records)).view().has_undecoded
    assert holds.call_count == 4


@pytest.mark.parametrize(
    ("text", "is_certain"),
    [
        ("key=c7", True),
        (f"key={ID}", True),
        ("key=2026-03-01", False),
        ('{"id":7}', False),
        ('key="id=7"', False),
    ],
)
@pytest.mark.parametrize(
    "write", [lambda n: n.to_bytes(8), lambda n: n.to_bytes(4), lambda n: b'{"key":%d}' % n]
)
async def test_numeric_keys_are_no_match_for_text_that_cannot_mean_a_number(find, write, text, is_certain):
    view = (await find(text, [record(n, write(1000 + n)) for n in range(8)])).view()
    assert (view.counts.matched, view.has_undecoded) == (0, not is_certain)


@pytest.mark.parametrize("other", [framed(7, b"\x0cabcdef"), b"\x08\x96\x01\x10\xff\x01"])
async def test_numeric_keys_do_not_vouch_for_undecoded_keys_beside_them(find, other):
    records = [record(n, other if n >= 8 else (1000 + n).to_bytes(8)) for n in range(12)]
    assert (await find("key=c7", records)).view().has_undecoded


@pytest.mark.parametrize("text", ["failed", ".status = failed", "value~fail(ed|ure)"])
@pytest.mark.parametrize(
    ("value", "is_certain"),
    [
        (b"\xff\xfe\x00\x01", True),
        ((1500).to_bytes(8), True),
        (framed(7, b"\x04c7"), False),  # These eight bytes are a Long too.
        (framed(7, b"\x02\x04"), False),
        (b"\x08\x96\x01\x10\x02", False),
    ],
)
async def test_number_is_no_match_for_text_but_data_without_its_schema_may_be(find, text, value, is_certain):
    run = await find(text, [record(0, b"k", b'{"status":"failed"}'), record(1, b"k", value)])
    assert (offsets(run), run.view().has_undecoded) == ([0], not is_certain)


@pytest.mark.parametrize("text", ["1500", "value=1500", r"value~^1\d+$", ". > 5"])
async def test_search_for_a_number_finds_a_binary_value_or_is_incomplete(find, text):
    run = await find(text, [record(0, b"k", (1500).to_bytes(8))])
    assert offsets(run) == [0] or run.view().has_undecoded
