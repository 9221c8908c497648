"""Each operation on success, on refusal by the cluster, and on a lost connection."""

import time
from dataclasses import dataclass
from datetime import timedelta, timezone
from pathlib import Path

import pytest

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.operations import delete_topic
from ktui.adapters.changes.operations.add_partitions import AddPartitions
from ktui.adapters.changes.operations.alter_config import AlterConfig
from ktui.adapters.changes.operations.cancel_reassignment import CancelReassignment
from ktui.adapters.changes.operations.delete_records import DeleteRecords
from ktui.adapters.changes.operations.delete_topics import DeleteTopics
from ktui.adapters.changes.operations.elect_leaders import ElectLeaders
from ktui.adapters.changes.operations.reassign import Reassign
from ktui.adapters.changes.operations.unregister_broker import UnregisterBroker
from ktui.adapters.changes.plan import ChangeOutcome, ChangeStage, OutcomeState
from ktui.adapters.changes.reassignments.throttle import LEADER_RATE
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import (
    AuthorizationError,
    ConfigError,
    ConnectionLostError,
    RequestError,
    UnknownOutcomeError,
)
from tests.adapters.changes.audit_lines import audit_lines, phases
from tests.adapters.changes.examples import EXAMPLES
from tests.adapters.changes.scenarios import fail_topic_metadata, with_orders
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.state import SECOND_ID
from tests.tui.builders import topic

DAY_MS = 86_400_000
REQUESTS = {
    "add-partitions": ApiKey.CREATE_PARTITIONS,
    "alter-config": ApiKey.INCREMENTAL_ALTER_CONFIGS,
    "alter-configs": ApiKey.INCREMENTAL_ALTER_CONFIGS,
    "delete-records": ApiKey.DELETE_RECORDS,
    "elect-leaders": ApiKey.ELECT_LEADERS,
    "reassign": ApiKey.ALTER_PARTITION_REASSIGNMENTS,
    "cancel-reassignment": ApiKey.ALTER_PARTITION_REASSIGNMENTS,
    "unregister-broker": ApiKey.UNREGISTER_BROKER,
}
"""The API that each operation uses."""
EVERY = pytest.mark.parametrize("name", REQUESTS)


@dataclass
class Stage:
    cluster: SimulatedCluster
    operator: ChangeExecutor
    paths: ChangePaths

    @property
    def fake_cluster(self) -> SimulatedCluster:
        self.cluster.fill()
        return self.cluster

    async def run(self, change: Change) -> ChangeOutcome:
        plan = await self.operator.plan(change)
        return await self.operator.apply(plan, typed=plan.confirmation.expected)


@pytest.fixture
def stage(tmp_path: Path) -> Stage:
    cluster = SimulatedCluster()
    paths = ChangePaths(tmp_path / "audit.jsonl", tmp_path / "deleted")
    return Stage(
        cluster,
        ChangeExecutor(cluster.admin, ConnectionConfig(), paths=paths, patience=WaitPolicy(0.05, 0.005)),
        paths,
    )


@EVERY
async def test_every_successful_operation_is_recorded_as_done_in_the_audit_log(
    stage: Stage, name: str
) -> None:
    EXAMPLES[name].prepare(stage.cluster)
    outcome = await stage.run(EXAMPLES[name].change)
    assert outcome.is_done, outcome
    assert phases(stage.paths) == [("intent", None), ("result", "done")]
    assert audit_lines(stage.paths)[0]["operation"] == name


@EVERY
async def test_change_succeeds_after_a_lost_connection_if_the_cluster_applied_the_change(
    stage: Stage, name: str
) -> None:
    EXAMPLES[name].prepare(stage.cluster)
    plan = await stage.operator.plan(EXAMPLES[name].change)
    stage.cluster.disconnects_after = {REQUESTS[name]}
    messages: list[str] = []
    outcome = await stage.operator.apply(
        plan, typed=plan.confirmation.expected, report=lambda progress: messages.append(progress.message)
    )
    assert outcome.is_done, outcome
    assert any("connection was lost" in note for note in outcome.notes)
    assert any("Checking whether the change was applied." in message for message in messages)


