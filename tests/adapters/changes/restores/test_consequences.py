"""What a restore's plan says about offsets and about the groups that it skips."""

import re
from pathlib import Path

import pytest

from ktui.adapters.changes.restores.consequences import (
    offset_warnings,
    restored_group_warnings,
    skipped_group_warnings,
)
from ktui.adapters.changes.restores.request import RestoreTopic
from ktui.adapters.topics.backups.group_offsets import TopicGroups
from ktui.adapters.topics.backups.verification import verify_backup
from tests.support.backups import stored, write_backup


@pytest.mark.parametrize(
    ("start", "end", "target_end", "changes"),
    [(0, 1, 0, False), (30, 31, 0, True), (0, 2, 0, True), (0, 1, 50, True), (30, 31, 30, False)],
)
async def test_restore_warns_about_record_offsets_only_if_they_will_differ_from_those_in_the_backup(
    tmp_path: Path, start: int, end: int, target_end: int, changes: bool
) -> None:
    partitions = [{"start": start, "end": end, "high_watermark": end}]
    backup = await verify_backup(write_backup(tmp_path / "file", [stored(start)], partitions=partitions))
    assert len(list(offset_warnings(backup, "orders", [target_end]))) == changes
    assert "state directories" in list(offset_warnings(backup, "app-counts-changelog", [target_end]))[-1]


async def test_restore_plan_warns_about_groups_whose_offsets_will_not_be_restored(
    tmp_path: Path,
) -> None:
    groups = {name: {"0": 1} for name in ("restored", "at-end", "absent")}
    path = write_backup(tmp_path / "file", [stored(0)], groups=groups)
    change = RestoreTopic(path, groups=("restored",)).with_backup(await verify_backup(path))
    current = TopicGroups({"restored": {0: 50}, "at-end": {0: 50}, "ahead": {0: 51}})
    behind, ahead, absent = skipped_group_warnings(change, current, [50])
    assert behind.endswith("read all restored records: at-end.")
    assert ahead.endswith("skip restored records: ahead.")
    assert ("auto.offset.reset" in absent, absent.endswith(": absent.")) == (True, True)
    (unknown,) = skipped_group_warnings(change, TopicGroups(errors=["broker 1: down"]), [50])
    assert "broker 1: down" in unknown


@pytest.mark.parametrize(
    ("current", "expected"),
    [
        ({}, []),
        ({0: 99}, [("replaced", "copy")]),
        ({1: 10}, [("keeps", "copy-1")]),
        ({0: 5, 1: 35}, [("replaced", "copy-0"), ("keeps", "copy-1"), ("skip", "copy-1")]),
    ],
)
async def test_restore_plan_tells_replaced_offsets_from_those_that_the_backup_lacks(
    tmp_path: Path, current: dict[int, int], expected: list[tuple[str, str]]
) -> None:
    path = write_backup(tmp_path / "file", [stored(0)], groups={"billing": {"0": 1}})
    change = RestoreTopic(path, "copy", groups=("billing",)).with_backup(await verify_backup(path))
    warnings = restored_group_warnings(change, "billing", current, [10, 10])
    assert [
        tuple(re.findall(r"replaced|keeps|skip", text) + re.findall(r"copy[-\d]*", text)) for text in warnings
    ] == expected
