"""The bulk decoders and the image produce the same rows as a simple reference decoder."""

import random
from contextlib import suppress

import pytest

from ktui.adapters.cluster.events import (
    BrokersChanged,
    ClusterEvent,
    SourceName,
    Stamp,
    TopicsReplaced,
    TopicState,
)
from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.kraft.decoding.batch_decoder import decode_metadata_batch
from ktui.adapters.kraft.decoding.batches import CorruptLogBatchError, LogBatch
from ktui.adapters.kraft.decoding.reader import iter_log_batches
from ktui.adapters.kraft.decoding.records import UnreadableRecord
from ktui.adapters.kraft.image import MetadataImage
from tests.adapters.kraft.reference_log import (
    SCHEMAS,
    Record,
    ReferenceReader,
    SchemaMismatch,
    batch_bytes,
    batch_of,
    read_value,
    value_of,
)
from tests.adapters.kraft.reference_state import ReferenceState, partition_rows_of
from tests.adapters.kraft.workload import Workload
from tests.support.sweeps import sweep

NOW = 5.0
SKIPPED_TYPES = [bytes([kind]) for kind in (10, 15, 20, 26, 28, 30)]
"""Record types whose fields are not decoded."""
MOST_PARTITIONS = 1_000_000


def seeds(count: int) -> list[object]:
    """Return seeds. Each takes seconds, so only `test-all` runs more than the first."""
    return [0, *(pytest.param(seed, marks=pytest.mark.extended) for seed in range(1, count))]


def apply_events(events: list[ClusterEvent], topics: dict[str, TopicState]) -> None:
    """Apply the events to `topics`, as a listener would."""
    for event in events:
        if isinstance(event, TopicsReplaced):
            for name in event.removed:
                del topics[name]
            topics.update({state.name: state for state in event.topics})


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(8))
def test_metadata_log_events_match_the_reference_implementation_after_every_batch(seed: int) -> None:
    work = Workload(seed)
    plain = ReferenceState()
    image = MetadataImage()
    topics: dict[str, TopicState] = {}
    base = 0
    for records in [work.registrations(), *work.steps(60)]:
        if not records:
            continue
        batch = next(iter_log_batches(batch_of(records, base)))
        assert batch.last_offset == base + len(records) - 1
        base += len(records)
        plain.replay(records)
        events = image.apply_batch(batch, seen_at=NOW)
        assert {(event.stamp.batch, event.stamp.position) for event in events} <= {
            (batch.base_offset, batch.last_offset)
        }
        apply_events(events, topics)
        assert partition_rows_of(topics.values()) == plain.partition_rows()
        assert {name: state.moving for name, state in topics.items() if state.moving} == plain.moving()
    assert partition_rows_of(image.state.topics.by_id.values()) == plain.partition_rows()
    assert image.state.is_exact
    assert image.state.topics.strays == 0
    assert not image.state.unreadable


@pytest.mark.slow
def test_metadata_snapshot_gives_the_same_state_however_it_is_split_into_batches() -> None:
    work = Workload(99)
    records = [*work.registrations(), *(one for _ in range(40) for one in work.topic())]
    plain = ReferenceState()
    plain.replay(records)
    for size in (1, 7, 100, len(records)):
        image = MetadataImage()
        for at in range(0, len(records), size):
            for batch in iter_log_batches(batch_of(records[at : at + size], at)):
                run_steps_sync(image.load_batch(batch))
        events = run_steps_sync(image.full_state_events(Stamp(SourceName.METADATA_LOG, NOW)))
        topics: dict[str, TopicState] = {}
        apply_events(events, topics)
        assert partition_rows_of(topics.values()) == plain.partition_rows()
        assert any(isinstance(event, BrokersChanged) for event in events)
        assert any(isinstance(event, TopicsReplaced) and event.is_complete for event in events)


def reference_decode(batch: bytes) -> tuple[list[Record], int]:
    """Return the records of a well-framed batch and the number of unreadable ones."""
    reader = ReferenceReader(batch)
    reader.take(57)
    count = int.from_bytes(reader.take(4), "big", signed=True)
    records = []
    unreadable = 0
    for number in range(count):
        try:
            length = reader.varint()
        except SchemaMismatch:
            return records, unreadable + count - number
        end = reader.at + length
        if length <= 0 or end > len(batch):
            return records, unreadable + count - number
        try:
            value = _value(batch, reader, end)
            if not (value[:1] == b"\x01" and value[1:2] in SKIPPED_TYPES and value[2:3] == b"\0"):
                records.append(_check_partition_index(read_value(value)))
        except SchemaMismatch:
            unreadable += 1
        reader.at = end
    return records, unreadable


