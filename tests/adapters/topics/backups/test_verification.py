"""Stored backups still open, and damaged ones never do."""

import base64
import gzip
import random
import tracemalloc
from pathlib import Path
from typing import Any

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.topics.backups.file_format import MAX_LINE_BYTES, PartitionRange, to_bytes, to_headers
from ktui.adapters.topics.backups.file_reader import DamagedBackupError
from ktui.adapters.topics.backups.verification import verify_backup
from tests.support.backups import FORMAT_1, stored, write_backup

GZIP_HEADER_BYTES = 10


async def test_backup_in_format_version_1_is_read_with_all_records_configs_and_group_offsets() -> None:
    backup = await verify_backup(FORMAT_1)
    header = backup.header
    assert (header.topic, header.replication_factor) == ("backup-sample", 1)
    assert header.configs == {"retention.ms": "-1"}
    assert header.effective_configs["cleanup.policy"] == "delete"
    assert header.partitions == [PartitionRange(0, 7, 7), PartitionRange(0, 2, 2), PartitionRange(0, 0, 0)]
    assert header.groups == {"backup-billing": {0: 3, 1: 2}}
    assert (backup.trailer.records, backup.trailer.gaps) == ([3, 1, 0], [])
    assert sorted(
        (one.partition, one.offset, one.timestamp, to_bytes(one.key), to_bytes(one.value), to_headers(one))
        for block in backup.read_records()
        for one in block
    ) == [
        (
            0,
            0,
            1_700_000_000_000,
            b"k",
            'say "größer"\n'.encode(),
            (("h", b"1"), ("h", b"\xff"), ("n", None)),
        ),
        (0, 1, 1_600_000_000_000, None, b"", ()),
        (0, 5, 1_700_000_000_002, b"", None, ()),
        (1, 0, 1_700_000_000_003, b"\x80", b"\x00\xfe", ()),
    ]


async def test_backup_verification_accepts_a_decompressed_file_and_unknown_fields(tmp_path: Path) -> None:
    path = write_backup(tmp_path / "file", [stored(3, later=1)], {"later": 1}, later=1)
    path.write_bytes(gzip.decompress(path.read_bytes()))
    assert (await verify_backup(path)).record_count == 1


@pytest.mark.slow
@pytest.mark.parametrize("is_compressed", [True, False])
async def test_backup_verification_rejects_a_truncated_or_corrupted_file(
    tmp_path: Path, is_compressed: bool
) -> None:
    data = FORMAT_1.read_bytes() if is_compressed else gzip.decompress(FORMAT_1.read_bytes())
    places = {*random.Random(1).sample(range(GZIP_HEADER_BYTES, len(data)), 100), 0, len(data) - 1}
    places |= {at + 1 for at in range(GZIP_HEADER_BYTES, len(data) - 1) if data[at] == ord("\n")}
    changed = (data[:at] + bytes([data[at] ^ 1]) + data[at + 1 :] for at in places)
    truncated = (
        data[: min(at, len(data) - 2 + is_compressed)] for at in places
    )  # The last newline is optional.
    for damaged in (data * 2, *truncated, *changed):
        (tmp_path / "file").write_bytes(damaged)
        with pytest.raises(ConfigError):
            await verify_backup(tmp_path / "file")


@pytest.mark.parametrize(
    ("records", "fields", "reason"),
    [
        ([stored(1), stored(1)], {}, "line 3"),
        ([stored(0, partition=1)], {}, "line 2"),
        ([stored(0, partition=-1)], {}, "partition"),
        ([stored(10_000)], {}, "beyond the end"),
        ([stored(0, timestamp=2**63)], {}, "timestamp"),
        ([stored(0, value={"base64": "!"})], {}, "base64"),
        ([stored(0, value="\ud800")], {}, "invalid"),
        ([], {"trailer": {"records": [1]}}, "counts"),
        ([], {"partitions": []}, "partitions"),
        ([], {"created_ms": 10**18}, "created_ms"),
        ([], {"groups": {"billing": {"1": 0}}}, "group"),
        ([], {"trailer": {"final_groups": {"billing": {"1": 0}}}}, "group"),
        ([], {"ktui_backup": 3, "partitions": "anything"}, "format 3"),
    ],
)
async def test_backup_verification_rejects_invalid_content_despite_a_valid_checksum(
    tmp_path: Path, records: list[dict[str, Any]], fields: dict[str, Any], reason: str
) -> None:
    with pytest.raises(ConfigError, match=reason):
        await verify_backup(write_backup(tmp_path / "file", records, **fields))


@pytest.mark.slow
@pytest.mark.parametrize("lines_before", [0, 2])
async def test_backup_verification_rejects_a_1_gib_line_without_loading_it_into_memory(
    tmp_path: Path, lines_before: int
) -> None:
    start = b"".join(gzip.decompress(FORMAT_1.read_bytes()).splitlines(keepends=True)[:lines_before])
    (tmp_path / "file").write_bytes(gzip.compress(start) + gzip.compress(b"x" * (1 << 20)) * 1024)
    tracemalloc.start()
    try:
        with pytest.raises(DamagedBackupError, match="32 MiB"):
            await verify_backup(tmp_path / "file")
        assert tracemalloc.get_traced_memory()[1] < 1.5 * MAX_LINE_BYTES
    finally:
        tracemalloc.stop()


async def test_reading_a_backup_fails_if_the_file_changed_after_verification(tmp_path: Path) -> None:
    backup = await verify_backup(write_backup(tmp_path / "file", [stored(0)]))
    write_backup(backup.path, [stored(0, value="w")])
    with pytest.raises(DamagedBackupError, match="changed"):
        next(backup.read_records())


@pytest.mark.parametrize(
    ("value", "has_schema_id"),
    [
        ((1_700_000_000_000).to_bytes(8), False),
        (bytes.fromhex("0012e4567e894bd3a456426614174000"), False),
        (b"\0" + (100_001).to_bytes(4) + b"\x0cAvro", True),
    ],
    ids=["epoch milliseconds", "UUID", "Avro"],
)
async def test_backup_verification_detects_schema_ids_in_avro_values_but_not_in_longs_or_uuids(
    tmp_path: Path, value: bytes, has_schema_id: bool
) -> None:
    path = write_backup(tmp_path / "file", [stored(0, value={"base64": base64.b64encode(value).decode()})])
    assert bool((await verify_backup(path)).stats.schema_ids) is has_schema_id
