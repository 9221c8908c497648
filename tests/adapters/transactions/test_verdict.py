"""A transaction is hanging only when all the evidence for that is present."""

from dataclasses import replace

import pytest

from ktui.adapters.client.requests.describe_producers import ActiveProducer
from ktui.adapters.client.requests.transactions import Transaction
from ktui.adapters.common.failure_reason import FailureReason
from ktui.adapters.transactions.verdict import CoordinatorReport, TransactionStatus, judge_transaction

HERE = ("orders", 0)
ELSEWHERE = ("orders", 1)
PRODUCER = ActiveProducer(7, 2, 0, 1_000, 12)
NO_SUCH_PRODUCER = CoordinatorReport({}, None, None)


def view(state: str, *partitions: tuple[str, int], epoch: int = 2) -> CoordinatorReport:
    transaction = Transaction("payer", 7, epoch, state, 60.0, 1.0, frozenset(partitions))
    return CoordinatorReport({7: transaction}, incomplete_reason=None)


@pytest.mark.parametrize(
    ("coordinators", "status"),
    [
        (view("Ongoing", HERE), "live"),
        (
            replace(view("Ongoing", HERE), incomplete_reason=FailureReason("another coordinator is down")),
            "live",
        ),
        (view("PrepareCommit", HERE), "completing"),
        (view("PrepareAbort", HERE), "completing"),
        (view("PrepareEpochFence", HERE), "completing"),
        (view("Ongoing", ELSEWHERE), "hanging"),
        (view("Empty"), "hanging"),
        (view("CompleteCommit", epoch=3), "hanging"),
        (NO_SUCH_PRODUCER, "hanging"),
        (view("CompleteCommit", HERE), "unknown"),
        (view("SomeFutureState"), "unknown"),
        (view("Empty", epoch=1), "unknown"),
        (replace(view("Empty"), incomplete_reason=FailureReason("a coordinator is down")), "unknown"),
        (replace(NO_SUCH_PRODUCER, incomplete_reason=FailureReason("a coordinator is down")), "unknown"),
        (replace(NO_SUCH_PRODUCER, hidden_reason=FailureReason("ACLs hide some IDs")), "unknown"),
        (CoordinatorReport(), "unknown"),
    ],
)
def test_open_transaction_is_hanging_only_if_the_coordinator_is_known_not_to_track_it(
    coordinators: CoordinatorReport, status: str
) -> None:
    verdict = judge_transaction(HERE, PRODUCER, coordinators, is_still_open=True)
    assert verdict.status == status
    assert (verdict.reason is not None) == (status == "unknown")
    unconfirmed = judge_transaction(HERE, PRODUCER, coordinators, is_still_open=False)
    assert unconfirmed.status is not TransactionStatus.HANGING
