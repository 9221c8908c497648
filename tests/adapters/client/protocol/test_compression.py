"""Decompression, checked against the codec libraries and against decompression bombs."""

import gzip
import random
import struct
import tracemalloc
from collections.abc import Callable
from typing import Final

import cramjam
import pytest

from ktui.adapters.client.batches.compiled_reader import iter_record_chunks
from ktui.adapters.client.batches.record_batch import parse_batches
from ktui.adapters.client.protocol import compression as codecs
from ktui.adapters.client.protocol.compression import (
    MAX_DECOMPRESSED_BYTES,
    BatchTooLargeError,
    decompress,
    max_decompressed_size,
)
from ktui.adapters.common.errors import AdapterError, ProtocolError
from tests.adapters.records.reading.batch_builders import SampleRecord, batch, legacy

COMPRESS: Final[dict[int, Callable[[bytes], bytes]]] = {
    1: lambda data: bytes(cramjam.gzip.compress(data)),
    2: lambda data: bytes(cramjam.snappy.compress_raw(data)),
    3: lambda data: bytes(cramjam.lz4.compress(data)),
    4: lambda data: bytes(cramjam.zstd.compress(data)),
}
SIZES: Final = (0, 1, 100, 65_536, 65_537, 131_073, 700_000)


def random_data(chance: random.Random, size: int) -> bytes:
    return chance.choice([bytes(size), chance.randbytes(size), (b'{"a": 1} ' * (size // 9 + 1))[:size]])


@pytest.mark.parametrize("codec", COMPRESS)
def test_estimated_decompressed_size_is_never_below_the_actual_size(codec: int) -> None:
    chance = random.Random(codec)
    for size in SIZES * 2:
        data = random_data(chance, size)
        packed = COMPRESS[codec](data)
        assert max_decompressed_size(codec, memoryview(packed)) >= size
        assert decompress(codec, memoryview(packed)) == data
    frames = [random_data(chance, 3_000) for _ in range(3)]
    if codec in (3, 4):
        skipped = struct.pack("<II", 0x184D2A53, 4) + b"note"
        packed = skipped + b"".join(map(COMPRESS[codec], frames))
        assert max_decompressed_size(codec, memoryview(packed)) >= len(decompress(codec, memoryview(packed)))


@pytest.mark.slow
@pytest.mark.parametrize("codec", COMPRESS)
def test_corrupt_data_never_decompresses_to_more_than_its_estimated_size(codec: int) -> None:
    chance = random.Random(100 + codec)
    for _ in range(300):
        packed = bytearray(COMPRESS[codec](random_data(chance, chance.choice(SIZES[:5]))))
        for _ in range(chance.randint(1, 4)):
            packed[chance.randrange(min(len(packed), chance.choice([12, 1 << 20])))] = chance.randrange(256)
        cut = bytes(packed[: chance.choice([len(packed), chance.randrange(len(packed) + 1)])])
        try:
            found = decompress(codec, memoryview(cut))
        except AdapterError:
            continue
        assert len(found) <= max_decompressed_size(codec, memoryview(cut))


@pytest.mark.slow
@pytest.mark.parametrize("codec", COMPRESS)
def test_decompression_bomb_is_rejected_without_allocating_its_full_size(
    codec: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(codecs, "MAX_DECOMPRESSED_BYTES", 1 << 20)
    packed = COMPRESS[codec](bytes(50 << 20))
    tracemalloc.start()
    with pytest.raises(BatchTooLargeError, match="would decompress to more than 1 MiB"):
        decompress(codec, memoryview(packed))
    assert tracemalloc.get_traced_memory()[1] < 4 << 20
    tracemalloc.stop()
    assert len(decompress(codec, memoryview(COMPRESS[codec](bytes(1 << 20))))) == 1 << 20
    with pytest.raises(BatchTooLargeError):
        decompress(codec, memoryview(COMPRESS[codec](bytes((1 << 20) + 1))))


def test_data_within_the_limit_is_decompressed_even_if_its_size_is_overestimated(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(codecs, "MAX_DECOMPRESSED_BYTES", 1 << 20)
    data = random.Random(1).randbytes(3_000) * 300
    for codec in (1, 3, 4):
        packed = COMPRESS[codec](data)
        monkeypatch.setattr(codecs, "max_decompressed_size", lambda codec, data: 1 << 30)
        assert decompress(codec, memoryview(packed)) == data
        with pytest.raises(ProtocolError, match="cannot be read"):
            decompress(codec, memoryview(packed[:-100]))


def test_small_multi_member_gzip_is_fully_decompressed() -> None:
    assert decompress(1, memoryview(gzip.compress(b"a") + gzip.compress(b"b"))) == b"ab"


@pytest.mark.slow
@pytest.mark.parametrize("magic", [1, 2])
def test_batch_above_the_decompression_limit_is_skipped_with_an_error(
    magic: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    records = [SampleRecord(7, 5, b"k", bytes(8 << 20), [])]
    for codec in (1, 2, 3, 4) if magic > 1 else (1, 2, 3):
        data = batch(records, codec=codec) if magic > 1 else legacy(records, magic=magic, codec=codec)
        (one,) = parse_batches(data, 0, len(data))
        monkeypatch.setattr(codecs, "MAX_DECOMPRESSED_BYTES", 1 << 20)
        with pytest.raises(ProtocolError, match="the batch at offset 7 was skipped: a compressed batch of"):
            list(iter_record_chunks(data, one))
        monkeypatch.setattr(codecs, "MAX_DECOMPRESSED_BYTES", MAX_DECOMPRESSED_BYTES)
        assert [len(chunk) for chunk in iter_record_chunks(data, one)] == [1]
