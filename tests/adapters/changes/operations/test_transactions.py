"""Aborting a transaction and fencing a producer: what is sent, and when nothing may be sent."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace

import pytest

from ktui.adapters.changes.change import CLUSTER_RESOURCE, SubjectKind
from ktui.adapters.changes.executor import ChangePaths
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operations.abort_transaction import AbortTransaction
from ktui.adapters.changes.operations.fence_producer import FenceProducer
from ktui.adapters.changes.plan import OutcomeState
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import ConfigError, GuardError, RequestError, UnknownOutcomeError
from tests.adapters.changes.audit_lines import Make, phases
from tests.adapters.changes.fake_admin import FakeAdmin, _FakePool
from tests.adapters.changes.in_memory_transactions import (
    HANGING_PRODUCER,
    CoordinatorState,
    InMemoryTransactions,
)

ABORT = AbortTransaction("orders", 0, 12)
FENCE = FenceProducer("payer")
Setup = Callable[[InMemoryTransactions], object]


def listed_as(state: str) -> Setup:
    return lambda fake: fake.states.update(app=CoordinatorState(HANGING_PRODUCER, state, (("orders", 0),)))


NOT_HANGING: dict[str, Setup] = {
    "ktui transaction fence app": listed_as("Ongoing"),
    r"completing \(PrepareCommit\)": listed_as("PrepareCommit"),
    "still loading": lambda fake: fake.errors.update({ApiKey.LIST_TRANSACTIONS: (14, None)}),
    "may be hidden": lambda fake: fake.errors.update({ApiKey.DESCRIBE_TRANSACTIONS: (53, None)}),
    "start at: 20": lambda fake: fake.open.update({("orders", 0, HANGING_PRODUCER): 20}),
    "has none": lambda fake: fake.open.clear(),
    "has no leader": lambda fake: fake.admin.put("orders", ((1, 2), (2, 3)), leaderless=(0,)),
    "Kafka 2.8": lambda fake: fake.admin.link.responses.pop(ApiKey.DESCRIBE_PRODUCERS),
}


@pytest.fixture
def fake(admin: FakeAdmin) -> InMemoryTransactions:
    return InMemoryTransactions(admin)


@pytest.mark.parametrize(("reported", "sent"), [(-1, 0), (5, 5)])
async def test_transaction_abort_marker_uses_the_epochs_that_the_leader_reported(
    fake: InMemoryTransactions, operator_of: Make, reported: int, sent: int
) -> None:
    fake.coordinator_epoch = reported
    executor = operator_of()
    plan = await executor.plan(ABORT)
    assert "holds back 28 offsets" in plan.facts[0]
    outcome = await executor.apply(plan, typed="orders")
    assert (outcome.message, outcome.notes) == ("Aborted the transaction at offset 12 of orders-0.", ())
    ((_, request),) = fake.admin.link.changes
    (marker,) = request.markers
    assert (marker.producer_id, marker.producer_epoch, marker.coordinator_epoch) == (7, 2, sent)
    assert (marker.transaction_result, marker.transaction_version) == (False, 0)


@pytest.mark.parametrize("reason", NOT_HANGING)
async def test_transaction_abort_is_refused_unless_the_transaction_is_confirmed_to_be_hanging(
    fake: InMemoryTransactions, operator_of: Make, paths: ChangePaths, reason: str
) -> None:
    executor = operator_of()
    plan = await executor.plan(ABORT)
    NOT_HANGING[reason](fake)
    with pytest.raises(GuardError, match=reason):
        await executor.plan(ABORT)
    with pytest.raises(GuardError, match=reason):
        await executor.apply(plan, typed="orders")
    assert fake.admin.link.changes == []
    assert [phase for phase, _ in phases(paths)] == ["refused"]


async def test_transaction_abort_is_refused_if_the_coordinator_epoch_changed_after_planning(
    fake: InMemoryTransactions, operator_of: Make
) -> None:
    executor = operator_of()
    plan = await executor.plan(ABORT)
    fake.coordinator_epoch = 3
    with pytest.raises(GuardError, match="since the plan was made"):
        await executor.apply(plan, typed="orders")


async def test_transaction_abort_reports_if_a_later_open_transaction_still_blocks_the_partition(
    fake: InMemoryTransactions, operator_of: Make
) -> None:
    fake.open["orders", 0, 9] = 25
    executor = operator_of()
    outcome = await executor.apply(await executor.plan(ABORT), typed="orders")
    assert outcome.notes[0].startswith("orders-0 is still held back at offset 25.")


@pytest.mark.parametrize(
    ("code", "error"),
    [
        (ErrorCode.INVALID_PRODUCER_EPOCH, RequestError),
        (ErrorCode.TRANSACTION_COORDINATOR_FENCED, RequestError),
        (ErrorCode.NOT_LEADER_OR_FOLLOWER, UnknownOutcomeError),
    ],
)
async def test_transaction_abort_is_not_retried_after_write_txn_markers_fails(
    fake: InMemoryTransactions, operator_of: Make, code: int, error: type[Exception]
) -> None:
    fake.errors[ApiKey.WRITE_TXN_MARKERS] = (code, None)
    executor = operator_of()
    with pytest.raises(error):
        await executor.apply(await executor.plan(ABORT), typed="orders")
    assert len(fake.admin.link.changes) == 1


async def test_alter_permission_on_the_cluster_is_enough_to_abort_a_transaction(
    fake: InMemoryTransactions, operator_of: Make
) -> None:
    assert "Cannot check your permissions" in (await operator_of().plan(ABORT)).warnings[-1]
    fake.admin.granted[SubjectKind.CLUSTER, CLUSTER_RESOURCE] = frozenset({AclOperation.DESCRIBE})
    (refusal,) = (await operator_of().plan(ABORT)).refusals
    assert refusal.message.endswith("Requires ClusterAction on Cluster or Alter on Cluster.")
    fake.admin.granted[SubjectKind.CLUSTER, CLUSTER_RESOURCE] = frozenset({AclOperation.ALTER})
    assert (await operator_of().plan(ABORT)).refusals == ()


async def test_producer_fencing_is_refused_if_the_transaction_writes_to_a_protected_topic(
    fake: InMemoryTransactions, operator_of: Make
) -> None:
    plan = await operator_of(ConnectionConfig(protected_topics=("ord*",))).plan(FENCE)
    assert [refusal.guard for refusal in plan.refusals] == [GuardName.PROTECTED]


async def test_fence_and_abort_plans_warn_about_a_leaderless_partition_or_a_committed_transaction(
    fake: InMemoryTransactions, operator_of: Make
) -> None:
    fake.admin.put("orders", ((1, 2), (2, 3)), leaderless=(1,))
    assert (await operator_of().plan(FENCE)).warnings[-1].startswith("orders-1 has no leader.")
    for state in ("PrepareCommit", "CompleteCommit"):
        fake.states["app"] = CoordinatorState(HANGING_PRODUCER, state)
        assert "app was committed" in (await operator_of().plan(ABORT)).warnings[1]


@pytest.mark.parametrize("is_allowed", [True, False])
async def test_checking_write_permission_on_a_transactional_id_does_not_fence_the_producer(
    fake: InMemoryTransactions, is_allowed: bool
) -> None:
    """Like Redpanda, the fake accepts InitProducerId with a timeout of 0."""
    if not is_allowed:
        fake.errors[ApiKey.END_TXN] = (ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED, None)
    admin = BrokerAdmin(_FakePool(fake.admin), timeout_s=1)
    granted = await admin.authorized_operations(SubjectKind.TRANSACTIONAL_ID, "payer")
    assert (granted, fake.states["payer"].state) == ({AclOperation.WRITE} if is_allowed else set(), "Ongoing")


async def test_producer_fencing_is_refused_if_the_transactional_id_is_unknown_or_invalid(
    fake: InMemoryTransactions, operator_of: Make
) -> None:
    with pytest.raises(RequestError, match="no such transactional ID exists"):
        await operator_of().plan(FenceProducer("payr"))
    for name in ("", "x" * 40_000, "\udc80"):
        with pytest.raises(ConfigError):
            await operator_of().plan(FenceProducer(name))
    assert fake.admin.link.changes == []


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
    fake: InMemoryTransactions, operator_of: Make, current: CoordinatorState, reason: str
) -> None:
    executor = operator_of()
    plan = await executor.plan(FENCE)
    fake.states["payer"] = current
    with pytest.raises(RequestError, match=reason):
        await executor.apply(plan, typed="payer")
    assert fake.admin.link.changes == []


async def test_producer_fencing_is_incomplete_while_the_markers_cannot_be_delivered(
    fake: InMemoryTransactions, operator_of: Make
) -> None:
    fake.delivers_markers = False
    executor = operator_of()
    outcome = await executor.apply(await executor.plan(FENCE), typed="payer")
    assert outcome.state is OutcomeState.INCOMPLETE
    assert "has not written all abort markers" in outcome.message


ABORTING = CoordinatorState(8, "PrepareAbort", (("orders", 1),), epoch=3)
ABORTED = CoordinatorState(8, "CompleteAbort", epoch=3)
RESTARTED = CoordinatorState(8, "Ongoing", (("payments", 0),), epoch=4, started_at=2_000)


def fail_first_fence(fake: InMemoryTransactions, code: ErrorCode, *states: CoordinatorState) -> None:
    """Fail the first InitProducerId with `code`, and then report the next of `states` for each description."""
    handlers = fake.admin.link.responses
    pending = list(states)
    init = handlers[ApiKey.INIT_PRODUCER_ID]
    describe = handlers[ApiKey.DESCRIBE_TRANSACTIONS]

    def describe_next(request: object) -> Mapping[str, object]:
        if pending:
            fake.states["payer"] = replace(pending.pop(0))
        return describe(request)

    def fail(_: object) -> Mapping[str, object]:
        handlers.update({ApiKey.INIT_PRODUCER_ID: init, ApiKey.DESCRIBE_TRANSACTIONS: describe_next})
        return {"error_code": code}

    handlers[ApiKey.INIT_PRODUCER_ID] = fail


@pytest.mark.parametrize(
    ("last", "requests"), [(ABORTED, 2), (RESTARTED, 1), (CoordinatorState(8, "Empty", epoch=4), 1)]
)
async def test_fencing_is_retried_after_a_concurrent_transactions_error_unless_the_producer_restarted(
    fake: InMemoryTransactions, operator_of: Make, last: CoordinatorState, requests: int
) -> None:
    fail_first_fence(fake, ErrorCode.CONCURRENT_TRANSACTIONS, ABORTING, last)
    executor = operator_of()
    outcome = await executor.apply(await executor.plan(FENCE), typed="payer")
    assert (outcome.state, len(fake.admin.link.changes)) == (OutcomeState.DONE, requests)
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
    fake: InMemoryTransactions, operator_of: Make, code: ErrorCode, states: list[CoordinatorState]
) -> None:
    fail_first_fence(fake, code, *states)
    executor = operator_of()
    with pytest.raises(UnknownOutcomeError):
        await executor.apply(await executor.plan(FENCE), typed="payer")
    assert len(fake.admin.link.changes) == 1
