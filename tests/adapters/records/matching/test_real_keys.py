"""Keys that Debezium, Kafka Streams and Confluent's serializers wrote are found without a format option."""

import struct
from collections.abc import Iterator, Sequence
from random import Random
from typing import Final

import pytest

from ktui.adapters.common.data_formats import AUTO_FORMATS, DataFormat, RecordFormats
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import MaskRule
from ktui.adapters.dlq.masks import DeadLetterMasks
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.schemas import SchemaRegistry
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.tail_spec import TailSpec
from ktui.tui.resources.records import tail_filter
from ktui.tui.views.records.tail.trace_form import key_filter
from tests.adapters.records.decoding.avro_samples import avro, framed
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.support.corpus.topics import SCHEMAS, TOPICS, records_of
from tests.support.searches import key_option, offsets, search, search_with
from tests.tui.scripted_tail import record

UNKNOWABLE: Final = ("apic.public.customers", "plain.public.accounts", "plain.public.days")
"""Apicurio's own framing, and a decimal and a date without a schema."""


@pytest.fixture(scope="module")
def registry() -> Iterator[SchemaRegistry]:
    with StubRegistry() as stub:
        stub.responses.update(SCHEMAS)
        yield SchemaRegistry(stub.url)


@pytest.mark.parametrize("topic", TOPICS)
async def test_known_key_is_found_in_both_interfaces_or_the_result_is_incomplete(
    topic: str, registry: SchemaRegistry
) -> None:
    key = TOPICS[topic]["known_key"]
    console = TailSpec(topic, filter=parse_filter(tail_filter(key), 0), formats=AUTO_FORMATS)
    for spec in key_option(topic, key), console:
        view = (await search_with(spec, records_of(topic), None, registry)).view()
        expected = (0, True) if topic in UNKNOWABLE else (TOPICS[topic]["matches"], False)
        assert (view.counts.matched, view.has_undecoded) == expected


@pytest.mark.parametrize("topic", sorted(TOPICS.keys() - UNKNOWABLE))
async def test_absent_key_of_the_right_type_is_a_certain_miss(topic: str, registry: SchemaRegistry) -> None:
    absent = TOPICS[topic]["known_key"].replace("7", "8").replace("1008", "4711").replace("2026", "2020")
    view = (await search_with(key_option(topic, absent), records_of(topic), None, registry)).view()
    assert (view.counts.matched, view.has_undecoded) == (0, False)


@pytest.mark.parametrize("topic", TOPICS)
async def test_search_without_the_registry_is_never_a_confident_miss(topic: str) -> None:
    view = (
        await search_with(key_option(topic, TOPICS[topic]["known_key"]), records_of(topic), None, None)
    ).view()
    assert view.counts.matched == TOPICS[topic]["matches"] or view.has_undecoded


def longs(numbers: Sequence[int]) -> list[tuple[bytes, str]]:
    return [(struct.pack(">q", number), str(number)) for number in numbers]


def avro_keys(numbers: Sequence[int]) -> list[tuple[bytes, str]]:
    return [(framed(6, avro("int", number)), f'{{"id":{number}}}') for number in numbers]


ACCOUNTS: Final = longs([109_883_727, *Random(1).sample(range(10**8, 10**9), 399)])
HISTORIES: Final = {
    "random-longs": ACCOUNTS,
    "consecutive-longs": longs(range(109_883_727, 109_884_127, 3)),
    "timestamps": longs(range(1_790_000_000_000, 1_790_000_000_020)),
    "long-like-a-double": longs([4_611_686_018_427_400_001, 1, 2, 3]),
    "avro-of-eight-bytes": avro_keys(range(650_000, 650_040)),
    "longs-then-avro": ACCOUNTS[1:20] + avro_keys(range(650_000, 650_040)),
    "small-longs-then-avro": longs(range(400)) + avro_keys([650_000]),
    "longs-then-doubles": longs(range(400)) + [(struct.pack(">d", n / 7), str(n / 7)) for n in range(1, 20)],
    "text-among-longs": [*longs(range(40)), (b"test-key", "test-key")],
}


@pytest.mark.slow
@pytest.mark.parametrize("name", HISTORIES)
async def test_eight_bytes_are_read_in_the_format_that_explains_their_neighbors(
    name: str, registry: SchemaRegistry
) -> None:
    records = [record(n, data, data) for n, (data, _) in enumerate(HISTORIES[name])]
    decoder = Decoder(registry, formats=AUTO_FORMATS)
    decoder.samples = (await search_with(TailSpec("orders"), records, None, registry)).view().samples
    await decoder.prepare(records)
    for part in RecordPart:
        shown = [decoder.read_part(each, part) for each in records]
        assert [(each.text, each.note) for each in shown] == [(text, "") for _, text in HISTORIES[name]]
    decoder.formats = RecordFormats(DataFormat.HEX)
    assert decoder.read_part(records[0], RecordPart.KEY).text == HISTORIES[name][0][0].hex(" ")


async def test_few_bad_records_do_not_turn_avro_keys_into_longs(registry: SchemaRegistry) -> None:
    keys = [framed(6, bytes([n, 0, 0]) if n % 10 == 0 else avro("int", 650_000 + n)) for n in range(40)]
    run = await search_with(
        key_option("orders", "650007"), [record(n, key) for n, key in enumerate(keys)], None, registry
    )
    assert offsets(run) == [7]


@pytest.mark.parametrize(
    ("topic", "text", "matches"),
    [
        ("env.public.lines", "key.payload.order_id=1007", 4),
        ("env.public.lines", "key.payload.order_id!=1007", 1),
        ("env.public.days", "key=20513", 4),
        ("env.public.days", "key.payload.day=20513", 4),
        ("avro.public.days", "key.day=20513", 4),
        ("avro.public.days", "key.day>2026-03-01", 0),
    ],
)
async def test_key_is_found_as_other_consumers_print_it(
    topic: str, text: str, matches: int, registry: SchemaRegistry
) -> None:
    spec = TailSpec(topic, filter=parse_filter(text, 0), formats=AUTO_FORMATS)
    view = (await search_with(spec, records_of(topic), None, registry)).view()
    assert (view.counts.matched, view.has_undecoded) == (matches, False)


@pytest.mark.parametrize("topic", ["totals", "minutes", "plain.public.customers"])
async def test_tracing_a_long_finds_the_same_id_in_other_formats(topic: str) -> None:
    text = key_filter(record(0, struct.pack(">q", 1007)), Decoder(formats=AUTO_FORMATS), in_any_format=True)
    assert text is not None
    assert len(offsets(await search(text, records_of(topic), topic=topic))) == TOPICS[topic]["matches"]


@pytest.mark.parametrize(
    ("key", "key_format", "advice"),
    [("<null>", None, "key=null"), ("<empty>", None, 'key=""'), ("1007", "int32", "4 bytes")],
)
async def test_miss_explains_what_is_wrong_with_the_typed_key(
    key: str, key_format: str | None, advice: str
) -> None:
    run = await search_with(key_option("totals", key, key_format), records_of("totals"), None, None)
    assert advice in " ".join(run.view().hints)


@pytest.mark.parametrize("part", RecordPart)
def test_only_key_masks_hide_the_keys_in_debezium_headers(part: RecordPart) -> None:
    masks = DeadLetterMasks([MaskRule("*", ".id", part)])
    topic = "avro.public.customers"
    shown = {
        value for each in records_of(topic) for _, value in masks.mask_headers(topic, each.headers, list)
    }
    assert shown == ({b"***"} if part is RecordPart.KEY else {b'{"id":1008}', b'{"id":5008}'})
