"""Resetting a share group in the situations that a real coordinator cannot be put in on demand."""

from collections.abc import Mapping

import pytest

from ktui.adapters.changes.groups.reset_change import ResetOffsets, ResetTarget, reset_from_file
from ktui.adapters.changes.operations.delete_group_offsets import DeleteGroupOffsets
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import (
    NotSupportedError,
    RequestError,
    UnknownOutcomeError,
)
from tests.adapters.changes.audit_lines import Make
from tests.adapters.changes.scenarios import with_groups
from tests.support.clusters.simulated.cluster import SimulatedCluster

FIRST = ("orders", 0)
SECOND = ("orders", 1)
TO_EARLIEST = ResetOffsets("billing", ResetTarget.EARLIEST)


@pytest.fixture
def cluster(cluster: SimulatedCluster) -> SimulatedCluster:
    """Return a share group that has acknowledged all ten records of one partition, and four of the other."""
    with_groups(cluster)
    cluster.group_types["billing"] = "share"
    cluster.groups["billing"] = {FIRST: 0, SECOND: 4}
    cluster.share_lags = {FIRST: 0, SECOND: 6}
    return cluster


async def moves_of(operator_of: Make, change: ResetOffsets) -> list[tuple[int | None, int]]:
    planned = (await operator_of().plan(change)).change
    assert isinstance(planned, ResetOffsets)
    return [(move.before, move.after) for move in planned.moves]


@pytest.mark.slow
@pytest.mark.usefixtures("cluster")
async def test_offset_reset_treats_a_share_group_without_lag_as_being_at_the_log_end(
    operator_of: Make,
) -> None:
    assert await moves_of(operator_of, TO_EARLIEST) == [(10, 0), (4, 0)]
    assert await moves_of(operator_of, ResetOffsets("billing", ResetTarget.SHIFT, -2)) == [(10, 8), (4, 2)]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("change", "offsets"),
    [
        (ResetOffsets("billing", ResetTarget.TIME, 6), {FIRST: 6, SECOND: 6}),
        (ResetOffsets("billing", ResetTarget.TIME, 5_000), {FIRST: 10, SECOND: 10}),
        (reset_from_file("billing", "offsets.csv", {FIRST: 2, SECOND: 99}), {FIRST: 2, SECOND: 10}),
        (reset_from_file("billing", "offsets.csv", {SECOND: 1}), {FIRST: 0, SECOND: 1}),
    ],
    ids=["time", "time after the last record", "file beyond the end", "file with one partition"],
)
async def test_share_group_reset_by_time_or_from_a_file_caps_the_new_offsets_at_the_log_end(
    cluster: SimulatedCluster, operator_of: Make, change: ResetOffsets, offsets: Mapping[tuple[str, int], int]
) -> None:
    operator = operator_of()

    plan = await operator.plan(change)
    assert (await operator.apply(plan, typed=plan.confirmation.expected)).is_done

    assert cluster.groups["billing"] == offsets
    assert [api for api, _ in cluster.changes] == [ApiKey.ALTER_SHARE_GROUP_OFFSETS]


@pytest.mark.slow
@pytest.mark.usefixtures("cluster")
async def test_plan_to_delete_share_group_offsets_includes_the_current_offsets(operator_of: Make) -> None:
    planned = (await operator_of().plan(DeleteGroupOffsets("billing", ("orders",)))).change
    assert isinstance(planned, DeleteGroupOffsets)
    assert planned.offsets == ((*FIRST, 10), (*SECOND, 4))


@pytest.mark.slow
async def test_share_group_reset_plan_warns_about_records_that_were_already_acknowledged(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    cluster.share_lags[FIRST] = 3
    assert await moves_of(operator_of, TO_EARLIEST) == [(0, 0), (4, 0)]
    assert "acknowledged in orders 0." in (await operator_of().plan(TO_EARLIEST)).warnings[-1]


@pytest.mark.parametrize("lag", [2, -1], ids=["acknowledged out of order", "unknown lag"])
async def test_skipping_a_record_in_a_share_group_is_refused_if_the_next_record_is_unknown(
    cluster: SimulatedCluster, operator_of: Make, lag: int
) -> None:
    cluster.share_lags[SECOND] = lag
    with pytest.raises(RequestError, match="next record is unknown"):
        await operator_of().plan(ResetOffsets("billing", ResetTarget.SKIP, only=(("orders", (1,)),)))


@pytest.mark.parametrize("is_replaced", [False, True], ids=["deleted", "now a consumer group"])
async def test_share_group_reset_fails_if_the_group_was_deleted_or_changed_type_after_planning(
    cluster: SimulatedCluster, operator_of: Make, *, is_replaced: bool
) -> None:
    operator = operator_of()
    plan = await operator.plan(ResetOffsets("billing", ResetTarget.EARLIEST, only=(("orders", None),)))
    del (cluster.group_types if is_replaced else cluster.groups)["billing"]
    with pytest.raises(RequestError) as caught:
        await operator.apply(plan, typed="yes")
    assert (caught.value.code, cluster.changes) == (ErrorCode.GROUP_ID_NOT_FOUND, [])


@pytest.mark.slow
async def test_share_group_reset_fails_if_a_member_joins_just_before_the_request(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    cluster.reject_next(ApiKey.ALTER_SHARE_GROUP_OFFSETS, ErrorCode.NON_EMPTY_GROUP)
    operator = operator_of()
    with pytest.raises(RequestError, match="now has active members"):
        await operator.apply(await operator.plan(TO_EARLIEST), typed="yes")


@pytest.mark.slow
async def test_share_group_reset_is_verified_by_rereading_the_offsets_after_a_lost_response(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    cluster.disconnects_after.add(ApiKey.ALTER_SHARE_GROUP_OFFSETS)
    operator = operator_of()
    change = ResetOffsets("billing", ResetTarget.EARLIEST, only=(("orders", (0,)),))
    cluster.takes_effect = False
    with pytest.raises(UnknownOutcomeError):
        await operator.apply(await operator.plan(change), typed="yes")
    cluster.takes_effect = True
    assert (await operator.apply(await operator.plan(change), typed="yes")).is_done


async def test_share_group_reset_reports_that_kafka_4_1_is_required_if_the_cluster_is_older(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    cluster.disable(ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS, ApiKey.ALTER_SHARE_GROUP_OFFSETS)
    with pytest.raises(NotSupportedError, match=r"Kafka 4\.1"):
        await operator_of().plan(TO_EARLIEST)