def _check_partition_index(record: Record) -> Record:
    if not 0 <= record.fields.get("partition", 0) < MOST_PARTITIONS:
        raise SchemaMismatch
    return record


def _value(batch: bytes, reader: ReferenceReader, end: int) -> bytes:
    reader.take(1)
    for _ in range(2):
        while reader.take(1)[0] > 0x7F:
            pass
    size = reader.varint()
    reader.take(max(0, size))
    value = reader.take(reader.varint())
    if reader.at + 1 != end or batch[reader.at]:
        raise SchemaMismatch
    return value


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(4))
def test_corrupt_metadata_records_are_counted_and_never_yield_a_wrong_partition(seed: int) -> None:
    """Bytes inside a batch are changed and its checksum is recomputed."""
    rng = random.Random(seed)
    work = Workload(seed)
    start = work.registrations()
    body = [*work.topic(70), *work.topic(20), *work.changes(), *work.noise(), *work.storm()]
    values = [value_of(record) for record in body]
    for _ in sweep(range(100), one_in=3):
        broken = list(values)
        for _ in range(rng.choice((1, 1, 3))):
            at = rng.randrange(len(broken))
            broken[at] = mutated(rng, broken[at])
        raw = batch_bytes(broken, len(start))
        records, unreadable = reference_decode(raw)
        image = MetadataImage()
        plain = ReferenceState()
        for part in (batch_of(start), raw):
            for batch in iter_log_batches(part):
                image.apply_batch(batch, seen_at=NOW)
        plain.replay(start)
        plain.replay(records)
        reported = partition_rows_of(image.state.topics.by_id.values())
        assert reported == plain.partition_rows()
        assert image.state.malformed + image.state.unreadable.total() == unreadable


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(4))
def test_randomly_corrupted_metadata_log_yields_only_its_intact_batches(seed: int) -> None:
    rng = random.Random(seed)
    work = Workload(seed)
    whole = batch_of(work.registrations()) + batch_of(work.topic(20), 12) + batch_of(work.noise(), 33)
    for _ in range(300):
        data = mutated(rng, whole)
        read = readable(data)
        for batch in read:
            run_steps_sync(decode_metadata_batch(batch))
        assert {batch.records for batch in read} <= {batch.records for batch in iter_log_batches(whole)}


def test_random_bytes_are_not_decoded_as_metadata_log_batches() -> None:
    rng = random.Random(1)
    for size in range(0, 400, 3):
        assert readable(rng.randbytes(size)) == []


def readable(data: bytes) -> list[LogBatch]:
    """Return the batches before the first corrupt one."""
    read: list[LogBatch] = []
    with suppress(CorruptLogBatchError):
        read.extend(iter_log_batches(data))
    return read


def test_every_version_of_every_metadata_record_type_is_decoded() -> None:
    for kind, version in every_version():
        change = run_steps_sync(
            decode_metadata_batch(
                next(iter(iter_log_batches(batch_of([Record(kind, sample_fields(kind), version)]))))
            )
        )
        assert not any(isinstance(one, UnreadableRecord) for one in change), (kind, version)


def every_version() -> list[tuple[int, int]]:
    return [(kind, version) for kind, (newest, _) in SCHEMAS.items() for version in range(newest + 1)]


def sample_fields(kind: int) -> dict[str, object]:
    """Return a sample value for every field."""
    values: dict[str, object] = {
        "i8": 1, "i16": 2, "u16": 40_000, "i32": 3, "i64": 4, "f64": 5.5, "bool": True, "str": "text",
        "str?": "more", "uuid": bytes(16), "bytes": b"raw", "[i32]": [1, 2], "[i32]?": [1],
        "[uuid]": [bytes(16)], "[uuid]?": [bytes(16)], "[str]": ["a"],
        "[endpoint]": [{"name": "A", "host": "h", "port": 9, "protocol": 0}],
        "[feature]": [{"name": "f", "least": 0, "most": 1}], "[entity]": [{"type": "user", "name": None}],
    }  # fmt: skip
    return {field.name: values[field.type] for field in SCHEMAS[kind][1]}


def mutated(rng: random.Random, data: bytes) -> bytes:
    parts = bytearray(data)
    kind = rng.random()
    at = rng.randrange(len(parts))
    if kind < 0.6:
        parts[at] = rng.choice((0, 1, 2, 3, 5, 0x7F, 0x80, 0xFF, rng.randrange(256)))
    elif kind < 0.75:
        del parts[at : at + rng.randint(1, 8)]
    elif kind < 0.9:
        parts[at:at] = rng.randbytes(rng.randint(1, 8))
    else:
        del parts[max(1, at) :]
    return bytes(parts)
