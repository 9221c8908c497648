"""The plan, the retries and the outcome of fencing a producer."""

from contextlib import nullcontext
from dataclasses import replace
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.changes.operations import fence_producer
from ktui.adapters.changes.operations.fence_producer import FenceProducer, FenceProducerOperation
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.transactions import Transaction
from ktui.adapters.common.errors import (
    AuthorizationError,
    ConfigError,
    NoResponseError,
    RequestError,
)
from ktui.adapters.common.request_errors import kafka_error
from tests.adapters.changes.scenarios import with_transactions


def test_idle_producer_has_no_transaction_to_lose() -> None:
    idle = Mock(state="Empty")
    assert list(fence_producer._plan_lines(idle))[1:] == ["no open transaction (Empty)"]
    assert "hanging" in list(fence_producer._plan_warnings(idle, ()))[-1]


@pytest.mark.parametrize(
    ("count", "last"), [(1, "t0   1 partition"), (2, "t1   1 partition"), (7, "and 5 more topics")]
)
def test_plan_dates_the_transaction_and_counts_unlisted_topics(count, last, monkeypatch) -> None:
    monkeypatch.setattr(fence_producer, "_MAX_PLAN_LINES", 2)
    partitions = [(f"t{number}", 0) for number in range(count)]
    lines = list(
        fence_producer._plan_lines(
            Mock(state=fence_producer.ONGOING, started_at=86_400, partitions=partitions)
        )
    )
    assert "1970-01-02T00:00:00" in lines[1]
    assert lines[-1] == last


OPEN = Transaction("payer", 8, 2, "Ongoing", 60, 1_000.0, frozenset({("a", 0), ("b", 0)}))
ABORTING = replace(OPEN, state="PrepareAbort", producer_epoch=3)
IDLE = replace(OPEN, state="Empty")
FENCE = FenceProducer("payer")
ELSEWHERE = kafka_error(ErrorCode.NOT_COORDINATOR, "not the coordinator")


def attempts(current: Transaction, planned: Transaction = OPEN, **progress):
    return fence_producer._FenceAttempts(
        Mock(timeout_s=5), FenceProducer("payer", planned, 1), current, **progress
    )


async def find(*responses: object) -> tuple[int, Transaction]:
    admin = Mock(client=Mock(on_broker=AsyncMock(side_effect=responses)))
    return await fence_producer._find_transaction(admin, FENCE, range(len(responses)))


@pytest.mark.parametrize(("size", "is_valid"), [(0, False), (1, True), (2**15 - 1, True), (2**15, False)])
def test_id_must_fit_a_protocol_string(size, is_valid) -> None:
    with nullcontext() if is_valid else pytest.raises(ConfigError):
        FenceProducerOperation().check(FenceProducer("x" * size))


def test_plan_of_a_wide_transaction_is_cut_short() -> None:
    wide = replace(OPEN, partitions=frozenset((f"t{number}", 0) for number in range(65)))
    assert list(fence_producer._plan_lines(wide))[-1] == "and 45 more topics"


@pytest.mark.parametrize(("leaderless", "named"), [((), []), ((1, 2), ["orders-1"])])
async def test_plan_names_the_first_leaderless_partition(cluster, operator_of, leaderless, named) -> None:
    with_transactions(cluster).transactions["payer"].partitions = tuple(
        ("orders", index) for index in range(3)
    )
    cluster.put("orders", ((0,), (1,), (1,)), leaderless=leaderless)
    plan = await operator_of().plan(FENCE)
    assert [text.split()[0] for text in plan.warnings if "no leader" in text] == named
    assert (plan.facts[-1], plan.confirmation.expected) == ("orders   3 partitions", "payer")


async def test_request_does_not_inherit_a_long_transaction_timeout(cluster, operator_of) -> None:
    with_transactions(cluster)
    executor = operator_of()
    await executor.apply(await executor.plan(FENCE), typed="payer")
    ((_, request),) = cluster.changes
    assert request.transaction_timeout.total_seconds() == 10


@pytest.mark.parametrize("code", [ErrorCode.INVALID_REQUEST, ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED])
async def test_refused_request_is_not_repeated(cluster, operator_of, code) -> None:
    with_transactions(cluster).reject(ApiKey.INIT_PRODUCER_ID, code)
    executor = operator_of()
    with pytest.raises(RequestError, match="not fenced"):
        await executor.apply(await executor.plan(FENCE), typed="payer")
    assert len(cluster.changes) == 1


