"""The plan to cancel reassignments, and its outcome if some of them end first."""

import asyncio
from contextlib import nullcontext
from dataclasses import replace
from unittest.mock import Mock

import pytest

from ktui.adapters.changes.operations.cancel_reassignment import CancelReassignment
from ktui.adapters.changes.plan import OutcomeState
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import ConnectionLostError, NoResponseError, UnknownOutcomeError
from tests.adapters.changes.operations.group_stage import Stage
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.virtual_time import run_virtual
from tests.tui.builders import partition

FIRST = CancelReassignment({"orders": (0,)})
ALL = CancelReassignment({"orders": tuple(range(8))})
API = ApiKey.ALTER_PARTITION_REASSIGNMENTS


@pytest.fixture(autouse=True)
def cluster(stage: Stage) -> SimulatedCluster:
    """Move eight partitions from brokers 1 and 2 to brokers 2 and 3."""
    stage.cluster.put("orders", ((1, 2),) * 8)
    stage.cluster.moving = {("orders", index): ((3,), (1,)) for index in range(8)}
    return stage.cluster


@pytest.mark.slow
async def test_plan_covers_only_the_partitions_that_are_moving(stage: Stage, cluster) -> None:
    cluster.moving = {("orders", 0): ((3,), (1,)), ("orders", 1): ((), (1,)), ("orders", 2): ((3,), ())}
    plan = await stage.plan(CancelReassignment({**ALL.partitions, "others": (0,)}))
    assert plan.change.partitions == {"orders": (0, 1, 2)}
    assert plan.facts[:2] == (
        "orders-0   stops copying to 3   stays on 1, 2",
        "orders-1   stops copying to none   stays on 1, 2",
    )
    assert "Skipping 6 partitions" in plan.warnings[0]


@pytest.mark.parametrize(
    ("isr", "warns"), [((1, 2), False), ((1, 2, 3), False), ((1,), False), ((1, 3), True)]
)
async def test_plan_warns_if_a_new_replica_stands_in_for_an_original_one(
    stage: Stage, cluster, isr, warns
) -> None:
    stage.set_partitions(*(partition(index, (1, 2, 3), isr) for index in range(8)))
    assert ("removes an in-sync replica" in await stage.warnings(FIRST)) == warns


@pytest.mark.parametrize("adding", [(), (3,), (3, 4)])
@pytest.mark.parametrize(
    ("original", "removing", "warns"), [((1, 2), (1,), True), ((1, 2), (), False), ((1,), (1,), False)]
)
async def test_plan_warns_if_the_preferred_leader_may_change(
    stage: Stage, cluster, original, adding, removing, warns
) -> None:
    stage.cluster.put("orders", (original,))
    cluster.moving = {("orders", 0): (adding, removing)}
    assert ("replica order" in await stage.warnings(FIRST)) == warns


async def test_plan_names_only_the_throttled_brokers_that_take_part(stage: Stage, cluster) -> None:
    stage.cluster.brokers.add(4)
    cluster.broker_configs = {broker: {"leader.replication.throttled.rate": "1000"} for broker in "34"}
    assert "Broker 3 is throttled" in await stage.warnings(FIRST)


@pytest.mark.slow
@pytest.mark.parametrize("code", [ErrorCode.POLICY_VIOLATION, ErrorCode.THROTTLING_QUOTA_EXCEEDED])
async def test_outcome_separates_cancelled_completed_and_rejected_partitions(
    stage: Stage, cluster, code
) -> None:
    def respond(_):
        cluster.moving = {("orders", 0): ((3,), (1,))}
        codes = [code, *[ErrorCode.NO_REASSIGNMENT_IN_PROGRESS] * 2, *[0] * 5]
        rows = [{"partition_index": index, "error_code": each} for index, each in enumerate(codes)]
        return {"responses": [{"name": "orders", "partitions": rows}]}

    stage.cluster.intercept(API, respond)
    outcome = await stage.do(ALL)
    assert outcome.state is OutcomeState.INCOMPLETE
    assert " 5 partitions" in outcome.message
    assert " 2 partitions had already" in outcome.notes[0]
    assert " orders-0 was not cancelled" in outcome.notes[1]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("replicas", "start"), [((1, 2), "Cancelled"), ((2, 3), "Nothing"), ((2,), None), ((1, 2, 3), None)]
)
async def test_replicas_decide_the_outcome_after_a_lost_response(stage: Stage, replicas, start) -> None:

    def end_on_these_replicas(request) -> None:
        stage.cluster.serve(request)
        stage.cluster.put("orders", (replicas,) * 8)
        raise ConnectionLostError("broker 2 closed the connection")

    stage.cluster.intercept(API, end_on_these_replicas)
    with nullcontext() if start else pytest.raises(UnknownOutcomeError):
        assert (await stage.do(FIRST)).message.startswith(start)


async def test_accepted_cancellation_is_incomplete_while_the_partition_still_moves(stage: Stage) -> None:
    stage.cluster.takes_effect = False
    outcome = await stage.do(FIRST)
    assert (outcome.is_done, "still reassigning 1 partition" in outcome.message) == (False, True)


def test_lost_response_waits_for_the_metadata_to_show_the_original_replicas(
    stage: Stage, monkeypatch
) -> None:
    def lag() -> None:
        stage.cluster.put("orders", ((1, 2, 3),) * 8)
        asyncio.get_running_loop().call_later(0.01, stage.cluster.put, "orders", ((1, 2),) * 8)

    stage.cluster.disconnects_after = {API}
    stage.cluster.on_change = lag
    assert run_virtual(stage.do(FIRST), monkeypatch).is_done


@pytest.mark.parametrize("allows_unclean", [False, True])
async def test_command_repeats_the_override(stage: Stage, allows_unclean) -> None:
    plan = await stage.plan(replace(FIRST, allows_unclean=allows_unclean))
    assert ("unclean" in plan.command) is allows_unclean


@pytest.mark.slow
async def test_controller_times_out_before_the_client(stage: Stage) -> None:
    await stage.do(FIRST)
    ((_, request),) = stage.cluster.changes
    assert request.timeout.total_seconds() == pytest.approx(0.6 * ConnectionConfig().timeout_s)


@pytest.mark.slow
async def test_cancellation_is_incomplete_if_reassignments_cannot_be_listed(stage: Stage) -> None:
    silent = Mock(side_effect=NoResponseError("timed out"))
    stage.cluster.on_change = lambda: stage.cluster.intercept(ApiKey.LIST_PARTITION_REASSIGNMENTS, silent)
    outcome = await stage.do(FIRST)
    assert (outcome.is_done, "cannot be listed" in outcome.message) == (False, True)


@pytest.mark.slow
def test_cancellation_waits_until_the_partition_stops_moving(stage: Stage, cluster, monkeypatch) -> None:
    stage.cluster.takes_effect = False
    stage.cluster.on_change = lambda: asyncio.get_running_loop().call_later(0.01, cluster.moving.clear)
    assert run_virtual(stage.do(FIRST), monkeypatch).is_done


@pytest.mark.slow
async def test_rejection_of_many_partitions_is_a_refusal(stage) -> None:
    stage.cluster.put("orders", ((1, 2),) * 300)
    moving = {("orders", index): ((3,), (1,)) for index in range(300)}
    stage.cluster.moving = moving
    stage.cluster.reject(API, ErrorCode.POLICY_VIOLATION, "Not today")
    assert "Not today" in await stage.refused(CancelReassignment({"orders": tuple(range(300))}))
