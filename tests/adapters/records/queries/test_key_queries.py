"""Counts, fields and the latest record, for keys that resemble each other."""

import json
from dataclasses import replace
from types import SimpleNamespace

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.data_formats import AUTO_FORMATS, TEXT_FORMATS
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import MaskRule, Masks
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.queries.field_reader import FieldReader
from ktui.adapters.records.queries.field_syntax import parse_fields
from ktui.adapters.records.queries.runner import QueryRunner
from ktui.adapters.records.query_spec import Absence, RecordQuery
from ktui.tui.exports.record_fields import group_cells, group_labels
from tests.support.queries import serve_records
from tests.support.searches import key_option
from tests.tui.scripted_tail import record

TENANT = '{"tenant":"t7"}'
USER = '{"tenant":"t7","user":"u1"}'
BY_KEY = parse_fields("key")
MASKED_ID = Masks([MaskRule("*", ".id", RecordPart.KEY)])


async def run(query, keys=(), decoder=None):
    offsets = []

    async def output(records):
        offsets.extend(each.offset for each in records)

    spec = replace(key_option("orders", keys), query=query)
    cluster = SimpleNamespace(target=ConnectionConfig())
    runner = QueryRunner(cluster, spec, decoder or Decoder(formats=AUTO_FORMATS), output)
    await runner.run()
    return runner, offsets


@pytest.mark.parametrize(
    ("typed", "history", "expected"),
    [
        (TENANT, [(TENANT, b"a"), (USER, b"b"), (TENANT, None)], []),
        (TENANT, [(USER, b"b"), (TENANT, b"a")], [1]),
        (TENANT, [(USER, b"b")], [0]),
        ('{"tenant": "t7"}', [(USER, b"b"), (TENANT, None)], []),
        ((TENANT, "x"), [(USER, b"b"), (TENANT, None), ("x", b"c")], [2]),
        ((TENANT, USER), [(USER, b"b"), (TENANT, b"a")], [0, 1]),
        ("cust-7", [('"cust-7"', b"a"), ("cust-7", None)], []),
        ("7", [('{"id":7}', b"a"), ("Struct{id=7}", b"b")], [0, 1]),
    ],
)
async def test_latest_per_key_prefers_the_key_that_exists_as_typed(typed, history, expected, monkeypatch):
    serve_records(monkeypatch, [record(n, key.encode(), value) for n, (key, value) in enumerate(history)])
    listed, offsets = await run(RecordQuery(latest_per_key=True), typed)
    counted, _ = await run(RecordQuery(latest_per_key=True, count_by=()), typed)
    assert (offsets, counted.counts().total) == (expected, len(expected))
    assert any("2 different" in hint for hint in listed.view.hints) == (len(history) > 1)


@pytest.mark.parametrize(
    ("keys", "is_newer"), [((b"1007", b'{"id":1007}'), True), ((b'{"id":1007}', b"1007"), False)]
)
async def test_latest_per_key_says_when_the_similar_key_is_newer(keys, is_newer, monkeypatch):
    serve_records(monkeypatch, [record(n, key, at=1_000 + n) for n, key in enumerate(keys)])
    runner, offsets = await run(RecordQuery(latest_per_key=True), "1007")
    assert offsets == [keys.index(b"1007")]
    assert any("more recently" in hint for hint in runner.view.hints) == is_newer


@pytest.mark.parametrize("formats", [TEXT_FORMATS, AUTO_FORMATS])
async def test_each_stored_key_has_its_own_row_which_opens_its_records(formats, monkeypatch):
    keys = [b"cust-7", b'"cust-7"', b'{"id":7}', b'{"id": 7}', (7).to_bytes(4), (7).to_bytes(8), b'{"id":8}']
    stored = [key for n, key in enumerate(keys, 1) for _ in range(n)]
    serve_records(monkeypatch, [record(n, key) for n, key in enumerate(stored)])
    runner, _ = await run(RecordQuery(count_by=BY_KEY), decoder=Decoder(formats=formats))
    groups = runner.counts().groups
    assert len({str(group.values[0]) for group in groups}) == len(keys)
    for group, key in zip(groups, reversed(keys), strict=True):
        _, offsets = await run(RecordQuery(group=((*BY_KEY, *group.values),)), (), Decoder(formats=formats))
        assert [stored[n] for n in offsets] == [key] * group.records


async def test_count_shows_a_readable_binary_key_as_text_and_exports_it_in_hexadecimal(monkeypatch):
    serve_records(monkeypatch, [record(0, b"dev-012\0")])
    counts = (await run(RecordQuery(count_by=BY_KEY)))[0].counts()
    assert group_labels(counts.groups[0], counts) == [r"dev-012\x00"]
    assert group_cells(counts.groups[0], counts) == ["0x6465762d30313200"]


async def test_count_does_not_tell_masked_keys_apart(monkeypatch):
    serve_records(monkeypatch, [record(n, b'{"id":%d}' % n) for n in range(3)])
    query = RecordQuery(count_by=parse_fields("key,key.id"))
    runner, _ = await run(query, decoder=Decoder(masks=MASKED_ID, formats=AUTO_FORMATS))
    assert [group[:2] for group in runner.counts().groups] == [(('{"id":"***"}', '"***"'), 3)]


@pytest.mark.parametrize("formats", [TEXT_FORMATS, AUTO_FORMATS])
@pytest.mark.parametrize(
    ("key", "expected"),
    [
        (b'{"id":7,"line":1}', "7"),
        (b'{"schema":null,"payload":{"id":7}}', "7"),
        (b'{"id":7}' + (1_790_000_040_000).to_bytes(8), "7"),
        (b"Struct{id=7}", '"7"'),
        (b"plain", Absence.MISSING),
        (None, Absence.MISSING),
        (b"\n\norder-1002\x10\x01", Absence.UNDECODABLE),
    ],
)
async def test_key_field_is_read_from_the_key_and_obeys_masks(key, expected, formats):
    fields = parse_fields("key.id,.id")
    records = [record(0, key, b'{"id":9}')]
    assert list(await FieldReader(fields, Decoder(formats=formats)).rows(records)) == [(expected, "9")]
    (masked,) = await FieldReader(fields, Decoder(masks=MASKED_ID, formats=formats)).rows(records)
    assert key is None or json.loads(masked[0]) == "***"