async def test_newest_epoch_identifies_the_coordinator() -> None:
    assert await find(ELSEWHERE, (OPEN,), (ABORTING,), (OPEN,), ()) == (2, ABORTING)


@pytest.mark.parametrize(
    ("response", "kind", "reason"),
    [
        ((), RequestError, r"exists\.$"),
        (ELSEWHERE, RequestError, "coordinator is down"),
        (
            AuthorizationError(53, "TRANSACTIONAL_ID_AUTHORIZATION_FAILED", "denied"),
            AuthorizationError,
            "denied",
        ),
        (NoResponseError("timed out"), NoResponseError, "broker 1 may be"),
        (kafka_error(ErrorCode.COORDINATOR_NOT_AVAILABLE, "failed"), NoResponseError, "broker 1 may be"),
        (kafka_error(ErrorCode.INVALID_REQUEST, "failed"), NoResponseError, "broker 1 may be"),
        (RequestError(16, "NOT_COORDINATOR", "moved"), RequestError, "has just moved"),
    ],
)
async def test_id_is_called_missing_only_if_the_brokers_say_so(response, kind, reason) -> None:
    with pytest.raises(kind, match=reason):
        await find(ELSEWHERE, response)


@pytest.mark.parametrize(
    ("planned", "current"), [(IDLE, OPEN), (OPEN, replace(OPEN, partitions=frozenset({("a", 1)})))]
)
def test_recheck_accepts_a_transaction_within_the_planned_topics(planned, current) -> None:
    assert FenceProducerOperation()._check_transaction(FenceProducer("payer", planned), current) is None


@pytest.mark.parametrize(
    ("current", "step"),
    [
        (OPEN, "send"),
        (replace(OPEN, partitions=frozenset()), "send"),
        (replace(ABORTING, state="CompleteAbort"), "send"),
        (ABORTING, "wait"),
        (None, "wait"),
        *((replace(OPEN, producer_epoch=epoch), "stop") for epoch in (1, 3)),
        *((replace(each, started_at=time), "stop") for each in (OPEN, ABORTING) for time in (999, 1_001)),
    ],
)
async def test_request_is_repeated_only_if_it_reaches_nothing_new(monkeypatch, current, step) -> None:
    response = (1, current) if current else NoResponseError("timed out")
    monkeypatch.setattr(fence_producer, "_find_transaction", AsyncMock(side_effect=[response]))
    fence = attempts(OPEN, _may_be_applied=True)
    fence.send = AsyncMock(return_value=True)
    assert (await fence.send_if_unchanged(), fence.send.called) == (step != "wait", step == "send")


@pytest.mark.parametrize(
    ("fence", "is_confirmed", "expected"),
    [
        (attempts(OPEN, is_confirmed=True), True, ["no open transaction"]),
        (attempts(ABORTING, is_confirmed=True, aborted=ABORTING), True, ["and aborted"]),
        (attempts(replace(IDLE, producer_id=7), lost="Lost."), True, ["Fenced", "Lost."]),
        (attempts(replace(OPEN, producer_id=7), aborted=ABORTING), True, ["Fenced", "left running"]),
        (attempts(OPEN), False, ["stayed busy", "unknown"]),
        (attempts(IDLE, IDLE), False, ["stayed busy", "unknown"]),
        (attempts(ABORTING, IDLE), False, ["no longer as planned", "unknown"]),
        (
            attempts(ABORTING, aborted=ABORTING, lost="Lost."),
            False,
            ["Lost.", "unknown", "possibly by its producer"],
        ),
    ],
)
def test_outcome_claims_only_what_the_coordinator_has_shown(fence, is_confirmed, expected) -> None:
    evidence = fence.evidence()
    assert evidence.is_confirmed is is_confirmed
    assert all(part in text for part, text in zip(expected, evidence.messages, strict=True))


def test_abort_in_progress_is_explained() -> None:
    assert "is being aborted" in attempts(ABORTING, aborted=ABORTING).evidence().messages[0]


@pytest.mark.parametrize("state", ["CompleteCommit", "PrepareCommit"])
def test_decided_transaction_is_not_shown_as_open(state) -> None:
    decided = replace(OPEN, state=state)
    assert "no open transaction" in list(fence_producer._plan_lines(decided))[-1]
    assert "never see" not in " ".join(fence_producer._plan_warnings(decided, ()))


async def test_plan_warns_that_an_open_transaction_loses_its_records(stage) -> None:
    with_transactions(stage.cluster)
    assert "never see" in await stage.warnings(FENCE)
