"""The batch parser and the record reader, compared with aiokafka on the same bytes."""

import random
import struct
import zlib
from typing import Any

import cramjam
import pytest

from ktui.adapters.client.batches.compiled_reader import (
    RECORDS_PER_CHUNK,
    decompress_records,
    first_keys,
    is_intact,
    iter_record_chunks,
)
from ktui.adapters.client.batches.python_reader import read_plain_records
from ktui.adapters.client.batches.record_batch import HEADER_BYTES, parse_batches
from ktui.adapters.client.protocol.compression import decompress
from ktui.adapters.common.errors import AdapterError, NotSupportedError, ProtocolError
from tests.adapters.records.reading.batch_builders import (
    SampleRecord,
    batch,
    legacy,
    oracle,
    some_records,
    with_checksum,
)

CODECS = range(5)


def read(data: bytes) -> list[SampleRecord]:
    found = []
    for one in parse_batches(data, 0, len(data)):
        assert is_intact(data, one)
        if not one.is_control:
            for chunk in iter_record_chunks(data, one):
                found += [
                    SampleRecord(
                        r.offset, -1 if r.timestamp is None else r.timestamp, r.key, r.value, list(r.headers)
                    )
                    for r in chunk
                ]
    return found


def random_record_set(chance: random.Random) -> bytes:
    data = b""
    offset = chance.randint(0, 1 << 40)
    for _ in range(chance.randint(1, 5)):
        kind = chance.choice([0, 1, 2, 2, 2])
        records = some_records(chance, offset, chance.randint(1, 40), has_headers=kind == 2)
        if kind == 2:
            codec = chance.choice(CODECS)
            data += batch(
                records, codec=codec, attributes=chance.choice([0, 0x08, 0x10]), last=records[-1].offset + 3
            )
        else:
            dense = [one._replace(offset=offset + n) for n, one in enumerate(records)]
            data += legacy(dense, magic=kind, codec=chance.choice([0, 0, 1, 2, 3] if kind else [0]))
        offset = records[-1].offset + 10
    return data


@pytest.mark.parametrize("seed", range(20))
def test_decoded_records_stay_intact_after_the_response_buffer_is_overwritten(seed: int) -> None:
    data = random_record_set(random.Random(seed))
    memory: Any = bytearray(data)
    found = read(memory)
    memory[:] = b"x" * len(memory)
    assert found == oracle(data)


@pytest.mark.parametrize("seed", range(40))
def test_decoder_agrees_with_aiokafka_on_complete_and_partial_record_sets(seed: int) -> None:
    data = random_record_set(random.Random(seed))
    assert read(data) == oracle(data)
    cut = data[: random.Random(seed).randrange(len(data))]
    assert read(cut) == oracle(cut)


@pytest.mark.slow
@pytest.mark.parametrize("codec", CODECS)
def test_batch_header_and_records_are_decoded_with_every_codec(codec: int) -> None:
    records = some_records(random.Random(codec), 100, 5_001)
    data = batch(records, codec=codec, base=90, last=9_000_000)
    (one,) = parse_batches(data, 0, len(data))
    assert (one.base_offset, one.last_offset, one.records, one.codec) == (90, 9_000_000, 5_001, codec)
    assert [len(chunk) for chunk in iter_record_chunks(data, one)] == [
        RECORDS_PER_CHUNK,
        RECORDS_PER_CHUNK,
        5_001 - 2 * RECORDS_PER_CHUNK,
    ]
    assert first_keys(data, one, None, 7) == [record.key for record in records[:7]]
    if codec:
        plain = data[:HEADER_BYTES] + decompress_records(data, one)
        assert list(iter_record_chunks(data, one, decompress_records(data, one)))
    else:
        plain = data
    slowly = [SampleRecord(*record[:2], *record[3:]) for record in read_plain_records(plain, one)]
    assert slowly == records


@pytest.mark.slow
def test_batch_reader_yields_no_empty_chunk_at_an_exact_multiple_of_the_chunk_size() -> None:
    records = some_records(random.Random(1), 0, RECORDS_PER_CHUNK)
    data = batch(records)
    (one,) = parse_batches(data, 0, len(data))
    assert [len(chunk) for chunk in iter_record_chunks(data, one)] == [RECORDS_PER_CHUNK]


