"""What plans say about the effects of a change on offline, degraded and moving partitions."""

from collections.abc import Callable
from dataclasses import replace
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.operations.add_partitions import AddPartitions
from ktui.adapters.changes.operations.alter_config import AlterConfig
from ktui.adapters.changes.operations.alter_configs import build_config_change
from ktui.adapters.changes.operations.cancel_reassignment import CancelReassignment
from ktui.adapters.changes.operations.delete_records import DeleteRecords
from ktui.adapters.changes.operations.reassign import Reassign
from ktui.adapters.changes.reassignments.batched.requests import cancel_moves
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import GuardError, NoResponseError
from ktui.adapters.partitions.model import Move
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.tui.builders import kraft, partition, topic

MIN_ISR = "min.insync.replicas"
UNCLEAN = "unclean.leader.election.enable"
ORDERS = ConfigOwner.topic("orders")
LOWER = AlterConfig(ORDERS, {MIN_ISR: "1"})
CANCEL = CancelReassignment({"orders": (0,)})


@pytest.fixture(autouse=True)
def cluster(cluster: SimulatedCluster) -> SimulatedCluster:
    for name in ("orders", "others"):
        cluster.put(name, ((2, 3),))
    cluster.fill()
    cluster.configs |= {name: {MIN_ISR: "2"} for name in cluster.topics}
    return cluster


@pytest.fixture
def executor(operator_of: Callable[[], ChangeExecutor]) -> ChangeExecutor:
    return operator_of()


def degrade(cluster: SimulatedCluster, leader: int, isr: tuple[int, ...], **candidates: list[int]) -> None:
    cluster.put("orders", ((2, 3),))
    cluster.edit("orders", isr=tuple(isr), leader=leader)
    row = {"partition_index": 0, "leader_id": leader, "eligible_leader_replicas": [], "last_known_elr": []}
    response = {"topics": [{"name": "orders", "partitions": [row | candidates]}], "next_cursor": None}
    cluster.intercept(ApiKey.DESCRIBE_TOPIC_PARTITIONS, lambda _: response)


@pytest.mark.slow
@pytest.mark.parametrize("field", ["eligible_leader_replicas", "last_known_elr"])
@pytest.mark.parametrize(
    "change",
    [
        LOWER,
        AlterConfig(ORDERS, deletes=(MIN_ISR,)),
        AlterConfig(ConfigOwner.all_brokers(), {MIN_ISR: "2"}),
        build_config_change([ConfigOwner.topic("others"), ORDERS], {MIN_ISR: "3"}),
    ],
)
async def test_min_isr_is_not_written_while_an_offline_partition_has_a_candidate(
    cluster: SimulatedCluster, executor: ChangeExecutor, change: AlterConfig, field: str
) -> None:
    cluster.broker_configs[""] = {MIN_ISR: "2"}
    earlier = await executor.plan(change)
    degrade(cluster, -1, (), **{field: [3]})
    plan = await executor.plan(change)
    assert (earlier.refusals, [each.guard for each in plan.refusals]) == ((), [GuardName.CLEAN_ELECTION])
    for either in (earlier, plan):
        with pytest.raises(GuardError, match="start broker 3"):
            await executor.apply(either, typed="yes")
    assert cluster.changes == []


@pytest.mark.parametrize(
    "change",
    [
        replace(LOWER, ignores_elr=True),
        replace(LOWER, owner=ConfigOwner.topic("others")),
        AlterConfig(ORDERS, {MIN_ISR: "2"}),
        AlterConfig(ORDERS, {"retention.ms": "-1"}),
    ],
)
async def test_overridden_or_harmless_change_is_applied_during_an_outage(
    cluster: SimulatedCluster, executor: ChangeExecutor, change: AlterConfig
) -> None:
    degrade(cluster, -1, (), eligible_leader_replicas=[3])
    assert (await executor.apply(await executor.plan(change), typed="yes")).is_done


