"""Planning a balance: guards, permissions, the recheck, cancellation and the size of the audit entry."""

import asyncio
import json
import threading
from collections.abc import Callable, Mapping
from typing import Any

import pytest

from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.operations import balance
from ktui.adapters.changes.operations.balance import BalanceDisks, BalanceDisksOperation
from ktui.adapters.changes.operations.resume_balance import ResumeBalance
from ktui.adapters.changes.reassignments.balance_operation import estimate_seconds
from ktui.adapters.changes.reassignments.batched.journal_file import open_journal
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.common.errors import GuardError, NothingToDoError, RequestError
from ktui.adapters.partitions.model import BrokerUsage, Move, PlacementPlan
from tests.adapters.changes.uneven_cluster import UnevenCluster
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.patience import patient
from tests.tui.builders import kraft

MANY = PlacementPlan(tuple(Move((f"topic-{number}", 0), (1,), (2,), 10) for number in range(2_000)), ())


@pytest.mark.slow
async def test_partition_rebalance_skips_protected_topics_and_moves_the_others() -> None:
    cluster = UnevenCluster()
    executor = cluster.executor(ConnectionConfig(protected_topics=("ORD*",)))
    plan = await executor.plan(BalanceDisks())
    assert plan.refusals == ()
    assert any("3 in protected topics" in warning for warning in plan.warnings)
    assert (await executor.apply(plan, typed="yes")).is_done
    assert {topic for topic, _ in cluster.started} == {"payments"}
    # A third replica would give the new broker twice its share of the one topic that may move.
    assert sorted(cluster.replica_counts()) == [2, 3, 3, 4]


@pytest.mark.slow
async def test_partition_rebalance_is_refused_if_its_topics_became_protected_after_planning() -> None:
    cluster = UnevenCluster()
    plan = await cluster.executor().plan(BalanceDisks())
    with pytest.raises(GuardError, match="is protected"):
        await cluster.executor(ConnectionConfig(protected_topics=("*",))).apply(plan, typed="yes")
    assert (cluster.started, cluster.journal()) == ([], None)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("target", "guard"),
    [
        (ConnectionConfig(protected_topics=("*",)), GuardName.PROTECTED),
        (ConnectionConfig(environment="production"), GuardName.LOCKED),
    ],
)
async def test_resuming_a_partition_rebalance_is_refused_if_the_profile_now_forbids_the_change(
    target: ConnectionConfig, guard: GuardName
) -> None:
    cluster = UnevenCluster()
    change = (await cluster.executor().plan(BalanceDisks())).change
    assert isinstance(change, BalanceDisks)
    assert change.journal is not None
    async with open_journal(change.journal):
        pass
    executor = cluster.executor(target)
    with pytest.raises(GuardError) as refused:
        await executor.apply(await executor.plan(ResumeBalance()), typed="yes")
    assert (refused.value.guard, cluster.started, cluster.audit()[-1]["phase"]) == (guard, [], "refused")


@pytest.mark.slow
async def test_partition_rebalance_is_refused_if_a_partition_was_reassigned_after_planning() -> None:
    cluster = UnevenCluster()
    plan = await cluster.executor().plan(BalanceDisks())
    assert isinstance(plan.change, BalanceDisks)
    cluster.edit(*plan.change.moves[0].partition, replicas=(4,), isr=(4,), leader=4)
    with pytest.raises((GuardError, RequestError), match="since the plan"):
        await cluster.executor().apply(plan, typed="yes")
    assert (cluster.started, cluster.journal()) == ([], None)


@pytest.mark.slow
async def test_partition_rebalance_is_refused_if_another_rebalance_started_after_planning() -> None:
    cluster = UnevenCluster()
    plan, other = [await cluster.executor().plan(BalanceDisks()) for _ in range(2)]
    assert isinstance(other.change, BalanceDisks)
    assert other.change.journal is not None
    async with open_journal(other.change.journal):
        pass
    with pytest.raises(GuardError) as refused:
        await cluster.executor().apply(plan, typed="yes")
    assert refused.value.guard is GuardName.UNFINISHED_BALANCE


async def test_rebalance_plan_without_reassignments_cannot_be_applied() -> None:
    cluster = UnevenCluster()
    plan = await cluster.executor().plan(BalanceDisks(below=0.9))
    with pytest.raises(NothingToDoError):
        await cluster.executor().apply(plan, typed="yes")
    assert cluster.audit() == []