def test_header_name_that_is_not_utf8_is_decoded_losslessly() -> None:
    records = [SampleRecord(n, 5, b"k%d" % n, b"v", [("name", b"x")] if n == 3 else []) for n in range(6)]
    data = bytearray(batch(records))
    at = data.index(b"name")
    data[at : at + 4] = b"\xff\xfen\x00"
    whole = with_checksum(data)
    (one,) = parse_batches(whole, 0, len(whole))
    found = [record for chunk in iter_record_chunks(whole, one) for record in chunk]
    assert [record.offset for record in found] == list(range(6))
    ((name, value),) = found[3].headers
    assert (name.encode("utf-8", "surrogateescape"), value) == (b"\xff\xfen\x00", b"x")
    assert first_keys(whole, one, None, 6) == [b"k%d" % n for n in range(6)]


def test_legacy_lz4_batch_is_decoded_despite_its_nonstandard_frame_checksum() -> None:
    """Old Kafka clients and librdkafka write a nonstandard frame checksum in this format."""
    messages = b"".join(legacy([SampleRecord(n, -1, b"k", b"lz4-" * n, [])], magic=0) for n in range(40))
    positions = [one.start for one in parse_batches(messages, 0, len(messages))]
    numbered = bytearray(messages)
    for offset, at in enumerate(positions):
        struct.pack_into(">q", numbered, at, offset)
    frame = bytearray(cramjam.lz4.compress(bytes(numbered)))
    frame[6] ^= 0x55
    body = struct.pack(">bbii", 0, 3, -1, len(frame)) + frame
    data = struct.pack(">qiI", 39, 4 + len(body), zlib.crc32(body)) + body
    (one,) = parse_batches(data, 0, len(data))
    assert is_intact(data, one)
    found = [(raw.offset, raw.value) for chunk in iter_record_chunks(data, one) for raw in chunk]
    assert found == [(n, b"lz4-" * n) for n in range(40)]


def test_crc_check_detects_a_flipped_bit() -> None:
    for made in (
        batch(some_records(random.Random(2), 0, 20)),
        legacy([SampleRecord(0, 1, b"k", b"v" * 50, [])], magic=1),
    ):
        (one,) = parse_batches(made, 0, len(made))
        assert is_intact(made, one)
        broken = bytearray(made)
        broken[-3] ^= 0x10
        assert not is_intact(bytes(broken), one)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(6))
def test_randomly_corrupted_batches_either_decode_or_raise_a_ktui_error(seed: int) -> None:
    chance = random.Random(1_000 + seed)
    refused = 0
    for _ in range(100):
        data = bytearray(random_record_set(chance))
        for _ in range(chance.randint(1, 4)):
            data[chance.randrange(len(data))] = chance.randrange(256)
        try:
            read_unchecked(bytes(data))
        except AdapterError:
            refused += 1
    assert refused > 0


def read_unchecked(data: bytes) -> int:
    return sum(
        len(chunk)
        for one in parse_batches(data, 0, len(data))
        if one.codec == 0
        for chunk in iter_record_chunks(data, one)
    )


def test_impossible_batch_length_or_record_count_is_a_protocol_error() -> None:
    data = bytearray(batch(some_records(random.Random(3), 0, 2)))
    struct.pack_into(">i", data, 8, 3)
    with pytest.raises(ProtocolError):
        parse_batches(bytes(data), 0, len(data))
    data = bytearray(batch(some_records(random.Random(3), 0, 2)))
    struct.pack_into(">i", data, 57, -2)
    with pytest.raises(ProtocolError):
        parse_batches(bytes(data), 0, len(data))


def test_snappy_is_decompressed_with_and_without_xerial_framing() -> None:
    text = b"some text " * 9_000
    header = b"\x82SNAPPY\0" + struct.pack(">ii", 1, 1)
    framed = header
    for start in range(0, len(text), 32_768):
        block = bytes(cramjam.snappy.compress_raw(text[start : start + 32_768]))
        framed += struct.pack(">i", len(block)) + block
    assert decompress(2, memoryview(framed)) == text
    assert decompress(2, memoryview(bytes(cramjam.snappy.compress_raw(text)))) == text
    for bad in (framed[:-5], header + struct.pack(">i", -3), b"\xff\xff\xff\xff\x0f\0\0", b""):
        with pytest.raises(ProtocolError):
            decompress(2, memoryview(bad))


def test_unknown_codec_and_invalid_compressed_data_are_rejected() -> None:
    with pytest.raises(NotSupportedError, match="codec 6"):
        decompress(6, memoryview(b"x"))
    for codec in (1, 3, 4):
        with pytest.raises(ProtocolError):
            decompress(codec, memoryview(b"garbage"))
