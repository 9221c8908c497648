"""Which targets would lose or reject the records of a backup."""

import random
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from ktui.adapters.changes.restores.checks import check_target
from ktui.adapters.changes.restores.request import RestoreTopic
from ktui.adapters.changes.restores.target import find_conflicts
from ktui.adapters.topics.backups.verification import verify_backup
from tests.support.backups import CREATED_MS, stored, write_backup

REFUSED = [True]
REPORTED = [False]
LARGE = {"value": "x" * 5_000}
HEX = {"value": random.Random(1).randbytes(2_500).hex()}
"""A record that gzip and zstd halve, and that snappy and lz4 cannot compress."""
OLD = {"timestamp": CREATED_MS - 5_000}


@pytest.mark.parametrize(
    ("record", "source", "target", "expected"),
    [
        (OLD, "retention.ms=-1", "retention.ms=4000", REFUSED),
        (OLD, "", "retention.ms=4000", REFUSED),
        (OLD, "retention.ms=5500", "retention.ms=5500", REFUSED),
        (OLD, "retention.ms=4000", "retention.ms=4000", REFUSED),
        (OLD, "retention.ms=4000", "retention.ms=500", REFUSED),
        (OLD, "retention.ms=4000", "retention.ms=6000", []),
        (OLD, "retention.ms=4000 cleanup.policy=compact", "retention.ms=4000", REFUSED),
        (OLD, "cleanup.policy=compact", "retention.ms=1 cleanup.policy=compact", []),
        ({"timestamp": None}, "", "retention.ms=4000", []),
        ({}, "retention.ms=-1", "retention.ms=4000", REPORTED),
        ({}, "retention.ms=9000", "retention.ms=4000", REPORTED),
        ({}, "retention.ms=4000 cleanup.policy=compact", "retention.ms=4000", REPORTED),
        ({}, "retention.ms=4000", "retention.ms=4000", []),
        ({}, "retention.bytes=-1", "retention.bytes=6000", REPORTED),
        (LARGE, "", "retention.bytes=4000", REFUSED),
        (LARGE, "retention.bytes=4000", "retention.bytes=4000", REFUSED),
        (LARGE, "retention.bytes=4000", "retention.bytes=2000", REFUSED),
        (LARGE, "", "retention.bytes=6000", []),
        ({}, "", "cleanup.policy=compact,delete", REFUSED),
        ({"key": None}, "cleanup.policy=compact", "cleanup.policy=compact", REFUSED),
        ({}, "", "message.timestamp.type=LogAppendTime", REFUSED),
        (OLD, "", "message.timestamp.difference.max.ms=4000", REFUSED),
        ({"timestamp": CREATED_MS + 9_000}, "", "message.timestamp.after.max.ms=4000", REFUSED),
        (LARGE, "", "max.message.bytes=1000", []),
        (LARGE, "", "max.message.bytes=1000 compression.type=uncompressed", REFUSED),
        (HEX, "", "max.message.bytes=1000", REFUSED),
        (LARGE, "", "segment.bytes=1000", []),
        (HEX, "", "segment.bytes=1000", REFUSED),
        (HEX, "", "segment.bytes=1000 max.message.bytes=1000", REFUSED * 2),
        (HEX, "", "max.message.bytes=4000 compression.type=gzip", []),
        (HEX, "", "max.message.bytes=4000 compression.type=zstd", []),
        (HEX, "", "max.message.bytes=4000 compression.type=snappy", REFUSED),
        (HEX, "", "segment.bytes=4000 compression.type=lz4", REFUSED),
        (HEX, "", "max.message.bytes=5150 compression.type=snappy", []),
    ],
)
async def test_suggested_config_fixes_resolve_all_conflicts_between_backup_and_target_topic(
    tmp_path: Path, record: dict[str, Any], source: str, target: str, expected: list[bool]
) -> None:
    records = [stored(0, **record), stored(1)]
    now_ms = CREATED_MS + 1_000
    path = write_backup(tmp_path / "file", records, {"source_bytes": [5_100]}, configs=parse(source))
    backup = await verify_backup(path)
    findings = check_target(backup, parse(target), now_ms, allows_compaction=False)
    assert [finding.is_blocking for finding in findings] == expected
    remedied = parse(" ".join((target, *(finding.remedy for finding in findings))))
    assert check_target(backup, remedied, now_ms, allows_compaction=False) == []


async def test_restore_is_refused_if_the_uncompressed_records_would_exceed_retention_bytes(
    tmp_path: Path,
) -> None:
    configs = {"retention.bytes": "1000"}
    trailer = {"source_bytes": [100], "source_compression": "zstd"}
    backup = await verify_backup(
        write_backup(tmp_path / "file", [stored(0, **LARGE)], trailer, configs=configs)
    )
    findings = check_target(backup, configs, CREATED_MS, allows_compaction=False)
    assert [one[1:] for one in findings] == [("compression.type=zstd", False), ("retention.bytes=-1", True)]
    assert not check_target(backup, configs | parse(findings[0].remedy), CREATED_MS, allows_compaction=False)


@pytest.mark.parametrize(("policy", "expected"), [("delete", REFUSED), ("compact", REPORTED)])
async def test_restore_into_a_compacted_topic_requires_explicitly_allowing_compaction(
    tmp_path: Path, policy: str, expected: list[bool]
) -> None:
    backup = await verify_backup(write_backup(tmp_path / "file", [stored(0), stored(1)]))
    change = RestoreTopic(backup.path, configs={"cleanup.policy": policy}).with_backup(backup)
    findings = await find_conflicts(change, {"cleanup.policy": "compact"})
    assert [finding.is_blocking for finding in findings] == expected


@pytest.mark.parametrize("setting", ["retention.ms=4000", "retention.bytes=4000"])
async def test_allow_expiry_option_permits_restoring_records_that_retention_would_delete(
    tmp_path: Path, setting: str
) -> None:
    path = write_backup(tmp_path / "file", [stored(0, timestamp=1, **LARGE)], configs=parse(setting))
    change = RestoreTopic(path).with_backup(await verify_backup(path))
    (refusal,) = await find_conflicts(change, parse(setting))
    assert (refusal.is_blocking, "--allow-expiry" in refusal.message(change, topic_exists=False)) == (
        True,
        True,
    )
    (warning,) = await find_conflicts(replace(change, allows_expiry=True), parse(setting))
    assert (warning.is_blocking, warning.text) == (False, refusal.text)


async def test_restore_suggests_a_codec_that_compresses_the_records_below_max_message_bytes(
    tmp_path: Path,
) -> None:
    trailer = {"source_bytes": [100], "source_compression": "snappy"}
    backup = await verify_backup(write_backup(tmp_path / "file", [stored(0, **HEX)], trailer))
    for limit, codec in (("4000", "gzip"), ("6000", "snappy")):
        (finding,) = check_target(backup, {"max.message.bytes": limit}, CREATED_MS, allows_compaction=False)
        assert finding.remedy == f"compression.type={codec}"


def parse(configs: str) -> dict[str, str]:
    return dict(pair.split("=") for pair in configs.split())