@pytest.mark.slow
@EVERY
async def test_change_has_an_unknown_outcome_if_the_connection_is_lost_and_no_effect_is_visible(
    stage: Stage, name: str
) -> None:
    EXAMPLES[name].prepare(stage.cluster)
    plan = await stage.operator.plan(EXAMPLES[name].change)
    stage.cluster.takes_effect = False
    stage.cluster.disconnects_after = {REQUESTS[name]}
    with pytest.raises(UnknownOutcomeError, match="is unknown"):
        await stage.operator.apply(plan, typed=plan.confirmation.expected)
    assert phases(stage.paths)[-1] == ("result", "unknown")


@EVERY
@pytest.mark.parametrize(
    ("code", "words", "kind"),
    [
        (44, "Not on a Friday", RequestError),
        (42, "No such thing", RequestError),
        (31, None, AuthorizationError),
    ],
)
async def test_error_includes_the_brokers_message_if_the_broker_rejects_a_change(
    stage: Stage, name: str, code: int, words: str | None, kind: type[RequestError]
) -> None:
    EXAMPLES[name].prepare(stage.cluster)
    plan = await stage.operator.plan(EXAMPLES[name].change)
    stage.cluster.fill()
    stage.cluster.reject(REQUESTS[name], code, words)
    cluster = stage.cluster
    cluster.moving = {("orders", 0): ((3,), (1,))} if name == "cancel-reassignment" else {}
    with pytest.raises(RequestError) as caught:
        await stage.operator.apply(plan, typed=plan.confirmation.expected)
    if name != "delete-records" and words is not None:
        assert words in str(caught.value)
    assert "\n" not in str(caught.value)
    assert phases(stage.paths)[-1] == ("result", "refused")


@pytest.mark.parametrize(
    "change",
    [
        AddPartitions("orders", 3),
        AlterConfig(ConfigOwner.topic("orders"), {"retention.ms": "5"}),
        DeleteRecords("orders", 5),
    ],
)
async def test_topic_change_is_refused_if_the_topic_was_recreated_after_planning(
    stage: Stage, change: Change
) -> None:
    with_orders(stage.cluster)
    plan = await stage.operator.plan(change)
    stage.cluster.put("orders", ((1, 2), (2, 3)), topic_id=SECOND_ID)
    with pytest.raises(RequestError, match="deleted and recreated in the meantime"):
        await stage.operator.apply(plan, typed=plan.confirmation.expected)
    assert stage.cluster.changes == []


@pytest.mark.parametrize(("first", "offsets"), [(0, 20), (4, 12), (10, 0)])
async def test_deletion_plan_shows_a_tiered_topic_as_empty_only_if_start_and_end_offsets_are_equal(
    stage: Stage, first: int, offsets: int
) -> None:
    """No leader reports a newest record, as when all records are in tiered storage."""
    with_orders(stage.cluster)
    stage.cluster.fill(first=first, has_timestamps=False)
    stage.cluster.configs |= {"orders": {"remote.storage.enable": "true"}}
    plan = await stage.operator.plan(DeleteTopic("orders"))
    assert plan.impact is not None
    assert (plan.impact.last_write_ms, plan.impact.offsets, plan.impact.is_empty) == (
        None,
        offsets,
        not offsets,
    )
    assert any(
        "The topic uses tiered storage. Its remote data will also be deleted" in text
        for text in plan.warnings
    )


async def test_deletion_plan_shows_an_unknown_record_count_if_a_partition_has_no_leader(stage: Stage) -> None:
    stage.cluster.put("orders", ((1, 2), (2, 3)), leaderless=(1,))
    stage.cluster.fill(first=10)
    plan = await stage.operator.plan(DeleteTopic("orders"))
    assert plan.impact is not None
    assert (plan.impact.offsets, plan.impact.is_empty) == (None, False)


@pytest.mark.parametrize(
    ("age_s", "first", "warning"),
    [
        (5, 0, "Records were written within the last minute."),
        (600, 0, "Records were written within the last hour."),
        (80_000, 0, "Records were written within the last day."),
        (-3_600, 0, "A future timestamp hides the time of the last write, so producers may still be active."),
        (None, 0, "The time of the last write is unknown, so producers may still be active."),
        (90_000, 0, None),
        (None, 10, None),
    ],
)
async def test_bulk_deletion_plan_warns_about_topics_that_may_still_have_active_producers(
    stage: Stage, monkeypatch: pytest.MonkeyPatch, age_s: int | None, first: int, warning: str | None
) -> None:
    async def last_write(_: object, topic: TopicDescription) -> int | None:
        if topic.name == "others":
            return 0
        return None if age_s is None else int((time.time() - age_s) * 1000)

    with_orders(stage.cluster)
    stage.cluster.fill(first=first)
    monkeypatch.setattr(delete_topic, "fetch_last_write", last_write)
    plan = await stage.operator.plan(DeleteTopics((DeleteTopic("orders"), DeleteTopic("others"))))
    assert [text for text in plan.warnings if "writ" in text] == ([f"orders: {warning}"] if warning else [])


