"""Which targets would lose or reject the records of a backup."""

from __future__ import annotations

import random
from pathlib import Path
from typing import Any

import pytest

from ktui.adapters.backups.verification import verify_backup
from ktui.adapters.changes.restores.checks import check_target
from ktui.adapters.changes.restores.request import RestoreTopic
from ktui.adapters.changes.restores.target import find_conflicts
from tests.support.backups import CREATED_MS, stored, write_backup

REFUSED, REPORTED = [True], [False]
LARGE = {"value": "x" * 5_000}
OLD = {"timestamp": CREATED_MS - 5_000}


@pytest.mark.parametrize(
    ("record", "source", "target", "expected"),
    [
        (OLD, "retention.ms=-1", "retention.ms=4000", REFUSED),
        (OLD, "", "retention.ms=4000", REFUSED),
        (OLD, "retention.ms=5500", "retention.ms=5500", REFUSED),
        (OLD, "retention.ms=4000", "retention.ms=4000", REPORTED),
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
        (LARGE, "retention.bytes=4000", "retention.bytes=4000", REPORTED),
        (LARGE, "retention.bytes=4000", "retention.bytes=2000", REFUSED),
        (LARGE, "", "retention.bytes=6000", []),
        ({}, "", "cleanup.policy=compact,delete", REFUSED),
        ({"key": None}, "cleanup.policy=compact", "cleanup.policy=compact", REFUSED),
        ({}, "", "message.timestamp.type=LogAppendTime", REFUSED),
        (OLD, "", "message.timestamp.difference.max.ms=4000", REFUSED),
        ({"timestamp": CREATED_MS + 9_000}, "", "message.timestamp.after.max.ms=4000", REFUSED),
        (LARGE, "", "max.message.bytes=1000", []),
        (LARGE, "", "max.message.bytes=1000 compression.type=uncompressed", REFUSED),
        ({"value": random.Random(1).randbytes(2_500).hex()}, "", "max.message.bytes=1000", REFUSED),
    ],
)
async def test_a_conflict_is_found_and_its_remedy_resolves_it(
    tmp_path: Path, record: dict[str, Any], source: str, target: str, expected: list[bool]
) -> None:
    records, now_ms = [stored(0, **record), stored(1)], CREATED_MS + 1_000
    path = write_backup(tmp_path / "file", records, {"source_bytes": [5_100]}, configs=parse(source))
    backup = await verify_backup(path)
    findings = check_target(backup, parse(target), now_ms, allows_compaction=False)
    assert [finding.is_blocking for finding in findings] == expected
    for finding in findings:
        assert (
            check_target(backup, parse(f"{target} {finding.remedy}"), now_ms, allows_compaction=False) == []
        )


async def test_records_that_fitted_only_compressed_exceed_the_same_retention(tmp_path: Path) -> None:
    configs, trailer = {"retention.bytes": "1000"}, {"source_bytes": [100], "source_compression": "zstd"}
    backup = await verify_backup(
        write_backup(tmp_path / "file", [stored(0, **LARGE)], trailer, configs=configs)
    )
    findings = check_target(backup, configs, CREATED_MS, allows_compaction=False)
    assert [one[1:] for one in findings] == [("compression.type=zstd", False), ("retention.bytes=-1", True)]
    assert not check_target(backup, configs | parse(findings[0].remedy), CREATED_MS, allows_compaction=False)


@pytest.mark.parametrize(("policy", "expected"), [("delete", REFUSED), ("compact", REPORTED)])
async def test_only_a_request_for_compaction_allows_a_compacted_target(
    tmp_path: Path, policy: str, expected: list[bool]
) -> None:
    backup = await verify_backup(write_backup(tmp_path / "file", [stored(0), stored(1)]))
    change = RestoreTopic(backup.path, configs={"cleanup.policy": policy}).with_backup(backup)
    findings = await find_conflicts(change, {"cleanup.policy": "compact"})
    assert [finding.is_blocking for finding in findings] == expected


def parse(configs: str) -> dict[str, str]:
    return dict(pair.split("=") for pair in configs.split())
