"""Each format prints a batch exactly as it prints the records one by one."""

from functools import partial
from unittest.mock import Mock

import pytest

from ktui.adapters.common.data_formats import AUTO_FORMATS, TEXT_FORMATS
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import MaskRule
from ktui.adapters.dlq.masks import DeadLetterMasks
from ktui.adapters.records.decoding import batch_reader
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.schemas import SchemaRegistry
from ktui.adapters.records.lazy_records import in_batches
from ktui.adapters.records.queries.field_syntax import parse_fields
from ktui.tui.cli.records.tail_fields import field_formatter
from ktui.tui.cli.records.tail_text import text_lines
from ktui.tui.exports.record_json import json_lines
from ktui.tui.exports.record_lines import format_records
from tests.adapters.records.decoding.avro_samples import avro, framed
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.support.mixed_records import mixed_records, register_mixed_schemas
from tests.support.odd_json import odd_records
from tests.tui.scripted_tail import record

FIELDS = parse_fields("key,value,size,time,header.trace,.status,.amount,.day")
FORMATS = {
    "text": lambda decoder: partial(text_lines, width=None, decoder=decoder),
    "terminal": lambda decoder: partial(text_lines, width=70, decoder=decoder),
    "json": lambda decoder: partial(json_lines, decoder=decoder),
    "fields": partial(field_formatter, FIELDS, as_json=False, as_csv=False),
    "fields as json": partial(field_formatter, FIELDS, as_json=True, as_csv=False),
    "csv": partial(field_formatter, FIELDS, as_json=False, as_csv=True),
}
DEAD_LETTER = (("kafka_dlt-original-topic", b"secret"),)


@pytest.fixture(scope="module")
def stub():
    with StubRegistry() as registry:
        register_mixed_schemas(registry)
        registry.add(9, '"string"')
        yield registry


async def printed(records, name, decoder):
    return "".join([lines.text async for lines in format_records(records, FORMATS[name](decoder), decoder)])


@pytest.mark.slow
@pytest.mark.parametrize("formats", [TEXT_FORMATS, AUTO_FORMATS])
@pytest.mark.parametrize("name", FORMATS)
async def test_batch_of_mixed_records_is_printed_like_its_single_records(stub, name, formats):
    decoder = Decoder(
        SchemaRegistry(stub.url), DeadLetterMasks([MaskRule("secret", ".status")]), formats=formats
    )
    records = mixed_records(50)
    records += [each._replace(topic="secret") for each in records[:5]]
    records += [each._replace(headers=DEAD_LETTER) for each in records[:5]]
    whole = await printed(records, name, decoder)
    assert whole == "".join([await printed([each], name, decoder) for each in records])


async def test_avro_record_that_is_too_short_does_not_borrow_bytes_from_the_next_one(stub):
    whole = avro("string", "abc")
    values = [whole, whole[:-1], b"c" + whole]
    decoder = Decoder(SchemaRegistry(stub.url))
    lines = await printed([record(0, value=framed(9, each)) for each in values], "text", decoder)
    assert ["cannot decode" in line for line in lines.splitlines()] == [False, True, True]


async def test_one_dead_letter_in_a_batch_gets_the_masks_of_its_source_topic():
    decoder = Decoder(masks=DeadLetterMasks([MaskRule("secret", None, RecordPart.VALUE)]))
    records = [record(0, value=b"open"), record(1, value=b"hidden", headers=DEAD_LETTER)]
    lines = await printed(records, "text", decoder)
    assert [line.split()[-1] for line in lines.splitlines()] == ["open", "***"]


def test_csv_guards_and_quotes_only_the_cells_that_need_it():
    values = (b"plain", b"=1+1", b"-5", b"a;b", b'say "hi"', b"", None)
    lines = field_formatter(parse_fields("value"), None, as_json=False, as_csv=True)
    (batch,) = lines([record(0, value=value) for value in values])
    assert batch.text.splitlines() == ["plain", "'=1+1", "-5", '"a;b"', '"say ""hi"""', '""', '""']


def test_batches_of_large_records_end_after_a_mebibyte():
    sizes = (2 << 20, 400_000, 400_000, 400_000, 1)
    batches = in_batches([record(n, value=bytes(size)) for n, size in enumerate(sizes)])
    assert [batch.raws.offsets for batch in batches] == [[0], [1, 2], [3, 4]]


@pytest.mark.slow
@pytest.mark.parametrize("formats", [TEXT_FORMATS, AUTO_FORMATS])
@pytest.mark.parametrize("name", ["text", "json", "fields"])
@pytest.mark.parametrize(
    "rules",
    [
        [MaskRule("t", ".card")],
        [MaskRule("t", "..card"), MaskRule("t", None, RecordPart.KEY)],
        [MaskRule("t", ".user.*"), MaskRule("*", ".status"), MaskRule("*", ".card", RecordPart.KEY)],
        [MaskRule("*", None)],
    ],
)
async def test_masks_for_a_whole_batch_hide_what_those_for_each_record_hide(
    stub, name, formats, rules, monkeypatch
):
    decoder = Decoder(SchemaRegistry(stub.url), DeadLetterMasks(rules), formats=formats)
    records = odd_records(len(name), 150) + mixed_records(40)
    together = await printed(records, name, decoder)
    monkeypatch.setattr(batch_reader, "mask_texts", lambda rules, like, texts: [None] * len(texts))
    assert together == await printed(records, name, decoder)


@pytest.mark.parametrize("value", [b'{"card":%d}', b'{"id": %d}'])
async def test_ordinary_masked_records_are_not_decoded_one_by_one(value, monkeypatch):
    decoder = Decoder(masks=DeadLetterMasks([MaskRule("*", ".card")]))
    monkeypatch.setattr(decoder, "decode", decode := Mock(wraps=decoder.decode))
    records = [record(n, value=value % (1_000 + n), headers=(("copy", b"1007"),)) for n in range(50)]
    lines = await printed(records, "text", decoder)
    assert decode.call_count <= 2
    assert lines.count("copy=***") == (b"card" in value)