@pytest.mark.slow
async def test_rebalance_plan_checks_the_permissions_on_2000_topics_in_one_request(
    cluster: SimulatedCluster, operator_of: Callable[..., Any]
) -> None:
    def metadata(request: Any) -> Mapping[str, Any]:
        describe = 1 << 8
        topics = [{"name": one.name, "topic_authorized_operations": describe} for one in request.topics]
        return {**cluster.serve(request), "topics": topics}

    cluster.intercept(ApiKey.METADATA, metadata)
    plan = await operator_of().plan(BalanceDisks(placement=MANY))
    assert sum(api is ApiKey.METADATA and bool(request.topics) for api, request in cluster.requests) == 1
    (refusal,) = plan.refusals
    assert refusal.message.endswith(
        f"{AclOperation.ALTER_CONFIGS} on topic topic-0, and 1,999 more permissions."
    )
    assert isinstance(plan.change, BalanceDisks)
    parameters = BalanceDisksOperation().parameters(plan, plan.change)
    assert (parameters["partitions"], parameters["bytes"], plan.subject.names) == (2_000, 20_000, ())
    assert len(json.dumps(parameters)) < 1_000


async def test_planner_thread_stops_when_rebalance_planning_is_cancelled(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    has_begun = threading.Event()
    has_ended = threading.Event()

    def plan_forever(_layout: object, _goal: object, progress: Callable[[float], None]) -> None:
        try:
            while not has_ended.wait(0.001):
                has_begun.set()
                progress(0.5)
        finally:
            has_ended.set()

    monkeypatch.setattr(balance, "plan_balance", plan_forever)
    planning = asyncio.create_task(UnevenCluster().executor().plan(BalanceDisks()))
    assert await asyncio.to_thread(has_begun.wait, patient())
    planning.cancel()
    try:
        assert await asyncio.to_thread(has_ended.wait, patient())
    finally:
        has_ended.set()


@pytest.mark.parametrize(
    ("pairs", "seconds"),
    [
        ([((1,), (3,)), ((2,), (3,))], 20),
        ([((1,), (2,)), ((1,), (3,))], 20),
        ([((1,), (3,)), ((2,), (4,))], 10),
    ],
    ids=["one receiver", "one sender", "in parallel"],
)
def test_rebalance_duration_is_estimated_from_the_broker_that_transfers_the_most_bytes(
    pairs: list[tuple[tuple[int], tuple[int]]], seconds: int
) -> None:
    moves = [Move(("orders", index), before, after, 1_000) for index, (before, after) in enumerate(pairs)]
    assert estimate_seconds(moves, 100) == seconds


async def test_empty_plan_calls_a_cluster_that_meets_the_goal_balanced(operator_of) -> None:
    plan = await operator_of().plan(BalanceDisks(placement=PlacementPlan((), ())))
    assert "are balanced" in plan.facts[0]


@pytest.mark.parametrize(
    ("capacity", "reachable", "reason"),
    [(9, False, "no worthwhile move"), (9, True, "shown is more than 80%"), (None, True, "of known size")],
)
def test_empty_plan_says_why_nothing_moves(capacity, reachable, reason) -> None:
    placement = PlacementPlan((), (BrokerUsage(1, None, 1, 1, 1, capacity, 0),), reachable)
    (fact,) = balance._facts(BalanceDisks(below=0.8), placement)
    assert reason in fact


@pytest.mark.parametrize("broker", [2, 9])
def test_form_rejects_an_unknown_target_broker(broker) -> None:
    assert bool(BalanceDisksOperation().field_errors(kraft([]), BalanceDisks(to_brokers=(1, broker)))) is (
        broker == 9
    )


@pytest.mark.parametrize(
    ("below", "options"), [(None, "--to-broker 4"), (0.755, "--below 75.5 --to-broker 4")]
)
def test_command_repeats_the_goal(below, options) -> None:
    assert " ".join(BalanceDisksOperation().command_args(BalanceDisks(below, (4,)))).startswith(
        f"partition balance {options} "
    )


def test_progress_callback_does_not_make_it_another_change() -> None:
    assert BalanceDisks(on_progress=[].append) == BalanceDisks()


@pytest.mark.parametrize("why", [None, "All disks are full."])
async def test_empty_plan_warns_about_the_goal_but_not_the_pace(operator_of, monkeypatch, why) -> None:
    monkeypatch.setattr(balance, "pace_warnings", lambda _: ("Too slow.",))
    plan = await operator_of().plan(BalanceDisks(placement=PlacementPlan((), (), why=why)))
    assert (why in plan.warnings, "Too slow." in plan.warnings) == (bool(why), False)
