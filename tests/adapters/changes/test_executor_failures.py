import asyncio
from pathlib import Path
from unittest.mock import Mock

import pytest

from ktui.adapters.changes.admin import ClusterInfo
from ktui.adapters.changes.change import Change
from ktui.adapters.changes.executor import ChangePaths
from ktui.adapters.changes.operations.reassign import Reassign
from ktui.adapters.changes.plan import ChangeProgress, ChangeStage
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.changes.topic_spec import CreateTopic, DeleteTopic
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.common.errors import (
    AuthorizationError,
    ConnectError,
    ConnectStep,
    FailureKind,
    UnknownOutcomeError,
)
from tests.adapters.changes.audit_lines import Make, phases
from tests.adapters.changes.scenarios import with_orders
from tests.support.clusters.simulated.calls import with_error
from tests.support.clusters.simulated.cluster import SimulatedCluster

REFUSE = Mock(side_effect=ConnectError("one:9092", ConnectStep.CONNECT, "refused", FailureKind.REFUSED))


async def test_create_topic_is_done_if_the_topic_exists_after_a_lost_connection(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    operator = operator_of()
    plan = await operator.plan(CreateTopic("orders", 2, 2))
    cluster.drop_next_response(ApiKey.CREATE_TOPICS)
    stages: list[ChangeProgress] = []
    outcome = await operator.apply(plan, report=stages.append)
    assert outcome.is_done
    assert "connection was lost" in outcome.notes[0]
    assert stages[-1].stage is ChangeStage.LOST
    assert "Checking whether" in stages[-1].message
    assert outcome.notes[0] not in stages[-1].message


@pytest.mark.slow
async def test_topic_creation_outcome_is_unknown_if_the_topic_is_absent_after_a_lost_connection(
    cluster: SimulatedCluster, operator_of: Make, paths: ChangePaths
) -> None:
    operator = operator_of()
    plan = await operator.plan(CreateTopic("orders", 2, 2))
    cluster.drop_next_response(ApiKey.CREATE_TOPICS)
    cluster.takes_effect = False
    with pytest.raises(UnknownOutcomeError, match="is unknown"):
        await operator.apply(plan)
    assert phases(paths)[-1] == ("result", "unknown")


@pytest.mark.slow
async def test_topic_creation_outcome_is_unknown_if_the_partition_count_differs_after_a_disconnect(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    operator = operator_of()
    plan = await operator.plan(CreateTopic("orders", 2, 2))
    cluster.drop_next_response(ApiKey.CREATE_TOPICS)
    cluster.on_change = lambda: cluster.put("orders", ((1,),))
    with pytest.raises(UnknownOutcomeError, match="without the requested partitions"):
        await operator.apply(plan)


@pytest.mark.slow
async def test_topic_deletion_succeeds_after_a_lost_connection_only_if_the_topic_is_gone(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    cluster.put("orders", ((1, 2),))
    operator = operator_of()
    plan = await operator.plan(DeleteTopic("orders"))
    cluster.disconnects_after = {ApiKey.DELETE_TOPICS}
    cluster.takes_effect = False
    with pytest.raises(UnknownOutcomeError, match="still report it"):
        await operator.apply(plan, typed="orders")
    cluster.takes_effect = True
    assert (await operator.apply(plan, typed="orders")).is_done


async def test_topic_creation_succeeds_if_the_topic_exists_after_a_controller_timeout(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    operator = operator_of()
    plan = await operator.plan(CreateTopic("orders", 1, 1))
    cluster.intercept(
        ApiKey.CREATE_TOPICS, lambda request: with_error(ApiKey.CREATE_TOPICS, cluster.serve(request), 7)
    )
    outcome = await operator.apply(plan)
    assert outcome.is_done
    assert "did not finish before the request timed out" in outcome.notes[0]


@pytest.mark.slow
async def test_change_is_audited_as_not_sent_if_the_connection_is_refused(
    cluster: SimulatedCluster, operator_of: Make, paths: ChangePaths
) -> None:
    operator = operator_of()
    plan = await operator.plan(CreateTopic("orders", 1, 1))
    cluster.intercept(ApiKey.CREATE_TOPICS, REFUSE)
    with pytest.raises(ConnectError):
        await operator.apply(plan)
    assert phases(paths)[-1] == ("result", "not sent")


async def test_topic_deletion_error_lists_all_required_permissions_if_describe_is_denied(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    cluster.hidden.add("orders")
    with pytest.raises(
        AuthorizationError,
        match=r"^needs Describe on topic orders\. To delete a topic, you need "
        r"Delete on Topic \(or on Cluster\) and Describe on Topic\.$",
    ):
        await operator_of().plan(DeleteTopic("orders"))


@pytest.mark.slow
async def test_saved_topic_definition_is_discarded_if_the_delete_request_was_never_sent(
    cluster: SimulatedCluster, operator_of: Make, paths: ChangePaths
) -> None:
    cluster.put("orders", ((1,),))
    operator = operator_of()
    plan = await operator.plan(DeleteTopic("orders"))
    cluster.intercept(ApiKey.DELETE_TOPICS, REFUSE)
    with pytest.raises(ConnectError):
        await operator.apply(plan, typed="orders")
    assert list(paths.definitions.iterdir()) == []


async def test_audit_log_records_an_unknown_outcome_if_a_change_is_interrupted_after_sending(
    cluster: SimulatedCluster, operator_of: Make, paths: ChangePaths
) -> None:
    operator = operator_of()
    plan = await operator.plan(CreateTopic("orders", 1, 1))
    cluster.takes_effect = False
    sent = asyncio.Event()
    cluster.on_change = sent.set
    reports: list[ChangeProgress] = []
    task = asyncio.create_task(operator.apply(plan, report=reports.append))
    await sent.wait()
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task
    assert phases(paths) == [("intent", None), ("result", "unknown")]
    message = "Interrupted: the cluster has accepted the change to orders and will continue to apply it."
    assert reports[-1] == ChangeProgress(ChangeStage.INTERRUPTED, message)


def test_interrupted_deletion_is_reported_as_unknown_only_if_the_request_was_already_sent() -> None:
    spec = DeleteTopic("orders")
    messages = {stage: operation_for(spec).interruption_message(spec, stage) for stage in ChangeStage}
    assert messages[ChangeStage.CHECKING] == "Interrupted: orders was not deleted."
    unknown = "Interrupted before the response arrived. It is unknown whether orders was deleted."
    assert messages[ChangeStage.SENT] == messages[ChangeStage.LOST] == unknown


async def test_change_succeeds_with_a_notice_if_its_result_cannot_be_written_to_the_audit_log(
    cluster: SimulatedCluster, operator_of: Make, paths: ChangePaths
) -> None:
    operator = operator_of()
    plan = await operator.plan(CreateTopic("orders", 1, 1))

    def break_audit() -> None:
        paths.audit.unlink()
        Path(paths.audit).mkdir()

    cluster.on_change = break_audit
    outcome = await operator.apply(plan)
    assert outcome.is_done
    assert "could not be written to the audit log" in outcome.notes[-1]


@pytest.mark.parametrize(
    ("change", "undone"),
    [
        (DeleteTopic("orders"), "orders was not deleted"),
        (Reassign({("orders", 0): (2, 3), ("others", 0): (2, 3)}), "2 topics were not moved"),
    ],
)
async def test_connection_error_says_that_nothing_was_changed_if_the_request_was_not_yet_sent(
    cluster: SimulatedCluster, operator_of: Make, change: Change, undone: str
) -> None:
    """All brokers went down after planning. The connection error alone would leave the outcome
    unclear.
    """
    with_orders(cluster)
    operator = operator_of()
    plan = await operator.plan(change)

    async def fail_to_connect() -> ClusterInfo:
        raise ConnectError("one:9092", ConnectStep.CONNECT, "connection refused", FailureKind.REFUSED)

    cluster.admin.identity = fail_to_connect  # type: ignore[method-assign]
    with pytest.raises(ConnectError, match=f"^{undone}: one:9092: connect: connection refused$"):
        await operator.apply(plan, typed=plan.confirmation.expected)
