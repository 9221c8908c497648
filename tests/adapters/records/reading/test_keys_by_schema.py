"""Schema-encoded keys are matched by their displayed text, and undecodable keys are reported."""

import random
from collections.abc import Iterator
from pathlib import Path

import pytest

from ktui.adapters.client.batches.compiled_reader import has_schema_keys
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.data_formats import DataFormat
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.parsing.json_fields import EvaluationPendingError
from ktui.adapters.common.schema_file import SchemaFile
from ktui.adapters.records.decoding.command_reader import CommandReader
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.matching.part_reader import PartReader
from ktui.adapters.records.partitioning.learner import PartitionerLearner
from ktui.adapters.records.partitioning.partitioners import partition_for_key
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.record_buffer import RecordBuffer
from ktui.adapters.records.reading.scan import scan
from ktui.adapters.records.reading.start import make_filter_adapter, registry_for
from ktui.adapters.records.reading.undecodable import (
    KEYS_AS_BYTES,
    NO_JSON,
    NO_REGISTRY,
    CachingJsonReader,
)
from ktui.adapters.records.record import Record, TimestampType
from ktui.adapters.records.tail_spec import TailSpec
from tests.adapters.records.decoding.avro_samples import avro, framed
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.adapters.records.reading.batch_builders import SampleRecord, batch
from tests.adapters.records.reading.scan_helpers import job


@pytest.fixture(scope="module")
def registry() -> Iterator[StubRegistry]:
    with StubRegistry() as stub:
        stub.add(1, {"type": "string"})
        stub.add(2, {"type": "long"})
        yield stub


def batches(codec: int) -> bytes:
    """Return one batch for each key encoding."""
    keys = [
        framed(1, avro("string", "c42")),
        framed(1, avro("string", "c4")),
        framed(2, avro("long", 42)),
        b"c42",
        (1 << 40).to_bytes(8, "big"),
        None,
    ]
    return b"".join(
        batch([SampleRecord(n, 1, key, b'{"id": 1}' if n else b"plain", [])], codec=codec)
        for n, key in enumerate(keys)
    )


async def found(text: str, url: str | None, codec: int = 0) -> tuple[list[int], tuple[str, ...]]:
    """Return the matching offsets and the notes."""
    run = TailContext(TailSpec("t"), RecordBuffer(1 << 20, None))
    run.spec = TailSpec(
        "t",
        filter=make_filter_adapter(registry_for(ConnectionConfig(schema_registry=url)), run)(
            parse_filter(text, 0)
        ),
    )
    for step in scan(job(batches(codec)), run):
        if step.missing is not None:
            await step.missing.over()
        await run.deliver(step.matched)
    return [record.offset for record in run.receiver.window()], run.view().notes


@pytest.mark.parametrize("codec", [0, 4])
@pytest.mark.parametrize("first", [None, b""])
async def test_key_filter_finds_a_schema_encoded_key_if_the_batch_starts_with_a_keyless_record(
    first: bytes | None, codec: int, registry: StubRegistry
) -> None:
    run = TailContext(TailSpec("t"), RecordBuffer(1 << 20, None))
    wanted = make_filter_adapter(registry_for(ConnectionConfig(schema_registry=registry.url)), run)(
        parse_filter("key=42", 0)
    )
    run.spec = TailSpec("t", filter=wanted)
    keys = [first, framed(2, avro("long", 42)), framed(2, avro("long", 43))]
    data = batch(
        [SampleRecord(n, 1 + n * 400, key, b'{"id":1}', []) for n, key in enumerate(keys)], codec=codec
    )
    for step in scan(job(data), run):
        if step.missing is not None:
            await step.missing.over()
        await run.deliver(step.matched)
    assert [record.offset for record in run.receiver.window()] == [1]


@pytest.mark.parametrize("codec", [0, 4])
@pytest.mark.parametrize(
    ("text", "offsets"),
    [
        ("key=c42", [0, 3]),
        ("key='\"c42\"'", [0]),
        ("key^=c4", [0, 1, 3]),
        ("key~^c4$", [1]),
        ("key=42", [2]),
        ("key*=2", [0, 2, 3]),
        ("!key=c42", [1, 2, 4, 5]),
        ("key=42 or key=c4", [1, 2]),
        ("42", [0, 2, 3]),
        ("!42", [1, 4, 5]),
        ("plain or 42", [0, 2, 3]),
        ("key:int64=1099511627776", [4]),
    ],
)
async def test_key_filter_matches_keys_decoded_with_their_registry_schema(
    registry: StubRegistry, text: str, offsets: list[int], codec: int
) -> None:
    assert (await found(text, registry.url, codec))[0] == offsets


@pytest.mark.parametrize("codec", [0, 4])
@pytest.mark.parametrize(
    ("schema", "text", "offsets"),
    [
        ("string", "key=c42", [0]),
        ("string", "key^=c4", [0, 1]),
        ("string", "!key=c42", [1]),
        ("long", "key=0", [0]),
        ("long", "key^=0", [0]),
        ("long", "key!=0", [1]),
        ("long", "key=24", [1]),
    ],
)
async def test_key_filter_matches_keys_decoded_with_a_schema_file(
    tmp_path: Path, schema: str, text: str, offsets: list[int], codec: int
) -> None:
    keys = ("c42", "c4") if schema == "string" else (0, 24)  # Avro stores 24 as the character "0".
    (tmp_path / "key.avsc").write_text(f'"{schema}"')
    files = (SchemaFile("t", str(tmp_path / "key.avsc"), part=RecordPart.KEY),)
    run = TailContext(TailSpec("t"), RecordBuffer(1 << 20, None))
    run.spec = TailSpec(
        "t",
        filter=make_filter_adapter(registry_for(ConnectionConfig(schema_files=files)), run)(
            parse_filter(text, 0)
        ),
    )
    assert run.filter.exact_key is None
    data = b"".join(
        batch([SampleRecord(n, 1, avro(schema, key), b"v", [])], codec=codec) for n, key in enumerate(keys)
    )
    for step in scan(job(data), run):
        if step.missing is not None:
            await step.missing.over()
        await run.deliver(step.matched)
    assert [record.offset for record in run.receiver.window()] == offsets


