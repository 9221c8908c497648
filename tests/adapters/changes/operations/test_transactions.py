"""Aborting a transaction and fencing a producer: what is sent, and when nothing may be sent."""

from collections.abc import Callable, Mapping
from dataclasses import replace

import pytest

from ktui.adapters.acls.model import ResourceKind
from ktui.adapters.changes.change import CLUSTER_RESOURCE, SubjectKind
from ktui.adapters.changes.executor import ChangePaths
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.operations.abort_transaction import AbortTransaction
from ktui.adapters.changes.operations.fence_producer import FenceProducer
from ktui.adapters.changes.plan import OutcomeState
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import ConfigError, GuardError, RequestError, UnknownOutcomeError
from tests.adapters.changes.audit_lines import Make, phases
from tests.adapters.changes.scenarios import HANGING_PRODUCER, with_transactions
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.transactions import CoordinatorState

ABORT = AbortTransaction("orders", 0, 12)
FENCE = FenceProducer("payer")
Setup = Callable[[SimulatedCluster], object]


def listed_as(state: str) -> Setup:
    return lambda cluster: cluster.transactions.update(
        app=CoordinatorState(HANGING_PRODUCER, state, (("orders", 0),))
    )


NOT_HANGING: dict[str, Setup] = {
    "ktui transaction fence app": listed_as("Ongoing"),
    r"completing \(PrepareCommit\)": listed_as("PrepareCommit"),
    "still loading": lambda cluster: cluster.reject(ApiKey.LIST_TRANSACTIONS, 14),
    "may be hidden": lambda cluster: cluster.reject(ApiKey.DESCRIBE_TRANSACTIONS, 53),
    "start at: 20": lambda cluster: cluster.edit("orders", 0, open={HANGING_PRODUCER: 20}),
    "has none": lambda cluster: cluster.set_open_transactions({}),
    "has no leader": lambda cluster: cluster.put("orders", ((1, 2), (2, 3)), leaderless=(0,)),
    "Kafka 2.8": lambda cluster: cluster.disable(ApiKey.DESCRIBE_PRODUCERS),
}


@pytest.fixture
def cluster(cluster: SimulatedCluster) -> SimulatedCluster:
    return with_transactions(cluster)


@pytest.mark.slow
@pytest.mark.parametrize(("reported", "sent"), [(-1, 0), (5, 5)])
async def test_transaction_abort_marker_uses_the_epochs_that_the_leader_reported(
    cluster: SimulatedCluster, operator_of: Make, reported: int, sent: int
) -> None:
    cluster.coordinator_epoch = reported
    executor = operator_of()
    plan = await executor.plan(ABORT)
    assert "holds back 28 offsets" in plan.facts[0]
    outcome = await executor.apply(plan, typed="orders")
    assert (outcome.message, outcome.notes) == ("Aborted the transaction at offset 12 of orders-0.", ())
    ((_, request),) = cluster.changes
    (marker,) = request.markers
    assert (marker.producer_id, marker.producer_epoch, marker.coordinator_epoch) == (7, 2, sent)
    assert (marker.transaction_result, marker.transaction_version) == (False, 0)


@pytest.mark.slow
@pytest.mark.parametrize("reason", NOT_HANGING)
async def test_transaction_abort_is_refused_unless_the_transaction_is_confirmed_to_be_hanging(
    cluster: SimulatedCluster, operator_of: Make, paths: ChangePaths, reason: str
) -> None:
    executor = operator_of()
    plan = await executor.plan(ABORT)
    NOT_HANGING[reason](cluster)
    with pytest.raises(GuardError, match=reason):
        await executor.plan(ABORT)
    with pytest.raises(GuardError, match=reason):
        await executor.apply(plan, typed="orders")
    assert cluster.changes == []
    assert [phase for phase, _ in phases(paths)] == ["refused"]


