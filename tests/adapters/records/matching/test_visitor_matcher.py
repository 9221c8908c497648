"""A web visitor cannot tell apart two topics that differ only in masked values."""

import random
from dataclasses import replace
from types import SimpleNamespace

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.data_formats import AUTO_FORMATS, DataFormat
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.masking import MaskRule
from ktui.adapters.common.schema_file import SchemaFile
from ktui.adapters.dlq.visitor_masks import VisitorMasks
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.matching import matcher
from ktui.adapters.records.matching.visitor_matcher import MASKED_HINT
from ktui.adapters.records.queries.field_reader import FieldReader
from ktui.adapters.records.queries.field_syntax import parse_fields
from ktui.adapters.records.queries.runner import QueryRunner
from ktui.adapters.records.query_spec import RecordQuery
from ktui.adapters.records.reading.start import make_filter_adapter, registry_for
from ktui.adapters.records.tail_snapshot import StopReason
from ktui.adapters.records.tail_spec import TailSpec
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.records.tail.record_text import (
    RecordDisplayOptions,
    ValueMode,
    record_lines,
    value_to_copy,
)
from ktui.tui.views.records.tail.schema_links import schema_location
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.support.record_lines import field_row
from tests.support.searches import offsets, scan_records, search
from tests.tui.scripted_tail import record

AVRO = {
    "type": "record",
    "name": "Pay",
    "fields": [{"name": each, "type": "string"} for each in ("card", "shop")],
}
PROTO = 'syntax = "proto3"; message Pay { string card = 1; string shop = 2; }'
ENCODINGS = {
    "json": b'{"card":"%s","shop":"%s"}',
    "flattened": b'{"card.number":"%s","shop":"%s"}',
    "envelope": b'{"schema":null,"payload":{"card":"%s","shop":"%s"}}',
    "avro": b"\0\0\0\0\1\x10%s\x04%s",
    "protobuf": b"\n\x08%s\x12\x02%s",
}
KEY, VALUE = RecordPart
MASKS = {
    "field": (MaskRule("orders", ".card"),),
    "whole": (MaskRule("orders"),),
    "key": (MaskRule("orders", ".card"), MaskRule("orders", ".card", KEY)),
    "dead-letter": (MaskRule("source", ".card"), MaskRule("source", None, KEY)),
}
TERMS = """
    "{card}" "{start}" ~{start} value*={start} value~{start} .card={card} .card!={card} .card~^{start} .card>{card}
    ..card*={start} .payload.card={card} .card.number={card} key={card} key*={start} key~{start} key.card={card}
    key:hex={key} header.deserialization-failure-data*={start} .shop=s1 .shpo=s1 "s2" key=c1 key=c9 tombstone
"""


@pytest.fixture(autouse=True, params=[0, pytest.param(4, marks=pytest.mark.extended)])
def scans_bytes_early(request, monkeypatch):
    monkeypatch.setattr(matcher, "_DECODED_FIRST", request.param)


@pytest.fixture(scope="module")
def registry_url():
    with StubRegistry() as registry:
        registry.add(1, AVRO)
        yield registry.url


def visitor(encoding, masks, registry_url, directory):
    (directory / "pay.proto").write_text(PROTO)
    parts = {rule.part for rule in MASKS[masks]} if encoding == "protobuf" else ()
    files = tuple(SchemaFile("orders", str(directory / "pay.proto"), part=part) for part in parts)
    return ConnectionConfig(
        mask_rules=MASKS[masks], schema_registry=registry_url, schema_files=files, visitor_masks=VisitorMasks
    )


def topic(cards, encoding, masks):
    records = []
    for offset, card in enumerate(cards):
        value = ENCODINGS[encoding] % (card, b"s%d" % (offset % 3))
        if offset == 9:  # An error could quote this value, or the schema ID that it seems to have.
            value = b"\0" + card
        key = value if MASKS[masks][-1].part is KEY else b"c%d" % (offset % 4)
        headers = (("kafka_dlt-original-topic", b"source"), ("deserialization-failure-data", card))
        records.append(record(offset, key, value, headers=headers if masks == "dead-letter" else ()))
    return records


def random_spec(rng, card, key):
    values = {"card": card.decode(), "start": card[: rng.randint(1, 4)].decode(), "key": key.hex()}
    terms = [
        rng.choice(["(%s)", "(%s)", "(!%s)"]) % rng.choice(TERMS.split())
        for _ in range(rng.choice([0, 1, 1, 1, 2]))
    ]
    text = rng.choice([" and !", " or "]).join(terms).format(**values)
    fields = parse_fields(
        rng.choice(["key", "value", ".card", "key.card,.shop", "header.deserialization-failure-data"])
    )
    query = RecordQuery(rng.random() < 0.15, rng.choice([None, None, fields]))
    formats = replace(AUTO_FORMATS, value=rng.choice([*DataFormat, *[DataFormat.AUTO] * 40]))
    return TailSpec("orders", filter=parse_filter(text, 0), formats=formats, query=query)


