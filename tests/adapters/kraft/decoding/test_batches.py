"""Batch framing, checksums and compression, with truncated and corrupt data."""

import struct
import zlib

import cramjam
import pytest
from crc32c import crc32c

from ktui.adapters.kraft.decoding.batches import CorruptLogBatchError
from ktui.adapters.kraft.decoding.reader import TornWriteError, iter_log_batches, iter_segment
from tests.adapters.kraft.reference_log import (
    Record,
    batch_bytes,
    batch_of,
    leader_change,
    record_bytes,
    value_of,
)

VALUES = [value_of(Record(12, {"name": "metadata.version", "level": level})) for level in (30, 31)]


def test_crc32c_matches_the_castagnoli_check_value() -> None:
    assert crc32c(b"123456789") == 0xE3069283


def test_metadata_log_batch_header_fields_are_decoded() -> None:
    (batch,) = iter_log_batches(batch_bytes(VALUES, 40, epoch=7, at_ms=1_234))
    assert (batch.base_offset, batch.last_offset, batch.epoch, batch.timestamp_ms) == (40, 41, 7, 1_234)
    assert (batch.is_control, batch.count) == (False, 2)


def test_leader_change_batch_is_recognized_as_a_control_batch() -> None:
    (batch,) = iter_log_batches(leader_change(101, 5, epoch=3))
    assert batch.is_control


def test_incomplete_batch_at_the_end_of_the_metadata_log_is_skipped() -> None:
    whole = batch_bytes(VALUES, 11)
    for size in range(len(whole)):
        assert not list(iter_log_batches(whole[:size]))
        assert [b.base_offset for b in iter_log_batches(batch_bytes(VALUES, 9) + whole[:size])] == [9]


def test_checksum_error_gives_the_byte_positions_of_the_corrupt_batch_and_the_next_one() -> None:
    first = batch_bytes(VALUES)
    second = bytearray(batch_bytes(VALUES, 2))
    second[-3] ^= 1
    with pytest.raises(CorruptLogBatchError, match="batch 2: checksum mismatch") as caught:
        list(iter_log_batches(first + bytes(second) + batch_bytes(VALUES, 4)))
    assert (caught.value.position, caught.value.next_position) == (len(first), len(first) + len(second))


def test_negative_batch_length_is_reported_as_corruption_that_cannot_be_skipped() -> None:
    with pytest.raises(CorruptLogBatchError, match="invalid batch") as caught:
        list(iter_log_batches(struct.pack(">qi", 0, -5) + bytes(100)))
    assert caught.value.next_position is None


@pytest.mark.parametrize(
    ("codec", "pack"),
    [
        (1, lambda raw: _gzip(raw)),
        (2, lambda raw: bytes(cramjam.snappy.compress_raw(raw))),
        (2, lambda raw: _xerial(raw)),
        (3, lambda raw: bytes(cramjam.lz4.compress(raw))),
        (4, lambda raw: bytes(cramjam.zstd.compress(raw))),
    ],
    ids=["gzip", "snappy", "snappy in blocks", "lz4", "zstd"],
)
def test_compressed_metadata_log_records_are_decompressed(codec: int, pack) -> None:  # type: ignore[no-untyped-def]
    (plain,) = iter_log_batches(batch_bytes(VALUES))
    (batch,) = iter_log_batches(batch_bytes(VALUES, packed=(codec, pack(plain.records))))
    assert batch.records == plain.records


@pytest.mark.parametrize("codec", [1, 2, 3, 4, 5])
def test_batch_that_cannot_be_decompressed_is_rejected_as_corrupt(codec: int) -> None:
    with pytest.raises(CorruptLogBatchError, match="batch 0: "):
        list(
            iter_log_batches(
                batch_bytes(VALUES, packed=(codec, b"\x82SNAPPY\x00 nonsense that is long enough"))
            )
        )


def test_batch_with_an_invalid_record_count_is_rejected_as_corrupt() -> None:
    with pytest.raises(CorruptLogBatchError, match="invalid record count"):
        list(iter_log_batches(batch_bytes(VALUES, packed=(0, record_bytes(b"", 0)[:5]))))


def test_consecutive_metadata_log_batches_are_read_in_order() -> None:
    data = b"".join(batch_of([Record(20, {})] * 3, base) for base in (0, 3, 6))
    assert [(b.base_offset, b.last_offset) for b in iter_log_batches(data)] == [(0, 2), (3, 5), (6, 8)]


def test_file_is_read_from_an_offset_and_must_not_be_truncated() -> None:
    first = batch_bytes(VALUES)
    second = batch_bytes(VALUES, 2)
    assert [batch.base_offset for batch in iter_segment(first + second, 0, 3)] == [2]
    with pytest.raises(TornWriteError, match="unfinished batch"):
        list(iter_segment(first + second[:-1], 0, 0))


def _gzip(raw: bytes) -> bytes:
    packer = zlib.compressobj(wbits=zlib.MAX_WBITS | 16)
    return packer.compress(raw) + packer.flush()


def _xerial(raw: bytes) -> bytes:
    half = len(raw) // 2
    blocks = [bytes(cramjam.snappy.compress_raw(part)) for part in (raw[:half], raw[half:])]
    return (
        b"\x82SNAPPY\x00" + struct.pack(">ii", 1, 1) + b"".join(struct.pack(">i", len(b)) + b for b in blocks)
    )
