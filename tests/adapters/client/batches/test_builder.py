"""Built record batches, checked with independent readers."""

import random

import pytest
from aiokafka.record.default_records import DefaultRecordBatch, DefaultRecordBatchBuilder

from ktui.adapters.client.batches.builder import BatchBuilder, ProducerId
from ktui.adapters.client.batches.python_reader import read_plain_records
from ktui.adapters.client.batches.record_batch import parse_batches
from ktui.adapters.records.writing.new_records import NewRecord
from ktui.adapters.records.writing.record_sizes import batch_size

NOW = 1_798_000_000_000


def batch_of(*records: NewRecord) -> BatchBuilder:
    builder = BatchBuilder()
    for record in records:
        assert builder.append(record.key, record.value, record.headers, record.timestamp_ms or NOW)
    return builder


@pytest.mark.slow
def test_built_batch_is_readable_by_aiokafka() -> None:
    chance = random.Random(1)

    def some() -> bytes | None:
        return chance.choice((None, b"", chance.randbytes(63), chance.randbytes(64), chance.randbytes(9_000)))

    records = [
        NewRecord(
            some(), some(), (("ü", some()), ("ü", some())), timestamp_ms=chance.choice((None, 5, NOW + 9))
        )
        for _ in range(200)
    ]
    batch = DefaultRecordBatch(batch_of(*records).build(ProducerId(7, 2), 40, is_transactional=True))
    assert batch.validate_crc()
    assert (batch.producer_id, batch.producer_epoch, batch.base_sequence, batch.is_transactional) == (
        7,
        2,
        40,
        True,
    )
    assert [(one.offset, one.key, one.value, tuple(one.headers), one.timestamp) for one in batch] == [
        (place, one.key, one.value, one.headers, one.timestamp_ms or NOW) for place, one in enumerate(records)
    ]


def test_non_utf8_header_name_round_trips_through_a_batch() -> None:
    record = NewRecord(b"v", headers=(("\udcff", b"1"),))
    data = batch_of(record).build(ProducerId(7, 0), 0, is_transactional=False)
    assert len(data) == batch_size(record)
    assert [one.headers for one in read_plain_records(data, parse_batches(data, 0, len(data))[0])] == [
        [*record.headers]
    ]


def test_batch_accepts_an_oversized_first_record_but_no_further_records() -> None:
    builder = BatchBuilder(100)
    assert [builder.append(None, b"v" * 200), builder.append(None, b""), builder.count] == [True, False, 1]


NOISE = random.Random(1).randbytes(50_000)


@pytest.mark.parametrize(
    ("value", "codec"),
    [(b"v" * 200_000, 1), (NOISE * 4, 4), (NOISE, 0)],
    ids=["gzip", "zstd where repeats are too far apart for gzip", "incompressible"],
)
def test_oversized_batch_is_compressed_with_gzip_or_with_zstd_if_gzip_is_not_enough(
    value: bytes, codec: int
) -> None:
    builder = batch_of(NewRecord(value))
    builder.compress(60_000)
    data = builder.build(ProducerId(7, 0), 0, is_transactional=True)
    assert len(data) == builder.size <= 60_000
    assert DefaultRecordBatch(data).validate_crc()
    batch = DefaultRecordBatch(data)
    assert (batch.compression_type, batch.is_transactional) == (codec, True)
    assert [one.value for one in batch] == [value]


@pytest.mark.slow
def test_built_batch_has_the_same_bytes_as_that_of_aiokafka() -> None:
    chance = random.Random(2)

    def some() -> bytes | None:
        size = chance.choice((None, 0, 1, 63, 64, 8_191, 8_192, 16_383, 16_384))
        return None if size is None else chance.randbytes(size)

    for _ in range(20):
        ours = BatchBuilder()
        theirs = DefaultRecordBatchBuilder(2, 0, False, 7, 2, 40, 1 << 30)
        for offset in range(chance.randint(1, 100)):
            key = some()
            value = some()
            timestamp = chance.choice((0, NOW + chance.randint(-20_000, 20_000)))
            headers = [(name, some()) for name in chance.choices(("", "h", "\0ü😀"), k=chance.randrange(3))]
            ours.append(key, value, headers, timestamp)
            theirs.append(offset, timestamp, key, value, headers)
        assert ours.build(ProducerId(7, 2), 40, is_transactional=False) == theirs.build()
