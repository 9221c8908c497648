"""The batch reader, against logs that aiokafka built and that were then damaged."""

import random
import re
from pathlib import Path

import pytest

from ktui.adapters.client.batches.verified import DamageKind, read_batches
from tests.adapters.records.reading.batch_builders import SampleRecord, batch, legacy, some_records

EPOCH_BYTES = range(12, 16)


def ten(first: int, value: bytes = b"x" * 40) -> list[SampleRecord]:
    return [SampleRecord(offset, 1_000 + offset, b"key", value, []) for offset in range(first, first + 10)]


def summary(data: bytes, **options) -> tuple[list[int], list[tuple[int, int | None]]]:
    found = read_batches(bytes(data), 0, len(data), **options)
    assert sum(one.end - one.start for one in (*found.batches, *found.damage)) == found.rest
    return [one.base_offset for one in found.batches], [
        (one.first_offset, one.stop_offset) for one in found.damage
    ]


@pytest.mark.parametrize("codec", range(5))
@pytest.mark.parametrize("index", [0, 1, 3, 4])
def test_any_flipped_header_bit_costs_exactly_its_batch(codec: int, index: int) -> None:
    bases = range(0, 50, 10)
    batches = [batch(ten(base), codec=codec) for base in bases]
    expected = (
        [base for base in bases if base != 10 * index],
        [(10 * index, 10 * index + 10 if index < 4 else None)],
    )
    for bit in range(61 * 8):
        data = bytearray(b"".join(batches))
        data[sum(map(len, batches[:index])) + bit // 8] ^= 1 << bit % 8
        wanted = (list(bases), []) if bit // 8 in EPOCH_BYTES else expected
        assert summary(data, log_end=50) == wanted, bit


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_a_compacted_log_of_mixed_formats_is_intact_wherever_it_is_cut(seed: int) -> None:
    chance = random.Random(seed)
    data = b""
    ends = {}
    offset = 3
    for magic, codec in (0, 0), (0, 1), (1, 0), (1, 1), (2, 0), (2, 4), (2, 0):
        records = some_records(chance, offset, 4 if codec or magic == 2 else 1)
        data += batch(records, codec=codec) if magic == 2 else legacy(records, magic=magic, codec=codec)
        ends[offset] = len(data)
        offset = records[-1].offset + chance.choice([1, 30])
    for cut in range(len(data) + 1):
        assert summary(data[:cut]) == ([base for base, end in ends.items() if end <= cut], [])


def test_batches_on_both_sides_of_a_zeroed_block_are_returned() -> None:
    size = len(batch(ten(0)))
    data = bytearray(b"".join(batch(ten(base)) for base in range(0, 60, 10)))
    data[size + 100 : 3 * size + 100] = bytes(2 * size)
    assert summary(data) == ([0, 40, 50], [(10, 40)])


def test_a_batch_inside_a_damaged_record_is_not_part_of_the_log() -> None:
    outer = bytes(61) + batch(ten(10, value=batch(ten(10))))[61:]
    assert summary(batch(ten(0)) + outer + batch(ten(20)), log_end=30) == ([0, 20], [(10, 20)])


def test_an_unfinished_batch_is_damage_only_in_bytes_that_should_be_whole() -> None:
    data = batch(ten(0)) + batch(ten(10))[:-1]
    assert read_batches(data, 0, len(data)).rest_offset == 10
    assert [one.kind for one in read_batches(data, 0, len(data), is_whole=True).damage] == [DamageKind.LENGTH]


def test_batches_appended_after_the_high_watermark_was_read_are_intact() -> None:
    assert summary(batch(ten(10)) + batch(ten(20)), offset=5, log_end=10) == ([10, 20], [])


@pytest.mark.slow
def test_no_other_code_parses_or_verifies_batch_headers() -> None:
    root = Path(__file__).parents[4]
    raw_access = re.compile(
        r"\b(parse_batches|is_intact|validate_crc|MemoryRecords)\b|RecordBatch\(|crc32c|>qiib"
    )
    users = {
        path.relative_to(root).as_posix()
        for package in ("adapters", "tui")
        for path in (root / package).rglob("*.py")
        if not path.is_relative_to(root / "adapters/client/batches")
        and raw_access.search(path.read_text("utf-8"))
    }
    assert users == {
        "adapters/topics/backups/verification.py",  # uses CRC-32C for the lines of a file, not for batches
        "adapters/client/connections/aiokafka_imports.py",
        "adapters/records/reading/scan.py",  # verifies the batches that callers of the released API pass in
    }