@pytest.mark.slow
async def test_bulk_topic_deletion_lists_sizes_with_units(stage: Stage) -> None:
    with_orders(stage.cluster)
    stage.cluster.edit("orders", size=41 << 29)
    plan = await stage.operator.plan(DeleteTopics((DeleteTopic("orders"), DeleteTopic("others"))))
    assert "   41 GiB   " in plan.facts[0]


@pytest.mark.slow
async def test_bulk_deletion_deletes_nothing_if_one_topic_was_recreated(stage: Stage) -> None:
    with_orders(stage.cluster)
    plan = await stage.operator.plan(DeleteTopics((DeleteTopic("orders"), DeleteTopic("others"))))
    assert [fact.split()[0] for fact in plan.facts] == ["orders", "others"]
    stage.cluster.put("others", ((1,),), topic_id=SECOND_ID)
    with pytest.raises(RequestError, match="deleted and recreated in the meantime"):
        await stage.operator.apply(plan, typed="delete 2 topics")
    assert stage.cluster.changes == []
    with pytest.raises(ConfigError, match="requires at least 2 topics"):
        await stage.operator.plan(DeleteTopics((DeleteTopic("orders"),)))


async def test_plan_to_unregister_a_broker_warns_that_it_would_need_a_restart_to_rejoin(stage: Stage) -> None:
    stage.cluster.fenced.add(9)
    stage.cluster.fill()
    stage.operator.snapshot = lambda: ClusterSnapshot(topics=TopicMap.of([topic("held", 4, brokers=(9,))]))
    plan = await stage.operator.plan(UnregisterBroker(9))
    assert plan.warnings == (
        "If broker 9 is only starting up or disconnected, you will have to restart it before it can rejoin "
        "the cluster.",
        "Broker 9 still has 4 replicas assigned. Its replicas will stay out of sync until the broker returns "
        "or you reassign the partitions.",
    )


async def test_broker_password_config_is_masked_in_the_plan_the_outcome_and_the_audit_log(
    stage: Stage,
) -> None:
    stage.cluster.fill()
    plan = await stage.operator.plan(AlterConfig(ConfigOwner.broker(1), {"sasl.password": "hunter2"}))
    shown = " ".join((plan.request, plan.undo, plan.command, str(plan.kafka_command), *plan.facts))
    assert "***" in shown
    outcome = await stage.operator.apply(plan, typed="yes")
    assert "hunter2" not in shown + outcome.message + stage.paths.audit.read_text()


@pytest.mark.parametrize(
    ("change", "part"),
    [
        (AddPartitions("orders", 2), "it already has"),
        (AddPartitions("orders", 1), "partitions cannot be removed"),
        (AddPartitions("nope", 9), "Topic nope does not exist"),
        (AlterConfig(ConfigOwner.topic("orders"), {"no.such": "1"}), "no.such is not a topic config"),
        (AlterConfig(ConfigOwner.broker(1), {"node.id": "1"}), "is read-only"),
        (DeleteRecords("orders", 0), "no records before offset 0"),
        (DeleteRecords("orders", time_ms=0), "starts with a record from before 1970-01-01 00:00:00 UTC"),
        (DeleteRecords("orders", 5, partitions=(7,)), "no partition 7"),
        (ElectLeaders({"orders": (0,)}), "preferred leader"),
        (ElectLeaders({"orders": (9,)}), "Partition orders-9 does not exist"),
        (Reassign({("orders", 0): (1, 77)}), "broker 77 is not up"),
        (Reassign({("orders", 9): (1, 2)}), "Partition orders-9 does not exist"),
        (CancelReassignment({"orders": (0,)}), "none of these partitions is being reassigned"),
        (UnregisterBroker(1), "it is still up"),
        (UnregisterBroker(77), "not registered"),
    ],
)
async def test_planning_fails_for_impossible_changes_such_as_removing_partitions(
    stage: Stage, change: Change, part: str
) -> None:
    with_orders(stage.cluster)
    with pytest.raises(RequestError, match=part):
        await stage.operator.plan(change)
    assert stage.cluster.changes == []


