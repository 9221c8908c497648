"""The form, plan and dry run of adding partitions."""

from contextlib import nullcontext

import pytest

from ktui.adapters.changes.operations.add_partitions import AddPartitions
from ktui.adapters.changes.outdated_plans import as_reviewed
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import (
    ConfigError,
    GuardError,
    NothingToDoError,
    RequestError,
    UnknownOutcomeError,
)
from tests.adapters.changes.scenarios import with_orders
from tests.tui.builders import kraft, partition, topic


@pytest.fixture
def executor(cluster, operator_of):
    with_orders(cluster)
    return operator_of()


@pytest.mark.parametrize(
    ("name", "count", "is_wrong"), [("a", 2, True), ("a", 3, True), ("a", 4, False), ("b", 1, False)]
)
def test_form_requires_more_partitions_than_a_known_topic_has(name, count, is_wrong) -> None:
    change = AddPartitions(name, count)
    snapshot = kraft([topic("a", 3)])
    assert bool(operation_for(change).field_errors(snapshot, change)) is is_wrong
    assert bool(operation_for(change).hints(snapshot, {"topic": name})) is (name == "a")


async def test_assignment_must_cover_exactly_the_new_partitions(executor) -> None:
    plan = await executor.plan(AddPartitions("orders", 5, ((1, 2),) * 3))
    assert "--replica-assignment" in plan.command
    assert plan.impact.replication_factor == 2
    for rows in (2, 4):
        with pytest.raises(ConfigError):
            await executor.plan(AddPartitions("orders", 5, ((1, 2),) * rows))


async def test_validation_adds_nothing(cluster, executor) -> None:
    assert not (await executor.validate(AddPartitions("orders", 5))).code
    assert len(cluster.describe("orders").partitions) == 2


@pytest.mark.parametrize("broker", [2, 9])
async def test_plan_warns_if_a_replica_is_down(cluster, executor, broker) -> None:
    cluster.put("orders", ((1, broker),))
    plan = await executor.plan(AddPartitions("orders", 5))
    assert any("brokers that are down" in text for text in plan.warnings) is (broker == 9)


@pytest.mark.parametrize(("count", "is_valid"), [(0, False), (1, True), (2**31 - 1, True), (2**31, False)])
def test_count_must_be_a_positive_int32(count, is_valid) -> None:
    change = AddPartitions("orders", count)
    with nullcontext() if is_valid else pytest.raises(ConfigError):
        operation_for(change).check(change)


@pytest.mark.parametrize(("count", "is_no_op"), [(299, False), (300, True)])
async def test_only_the_current_count_is_nothing_to_do(stage, count, is_no_op) -> None:
    stage.cluster.put("orders", ((1,),) * 300)
    with pytest.raises(RequestError) as caught:
        await stage.plan(AddPartitions("orders", count))
    assert isinstance(caught.value, NothingToDoError) is is_no_op


async def test_topic_with_mixed_replica_counts_has_no_replication_factor(stage) -> None:
    stage.cluster.put("orders", ((1,), (1, 2)))
    assert (await stage.plan(AddPartitions("orders", 302, ((1,),) * 300))).impact.replication_factor is None


@pytest.mark.parametrize(("assignment", "text"), [(None, None), (((1, 2),), "1:2")])
async def test_audit_log_has_both_counts_and_the_assignment(stage, assignment, text) -> None:
    await stage.do(AddPartitions("orders", 3, assignment))
    assert stage.audited == {"partitions": 3, "before": 2, "assignment": text}


async def test_validation_reports_a_rejection(stage) -> None:
    stage.cluster.reject(ApiKey.CREATE_PARTITIONS, ErrorCode.POLICY_VIOLATION, "Too many")
    with pytest.raises(RequestError, match="Too many"):
        await stage.operator.validate(AddPartitions("orders", 3))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("count", "doubt"), [(0, "not visible"), (2, "has 2 partitions"), (3, None), (4, None)]
)
async def test_lost_request_is_done_once_the_topic_has_enough_partitions(stage, count, doubt) -> None:
    cluster = stage.cluster
    cluster.takes_effect = False
    cluster.disconnects_after = {ApiKey.CREATE_PARTITIONS}
    cluster.on_change = lambda: cluster.put("orders", ((1,),) * count) if count else cluster.topics.clear()
    with pytest.raises(UnknownOutcomeError, match=doubt) if doubt else nullcontext():
        assert (await stage.do(AddPartitions("orders", 3))).is_done


@pytest.mark.parametrize("is_moving", [False, True])
@pytest.mark.parametrize(("mode", "effect"), [(Mode.KRAFT, "too many"), (Mode.ZOOKEEPER, "refuses")])
async def test_effect_of_a_reassignment_depends_on_the_controller(stage, mode, effect, is_moving) -> None:
    stage.cluster.mode = mode
    stage.set_partitions(partition(0, (1, 2), (1,)))
    stage.cluster.moving = {("orders", 0): ((2,), ())} if is_moving else {}
    assert (effect in await stage.warnings(AddPartitions("orders", 3))) is is_moving


async def test_kafka_command_is_omitted_if_it_would_misread_the_assignment(stage) -> None:
    assert (await stage.plan(AddPartitions("orders", 3))).kafka_command.endswith(
        "--topic orders --partitions 3"
    )
    assert (await stage.plan(AddPartitions("orders", 3, ((1, 2),)))).kafka_command is None


@pytest.mark.parametrize("is_ignored", [False, True])
@pytest.mark.parametrize("starts_late", [False, True])
async def test_reassignment_refuses_new_partitions_without_the_override(
    stage, is_ignored, starts_late
) -> None:
    stage.set_partitions(partition(0, (1, 2), (1,)))
    moving = {("orders", 0): ((2,), (1,))}
    stage.cluster.moving = {} if starts_late else moving
    cluster = stage.cluster
    plan = await stage.plan(AddPartitions("orders", 3, ignores_reassignment=is_ignored))
    cluster.moving = moving
    with (
        nullcontext()
        if is_ignored
        else pytest.raises(GuardError, match="passing --ignore-reassignment on the command line")
    ):
        await stage.operator.apply(as_reviewed(plan) if starts_late else plan, typed="yes")
    assert len(stage.cluster.describe("orders").partitions) == (3 if is_ignored else 1)
    assert ("--ignore-reassignment" in plan.command) is is_ignored


@pytest.mark.parametrize(
    ("replicas", "isr", "is_listed", "warns", "refuses"),
    [
        ((1, 2), (1,), False, True, True),
        ((1, 9), (1,), False, True, False),
        ((1, 2), (1,), True, False, False),
        ((1, 2), (1, 2), False, False, False),
    ],
)
async def test_unknown_reassignment_refuses_only_if_a_running_broker_is_out_of_sync(
    stage, replicas, isr, is_listed, warns, refuses
) -> None:
    stage.set_partitions(partition(0, replicas, isr))
    if not is_listed:
        stage.cluster.disable(ApiKey.LIST_PARTITION_REASSIGNMENTS)
    plan = await stage.plan(AddPartitions("orders", 3))
    assert ("too many replicas" in str(plan.warnings)) is warns
    assert ["Describe on Cluster" in one.message for one in plan.refusals] == [True] * refuses


async def test_assignment_may_also_list_the_existing_partitions_as_for_kafkas_tool(executor) -> None:
    plan = await executor.plan(AddPartitions("orders", 3, ((1, 2), (1, 2), (2, 1))))
    assert plan.change.assignment == ((2, 1),)
