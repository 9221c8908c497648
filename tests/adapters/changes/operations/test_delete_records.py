"""The plan to delete records, and its outcome for each partition."""

import re
from contextlib import nullcontext
from dataclasses import replace
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.groups.reset_change import ResetOffsets, ResetTarget
from ktui.adapters.changes.operations.delete_records import DeleteRecords
from ktui.adapters.changes.plan import ChangeProgress, ChangeStage, OutcomeState
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.time_lookup.lookup import TimeLookup
from ktui.adapters.client.types import OffsetAndTimestamp
from ktui.adapters.common.errors import NoResponseError, NothingToDoError, RequestError, UnknownOutcomeError
from tests.adapters.changes.audit_lines import Make
from tests.adapters.changes.operations.group_stage import Stage
from tests.adapters.changes.scenarios import with_groups
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.state import SECOND_ID
from tests.support.patience import PATIENCE_S
from tests.tui.builders import partition


@pytest.mark.parametrize(
    ("change", "losses"),
    [
        (DeleteRecords("orders", 6), [("billing", "5"), ("audit", "4")]),
        (DeleteRecords("orders", 3), [("audit", "1")]),
        (DeleteRecords("orders", 4, partitions=(1,)), []),
    ],
)
async def test_delete_records_plan_lists_the_groups_that_lose_unread_records(
    cluster: SimulatedCluster, operator_of: Make, change: DeleteRecords, losses: list[tuple[str, str]]
) -> None:
    with_groups(cluster).groups["audit"] = {("orders", 0): 0, ("orders", 1): 9}
    cluster.fill(first=2)
    plan = await operator_of().plan(change)
    assert re.findall(r"(\w+) \(up to (\d+)", " ".join(plan.warnings)) == losses