@pytest.mark.parametrize(
    ("isr", "is_readable", "refusals"), [((), False, 1), ((2,), False, 0), ((2,), True, 0)]
)
async def test_only_an_empty_isr_is_refused_without_a_known_elr(
    cluster: SimulatedCluster,
    executor: ChangeExecutor,
    isr: tuple[int, ...],
    is_readable: bool,
    refusals: int,
) -> None:
    degrade(cluster, -1, isr)
    cluster.disconnects_after = set() if is_readable else {ApiKey.DESCRIBE_TOPIC_PARTITIONS}
    assert len((await executor.plan(LOWER)).refusals) == refusals


@pytest.mark.parametrize("has_elr", [True, False])
async def test_min_isr_is_not_written_if_the_metadata_is_unreadable(
    cluster: SimulatedCluster, executor: ChangeExecutor, monkeypatch: pytest.MonkeyPatch, has_elr: bool
) -> None:
    if has_elr:
        degrade(cluster, -1, (), eligible_leader_replicas=[3])
    else:
        cluster.disable(ApiKey.DESCRIBE_TOPIC_PARTITIONS)
    monkeypatch.setattr(
        cluster.admin, "describe_topics", AsyncMock(side_effect=NoResponseError("no response"))
    )
    change = AlterConfig(ConfigOwner.all_brokers(), {MIN_ISR: "1"})
    assert bool((await executor.plan(change)).refusals) == has_elr
    assert not (await executor.plan(replace(change, ignores_elr=True))).refusals


async def test_plan_names_the_replicas_that_lose_their_eligibility(
    cluster: SimulatedCluster, executor: ChangeExecutor
) -> None:
    degrade(cluster, 2, (2,), eligible_leader_replicas=[3])
    plan = await executor.plan(LOWER)
    assert plan.refusals == ()
    assert "orders-0 on broker 3" in plan.warnings[0]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mode", "isr", "configs", "is_refused"),
    [
        (Mode.KRAFT, (3,), {UNCLEAN: "true"}, True),
        (Mode.KRAFT, (), {}, True),
        (Mode.KRAFT, (3,), {UNCLEAN: "false"}, False),
        (Mode.KRAFT, (2,), {UNCLEAN: "true"}, False),
        (Mode.ZOOKEEPER, (3,), {UNCLEAN: "false"}, True),
        (Mode.ZOOKEEPER, (2,), {UNCLEAN: "true"}, False),
    ],
)
async def test_cancellation_is_refused_if_the_controller_may_elect_a_stale_replica(
    cluster: SimulatedCluster,
    executor: ChangeExecutor,
    mode: Mode,
    isr: tuple[int, ...],
    configs: dict[str, str],
    is_refused: bool,
) -> None:
    cluster.mode = mode
    cluster.configs["orders"] = configs
    if not configs:
        cluster.reject(ApiKey.DESCRIBE_CONFIGS, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    cluster.moving["orders", 0] = ((3,), (2,))
    earlier = await executor.plan(CANCEL)
    degrade(cluster, next(iter(isr), -1), isr)
    cluster.moving["orders", 0] = ((3,), (2,))
    assert bool((await executor.plan(CANCEL)).refusals) == is_refused
    assert not (await executor.plan(replace(CANCEL, allows_unclean=True))).refusals
    if is_refused:
        with pytest.raises(GuardError, match="orders-0"):
            await executor.apply(earlier, typed="yes")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mode", "isr", "target", "is_refused"),
    [
        (Mode.ZOOKEEPER, (3,), (1,), True),
        (Mode.ZOOKEEPER, (3,), (2,), True),
        (Mode.ZOOKEEPER, (3,), (1, 3), False),
        (Mode.ZOOKEEPER, (2,), (1,), False),
        (Mode.KRAFT, (3,), (1,), False),
    ],
)
async def test_reassignment_is_not_replaced_if_that_deletes_every_in_sync_replica(
    cluster: SimulatedCluster,
    executor: ChangeExecutor,
    mode: Mode,
    isr: tuple[int, ...],
    target: tuple[int, ...],
    is_refused: bool,
) -> None:
    cluster.mode = mode
    cluster.moving["orders", 0] = ((3,), ())
    change = Reassign({("orders", 0): target}, ignores_min_isr=True)
    earlier = await executor.plan(change)
    degrade(cluster, isr[0], isr)
    assert (earlier.refusals, bool((await executor.plan(change)).refusals)) == ((), is_refused)
    if is_refused:
        with pytest.raises(GuardError, match="orders-0"):
            await executor.apply(earlier, typed="yes")


