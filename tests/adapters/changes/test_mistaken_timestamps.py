"""A time in place of an offset deletes nothing and moves no group to the end."""

from __future__ import annotations

from typing import Any

import pytest

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.groups import partition_reads
from ktui.adapters.changes.groups.reset_change import ResetOffsets, ResetTarget
from ktui.adapters.changes.mistaken_timestamps import looks_like_timestamp
from ktui.adapters.changes.operations.delete_records import DeleteRecords
from ktui.adapters.common.errors import RequestError
from ktui.adapters.records.record import Record, TimestampType
from tests.adapters.changes.little_cluster import LittleCluster
from tests.adapters.changes.operations.test_groups import Stage, stage

__all__ = ["stage"]


@pytest.mark.parametrize(
    "number",
    [
        1797937200,
        1797937200000,
        1797937200000000,
        1797937200000000000,
        20261218,
        202612181300,
        20261218130000,
    ],
)
def test_numbers_as_people_write_times(number: int) -> None:
    assert looks_like_timestamp(number)


@pytest.mark.parametrize("number", [0, 5000, 99_999_999, 9_999_999_999, 20261318, 2**63 - 1])
def test_other_numbers_are_offsets(number: int) -> None:
    assert not looks_like_timestamp(number)


@pytest.mark.parametrize(
    ("change", "option"),
    [
        (DeleteRecords("orders", 1797937200000), "--before"),
        (ResetOffsets("billing", ResetTarget.OFFSET, 1797937200000), "--to-time"),
    ],
)
async def test_a_time_is_refused_where_an_offset_is_expected(
    stage: Stage, change: Change, option: str
) -> None:
    with pytest.raises(
        RequestError, match=f"beyond the end of every partition. If it is a timestamp, use {option}"
    ):
        await stage.plan(change)


@pytest.mark.parametrize(
    "change",
    [DeleteRecords("orders", time_ms=99), ResetOffsets("billing", ResetTarget.TIME, 99)],
    ids=["delete", "reset"],
)
@pytest.mark.parametrize("at", [-1, 5])
async def test_records_without_a_time_are_not_taken_for_older(
    stage: Stage, monkeypatch: pytest.MonkeyPatch, change: Change, at: int
) -> None:
    async def unread_record(admin: Any, topic: Any, partition: int, offset: int, end: int) -> Record | None:
        return Record(topic.name, partition, offset, at, TimestampType.CREATE, None, b"v")

    LittleCluster(stage.admin, has_times=False)
    monkeypatch.setattr(partition_reads, "read_next_record", unread_record)
    if at >= 0:
        await stage.plan(change)
        return
    with pytest.raises(RequestError, match=r"records in orders 0 have no timestamps\. Specify an offset"):
        await stage.plan(change)


async def test_nothing_is_deleted_by_a_time_that_records_are_not_seen_to_have(stage: Stage) -> None:
    """Nobody answers in time, or there is no right to read them."""
    LittleCluster(stage.admin, has_times=False)
    with pytest.raises(
        RequestError, match=r"records in orders 0 could not be checked for timestamps\. Specify an offset"
    ):
        await stage.plan(DeleteRecords("orders", time_ms=99))


async def test_any_other_offset_behind_the_end_means_all(stage: Stage) -> None:
    plan = await stage.plan(DeleteRecords("orders", 2**63 - 1))
    assert plan.change.before == {0: 10, 1: 10}  # type: ignore[attr-defined]