async def everything_seen(spec, records, target, registry):
    decoder = Decoder(registry, VisitorMasks(target.mask_rules), formats=spec.formats)
    pages = []

    async def show(found):
        await decoder.prepare(found)
        options = RecordDisplayOptions(decoder, TimeFormatter(), mode=ValueMode.HEX)
        pages.extend(
            (each.offset, record_lines(each, options, ""), value_to_copy(each, options)) for each in found
        )

    async def scan():
        state = runner.state
        state.spec = replace(state.spec, filter=make_filter_adapter(registry, state, target)(state.filter))
        await scan_records(state, records, topic="orders")
        state.finish(StopReason.END, "")

    runner = QueryRunner(SimpleNamespace(target=target), spec, decoder, show)
    runner._scan = scan
    runner._registry = registry
    try:
        await runner.run()
    except AdapterError as refusal:
        return str(refusal)
    view = runner.view
    return (
        pages,
        list(runner.counts().groups),
        view.counts.matched,
        view.hints,
        view.notes,
        view.has_undecoded,
    )


@pytest.mark.slow
@pytest.mark.parametrize("masks", MASKS)
@pytest.mark.parametrize("encoding", ENCODINGS)
async def test_masked_values_have_no_effect_on_a_visitors_results(encoding, masks, registry_url, tmp_path):
    rng = random.Random(f"{encoding} {masks}")
    target = visitor(encoding, masks, registry_url, tmp_path)
    cards = [b"%d" % rng.randrange(10**7, 10**8) for _ in range(12)]
    others = rng.choices([b"99990000", b"abcdefgh", "é123456".encode()], k=len(cards))
    topics = [topic(each, encoding, masks) for each in (cards, others)]
    registry = registry_for(target)
    owner = replace(target, visitor_masks=None)
    owner_can_tell = False
    for index in rng.choices(range(len(cards)), k=40):
        spec = random_spec(rng, cards[index], topics[0][index].key)
        first, second = [await everything_seen(spec, each, target, registry) for each in topics]
        assert first == second, spec
        if not owner_can_tell:
            first, second = [await everything_seen(spec, each, owner, registry) for each in topics]
            owner_can_tell = first[0] != second[0]
    assert owner_can_tell


@pytest.mark.slow
@pytest.mark.parametrize("encoding", ENCODINGS)
async def test_visitor_finds_records_by_what_is_not_masked(encoding, registry_url, tmp_path):
    target = visitor(encoding, "field", registry_url, tmp_path)
    records = topic([b"41110000"] * 12, encoding, "field")
    for text in ".shop=s1", "s1", "value~s1", ".payload.shop=s1 or .shop=s1":
        run = await search(text, records, target=target)
        assert (offsets(run), run.has_undecoded) == ([1, 4, 7, 10], True)
    run = await search("key=c1", records, target=target)
    assert (offsets(run), run.filter.exact_key, run.has_undecoded) == ([1, 5, 9], b"c1", False)
    run = await search("4111", records, target=target)
    assert (offsets(run), run.view().hints[0]) == ([], MASKED_HINT)


async def test_visitors_search_does_not_depend_on_the_stored_bytes_of_a_masked_field():
    target = ConnectionConfig(mask_rules=MASKS["field"], visitor_masks=VisitorMasks)
    for card in b"41110000", b"****0000":
        run = await search('"***"', topic([card] * 9, "json", "field"), target=target)
        assert offsets(run) == [*range(9)]


@pytest.mark.slow
async def test_visitor_finds_and_counts_unmasked_fields_of_a_large_value():
    target = ConnectionConfig(mask_rules=MASKS["field"], visitor_masks=VisitorMasks)
    large = record(0, b"c1", b'{"card":"4111","shop":"s1","text":"%s"}' % (b"x" * 1_500_000))
    for text, expected in (".shop=s1", [0]), (".shop!=s1", []), (".card=4111", []):
        assert offsets(await search(text, [large], target=target)) == expected
    decoder = Decoder(None, VisitorMasks(target.mask_rules)).for_whole_records()
    fields = FieldReader(parse_fields(".shop,.card"), decoder)
    assert field_row(fields, large) == ('"s1"', '"***"')


@pytest.mark.parametrize("text", ["tombstone", "key=null"])
async def test_visitors_search_for_nulls_is_conclusive_among_undecodable_records(text):
    target = ConnectionConfig(mask_rules=MASKS["key"], visitor_masks=VisitorMasks)
    run = await search(text, [record(0, b"\xff", b"\xff"), record(1, None, None)], target=target)
    assert (offsets(run), run.has_undecoded) == ([1], False)


async def test_schema_link_does_not_reveal_the_bytes_of_hidden_data(registry_url):
    registry = registry_for(ConnectionConfig(schema_registry=registry_url))
    decoder = Decoder(registry, VisitorMasks(MASKS["field"]))
    number = record(0, b"c1", (4111111111111111).to_bytes(8))
    avro = record(1, b"c1", ENCODINGS["avro"] % (b"41110000", b"s1"))
    await decoder.prepare([number, avro])
    assert schema_location(number, decoder) is None
    assert schema_location(avro, decoder).aspect == "1"
