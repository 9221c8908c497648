import os

import pytest
from aiokafka.producer.message_accumulator import BatchBuilder

from ktui.adapters.records.writing.new_records import NewRecord
from ktui.adapters.records.writing.record_sizes import RecordTooLargeError, batch_size, record_size_limit


@pytest.mark.parametrize("length", [0, 1, 62, 63, 64, 8_180, 8_191, 8_192, 1_048_576])
def test_computed_record_size_equals_the_size_of_the_batch_that_is_sent(length: int) -> None:
    for record in (
        NewRecord(b"v" * length),
        NewRecord(None, b"k" * length),
        NewRecord(b"v", b"", (("name", b"h" * length), ("\u00e9", None))),
    ):
        batch = BatchBuilder(1 << 22, 0)
        batch.append(timestamp=1, key=record.key, value=record.value, headers=[*record.headers])
        assert batch_size(record) == len(batch._build())


def test_record_is_accepted_at_exactly_max_message_bytes_and_rejected_one_byte_above() -> None:
    limit = record_size_limit("orders", 1_000, otherwise=5)
    limit.check(NewRecord(os.urandom(930), number=7))
    with pytest.raises(RecordTooLargeError) as caught:
        limit.check(NewRecord(os.urandom(931), number=7))
    assert str(caught.value) == (
        "line 7: a record of 1,001 bytes is too large, even when compressed: "
        "orders accepts at most 1,000 bytes (max.message.bytes)"
    )
    with pytest.raises(RecordTooLargeError, match=r"^a record of"):
        limit.check(NewRecord(os.urandom(931), number=0))
    with pytest.raises(
        RecordTooLargeError, match=r"99 bytes \(--max-record-size\), because ktui could not read"
    ):
        record_size_limit("orders", None, otherwise=99).check(
            NewRecord(b"", headers=(("a", os.urandom(40)),))
        )


def test_record_above_max_message_bytes_is_accepted_if_it_fits_when_compressed() -> None:
    limit = record_size_limit("orders", 1 << 20, otherwise=5)
    limit.check(NewRecord(b"v" * (2 << 20)))
    with pytest.raises(RecordTooLargeError, match="bytes is too large: orders accepts"):
        limit.check(NewRecord(bytes(limit.uncompressed_bytes)))
