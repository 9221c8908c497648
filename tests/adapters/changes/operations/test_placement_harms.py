"""The harms of changes to partitions and replicas, each beside the harmless change that looks most like it."""

from contextlib import asynccontextmanager
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.harms import HarmKind
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operations.add_partitions import AddPartitions
from ktui.adapters.changes.operations.cancel_balance import CancelBalance
from ktui.adapters.changes.operations.cancel_reassignment import CancelReassignment
from ktui.adapters.changes.operations.reassign import Reassign
from ktui.adapters.changes.operations.unregister_broker import UnregisterBroker
from ktui.adapters.changes.outdated_plans import as_reviewed
from ktui.adapters.changes.reassignments.batched.journal import BatchSettings, MoveJournal
from ktui.adapters.changes.reassignments.request import ReassignmentRequest
from ktui.adapters.changes.reassignments.throttle import FOLLOWER_RATE, LEADER_RATE
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import GuardError
from ktui.adapters.partitions.model import Move
from ktui.tui.cli.partitions import changing
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.tui.builders import kraft, partition, topic

GIB = 1 << 30
ORDERS = ("orders", 0)
UNCLEAN = "unclean.leader.election.enable"


@pytest.fixture
def cluster() -> SimulatedCluster:
    cluster = SimulatedCluster()
    cluster.record_bytes = 1000
    cluster.fenced = {9}
    cluster.create("orders")[0].append([(b"key", b"value")])
    place(cluster, (1,), (1,))
    return cluster


def place(cluster: SimulatedCluster, replicas, isr, *, is_offline: bool = False) -> None:
    cluster.edit("orders", replicas=replicas, isr=isr)
    cluster.topics["orders"][0].leader = -1 if is_offline else isr[0]


@pytest.fixture
def executor(cluster, paths) -> ChangeExecutor:
    def snapshot():
        log = cluster.topics["orders"][0]
        is_offline = log.leader < 0
        isr = [] if is_offline else log.isr
        return kraft([topic("orders", [partition(0, log.replicas, isr)])])

    return ChangeExecutor(BrokerAdmin(cluster.pool), ConnectionConfig(), paths=paths, snapshot=snapshot)


async def kinds(executor, change) -> list[HarmKind]:
    return [harm.kind for harm in (await executor.plan(change)).harms]


async def assert_outdated(executor, plan) -> None:
    assert not plan.harms
    with pytest.raises(GuardError, match="a new risk has appeared"):
        await executor.apply(as_reviewed(plan), typed=plan.confirmation.expected)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("policy", "log_start", "may_read", "is_harm"),
    [
        ("compact", 0, True, True),
        ("delete, compact", 0, True, True),
        ("compact", 1, True, False),
        ("delete", 0, True, False),
        ("compact", 0, False, True),
        ("delete", 0, False, True),
        ("compact", 1, False, False),
    ],
)
async def test_more_partitions_harm_only_a_topic_with_records_that_may_be_compacted(
    cluster, executor, policy, log_start, may_read, is_harm
):
    cluster.configs["orders"]["cleanup.policy"] = policy
    cluster.topics["orders"][0].log_start = log_start
    if not may_read:
        cluster.reject(ApiKey.DESCRIBE_CONFIGS, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    assert await kinds(executor, AddPartitions("orders", 2)) == [HarmKind.SPLIT_KEYS] * is_harm


async def test_compacted_topic_is_not_assumed_empty_while_it_is_offline(cluster, executor):
    cluster.configs["orders"]["cleanup.policy"] = "compact"
    place(cluster, (9,), (9,), is_offline=True)
    (harm,) = (await executor.plan(AddPartitions("orders", 2))).harms
    assert "could not be counted" in harm.message


@pytest.mark.slow
async def test_compacted_topic_grows_only_after_its_name_is_typed(cluster, executor):
    cluster.configs["orders"]["cleanup.policy"] = "compact"
    plan = await executor.plan(AddPartitions("orders", 2))
    with pytest.raises(GuardError):
        await executor.apply(plan, typed="yes")
    assert len(cluster.topics["orders"]) == 1
    await executor.apply(plan, typed="orders")
    assert len(cluster.topics["orders"]) == 2


@pytest.mark.slow
async def test_first_record_during_the_review_stops_new_partitions(cluster, executor):
    cluster.configs["orders"]["cleanup.policy"] = "compact"
    log = cluster.topics["orders"][0]
    log.log_start = 1
    plan = await executor.plan(AddPartitions("orders", 2))
    log.append([(b"key", b"value")])
    await assert_outdated(executor, plan)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("size", "replicas", "throttle", "effect"),
    [
        (11 * GIB, (2,), None, "Broker 2 will receive 11"),
        (6 * GIB, (1, 2, 3), None, "Broker 1 will send 12"),
        (10 * GIB, (2,), None, None),
        (11 * GIB, (2,), 20_000_000, None),
    ],
)
async def test_reassignment_is_a_harm_if_a_broker_copies_much_without_a_throttle(
    cluster, executor, size, replicas, throttle, effect
):
    cluster.record_bytes = size
    plan = await executor.plan(Reassign({ORDERS: replicas}, throttle))
    assert [effect in harm.message for harm in plan.harms] == [True] * bool(effect)
    assert plan.confirmation.expected == ("orders" if effect else "yes")


