"""A time in place of an offset deletes nothing and moves no group to the end."""

import pytest

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.groups.reset_change import ResetOffsets, ResetTarget
from ktui.adapters.changes.mistaken_timestamps import looks_like_timestamp
from ktui.adapters.changes.operations.delete_records import DeleteRecords
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import RequestError
from tests.adapters.changes.operations.group_stage import Stage, stage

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
def test_common_time_formats_given_as_offsets_are_recognized_as_timestamps(number: int) -> None:
    assert looks_like_timestamp(number)


@pytest.mark.parametrize("number", [0, 5000, 99_999_999, 9_999_999_999, 20261318, 2**63 - 1])
def test_numbers_that_do_not_look_like_timestamps_are_accepted_as_offsets(number: int) -> None:
    assert not looks_like_timestamp(number)


@pytest.mark.parametrize(
    ("change", "option"),
    [
        (DeleteRecords("orders", 1797937200000), "--before"),
        (ResetOffsets("billing", ResetTarget.OFFSET, 1797937200000), "--to-time"),
    ],
)
async def test_record_deletion_and_offset_reset_refuse_an_offset_that_looks_like_a_timestamp(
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
async def test_timestamp_based_change_is_refused_if_the_broker_cannot_look_up_timestamps(
    stage: Stage, change: Change
) -> None:
    stage.cluster.fill(has_timestamps=False)
    with pytest.raises(RequestError, match=r"was not changed: .* orders-0: .*Specify an offset") as caught:
        await stage.plan(change)
    assert caught.value.code == ErrorCode.INVALID_TIMESTAMP


async def test_record_deletion_clamps_the_largest_int64_offset_to_the_log_end(stage: Stage) -> None:
    plan = await stage.plan(DeleteRecords("orders", 2**63 - 1))
    assert plan.change.before == {0: 10, 1: 10}  # type: ignore[attr-defined]
