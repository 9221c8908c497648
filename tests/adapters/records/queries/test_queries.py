"""Fields, counts and the latest record per key."""

import json
import random

import pytest

from ktui.adapters.common.data_formats import AUTO_FORMATS, TEXT_FORMATS, RecordFormats
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.masking import MASK, MaskRule, Masks
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.stray_bytes import repair_json
from ktui.adapters.records.lazy_records import MixedRecords
from ktui.adapters.records.queries import counter, latest
from ktui.adapters.records.queries.field_reader import FieldReader
from ktui.adapters.records.queries.field_syntax import parse_fields
from ktui.adapters.records.queries.json_values import parse_document, select
from ktui.adapters.records.query_spec import Absence, RecordCounts
from ktui.adapters.records.record import Record
from tests.support.record_lines import field_row
from tests.tui.scripted_tail import record

VALUES = [
    b'{"a":123456789012345678901234567890,"b":{"c":0.10000000000000000001}}',
    b'{"a":19999999999999999999,"b":[{"c":-9999999999999999999},{"c":1e999}]}',
    b'\xef\xbb\xbf {"\\u0061":"\\ud800\\u00e9","b":NaN}\n',
    b'{"a":true,"a":null,"z":"\xc3\xa9"}',
    b'{"schema":null,"payload":{"a":1}}',
    b'[{"a":1}]',
    b"\x81\xa1a\x01",
    b"",
]


async def count(text: str, records: list[Record]) -> RecordCounts:
    fields = parse_fields(text)
    groups = counter.GroupCounter(fields)
    groups.add(await FieldReader(fields, Decoder()).rows(records))
    return groups.result()


@pytest.mark.parametrize(
    "text", ["", "status", "key,", "time:0s", "time:5", "time:x", "header.", ".a[", ".a=1"]
)
def test_record_query_rejects_unknown_or_malformed_field_names(text: str) -> None:
    with pytest.raises(ValueError, match=r"unknown|invalid|expected"):
        parse_fields(text)


def test_quoted_field_name_in_a_record_query_can_contain_separators() -> None:
    assert [field.name for field in parse_fields('KEY, .["a, b"] .c,time')] == [
        "KEY",
        '.["a, b"]',
        ".c",
        "time",
    ]


@pytest.mark.parametrize("formats", [TEXT_FORMATS, AUTO_FORMATS])
@pytest.mark.parametrize("fields", [".a,.b.c", "..c,.", ".payload.a"])
async def test_record_query_extracts_the_same_fields_from_a_batch_as_from_a_single_record(
    fields: str, formats: RecordFormats
) -> None:
    rng = random.Random(7)
    reader = FieldReader(parse_fields(fields), Decoder(formats=formats))
    damaged = [value.replace(bytes([rng.choice(value)]), rng.randbytes(1), 1) for value in VALUES[:-1] * 20]
    records = [record(0, value=value) for value in (None, *VALUES, *damaged)]
    assert await reader.rows(records) == [field_row(reader, one) for one in records]


@pytest.mark.parametrize("fields", [".a,.b.c,.b[0],.z", ".b..c,."])
async def test_partial_parsing_selects_the_same_values_as_parsing_whole_documents(fields: str) -> None:
    rng = random.Random(8)
    chosen = parse_fields(fields)
    damaged = [value.replace(bytes([rng.choice(value)]), rng.randbytes(1), 1) for value in VALUES[:-1] * 100]
    values = [*VALUES, *damaged]
    rows = await FieldReader(chosen, Decoder()).rows([record(0, value=value) for value in values])
    documents = [parse_document(repair_json(value)) for value in values]
    assert rows == [tuple(select(field.path, each) for field in chosen if field.path) for each in documents]


@pytest.mark.parametrize("mask", [None, ".card", ".card.number"])
def test_record_query_hides_masked_fields_inside_a_connect_json_envelope(mask: str | None) -> None:
    decoder = Decoder(masks=Masks((MaskRule("orders", mask),)), formats=AUTO_FORMATS)
    reader = FieldReader(parse_fields(".card.number,.payload.card.number,.card,value"), decoder)
    row = field_row(reader, record(0, value=b'{"schema":null,"payload":{"card":{"number":"4111"}}}'))
    assert json.loads(str(row[0])) == json.loads(str(row[1])) == MASK
    assert "4111" not in str(row)


async def test_counting_by_array_element_ignores_duplicates_within_a_record() -> None:
    counts = await count(".[]", [record(0, value=value) for value in (b"[1,1,2]", b"[1]", b"[]")])
    assert counts.total == 3
    assert {group.values[0]: group.records for group in counts.groups} == {"1": 2, "2": 1, Absence.MISSING: 1}


async def test_counting_by_time_merges_a_long_run_of_empty_intervals_into_one_row() -> None:
    counts = await count(
        "time:1s", [record(0, at=at) for at in (10**12 + 3_000, -1, 5, 10**12, 10**12 + 999)]
    )
    rows = [(group.records, group.intervals) for group in counts.groups]
    assert rows == [(1, 1), (0, 10**9 - 1), (2, 1), (0, 1), (0, 1), (1, 1), (1, 1)]
    assert counts.groups[2].values == ('"2001-09-09T01:46:40.000Z"',)


async def test_counting_by_several_arrays_fails_if_the_combinations_exceed_the_memory_limit(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(counter, "MAX_GROUP_BYTES", 10_000)
    value = json.dumps(dict.fromkeys("abc", tuple(range(1_000)))).encode()
    with pytest.raises(ConfigError, match="Too many distinct"):
        await count(".a[],.b[],.c[]", [record(0, value=value)])


@pytest.mark.slow
def test_latest_per_key_query_counts_only_the_records_it_keeps_against_its_memory_limit(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(latest, "MAX_LATEST_BYTES", 10_000)
    records = latest.LatestRecords(keeps_records=True)
    for offset in range(1_000):
        records.add(MixedRecords.of([record(offset, b"%d" % offset)]), [False])
        records.add(MixedRecords.of([record(offset)]), [True])
    assert list(records) == [record(999)]
    with pytest.raises(ConfigError, match="Too many keys"):
        records.add(MixedRecords.of([record(1_000, value=bytes(10_000))]), [True])


def test_latest_per_key_keeps_the_last_record_of_a_key_that_repeats_within_a_batch() -> None:
    batch = [record(n, key) for n, key in enumerate((b"a", b"b", None, b"c", b"a", b"c"))]
    records = latest.LatestRecords(keeps_records=True)
    records.add(MixedRecords.of(batch), [True, True, True, True, True, False])
    assert (list(records), records.matches) == ([batch[1], batch[4]], {"orders": 2})
    assert list(records.hints()) == ["Skipped 1 record without a key."]