@pytest.mark.parametrize(
    "change",
    [
        AddPartitions("orders", 0),
        AlterConfig(ConfigOwner.topic("orders")),
        AlterConfig(ConfigOwner.topic("orders"), {"a": "1"}, ("a",)),
        DeleteRecords("orders"),
        DeleteRecords("orders", 1, 2),
        DeleteRecords("orders", -1),
        ElectLeaders({}),
        Reassign({}),
        Reassign({("orders", 0): (1, 1)}),
        Reassign({("orders", 0): (1,)}, throttle=0),
        Reassign({("orders", index): (1,) for index in range(1001)}),
        CancelReassignment({}),
    ],
)
def test_invalid_change_parameters_are_rejected(change: Change) -> None:
    with pytest.raises(ConfigError):
        operation_for(change).check(change)


async def test_record_deletion_plan_converts_the_cutoff_time_to_an_offset_per_partition(stage: Stage) -> None:
    with_orders(stage.cluster)
    plan = await stage.operator.plan(DeleteRecords("orders", time_ms=4))
    assert plan.change.before == {0: 4, 1: 4}  # type: ignore[attr-defined]
    everything = await stage.operator.plan(DeleteRecords("orders", time_ms=99))
    assert everything.change.before == {0: 10, 1: 10}  # type: ignore[attr-defined]
    assert any("will be left empty" in warning for warning in everything.warnings)


async def test_delete_records_warns_about_a_future_time(stage: Stage) -> None:
    with_orders(stage.cluster)
    tomorrow = round(time.time() * 1000) + DAY_MS
    plan = await stage.operator.plan(DeleteRecords("orders", time_ms=tomorrow))
    assert plan.warnings[0].endswith(" UTC will be deleted. That time is in the future.")


@pytest.mark.slow
async def test_delete_records_shows_the_cutoff_with_its_time_zone(stage: Stage) -> None:
    with_orders(stage.cluster)
    plan = await stage.operator.plan(DeleteRecords("orders", time_ms=4, zone=timezone(timedelta(hours=-5))))
    assert plan.warnings[0] == "Records written before 1969-12-31 19:00:00.004 UTC-05:00 will be deleted."
    assert " --before 1970-01-01T00:00:00.004Z " in plan.command
    outcome = await stage.operator.apply(plan, typed="orders")
    assert outcome.message.endswith("from 2 partitions of orders, up to 1969-12-31 19:00:00.004 UTC-05:00.")


@pytest.mark.parametrize(
    ("policy", "is_taken"),
    [("", True), ("delete", True), ("compact,delete", True), ("compact", False)],
)
async def test_record_deletion_is_refused_if_the_cleanup_policy_is_compact_without_delete(
    stage: Stage, policy: str, is_taken: bool
) -> None:
    with_orders(stage.cluster)
    stage.cluster.configs |= {"orders": {"cleanup.policy": policy}}
    if is_taken:
        assert (await stage.operator.plan(DeleteRecords("orders", 5))).facts
    else:
        with pytest.raises(RequestError, match=r"cleanup\.policy is compact"):
            await stage.operator.plan(DeleteRecords("orders", 5))


@pytest.mark.slow
async def test_throttle_is_set_before_and_removed_after_a_reassignment(stage: Stage) -> None:
    with_orders(stage.cluster)
    cluster = stage.cluster
    outcome = await stage.run(Reassign({("orders", 0): (2, 3)}, throttle=5000))
    assert outcome.is_done
    order = [api for api, _ in stage.cluster.changes]
    moved = order.index(ApiKey.ALTER_PARTITION_REASSIGNMENTS)
    assert set(order[:moved]) == set(order[moved + 1 :]) == {ApiKey.INCREMENTAL_ALTER_CONFIGS}
    assert cluster.configs["orders"] == {"retention.ms": "1000"}
    assert not any(cluster.broker_configs.values())


