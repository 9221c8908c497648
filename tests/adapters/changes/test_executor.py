import asyncio
from functools import partial
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.changes.change import ConfirmKind
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operations.delete_records import DeleteRecords
from ktui.adapters.changes.operations.delete_topic import DeleteTopicOperation
from ktui.adapters.changes.operations.reassign import Reassign
from ktui.adapters.changes.plan import (
    ChangePlan,
    ChangeProgress,
    ChangeStage,
    OutcomeState,
    PlanDraft,
    TopicImpact,
)
from ktui.adapters.changes.topic_spec import CreateTopic, DeleteTopic
from ktui.adapters.changes.topics.definition import load_definition
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.cluster.model import ClusterSnapshot, Mode
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import (
    AuthorizationError,
    ClusterMismatchError,
    ConfigError,
    ConnectionLostError,
    GuardError,
    RequestError,
    UnknownOutcomeError,
)
from ktui.adapters.common.last_attempt import LastAttempt
from ktui.adapters.common.running_work import running_work
from tests.adapters.changes.audit_lines import Make, audit_lines, phases
from tests.adapters.changes.scenarios import fail_topic_metadata, topic_changes, with_groups
from tests.support.clusters.simulated.calls import Values
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.state import FIRST_ID, SECOND_ID
from tests.support.virtual_time import run_virtual
from tests.tui.builders import topic


def impact_of(plan: ChangePlan) -> TopicImpact:
    assert plan.impact is not None
    return plan.impact


async def test_topic_creation_plan_shows_the_request_and_the_equivalent_shell_commands(
    cluster: SimulatedCluster, operator_of: Make, paths: ChangePaths
) -> None:
    cluster.properties["min.insync.replicas"] = "2"
    target = ConnectionConfig(
        bootstrap_servers=(Address("one", 9092),), command_config="my client.properties"
    )
    plan = await operator_of(target).plan(CreateTopic("orders", 6, 2, {"retention.ms": "60000"}))
    assert plan.request == "CreateTopics: orders, partitions 6, replication factor 2, retention.ms=60000"
    assert plan.receiver == "any broker, which forwards the request to the active controller"
    assert plan.command == (
        "ktui topic create orders --partitions 6 --replication-factor 2 --config retention.ms=60000 "
        "--bootstrap-server one:9092 --command-config 'my client.properties'"
    )
    assert plan.kafka_command == (
        "kafka-topics.sh --bootstrap-server one:9092 --command-config 'my client.properties' --create "
        "--topic orders --partitions 6 --replication-factor 2 --config retention.ms=60000"
    )
    assert "ktui topic delete orders --confirm orders" in plan.undo
    assert (impact_of(plan).partitions, impact_of(plan).replication_factor, impact_of(plan).min_isr) == (
        6,
        2,
        2,
    )
    assert any("equals the replication factor" in warning for warning in plan.warnings)
    assert plan.refusals == ()
    assert plan.confirmation.kind is ConfirmKind.NONE
    assert cluster.changes == []
    assert audit_lines(paths) == []