async def test_transaction_abort_is_refused_if_the_coordinator_epoch_changed_after_planning(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    executor = operator_of()
    plan = await executor.plan(ABORT)
    cluster.coordinator_epoch = 3
    with pytest.raises(GuardError, match="since the plan was made"):
        await executor.apply(plan, typed="orders")


async def test_transaction_abort_reports_if_a_later_open_transaction_still_blocks_the_partition(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    cluster.topics["orders"][0].open[9] = 25
    executor = operator_of()
    outcome = await executor.apply(await executor.plan(ABORT), typed="orders")
    assert outcome.notes[0].startswith("orders-0 is still held back at offset 25.")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("code", "error"),
    [
        (ErrorCode.INVALID_PRODUCER_EPOCH, RequestError),
        (ErrorCode.TRANSACTION_COORDINATOR_FENCED, RequestError),
        (ErrorCode.NOT_LEADER_OR_FOLLOWER, UnknownOutcomeError),
    ],
)
async def test_transaction_abort_is_not_retried_after_write_txn_markers_fails(
    cluster: SimulatedCluster, operator_of: Make, code: int, error: type[Exception]
) -> None:
    cluster.reject(ApiKey.WRITE_TXN_MARKERS, code)
    executor = operator_of()
    with pytest.raises(error):
        await executor.apply(await executor.plan(ABORT), typed="orders")
    assert len(cluster.changes) == 1


@pytest.mark.slow
async def test_alter_permission_on_the_cluster_is_enough_to_abort_a_transaction(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    assert "Cannot check your permissions" in (await operator_of().plan(ABORT)).warnings[-1]
    cluster.granted[ResourceKind.CLUSTER, CLUSTER_RESOURCE] = frozenset({AclOperation.DESCRIBE})
    (refusal,) = (await operator_of().plan(ABORT)).refusals
    assert refusal.message.endswith("Requires ClusterAction on Cluster or Alter on Cluster.")
    cluster.granted[ResourceKind.CLUSTER, CLUSTER_RESOURCE] = frozenset({AclOperation.ALTER})
    assert (await operator_of().plan(ABORT)).refusals == ()


async def test_producer_fencing_is_refused_if_the_transaction_writes_to_a_protected_topic(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    plan = await operator_of(ConnectionConfig(protected_topics=("ord*",))).plan(FENCE)
    assert [refusal.guard for refusal in plan.refusals] == [GuardName.PROTECTED]


@pytest.mark.slow
async def test_fence_and_abort_plans_warn_about_a_leaderless_partition_or_a_committed_transaction(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    cluster.put("orders", ((1, 2), (2, 3)), leaderless=(1,))
    assert (await operator_of().plan(FENCE)).warnings[-1].startswith("orders-1 has no leader.")
    for state in ("PrepareCommit", "CompleteCommit"):
        cluster.transactions["app"] = CoordinatorState(HANGING_PRODUCER, state)
        assert "app was committed" in (await operator_of().plan(ABORT)).warnings[1]


@pytest.mark.parametrize("is_allowed", [True, False])
async def test_checking_write_permission_on_a_transactional_id_does_not_fence_the_producer(
    cluster: SimulatedCluster, is_allowed: bool
) -> None:
    """Like Redpanda, the simulation accepts InitProducerId with a timeout of 0."""
    if not is_allowed:
        cluster.reject(ApiKey.END_TXN, ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
    granted = await cluster.admin.authorized_operations(SubjectKind.TRANSACTIONAL_ID, "payer")
    assert (granted, cluster.transactions["payer"].state) == (
        {AclOperation.WRITE} if is_allowed else set(),
        "Ongoing",
    )


async def test_producer_fencing_is_refused_if_the_transactional_id_is_unknown_or_invalid(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    with pytest.raises(RequestError, match="no such transactional ID exists"):
        await operator_of().plan(FenceProducer("payr"))
    for name in ("", "x" * 40_000, "\udc80"):
        with pytest.raises(ConfigError):
            await operator_of().plan(FenceProducer(name))
    assert cluster.changes == []


@pytest.mark.parametrize(
    ("current", "reason"),
    [
        (CoordinatorState(8, "CompleteCommit"), "has ended"),
        (CoordinatorState(8, "Ongoing", (("orders", 1),), started_at=2_000), "has ended"),
        (CoordinatorState(8, "Ongoing", (("orders", 1), ("payments", 0))), "started writing to payments"),
        (CoordinatorState(8, "PrepareCommit", (("orders", 1),)), "already completing"),
    ],
)
async def test_producer_fencing_is_refused_if_the_transaction_changed_after_planning(
    cluster: SimulatedCluster, operator_of: Make, current: CoordinatorState, reason: str
) -> None:
    executor = operator_of()
    plan = await executor.plan(FENCE)
    cluster.transactions["payer"] = current
    with pytest.raises(RequestError, match=reason):
        await executor.apply(plan, typed="payer")
    assert cluster.changes == []


@pytest.mark.slow
async def test_producer_fencing_is_incomplete_while_the_markers_cannot_be_delivered(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    cluster.delivers_markers = False
    executor = operator_of()
    outcome = await executor.apply(await executor.plan(FENCE), typed="payer")
    assert outcome.state is OutcomeState.INCOMPLETE
    assert "has not written all abort markers" in outcome.message


ABORTING = CoordinatorState(8, "PrepareAbort", (("orders", 1),), epoch=3)
ABORTED = CoordinatorState(8, "CompleteAbort", epoch=3)
RESTARTED = CoordinatorState(8, "Ongoing", (("payments", 0),), epoch=4, started_at=2_000)


def fail_first_fence(cluster: SimulatedCluster, code: ErrorCode, *states: CoordinatorState) -> None:
    """Fail the first InitProducerId with `code`, and then report the next of `states` for each description."""
    pending = list(states)

    def describe_next(request: object) -> None:
        if pending:
            cluster.transactions["payer"] = replace(pending.pop(0))

    def fail(_: object) -> Mapping[str, object]:
        cluster.restore()
        cluster.intercept(ApiKey.DESCRIBE_TRANSACTIONS, describe_next)
        return {"error_code": code}

    cluster.intercept(ApiKey.INIT_PRODUCER_ID, fail)


@pytest.mark.parametrize(
    ("last", "requests"), [(ABORTED, 2), (RESTARTED, 1), (CoordinatorState(8, "Empty", epoch=4), 1)]
)
async def test_fencing_is_retried_after_a_concurrent_transactions_error_unless_the_producer_restarted(
    cluster: SimulatedCluster, operator_of: Make, last: CoordinatorState, requests: int
) -> None:
    fail_first_fence(cluster, ErrorCode.CONCURRENT_TRANSACTIONS, ABORTING, last)
    executor = operator_of()
    outcome = await executor.apply(await executor.plan(FENCE), typed="payer")
    assert (outcome.state, len(cluster.changes)) == (OutcomeState.DONE, requests)
    assert ("left running" in " ".join(outcome.notes)) == (requests == 1)


@pytest.mark.parametrize(
    ("code", "states"),
    [
        (ErrorCode.COORDINATOR_NOT_AVAILABLE, [ABORTING]),
        (ErrorCode.COORDINATOR_NOT_AVAILABLE, [ABORTED]),
        (ErrorCode.COORDINATOR_NOT_AVAILABLE, [ABORTED, RESTARTED]),
        (ErrorCode.CONCURRENT_TRANSACTIONS, [RESTARTED]),
        (ErrorCode.CONCURRENT_TRANSACTIONS, [ABORTED, replace(RESTARTED, epoch=3)]),
        (ErrorCode.CONCURRENT_TRANSACTIONS, [CoordinatorState(8, "CompleteCommit", epoch=3)]),
        (
            ErrorCode.CONCURRENT_TRANSACTIONS,
            [CoordinatorState(8, "Ongoing", (("orders", 1), ("payments", 0)))],
        ),
    ],
)
async def test_fencing_outcome_is_unknown_if_the_request_fails_but_the_transaction_state_changes(
    cluster: SimulatedCluster, operator_of: Make, code: ErrorCode, states: list[CoordinatorState]
) -> None:
    fail_first_fence(cluster, code, *states)
    executor = operator_of()
    with pytest.raises(UnknownOutcomeError):
        await executor.apply(await executor.plan(FENCE), typed="payer")
    assert len(cluster.changes) == 1