async def test_reordering_is_no_harm(cluster, executor):
    cluster.record_bytes = 11 * GIB
    place(cluster, (1, 2), (1, 2))
    assert not await kinds(executor, Reassign({ORDERS: (2, 1)}))


@pytest.mark.slow
@pytest.mark.parametrize(("offsets", "is_harm"), [(10_000, False), (11_000, True)])
async def test_unreadable_size_is_a_harm_unless_the_offsets_bound_it(cluster, executor, offsets, is_harm):
    cluster.topics["orders"][0].append_gap(offsets)
    cluster.reject(ApiKey.DESCRIBE_LOG_DIRS, ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    harms = (await executor.plan(Reassign({ORDERS: (3,)}))).harms
    assert ["needs Describe on Cluster" in harm.message for harm in harms] == [True] * is_harm
    assert not await kinds(executor, Reassign({ORDERS: (3,)}, 20_000_000))


@pytest.mark.slow
async def test_unreadable_configs_name_the_permission(cluster, executor):
    cluster.reject(ApiKey.DESCRIBE_CONFIGS, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    (harm,) = (await executor.plan(AddPartitions("orders", 2))).harms
    assert harm.message.endswith("ktui needs DescribeConfigs on topic orders.")


@pytest.mark.parametrize(("listed", "is_harm"), [("*", False), ("", True)])
async def test_standing_throttle_counts_only_if_it_covers_the_topic(cluster, executor, listed, is_harm):
    cluster.record_bytes = 11 * GIB
    for broker in ("1", "2"):
        cluster.broker_configs[broker] = {LEADER_RATE: "1000000", FOLLOWER_RATE: "1000000"}
    cluster.configs["orders"]["follower.replication.throttled.replicas"] = listed
    assert await kinds(executor, Reassign({ORDERS: (2,)})) == [HarmKind.SATURATE_BROKERS] * is_harm


@pytest.mark.slow
async def test_phrase_for_several_topics_has_no_count(cluster, executor):
    cluster.record_bytes = 11 * GIB
    cluster.create("others")
    plan = await executor.plan(Reassign({ORDERS: (2,), ("others", 0): (1, 2)}))
    assert plan.confirmation.expected == "several topics"


async def test_refusal_repeats_the_command_as_it_was_typed(cluster, executor, monkeypatch):
    @asynccontextmanager
    async def open_cluster(*_, **__):
        yield SimpleNamespace(operator=executor, snapshot=AsyncMock(side_effect=executor.snapshot))

    monkeypatch.setattr(changing, "open_cluster", open_cluster)
    cluster.record_bytes = 11 * GIB
    wanted = ReassignmentRequest(moves=("orders:0=2",))
    with pytest.raises(
        GuardError, match=r"--assignment\sorders:0=2\s--no-wait\s--execute\s--confirm\sorders"
    ):
        await changing.reassign(ConnectionConfig(), wanted, throttle=None, is_real=True, waits=False)


async def test_growth_during_the_review_stops_an_unthrottled_reassignment(cluster, executor):
    plan = await executor.plan(Reassign({ORDERS: (2,)}))
    cluster.record_bytes = 11 * GIB
    await assert_outdated(executor, plan)


@pytest.mark.parametrize(
    ("is_offline", "unclean", "expected"),
    [(True, "true", "orders and elect empty replicas"), (True, "false", "yes"), (False, "true", "yes")],
)
async def test_new_replica_of_an_offline_partition_is_a_harm_if_kafka_would_elect_it(
    cluster, executor, is_offline, unclean, expected
):
    place(cluster, (1,), (1,), is_offline=is_offline)
    cluster.configs["orders"][UNCLEAN] = unclean
    assert (await executor.plan(Reassign({ORDERS: (2,)}))).confirmation.expected == expected


async def test_outage_during_the_review_stops_a_reassignment_that_would_elect_an_empty_replica(
    cluster, executor
):
    cluster.configs["orders"][UNCLEAN] = "true"
    plan = await executor.plan(Reassign({ORDERS: (2,)}))
    place(cluster, (1,), (1,), is_offline=True)
    await assert_outdated(executor, plan)


@pytest.mark.parametrize(
    ("isr", "min_isr", "is_harm"),
    [((1, 3), 2, True), ((1, 3), 1, False), ((1, 2, 3), 2, False), ((1,), 2, False), ((1, 3), 3, False)],
)
async def test_cancellation_is_a_harm_if_it_stops_writes_that_work_now(
    cluster, executor, isr, min_isr, is_harm
):
    place(cluster, (1, 2, 3), isr)
    cluster.moving[ORDERS] = ((3,), ())
    cluster.configs["orders"]["min.insync.replicas"] = str(min_isr)
    assert await kinds(executor, CancelReassignment({"orders": (0,)})) == [HarmKind.STOP_WRITES] * is_harm


@pytest.mark.parametrize(
    ("isr", "is_running", "is_harm"), [((1, 3), True, True), ((1, 2, 3), True, False), ((1, 3), False, False)]
)
async def test_cancelling_a_balance_needs_confirmation_only_if_it_stops_writes(
    cluster, executor, tmp_path, isr, is_running, is_harm
):
    place(cluster, (1, 2, 3) if is_running else (1, 3), isr)
    cluster.moving = {ORDERS: ((3,), ())} if is_running else {}
    cluster.configs["orders"]["min.insync.replicas"] = "2"
    journal = MoveJournal.create(
        tmp_path, cluster.cluster_id, [Move(ORDERS, (1, 2), (1, 3), 1)], BatchSettings(None)
    )
    plan = await executor.plan(CancelBalance(journal))
    assert [harm.kind for harm in plan.harms] == [HarmKind.STOP_WRITES] * is_harm
    assert plan.command.endswith("--cancel --confirm 'cancel balance'" if is_harm else "--cancel")


@pytest.mark.parametrize(
    ("isr", "eligible", "is_offline", "is_harm"),
    [
        ((), (9,), True, True),
        ((), (8, 9), True, False),
        ((), (8,), True, False),
        ((9,), (), True, False),
        ((1,), (9,), False, False),
    ],
)
async def test_unregistering_is_a_harm_only_for_a_last_eligible_leader(
    cluster, executor, isr, eligible, is_offline, is_harm
):
    place(cluster, (1, 8, 9), isr, is_offline=is_offline)
    cluster.edit("orders", eligible=eligible)
    plan = await executor.plan(UnregisterBroker(9))
    assert plan.confirmation.expected == ("9 and lose eligible leader" if is_harm else "9")


async def test_outage_during_the_review_keeps_the_last_eligible_leader_registered(cluster, executor):
    place(cluster, (1, 9), (1,))
    cluster.edit("orders", eligible=(9,))
    plan = await executor.plan(UnregisterBroker(9))
    place(cluster, (1, 9), (), is_offline=True)
    await assert_outdated(executor, plan)
