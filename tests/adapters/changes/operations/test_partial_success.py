"""Partially applied changes report both parts, and a part that was never sent is not unknown."""

from dataclasses import replace

import pytest

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.operations.create_acls import CreateAcls
from ktui.adapters.changes.operations.delete_acls import DeleteAcls
from ktui.adapters.changes.operations.delete_records import DeleteRecords
from ktui.adapters.changes.operations.delete_topics import DeleteTopics
from ktui.adapters.changes.plan import ChangeOutcome, OutcomeState
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.common.errors import (
    AdapterError,
    ConnectError,
    ConnectionLostError,
    ConnectStep,
    FailureKind,
    NoResponseError,
    UnknownOutcomeError,
)
from tests.adapters.changes.audit_lines import Make
from tests.adapters.changes.scenarios import READ, with_groups, with_orders
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.state import SECOND_ID

WRITE, ALTER = (replace(READ, operation=word) for word in ("Write", "Alter"))
BOTH = DeleteTopics((DeleteTopic("orders"), DeleteTopic("others")))


async def run(operator_of: Make, change: Change) -> ChangeOutcome:
    operator = operator_of()
    plan = await operator.plan(change)
    return await operator.apply(plan, typed=plan.confirmation.expected)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("error", "note"),
    [
        (
            ConnectError("one:9092", ConnectStep.CONNECT, "connection refused", FailureKind.REFUSED),
            "connection refused",
        ),
        (None, "the policy says no"),
    ],
)
async def test_bulk_topic_deletion_is_incomplete_if_one_of_the_topics_cannot_be_deleted(
    cluster: SimulatedCluster, operator_of: Make, error: AdapterError | None, note: str
) -> None:
    with_orders(cluster)
    cluster.put("others", ((1, 2),), topic_id=SECOND_ID)
    delete = cluster.admin.delete

    async def only_orders(spec: DeleteTopic, *, timeout_s: float, before_retry=None) -> ChangeResult:
        if spec.name == "orders":
            return await delete(spec, timeout_s=timeout_s)
        if error is not None:
            raise error
        return ChangeResult(44, "the policy says no")

    cluster.admin.delete = only_orders  # type: ignore[method-assign]
    outcome = await run(operator_of, BOTH)
    assert (outcome.state, outcome.message) == (OutcomeState.INCOMPLETE, "Deleted 1 of 2 topics.")
    (actual,) = outcome.notes
    assert actual.startswith("others was not deleted: ")
    assert note in actual


@pytest.mark.parametrize(
    ("change", "message", "left"),
    [
        (CreateAcls((WRITE, ALTER)), "Created 1 of 2 ACLs.", [READ, WRITE]),
        (DeleteAcls((READ, ALTER)), "Deleted 1 of 2 ACLs.", [ALTER]),
    ],
)
async def test_acl_change_is_incomplete_if_one_acl_is_refused(
    cluster: SimulatedCluster,
    operator_of: Make,
    change: CreateAcls | DeleteAcls,
    message: str,
    left: list[object],
) -> None:
    with_groups(cluster)
    cluster.rejected_acls = (ALTER,)
    cluster.acls = [READ, ALTER] if isinstance(change, DeleteAcls) else [READ]
    outcome = await run(operator_of, change)
    assert (outcome.state, outcome.message) == (OutcomeState.INCOMPLETE, message)
    assert ALTER.text in outcome.notes[0]
    assert cluster.acls == left


RECORDS = DeleteRecords("orders", 5)


@pytest.mark.slow
@pytest.mark.parametrize("why", ["it has no leader", "cannot reach broker 2"])
async def test_delete_records_reports_a_partition_with_an_unreachable_leader_as_failed(
    cluster: SimulatedCluster, operator_of: Make, why: str
) -> None:
    """The leader became unavailable between planning and the request."""
    with_orders(cluster)
    operator = operator_of()
    plan, later = [await operator.plan(replace(RECORDS, offset=offset)) for offset in (5, 7)]
    if why == "it has no leader":
        cluster.put("orders", ((1, 2), (2, 3)), leaderless=(1,))
    else:
        cluster.dead = {2}
    outcome = await operator.apply(plan, typed="orders")
    assert outcome.state is OutcomeState.INCOMPLETE
    assert outcome.message.startswith(f"Deleted records in 1 of 2 partitions. Partition 1 failed: {why}")
    cluster.dead = {1, 2}
    with pytest.raises(NoResponseError, match=r"orders was not changed\. Partition 0 failed: "):
        await operator.apply(later, typed="orders")


@pytest.mark.slow
async def test_record_deletion_has_an_unknown_outcome_only_for_the_partition_with_a_lost_response(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    with_orders(cluster)
    handler = cluster.serve
    cluster.takes_effect = False
    requested: list[int] = []

    def respond(request: object) -> object:
        (part,) = request.topics[0].partitions  # type: ignore[attr-defined]
        requested.append(part.partition_index)
        if part.partition_index == 1:
            raise ConnectionLostError("it broke")
        return handler(request)

    cluster.intercept(ApiKey.DELETE_RECORDS, respond)  # type: ignore[arg-type]
    with pytest.raises(
        UnknownOutcomeError,
        match=r"It is unknown whether records were deleted in partition 1\. Deleted records in 1 of 2 partitions",
    ):
        await run(operator_of, RECORDS)
    assert requested.count(1) > 1