@pytest.mark.slow
async def test_refused_reassignment_leaves_no_throttle_behind(stage: Stage) -> None:
    with_orders(stage.cluster)
    stage.cluster.reject(ApiKey.ALTER_PARTITION_REASSIGNMENTS, 39, "No.")
    cluster = stage.cluster
    with pytest.raises(RequestError):
        await stage.run(Reassign({("orders", 0): (2, 3)}, throttle=5000))
    assert not any(cluster.broker_configs.values())


@pytest.mark.slow
async def test_reassignment_is_reported_as_started_if_ktui_does_not_wait_for_completion(stage: Stage) -> None:
    with_orders(stage.cluster)
    outcome = await stage.run(Reassign({("orders", 0): (2, 3)}, throttle=5000, waits=False))
    assert outcome.state is OutcomeState.STARTED
    assert "--clear-throttle" in outcome.notes[-1]


@pytest.mark.slow
async def test_bulk_deletion_keeps_a_topics_saved_definition_if_the_topic_may_have_been_deleted(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    with_orders(stage.cluster)
    plan = await stage.operator.plan(DeleteTopics((DeleteTopic("orders"), DeleteTopic("others"))))

    async def delete(spec: DeleteTopic, *, timeout_s: float, before_retry=None) -> ChangeResult:
        del timeout_s
        if spec.name == "orders":
            return ChangeResult(ErrorCode.POLICY_VIOLATION, "not this one")
        fail_topic_metadata(stage.cluster, ConnectionLostError("the network is gone"))
        raise ConnectionLostError("one:9092 closed the connection")

    monkeypatch.setattr(stage.cluster.admin, "delete", delete)
    with pytest.raises(UnknownOutcomeError, match="not this one"):
        await stage.operator.apply(plan, typed=plan.confirmation.expected)
    assert list(stage.paths.definitions.glob("others-*"))


async def test_private_key_appears_in_neither_the_outcome_nor_the_audit_log(stage: Stage) -> None:
    """Brokers accept the key only with a listener prefix, and do not list it until it is set."""
    stage.cluster.fill()
    change = AlterConfig(ConfigOwner.broker(1), {"listener.name.internal.ssl.keystore.key": "MIIEvQ"})
    outcome = await stage.run(change)
    assert "MIIEvQ" not in f"{outcome} {stage.paths.audit.read_text()}"


@pytest.mark.slow
@pytest.mark.parametrize("before", [{}, {LEADER_RATE: "1000000"}])
async def test_throttle_rate_can_be_changed_even_if_the_broker_marks_the_config_as_read_only(
    stage: Stage, before: dict[str, str]
) -> None:
    stage.cluster.fill()
    stage.cluster.broker_configs |= {"1": before}
    stage.cluster.read_only = {LEADER_RATE, "node.id"}
    cluster = stage.cluster
    broker = ConfigOwner.broker(1)
    assert (await stage.run(AlterConfig(broker, {LEADER_RATE: "2000000"}))).is_done
    assert cluster.broker_configs["1"] == {LEADER_RATE: "2000000"}
    assert (await stage.run(AlterConfig(broker, deletes=(LEADER_RATE,)))).is_done
    assert cluster.broker_configs["1"] == {}
    with pytest.raises(RequestError, match="Set it in the broker's properties file"):
        await stage.run(AlterConfig(broker, {"node.id": "2"}))


@pytest.mark.parametrize("name", ["add-partitions", "delete-records", "elect-unclean", "cancel-reassignment"])
async def test_server_gives_up_before_the_client_does(stage: Stage, name: str) -> None:
    EXAMPLES[name].prepare(stage.cluster)
    await stage.run(EXAMPLES[name].change)
    assert 0.55 < stage.cluster.changes[0][1].timeout.total_seconds() / stage.operator.timeout_s < 0.8


@pytest.mark.parametrize("is_lost", [False, True])
@pytest.mark.parametrize("name", ["add-partitions", "alter-config", "alter-configs"])
async def test_progress_claims_acceptance_only_after_a_response(stage, name, is_lost) -> None:
    EXAMPLES[name].prepare(stage.cluster)
    plan = await stage.operator.plan(EXAMPLES[name].change)
    reports = []
    stage.cluster.disconnects_after = {REQUESTS[name]} if is_lost else set()
    await stage.operator.apply(plan, typed=plan.confirmation.expected, report=reports.append)
    assert reports[-1].stage is (ChangeStage.LOST if is_lost else ChangeStage.WAITING)