async def test_key_filter_warns_about_schema_encoded_keys_if_no_registry_is_configured() -> None:
    offsets, (warning, hint) = await found("key=c42", None)
    assert (offsets, warning) == ([3], KEYS_AS_BYTES)
    assert "key:int64" in hint  # One of the keys is a number.


@pytest.mark.parametrize(
    ("key", "has_hint"), [(framed(1, avro("string", "c42")), False), ((1 << 40).to_bytes(8, "big"), True)]
)
def test_numeric_format_is_suggested_only_for_a_key_with_the_size_of_a_number(
    key: bytes, has_hint: bool
) -> None:
    notes: list[str] = []
    reader = PartReader("t", RecordPart.KEY, DataFormat.TEXT, CommandReader(), report=notes.append)
    reader.read(Record("t", 0, 0, -1, TimestampType.NONE, key, None))
    assert KEYS_AS_BYTES in notes
    assert any("key:int64" in note for note in notes) is has_hint


async def test_field_filter_warns_about_values_that_are_not_json() -> None:
    assert await found(".id == 1", None) == ([1, 2, 3, 4, 5], (NO_JSON,))
    messages: list[str] = []
    CachingJsonReader(messages.append)(framed(7, b"x"))
    assert messages == [NO_REGISTRY]


@pytest.mark.slow
async def test_key_filter_gives_up_on_schema_decoding_after_many_failed_lookups() -> None:
    with StubRegistry() as stub:
        run = TailContext(TailSpec("t"), RecordBuffer(1 << 20, None))
        adapt = make_filter_adapter(registry_for(ConnectionConfig(schema_registry=stub.url)), run)
        wanted = adapt(parse_filter("key=c42", 0))
        lookups = 0
        for number in range(1_000):
            key = (number + 1 << 24).to_bytes(8, "big")
            try:
                assert not wanted.matches(Record("t", 0, number, 0, TimestampType.CREATE, key, None))
            except EvaluationPendingError as pending:
                lookups += 1
                await pending.over()
    assert lookups == 20


def test_schema_encoded_keys_are_detected_in_a_batch_by_the_key_schema_id_header() -> None:
    named = batch([SampleRecord(0, 1, b"c42", b"v", [("__key_schema_id", bytes(5))])])
    plain = batch([SampleRecord(0, 1, b"c42", b"v", [("__value_schema_id", bytes(5))])])
    assert [has_schema_keys(data, job(data).batches[0], None) for data in (named, plain)] == [True, False]


def learned(name: str) -> PartitionerLearner:
    learner = PartitionerLearner(12)
    for number in range(300):
        key = b"customer-%d" % number
        learner.observe(partition_for_key(name, key, 12), key)
    return learner


def test_partition_is_not_predicted_from_key_text_if_the_keys_are_schema_encoded() -> None:
    learner = learned("murmur2")
    key = framed(1, b"\x06c42")
    learner.observe(partition_for_key("murmur2", key, 12), key)
    assert learner.is_contradicted
    assert learner.evidence(b"c42").why_all == "keys use a schema, so the key's partition is unknown"
    assert learner.evidence(key).partition == partition_for_key("murmur2", key, 12)


def test_partition_of_an_empty_key_is_not_predicted_for_the_librdkafka_partitioner() -> None:
    by_librdkafka = learned("crc32")
    by_java = learned("murmur2")
    by_librdkafka.observe(7, b"")
    assert by_librdkafka.evidence(b"c42").partition is not None
    assert by_librdkafka.evidence(b"").why_all == "librdkafka sends empty keys to any partition"
    assert by_java.evidence(b"").partition == partition_for_key("murmur2", b"", 12)


@pytest.mark.slow
def test_single_schema_encoded_key_is_detected_among_keyless_records() -> None:
    chance = random.Random(4711)
    for count in range(1, 300):
        at = chance.choice((-1, chance.randrange(1, count + 1)))
        schema = chance.choice((1, 300, 100_001, 1 << 23)).to_bytes(4, "big")
        made = [
            SampleRecord(
                n,
                1 + n * chance.choice((0, 1, 90)),
                b"\0" + schema if n == at else None,
                b'{"id":%d}' % n,
                [],
            )
            for n in range(count + 1)
        ]
        data = batch(made)
        assert has_schema_keys(data, job(data).batches[0], None) is (at > 0)


@pytest.mark.parametrize(("text", "note"), [(".id == 1", NO_JSON), ("key=c42", KEYS_AS_BYTES)])
async def test_note_about_a_filter_lasts_until_the_records_are_read_again(text: str, note: str) -> None:
    run = TailContext(TailSpec("t"), RecordBuffer(1 << 20, None))
    adapt = make_filter_adapter(None, run)
    run.note("The leader changed.")
    for wanted in (text, "", text):
        run.rewind()
        run.spec = TailSpec("t", filter=adapt(parse_filter(wanted, 0)))
        list(scan(job(batches(0)), run))
        assert (note in run.view().notes) is bool(wanted)
        assert "The leader changed." in run.view().notes