async def test_topic_creation_plan_says_which_values_come_from_the_cluster_defaults(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    plan = await operator_of().plan(CreateTopic("orders"))
    assert plan.request == (
        "CreateTopics: orders, partitions from the cluster default (1), replication factor from the cluster "
        "default (3)"
    )
    cluster.reject(ApiKey.DESCRIBE_CONFIGS, ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    plan = await operator_of().plan(CreateTopic("orders"))
    assert plan.request.endswith("replication factor from the cluster default")
    assert any("min.insync.replicas was not checked" in warning for warning in plan.warnings)


@pytest.mark.slow
async def test_create_topic_waits_until_every_partition_has_a_leader(
    cluster: SimulatedCluster, operator_of: Make, paths: ChangePaths
) -> None:
    operator = operator_of()
    plan = await operator.plan(CreateTopic("orders", 2, 3))

    def create_without_leaders(request) -> Values:
        response = cluster.serve(request)
        cluster.edit("orders", leader=-1)
        asyncio.get_running_loop().call_later(0.02, cluster.put, "orders", ((1, 2, 3), (2, 3, 1)))
        return response

    cluster.intercept(ApiKey.CREATE_TOPICS, create_without_leaders)
    stages: list[ChangeStage] = []
    outcome = await operator.apply(plan, report=lambda progress: stages.append(progress.stage))
    assert outcome.is_done
    assert outcome.message == "Created orders: 2 partitions, replication factor 3."
    assert stages == [ChangeStage.CHECKING, ChangeStage.SENT, ChangeStage.WAITING]
    assert phases(paths) == [("intent", None), ("result", "done")]


@pytest.mark.slow
async def test_create_topic_is_incomplete_while_a_partition_has_no_leader(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    operator = operator_of()
    plan = await operator.plan(CreateTopic("orders", 2, 1))
    cluster.brokers.remove(3)
    cluster.on_change = lambda: asyncio.get_running_loop().call_soon(
        partial(cluster.put, "orders", ((1,), (3,)), leaderless=(1,))
    )
    outcome = await operator.apply(plan)
    assert outcome.state is OutcomeState.INCOMPLETE
    assert "partition 1 has no leader (broker 3 is down or not on this listener)" in outcome.message


async def test_create_topic_succeeds_without_describe_permission(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    operator = operator_of()
    cluster.hidden.add("orders")
    plan = await operator.plan(CreateTopic("orders", 2, 1))
    outcome = await operator.apply(plan)
    assert (outcome.state, outcome.message) == (OutcomeState.DONE, "Created orders.")
    assert "requires Describe" in outcome.notes[0]
    cluster.delete("orders")
    cluster.drop_next_response(ApiKey.CREATE_TOPICS)
    with pytest.raises(
        UnknownOutcomeError,
        match="unknown whether orders was created: you are not authorized to describe the topic",
    ):
        await operator.apply(plan)


@pytest.mark.slow
async def test_outcome_mentions_if_a_topic_change_has_not_yet_reached_all_brokers(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    operator = operator_of()
    plan = await operator.plan(CreateTopic("orders", 1, 1))
    cluster.on_change = lambda: cluster.freeze(3)
    assert "not all brokers" in (await operator.apply(plan)).message
    cluster.heal()
    plan = await operator.plan(DeleteTopic("orders"))
    outcome = await operator.apply(plan, typed="orders")
    assert outcome.state is OutcomeState.QUEUED
    assert "some brokers still report it" in outcome.message


async def test_invalid_or_existing_topic_name_is_refused_during_planning(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    operator = operator_of()
    with pytest.raises(ConfigError):
        await operator.plan(CreateTopic("a b"))
    cluster.put("orders", ((1,),))
    with pytest.raises(RequestError, match="already exists") as caught:
        await operator.plan(CreateTopic("orders"))
    assert caught.value.code == 36
    operator.snapshot = lambda: ClusterSnapshot(topics=TopicMap.of([topic("a.b")]))
    with pytest.raises(RequestError, match=r"collides with existing topic a\.b"):
        await operator.plan(CreateTopic("a_b"))
    assert cluster.changes == []


@pytest.mark.slow
async def test_assignment_to_an_unknown_broker_is_refused_in_zookeeper_mode(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    spec = CreateTopic("orders", assignment=((1, 77),))
    plan = await operator_of().plan(spec)
    assert any("broker 77 is not" in warning for warning in plan.warnings)
    cluster.mode = Mode.ZOOKEEPER
    with pytest.raises(RequestError, match="broker 77 is not"):
        await operator_of().plan(spec)


async def test_create_topic_is_refused_if_the_name_was_taken_after_planning(
    cluster: SimulatedCluster, operator_of: Make, paths: ChangePaths
) -> None:
    operator = operator_of()
    plan = await operator.plan(CreateTopic("orders", 1, 1))
    cluster.put("orders", ((1,),), topic_id=SECOND_ID)
    with pytest.raises(RequestError, match="already exists"):
        await operator.apply(plan)
    assert cluster.changes == []


@pytest.mark.parametrize(
    ("result", "part"),
    [
        (
            ChangeResult(17, "Topic name is bad"),
            "rejected the topic name orders: Topic name",
        ),
        (ChangeResult(29), "requires Create"),
        (ChangeResult(31), "requires Create"),
        (ChangeResult(36), "already exists"),
        (
            ChangeResult(36, "Topic 'x' is marked for deletion."),
            "still being deleted",
        ),
        (ChangeResult(37), "number of partitions"),
        (
            ChangeResult(38, "only 3 brokers"),
            "factor 5 is invalid: only 3 brokers.",
        ),
        (ChangeResult(39), "replica assignment"),
        (
            ChangeResult(40, "Unknown topic config name: x"),
            "invalid: Unknown topic config name: x.",
        ),
        (ChangeResult(41), "controller is changing"),
        (ChangeResult(44, "too many"), "the request violates a cluster policy: too many."),
        (ChangeResult(89, throttled_s=7.0), "controller mutation quota"),
        (ChangeResult(9999), "error 9999"),
    ],
)
async def test_create_topics_errors_are_explained_the_same_way_in_dry_runs_and_real_runs(
    cluster: SimulatedCluster, operator_of: Make, paths: ChangePaths, result: ChangeResult, part: str
) -> None:
    operator = operator_of()
    plan = await operator.plan(CreateTopic("orders", 1, 5))
    cluster.reject(ApiKey.CREATE_TOPICS, result.code, result.message, result.throttled_s)
    with pytest.raises(RequestError) as dry:
        await operator.validate(CreateTopic("orders", 1, 5))
    with pytest.raises(RequestError) as caught:
        await operator.apply(plan)
    assert part in str(caught.value)
    assert str(caught.value) == str(dry.value)
    assert "\n" not in str(caught.value)
    assert isinstance(caught.value, AuthorizationError) == (result.code in (29, 31))
    assert phases(paths) == [("intent", None), ("result", "refused")]


async def test_dry_run_fails_with_an_explanation_if_the_validation_request_times_out(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    cluster.intercept(ApiKey.CREATE_TOPICS, Mock(side_effect=ConnectionLostError("no response within 5 s")))
    with pytest.raises(ConnectionLostError, match=r"^Cannot validate the change: no response within 5 s$"):
        await operator_of().validate(CreateTopic("orders", 1, 1))


async def test_dry_run_returns_the_partition_and_replica_counts_without_creating_the_topic(
    cluster: SimulatedCluster, operator_of: Make, paths: ChangePaths
) -> None:
    cluster.properties["num.partitions"] = "6"
    result = await operator_of(ConnectionConfig(is_read_only=True)).validate(CreateTopic("orders"))
    assert (result.partitions, result.replication_factor) == (6, 3)
    assert cluster.changes == []
    assert audit_lines(paths) == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("target", "typed", "guard"),
    [
        (ConnectionConfig(is_read_only=True), "orders", GuardName.READ_ONLY),
        (ConnectionConfig(expect_cluster_id="other"), "orders", GuardName.CLUSTER),
        (ConnectionConfig(protected_topics=("ord*",)), "orders", GuardName.PROTECTED),
        (ConnectionConfig(), "order", GuardName.NAME),
        (ConnectionConfig(), None, GuardName.NAME),
    ],
)
async def test_topic_deletion_blocked_by_a_safety_check_is_recorded_in_the_audit_log(
    cluster: SimulatedCluster,
    operator_of: Make,
    paths: ChangePaths,
    target: ConnectionConfig,
    typed: str | None,
    guard: GuardName,
) -> None:
    cluster.put("orders", ((1, 2),))
    operator = operator_of(target)
    plan = await operator.plan(DeleteTopic("orders"))
    assert bool(plan.refusals) == (guard is not GuardName.NAME)
    with pytest.raises(GuardError) as caught:
        await operator.apply(plan, typed=typed)
    assert caught.value.guard is guard
    assert cluster.changes == []
    assert "orders" in cluster.topics
    assert phases(paths) == [("refused", "refused by a guard")]
    assert not paths.definitions.exists()


async def test_topic_deletion_is_refused_if_the_cluster_id_changed_after_planning(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    cluster.put("orders", ((1, 2),))
    operator = operator_of(ConnectionConfig(expect_cluster_id="cluster-a"))
    plan = await operator.plan(DeleteTopic("orders"))
    cluster.cluster_id = "cluster-b"
    with pytest.raises(GuardError, match="cluster-b"):
        await operator.apply(plan, typed="orders")
    assert cluster.changes == []


async def test_create_topic_is_refused_if_the_audit_log_is_unwritable(
    cluster: SimulatedCluster, operator_of: Make, paths: ChangePaths
) -> None:
    paths.audit.parent.parent.joinpath("state").write_text("in the way")
    operator = operator_of()
    plan = await operator.plan(CreateTopic("orders", 1, 1))
    with pytest.raises(GuardError) as caught:
        await operator.apply(plan)
    assert caught.value.guard is GuardName.AUDIT
    assert cluster.changes == []


@pytest.mark.slow
async def test_topic_is_deleted_by_id_and_its_definition_is_saved(
    cluster: SimulatedCluster, operator_of: Make, paths: ChangePaths
) -> None:
    cluster.put("orders", ((1, 2), (2, 3)))
    cluster.configs["orders"] = {"retention.ms": "1000"}
    cluster.edit("orders", size=2048)
    operator = operator_of()
    plan = await operator.plan(DeleteTopic("orders"))
    assert plan.confirmation.kind is ConfirmKind.NAME
    assert plan.request == "DeleteTopics: orders, by ID AAECAwQFBgcICQoLDA0ODw"
    assert (impact_of(plan).partitions, impact_of(plan).replication_factor, impact_of(plan).size_bytes) == (
        2,
        2,
        4096,
    )
    assert any("auto.create.topics.enable is true, so" in warning for warning in plan.warnings)
    outcome = await operator.apply(plan, typed="orders")
    assert outcome.is_done
    assert topic_changes(cluster) == [DeleteTopic("orders", FIRST_ID)]
    (saved_to,) = outcome.saved_to
    assert saved_to.stat().st_mode & 0o777 == 0o600
    assert load_definition(saved_to) == CreateTopic("orders", 2, 2, {"retention.ms": "1000"})
    intent, result = audit_lines(paths)
    assert intent["parameters"]["saved_to"] == [str(saved_to)]  # type: ignore[index]
    assert result["outcome"] == "done"


@pytest.mark.slow
async def test_topic_recreated_after_planning_is_not_deleted(
    cluster: SimulatedCluster, operator_of: Make, paths: ChangePaths
) -> None:
    cluster.put("orders", ((1, 2),))
    operator = operator_of()
    plan = await operator.plan(DeleteTopic("orders"))
    cluster.put("orders", ((1, 2),), topic_id=SECOND_ID)
    with pytest.raises(RequestError, match=r"deleted and recreated .* was not changed"):
        await operator.apply(plan, typed="orders")
    assert cluster.describe("orders").id == SECOND_ID
    assert list(paths.definitions.iterdir()) == []


@pytest.mark.slow
async def test_deletion_succeeds_with_a_notice_if_the_topic_is_immediately_recreated(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    cluster.put("orders", ((1, 2),))
    operator = operator_of()
    plan = await operator.plan(DeleteTopic("orders"))
    cluster.takes_effect = False
    cluster.on_change = lambda: asyncio.get_running_loop().call_later(
        0.01, lambda: cluster.put("orders", ((1,),), topic_id=SECOND_ID)
    )
    outcome = await operator.apply(plan, typed="orders")
    assert outcome.is_done
    assert outcome.topic is not None
    assert outcome.topic.id == SECOND_ID
    assert "A new topic named orders" in outcome.notes[0]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("result", "part"),
    [
        (ChangeResult(3), "Topic orders does not exist"),
        (ChangeResult(29), "requires Delete and Describe"),
        (ChangeResult(42, "Topic deletion is disabled."), "delete.topic.enable=false"),
        (ChangeResult(73), "delete.topic.enable=false"),
        (ChangeResult(44), "was not deleted: the request violates a cluster policy"),
        (ChangeResult(89), "Try again shortly"),
    ],
)
async def test_failed_topic_deletion_explains_the_brokers_error_code(
    cluster: SimulatedCluster, operator_of: Make, paths: ChangePaths, result: ChangeResult, part: str
) -> None:
    cluster.put("orders", ((1, 2),))
    operator = operator_of()
    plan = await operator.plan(DeleteTopic("orders"))
    cluster.reject(ApiKey.DELETE_TOPICS, result.code, result.message)
    with pytest.raises(RequestError) as caught:
        await operator.apply(plan, typed="orders")
    assert part in str(caught.value)
    assert list(paths.definitions.iterdir()) == []


@pytest.mark.slow
@pytest.mark.parametrize("mark", [True, None])
async def test_topic_deletion_is_reported_as_queued_if_a_broker_is_down_in_zookeeper_mode(
    cluster: SimulatedCluster, operator_of: Make, paths: ChangePaths, mark: bool | None
) -> None:
    cluster.mode = Mode.ZOOKEEPER
    cluster.put("orders", ((1, 2),))
    cluster.brokers.remove(2)
    cluster.marked_for_deletion.add("orders")
    if mark is None:
        cluster.reject(ApiKey.CREATE_TOPICS, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    operator = operator_of()
    plan = await operator.plan(DeleteTopic("orders"))
    assert any("Broker 2 is down. The deletion will be queued" in warning for warning in plan.warnings)
    outcome = await operator.apply(plan, typed="orders")
    assert outcome.state is OutcomeState.QUEUED
    assert not outcome.is_done
    assert ("broker 2 is down" if mark else "needs ZooKeeper access") in outcome.message
    assert phases(paths)[-1] == ("result", "queued")


@pytest.mark.slow
async def test_zookeeper_topic_deletion_is_done_once_the_delete_topic_znode_is_gone(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    cluster.mode = Mode.ZOOKEEPER
    cluster.put("orders", ((1, 2),))
    cluster.marked_for_deletion.add("orders")
    operator = operator_of()
    plan = await operator.plan(DeleteTopic("orders"))
    cluster.on_change = lambda: asyncio.get_running_loop().call_later(0.01, cluster.marked_for_deletion.clear)
    assert (await operator.apply(plan, typed="orders")).is_done


@pytest.mark.parametrize(
    ("patterns", "warns"),
    [
        (("orders.*",), True),
        (("ord.rs",), True),
        (("orders.?",), True),
        (("orders.*", "orders"), False),
        (("payments.*",), False),
    ],
)
async def test_deletion_plan_warns_if_a_protected_topic_glob_was_mistakenly_written_as_a_regex(
    cluster: SimulatedCluster, operator_of: Make, patterns: tuple[str, ...], warns: bool
) -> None:
    cluster.put("orders", ((1, 2),))
    plan = await operator_of(ConnectionConfig(protected_topics=patterns)).plan(DeleteTopic("orders"))
    warning = f"The pattern {patterns[0]!r} does not protect orders"
    assert any(each.startswith(warning) for each in plan.warnings) == warns


@pytest.mark.parametrize("is_dry_run", [True, False])
async def test_address_of_another_cluster_stops_planning_and_is_audited_unless_in_a_dry_run(
    cluster, paths, is_dry_run
) -> None:
    verify = AsyncMock(side_effect=[None, ClusterMismatchError("one:9092", "a", "b")])
    executor = ChangeExecutor(
        cluster.admin, ConnectionConfig(is_dry_run=is_dry_run), paths=paths, verify_cluster=verify
    )
    assert (await executor.plan(CreateTopic("orders"))).cluster_id == "cluster-a"
    with pytest.raises(GuardError, match="belongs to cluster a"):
        await executor.plan(CreateTopic("orders"))
    assert len(audit_lines(paths)) == (not is_dry_run)


@pytest.mark.slow
async def test_final_check_that_reaches_another_cluster_refuses_the_change(cluster, operator_of) -> None:
    with_groups(cluster)
    plan = await operator_of().plan(DeleteRecords("orders", 5))
    fail_topic_metadata(cluster, ClusterMismatchError("one:9092", "a", "b"))
    with pytest.raises(GuardError, match="belongs to cluster a"):
        await operator_of().apply(plan, typed="orders")


async def test_topic_that_only_the_broker_calls_internal_is_not_deleted(cluster, operator_of) -> None:
    cluster.put("orders", ((1,),), is_internal=True)
    plan = await operator_of().plan(DeleteTopic("orders"))
    assert [each.guard for each in plan.refusals] == [GuardName.INTERNAL]
    with pytest.raises(GuardError, match="internal"):
        await operator_of().apply(plan, typed="orders")


async def test_topic_is_kept_if_its_definition_cannot_be_saved(cluster, operator_of, paths) -> None:
    cluster.put("orders", ((1,),))
    paths.definitions.parent.mkdir()
    paths.definitions.touch()
    with pytest.raises(GuardError) as caught:
        await operator_of().apply(await operator_of().plan(DeleteTopic("orders")), typed="orders")
    assert (caught.value.guard, topic_changes(cluster)) == (GuardName.SAVE, [])


@pytest.mark.slow
async def test_revert_ignores_the_lock_and_is_not_listed_as_running_work(cluster, operator_of) -> None:
    listed = []
    cluster.on_change = lambda: listed.append(
        [(work.progress[:4], bool(work.last_attempt)) for work in running_work()]
    )
    await operator_of().apply(plan := await operator_of().plan(CreateTopic("orders")))
    await operator_of(ConnectionConfig(environment="production")).revert(plan, DeleteTopic("orders"))
    assert listed == [[("Sent", True)], []]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("stages", "audited", "words"),
    [
        ([], "not sent", "was not deleted"),
        (["sent"], "unknown", "whether orders was"),
        (["sent", "waiting"], "unknown", "has accepted"),
        (["lost", "waiting"], "unknown", "whether orders was"),
    ],
)
async def test_interruption_is_audited_by_the_stage_that_was_reached(
    cluster, operator_of, paths, monkeypatch, stages, audited, words
) -> None:
    async def interrupted(_, context, *__):
        for stage in stages:
            context.report(ChangeProgress(ChangeStage(stage), ""))
        raise asyncio.CancelledError

    cluster.put("orders", ((1,),))
    monkeypatch.setattr(DeleteTopicOperation, "apply", interrupted)
    with pytest.raises(asyncio.CancelledError):
        await operator_of().apply(await operator_of().plan(DeleteTopic("orders")), typed="orders")
    assert phases(paths)[-1] == ("result", audited)
    assert words in paths.audit.read_text()


@pytest.mark.slow
@pytest.mark.parametrize("is_deleted", [True, False])
async def test_interrupted_work_on_a_topic_is_forgotten_once_the_topic_is_gone(
    cluster, paths, is_deleted
) -> None:
    cluster.put("orders", ((1,),))
    executor = ChangeExecutor(cluster.admin, ConnectionConfig(), paths=paths, patience=WaitPolicy(0, 0))
    cluster.takes_effect = is_deleted
    attempt = LastAttempt(executor.state_directory, "produce", "cluster-a", "topic", "orders")
    attempt.save("Interrupted.")
    await executor.apply(await executor.plan(DeleteTopic("orders")), typed="orders")
    assert (attempt.reminder() is None) == is_deleted


@pytest.mark.slow
def test_change_is_not_planned_from_the_broker_list_of_a_stale_broker(monkeypatch) -> None:
    async def plan() -> None:
        async with SimulatedCluster().connected(2) as cluster:
            cluster.cut_off(2)
            await ChangeExecutor(BrokerAdmin(cluster.pool), cluster.target).plan(DeleteTopic("orders"))

    monkeypatch.setattr(
        DeleteTopicOperation,
        "plan",
        draft := AsyncMock(return_value=PlanDraft(DeleteTopic("orders"), "", "")),
    )
    run_virtual(plan(), monkeypatch)
    assert set(draft.call_args.args[0].identity.brokers) == {1, 3}


@pytest.mark.parametrize(("change", "reads"), [(CreateTopic("new"), 1), (DeleteRecords("orders", 5), 0)])
async def test_only_a_cheap_recheck_shares_the_round_trip_of_the_guards(
    cluster, operator_of, change, reads
) -> None:
    with_groups(cluster)
    plan = await operator_of().plan(change)
    cluster.admin.topic = AsyncMock(wraps=cluster.admin.topic)
    cluster.cluster_id = "other"
    cluster.admin.topic = AsyncMock(wraps=cluster.admin.topic)
    with pytest.raises(GuardError):
        await operator_of().apply(plan, typed="orders")
    assert cluster.admin.topic.call_count == reads


async def test_plan_begins_with_the_reminder_of_an_interrupted_attempt(operator_of) -> None:
    attempt = LastAttempt(operator_of().state_directory, "create-topic", "cluster-a", "topic", "orders")
    attempt.save("Interrupted.")
    assert (await operator_of().plan(CreateTopic("orders"))).warnings[0] == attempt.reminder()


async def test_outcome_of_a_reassignment_has_its_rollback_command(cluster, operator_of) -> None:
    with_groups(cluster)
    outcome = await operator_of().apply(
        await operator_of().plan(Reassign({("orders", 0): (2, 1)})), typed="yes"
    )
    assert str(outcome.rollback_path) in outcome.rollback_command
