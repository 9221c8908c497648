"""Batches as other readers read them."""

from __future__ import annotations

import random

from aiokafka.record.default_records import DefaultRecordBatch

from ktui.adapters.client.batches.plain_records import plain_records
from ktui.adapters.client.batches.walk import walk
from ktui.adapters.records.writing.batch_bytes import ProducerId, batch_bytes
from ktui.adapters.records.writing.new_records import NewRecord
from ktui.adapters.records.writing.record_sizes import batch_size

NOW = 1_798_000_000_000


def test_aiokafka_reads_what_was_written() -> None:
    chance = random.Random(1)

    def some() -> bytes | None:
        return chance.choice((None, b"", chance.randbytes(63), chance.randbytes(64), chance.randbytes(9_000)))

    records = [
        NewRecord(
            some(), some(), (("ü", some()), ("ü", some())), timestamp_ms=chance.choice((None, 5, NOW + 9))
        )
        for _ in range(200)
    ]
    batch = DefaultRecordBatch(batch_bytes(records, ProducerId(7, 2), 40, NOW, is_transactional=True))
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


def test_the_name_of_a_header_keeps_bytes_that_are_no_text() -> None:
    record = NewRecord(b"v", headers=(("\udcff", b"1"),))
    data = batch_bytes([record], ProducerId(7, 0), 0, NOW, is_transactional=False)
    assert len(data) == batch_size(record)
    assert [one.headers for one in plain_records(data, walk(data, 0, len(data))[0])] == [[*record.headers]]