async def test_delete_records_plan_warns_that_affected_groups_are_unknown_if_list_groups_fails(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    with_groups(cluster)
    cluster.disable(ApiKey.LIST_GROUPS)
    plan = await operator_of().plan(DeleteRecords("orders", 6))
    assert "Cannot determine which groups" in plan.warnings[-1]


@pytest.mark.slow
@pytest.mark.parametrize("change", [DeleteRecords("orders", 6), DeleteTopic("orders")])
@pytest.mark.parametrize("may_describe_cluster", [True, False])
async def test_deletion_plan_warns_if_acls_may_hide_groups(
    cluster, operator_of, change, may_describe_cluster
):
    operations = may_describe_cluster << 8  # the code of Describe
    with_groups(cluster)
    cluster.intercept(ApiKey.DESCRIBE_CLUSTER, lambda _: {"cluster_authorized_operations": operations})
    plan = await operator_of().plan(change)
    assert any("ACLs may hide" in text for text in plan.warnings) is not may_describe_cluster


@pytest.mark.slow
async def test_record_deletion_plan_warns_that_groups_were_not_checked_if_the_coordinator_moves(
    cluster, operator_of
):
    with_groups(cluster)
    cluster.brokers = {1}
    fetch = cluster.serve

    def respond_and_move(request):
        response = fetch(request)
        cluster.offset_fetch_errors["billing"] = ErrorCode.NOT_COORDINATOR
        return response

    cluster.intercept(ApiKey.OFFSET_FETCH, respond_and_move)
    plan = await operator_of().plan(DeleteRecords("orders", 6))
    assert "groups could not be checked" in " ".join(plan.warnings)


@pytest.mark.slow
async def test_record_deletion_by_time_is_refused_if_the_log_was_truncated_after_planning(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    with_groups(cluster)
    executor = operator_of()
    plan = await executor.plan(DeleteRecords("orders", time_ms=8))
    cluster.fill(end=3)
    with pytest.raises(RequestError, match="truncated"):
        await executor.apply(plan, typed="orders")
    assert [log.log_start for log in cluster.topics["orders"]] == [0, 0]


@pytest.mark.slow
async def test_plan_to_delete_records_by_time_warns_that_out_of_order_older_records_may_remain(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    with_groups(cluster)
    plan = await operator_of().plan(DeleteRecords("orders", time_ms=8))
    assert any("older records follow" in warning for warning in plan.warnings)
    with pytest.raises(NothingToDoError, match="older records follow"):
        await operator_of().plan(DeleteRecords("orders", time_ms=0))


@pytest.mark.slow
async def test_plan_counts_the_offsets_between_each_log_start_and_the_cutoff(stage: Stage) -> None:
    stage.cluster.brokers.add(0)
    stage.cluster.put("orders", ((0,), (1,), (2,)))
    stage.cluster.fill(end=2_000)
    for index, first in enumerate((303, 1_000, 1_500)):
        stage.cluster.edit("orders", index, log_start=first)
    plan = await stage.plan(DeleteRecords("orders", 1_000))
    assert plan.request.endswith(" 697 offsets in 1 partition")
    assert plan.facts == (
        "partition 0   303 → 1,000   deletes 697 of 1,697 offsets",
        "partition 1   unchanged, starts at 1,000",
        "partition 2   unchanged, starts at 1,500",
    )
    assert (await stage.do(plan.change)).is_done
    assert stage.audited == {"offset": 1_000, "time_ms": None, "before": {"0": 1_000}}


@pytest.mark.slow
@pytest.mark.parametrize(("cutoff", "is_emptied"), [(999, False), (1_000, True)])
async def test_plan_warns_only_about_partitions_that_it_empties(stage: Stage, cutoff, is_emptied) -> None:
    stage.cluster.fill(end=1_000)
    stage.cluster.edit("orders", 1, log_start=1_000)
    warnings = await stage.warnings(DeleteRecords("orders", cutoff))
    assert re.findall(r"(\d) partitions? will be left empty", warnings) == ["1"] * is_emptied
    assert (
        "older records follow" in await stage.warnings(DeleteRecords("orders", time_ms=cutoff))
    ) != is_emptied


@pytest.mark.slow
async def test_empty_topic_has_no_records_before_any_time(stage: Stage) -> None:
    stage.cluster.fill(first=1_000, end=1_000)
    assert "has no records before 1970" in await stage.refused(DeleteRecords("orders", time_ms=5))


@pytest.mark.slow
@pytest.mark.parametrize(("count", "rest"), [(200, ()), (201, ("and 1 more",)), (450, ("and 250 more",))])
async def test_long_plan_counts_the_partitions_that_it_omits(stage: Stage, count, rest) -> None:
    stage.cluster.put("orders", ((1,),) * count)
    assert (await stage.plan(DeleteRecords("orders", 5))).facts[200:] == rest


@pytest.mark.slow
async def test_deletion_by_time_keeps_its_planned_cutoff_if_older_records_arrive(stage: Stage) -> None:
    stage.cluster.fill(end=500)
    cluster = stage.cluster
    for plan in [await stage.plan(DeleteRecords("orders", time_ms=900))] * 2:
        await stage.operator.apply(plan, typed="orders")
        assert [log.log_start for log in cluster.topics["orders"]] == [500, 500]
        cluster.fill(end=600)


def respond_with(stage: Stage, *codes: int) -> None:
    """Give the topic a partition for each code, which DeleteRecords returns without deleting anything."""
    stage.cluster.put("orders", ((1,),) * len(codes))
    rows = [{"partition_index": index, "error_code": code} for index, code in enumerate(codes)]
    stage.cluster.intercept(
        ApiKey.DELETE_RECORDS, lambda _: {"topics": [{"name": "orders", "partitions": rows}]}
    )


@pytest.mark.slow
@pytest.mark.parametrize("code", [ErrorCode.OFFSET_OUT_OF_RANGE, ErrorCode.POLICY_VIOLATION])
async def test_rejection_by_one_partition_leaves_the_deletion_incomplete(stage: Stage, code) -> None:
    respond_with(stage, 0, code, 0, 0)
    outcome = await stage.do(DeleteRecords("orders", 5))
    assert outcome.state is OutcomeState.INCOMPLETE
    assert "in 3 of 4 partitions. Partition 1 failed" in outcome.message


@pytest.mark.slow
@pytest.mark.parametrize(("start", "is_done"), [(499, False), (500, True), (501, True)])
async def test_timed_out_deletion_is_done_only_if_the_log_start_reached_the_cutoff(
    stage: Stage, start, is_done
) -> None:
    stage.cluster.fill(end=900)
    cluster = stage.cluster
    respond_with(stage, *[ErrorCode.REQUEST_TIMED_OUT] * 12)
    plan = await stage.plan(DeleteRecords("orders", 500))
    cluster.expire(start)
    with nullcontext() if is_done else pytest.raises(UnknownOutcomeError, match=r"partitions 0, 1, .* 9\.$"):
        assert (await stage.operator.apply(plan, typed="orders")).is_done


@pytest.mark.slow
@pytest.mark.parametrize(("replicas", "is_done"), [((), False), ((1,), True), ((1, 2), False)])
async def test_unconfirmed_leader_proves_a_deletion_only_if_it_is_the_only_replica(
    stage: Stage, replicas, is_done
) -> None:
    stage.cluster.put("orders", (replicas,), leaders=(1,))
    stage.cluster.on_change = lambda: stage.cluster.dead.update((2, 3))
    stage.cluster.disconnects_after = {ApiKey.DELETE_RECORDS}
    with nullcontext() if is_done else pytest.raises(UnknownOutcomeError):
        assert (await stage.do(DeleteRecords("orders", 5))).is_done


@pytest.mark.slow
async def test_deletion_and_reset_stop_at_a_newer_record_that_tiered_storage_hides(
    stage: Stage, monkeypatch
) -> None:
    found = {("orders", index): OffsetAndTimestamp(2, 900) for index in range(2)}
    find = AsyncMock(return_value=found)
    monkeypatch.setattr(TimeLookup, "find_including_tiered", find)
    assert (await stage.plan(DeleteRecords("orders", time_ms=8))).change.before == {0: 2, 1: 2}
    await stage.do(ResetOffsets("billing", ResetTarget.TIME, 8))
    assert set(stage.offsets.values()) == {2}
    assert [call.kwargs["deletes_earlier"] for call in find.await_args_list] == [True, False]


@pytest.mark.slow
@pytest.mark.parametrize("topic_id", [bytes(16), SECOND_ID], ids=["lower", "higher"])
async def test_nothing_is_sent_to_a_topic_that_is_recreated_after_the_last_check(
    stage: Stage, topic_id
) -> None:
    def recreate(progress: ChangeProgress) -> None:
        if progress.stage is ChangeStage.SENT:
            stage.cluster.put("orders", ((1,), (2,)), topic_id=topic_id)

    with pytest.raises(NoResponseError, match=r"^orders was not changed\. Partition 0"):
        await stage.operator.apply(
            await stage.plan(DeleteRecords("orders", 5)), typed="orders", report=recreate
        )
    assert stage.cluster.changes == []


@pytest.mark.slow
@pytest.mark.parametrize("code", [0, ErrorCode.POLICY_VIOLATION])
async def test_only_a_successful_retry_settles_a_request_that_timed_out(stage: Stage, code) -> None:
    def respond(_):
        respond_with(stage, code)
        timed_out = {"partition_index": 0, "error_code": ErrorCode.REQUEST_TIMED_OUT}
        return {"topics": [{"name": "orders", "partitions": [timed_out]}]}

    respond_with(stage, ErrorCode.REQUEST_TIMED_OUT)
    stage.cluster.intercept(ApiKey.DELETE_RECORDS, respond)
    executor = ChangeExecutor(
        stage.cluster.admin, ConnectionConfig(), patience=WaitPolicy(0.05 if code else PATIENCE_S, 0)
    )
    with pytest.raises(UnknownOutcomeError) if code else nullcontext():
        assert (await executor.apply(await stage.plan(DeleteRecords("orders", 5)), typed="orders")).is_done


@pytest.mark.parametrize(
    ("index", "reason"), [(1, "was not changed: partition 1 has no leader"), (2, "Nothing was deleted")]
)
async def test_offline_or_missing_partition_is_refused_before_any_request(
    stage: Stage, index, reason
) -> None:
    stage.cluster.put("orders", ((1,), (2,)), leaderless=(1,))
    assert reason in await stage.refused(DeleteRecords("orders", 5, partitions=(0, index)))
    assert {api for api, _ in stage.cluster.requests} <= {ApiKey.METADATA, ApiKey.API_VERSIONS}


@pytest.mark.slow
@pytest.mark.parametrize(("leader", "reason"), [(-1, "no leader"), (0, "cannot reach broker 0")])
async def test_leader_that_is_lost_after_planning_leaves_the_deletion_incomplete(
    stage, leader, reason
) -> None:
    plan = await stage.plan(DeleteRecords("orders", 5))
    stage.set_partitions(partition(0, (1,)), partition(1, (0,), leader=leader))
    stage.cluster.dead = {0}
    outcome = await stage.operator.apply(plan, typed="orders")
    assert (outcome.state, reason in outcome.message) == (OutcomeState.INCOMPLETE, True)


@pytest.mark.slow
async def test_partition_that_the_response_omits_is_unknown(stage) -> None:
    respond_with(stage, 0)
    stage.cluster.put("orders", ((1,), (1,)))
    with pytest.raises(UnknownOutcomeError, match=r"omitted.* in partition 1\. .* 1 of 2"):
        await stage.do(DeleteRecords("orders", 5))


@pytest.mark.slow
async def test_offsets_from_a_file_apply_per_partition_and_may_not_pass_the_end(cluster, operator_of) -> None:
    with_groups(cluster)
    cluster.fill(first=2)
    change = DeleteRecords("orders", partitions=(0, 1), listed={0: 4, 1: -1}, file="cut.json")
    emptied = await operator_of().plan(DeleteRecords("orders", 1_000))
    plan = await operator_of().plan(change)
    assert plan.change.before == {0: 4, 1: emptied.change.before[1]}
    assert "--offset-json-file cut.json" in plan.command
    with pytest.raises(RequestError, match=r"cut\.json has 1,000"):
        await operator_of().plan(replace(change, listed={0: 4, 1: 1_000}))