@pytest.mark.parametrize("mode", [Mode.KRAFT, Mode.ZOOKEEPER])
async def test_batched_run_never_sends_a_cancellation_that_needs_an_unclean_election(
    cluster: SimulatedCluster, mode: Mode
) -> None:
    cluster.mode = mode
    degrade(cluster, -1, ())
    context = ApplyContext(cluster.admin, WaitPolicy(), 1.0, lambda _: None)
    results = await cancel_moves(context, [Move(("orders", 0), (2,), (3,), None)])
    assert results["orders", 0].code
    assert cluster.changes == []


async def test_reassignment_plan_names_offline_partitions(executor: ChangeExecutor) -> None:
    executor.snapshot = lambda: kraft([topic("orders", [partition(0, (2, 3), (), leader=-1)])])
    plan = await executor.plan(Reassign({("orders", 0): (1, 2)}))
    assert any("Offline now: orders-0" in warning for warning in plan.warnings)


async def test_plan_to_add_partitions_mentions_a_running_reassignment(
    cluster: SimulatedCluster, executor: ChangeExecutor
) -> None:
    degrade(cluster, 2, (2,))
    cluster.moving["orders", 0] = ((3,), (2,))
    assert any(
        "reassign" in warning for warning in (await executor.plan(AddPartitions("orders", 2))).warnings
    )


@pytest.mark.slow
@pytest.mark.parametrize("key", ["remote.storage.enable", "confluent.tier.enable", "redpanda.remote.write"])
async def test_deletion_plan_warns_about_tiered_storage_that_is_not_an_override(
    cluster: SimulatedCluster, executor: ChangeExecutor, key: str
) -> None:
    local = await executor.plan(DeleteTopic("orders"))
    cluster.configs["orders"][key] = "true"
    assert len((await executor.plan(DeleteTopic("orders"))).warnings) == len(local.warnings) + 1


@pytest.mark.parametrize("mode", [Mode.KRAFT, Mode.ZOOKEEPER])
async def test_deletion_plan_mentions_a_reassignment_only_if_the_controller_waits_for_it(
    cluster: SimulatedCluster, executor: ChangeExecutor, mode: Mode
) -> None:
    degrade(cluster, 2, (2,))
    cluster.mode = mode
    cluster.moving["orders", 0] = ((3,), (2,))
    plan = await executor.plan(DeleteTopic("orders"))
    assert any("reassignment" in warning for warning in plan.warnings) == (mode is Mode.ZOOKEEPER)


@pytest.mark.parametrize("isr", [(2,), (2, 3)])
async def test_plan_to_delete_records_names_partitions_with_a_replica_that_keeps_them(
    cluster: SimulatedCluster, executor: ChangeExecutor, isr: tuple[int, ...]
) -> None:
    degrade(cluster, 2, isr)
    plan = await executor.plan(DeleteRecords("orders", offset=5))
    assert any("orders-0" in warning for warning in plan.warnings) == (len(isr) == 1)


@pytest.mark.parametrize(
    ("owner", "value", "inherits", "warns"),
    [
        (ORDERS, "3", False, True),
        (ORDERS, "1", False, False),
        (ConfigOwner.all_brokers(), "2", True, True),
        (ConfigOwner.all_brokers(), "2", False, False),
    ],
)
async def test_plan_names_the_partitions_whose_isr_is_below_the_new_min_isr(
    cluster: SimulatedCluster,
    executor: ChangeExecutor,
    owner: ConfigOwner,
    value: str,
    inherits: bool,
    warns: bool,
) -> None:
    if inherits:
        await executor.apply(await executor.plan(AlterConfig(ORDERS, deletes=(MIN_ISR,))), typed="yes")
    else:
        await executor.apply(await executor.plan(AlterConfig(ORDERS, {MIN_ISR: "1"})), typed="yes")
    degrade(cluster, 2, (2,))
    plan = await executor.plan(AlterConfig(owner, {MIN_ISR: value}))
    assert any("orders-0 will reject" in harm.message for harm in plan.harms) is warns
