"""Decides whether a transaction that is open on a partition is live, completing or hanging. Does no I/O.

Only a hanging transaction may be aborted by writing a marker. Neither `kafka-transactions.sh abort` nor the
broker consults the coordinator, so aborting any other one discards the records of one partition while the rest
is committed.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import field
from enum import StrEnum
from typing import TYPE_CHECKING, Final

from ktui.adapters.common.errors import FailureKind
from ktui.adapters.common.failure_reason import FailureReason
from ktui.frozen import frozen
lazy from ktui.adapters.client.requests.describe_producers import ActiveProducer

if TYPE_CHECKING:
    from ktui.adapters.client.requests.transactions import Transaction

ONGOING: Final = "Ongoing"
COMPLETING_STATES: Final = frozenset({"PrepareCommit", "PrepareAbort", "PrepareEpochFence"})
_ENDED: Final = frozenset({"Empty", "CompleteCommit", "CompleteAbort"})
NOT_QUERIED: Final = FailureReason("the transaction coordinators were not queried")


class TransactionStatus(StrEnum):
    """The status of an open transaction. The values appear in JSON output."""

    LIVE = "live"
    """Its producer can still commit it, and its coordinator aborts it when it times out."""
    COMPLETING = "completing"
    """Its coordinator has decided the outcome and is writing the markers."""
    HANGING = "hanging"
    """No coordinator will end it."""
    UNKNOWN = "unknown"


MOST_SERIOUS_FIRST: Final = (
    TransactionStatus.HANGING, TransactionStatus.UNKNOWN, TransactionStatus.COMPLETING, TransactionStatus.LIVE,
)  # fmt: skip


@frozen
class TransactionVerdict:
    """The status of one producer's open transaction on one partition."""

    status: TransactionStatus
    reason: str | None = None
    """The reason why the status is unknown."""
    failure_kind: FailureKind | None = None
    """The kind of the error that `reason` quotes, if any."""


NO_VERDICT: Final = TransactionVerdict(TransactionStatus.UNKNOWN, NOT_QUERIED.text)


@frozen
class CoordinatorReport:
    """The transactions that the coordinators report for some producers, and the reasons why some may be missing."""

    transactions: Mapping[int, Transaction] = field(default_factory=dict)
    """The transactions by producer ID."""
    incomplete_reason: FailureReason | None = NOT_QUERIED
    """The reason why the report may be incomplete, or None if every leader of `__transaction_state` responded
    without an error.
    """
    hidden_reason: FailureReason | None = NOT_QUERIED
    """The reason why ListTransactions may have omitted an ID, or None if it omitted none.

    It silently omits IDs without the permission or during a failover.
    """


def judge_transaction(
    partition: tuple[str, int], producer: ActiveProducer, view: CoordinatorReport, *, is_still_open: bool
) -> TransactionVerdict:
    """Return the verdict on the transaction that `producer` has open on `partition`.

    `producer` must have been read before `view`. `is_still_open` says that the partition's leader reported the same
    epoch and start offset again afterwards: a transaction that ends in between would look like a hanging one.
    """
    transaction = view.transactions.get(producer.id)
    if transaction is not None and partition in transaction.partitions:
        return listed_verdict(transaction)
    if view.incomplete_reason is not None:
        return unknown_verdict(view.incomplete_reason.text, view.incomplete_reason.kind)
    if transaction is None:
        if view.hidden_reason is not None:
            return unknown_verdict(view.hidden_reason.text, view.hidden_reason.kind)
    elif transaction.state not in {ONGOING, *COMPLETING_STATES, *_ENDED}:
        return unknown_verdict(
            f"the transaction coordinator reports the unexpected state {transaction.state}"
        )
    elif transaction.producer_epoch < producer.epoch:
        return unknown_verdict(
            "the coordinator reports an older producer epoch than the partition leader does"
        )
    if not is_still_open:
        return unknown_verdict(
            "the partition leader did not confirm that the transaction is still open and unchanged"
        )
    return TransactionVerdict(TransactionStatus.HANGING)


def listed_verdict(transaction: Transaction) -> TransactionVerdict:
    """Return the verdict for the partitions that the coordinator lists for a transaction."""
    if transaction.state == ONGOING:
        return TransactionVerdict(TransactionStatus.LIVE)
    if transaction.state in COMPLETING_STATES:
        return TransactionVerdict(TransactionStatus.COMPLETING)
    return unknown_verdict(
        f"the transaction coordinator lists the partition in the unexpected state {transaction.state}"
    )


def unknown_verdict(reason: str, kind: FailureKind | None = None) -> TransactionVerdict:
    return TransactionVerdict(TransactionStatus.UNKNOWN, reason, kind)
