"""Turns the result of a transaction scan into problems, one per partition. Does no I/O."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.problems.limits import ProblemLimits
from ktui.adapters.problems.model import (
    TRANSACTION_KINDS,
    Problem,
    ProblemImpact,
    ProblemKind,
    ProblemSubject,
    Severity,
    SuggestedAction,
)
from ktui.adapters.transactions.model import PartitionTransaction, TransactionsSnapshot
from ktui.adapters.transactions.verdict import TransactionStatus

LATE_AFTER_S: Final = 20 * 60.0
"""The age at which brokers count a transaction as late by default: `transaction.max.timeout.ms` plus 5 minutes."""
MAX_LISTED_PARTITIONS: Final = 20
"""The maximum number of partitions with a problem of their own, per kind. The others share one."""
MAX_NAMED_GROUPS: Final = 10
_COMPLETING_REASON: Final = "the coordinator has decided the outcome, but cannot write the marker"


class TransactionProblems:
    """A cache of the problems of the latest scan."""

    def __init__(self) -> None:
        self._scan: TransactionsSnapshot | None = None
        self._problems: Sequence[Problem] = ()

    def current(self, scan: TransactionsSnapshot, limits: ProblemLimits) -> Sequence[Problem]:
        """Return a problem for each partition with a hanging or late transaction."""
        if scan is not self._scan:
            found: dict[TopicPartition, Problem] = {}
            # The first entry of a partition has the most serious status and the lowest offset.
            for transaction in scan.transactions:
                if (problem := _transaction_problem(transaction, scan.scanned_at or 0.0)) is not None:
                    found.setdefault(transaction.topic_partition, problem)
            problems = [problem for problem in found.values() if not limits.ignores(problem)]
            self._problems = _with_overflow(problems)
            self._scan = scan
        return self._problems


def _transaction_problem(transaction: PartitionTransaction, now: float) -> Problem | None:
    """Return the problem that a transaction causes, or None if it is live or may still end normally."""
    groups = transaction.groups or ()
    since = transaction.first_seen
    if transaction.status is TransactionStatus.HANGING:
        kind = ProblemKind.HANGING_TRANSACTION
        severity = Severity.RED
        step = SuggestedAction.ABORT
        reason = None
    elif (
        transaction.status is not TransactionStatus.LIVE and since is not None and now - since >= LATE_AFTER_S
    ):
        kind = ProblemKind.LATE_TRANSACTION
        severity = Severity.AMBER
        step = SuggestedAction.INVESTIGATE
        reason = transaction.verdict.reason or _COMPLETING_REASON
    else:
        return None
    subject = ProblemSubject(
        topic=transaction.topic,
        partitions=(transaction.partition,),
        place=str(transaction.partition),
        start_offset=transaction.start_offset,
        waiting_groups=groups[:MAX_NAMED_GROUPS],
    )
    impact = ProblemImpact(held_back=transaction.held_back, groups_waiting=len(groups) or None)
    return Problem(
        kind=kind,
        subject=subject,
        severity=severity,
        since=since,
        impact=impact,
        next=step,
        reason=reason,
        is_at_least=transaction.predates_scans,
    )


def _with_overflow(problems: Sequence[Problem]) -> list[Problem]:
    """Keep the oldest problems of each kind, so that their keys stay stable, and combine the rest into one."""
    listed: list[Problem] = []
    for kind in TRANSACTION_KINDS:
        of_kind = sorted((p for p in problems if p.kind is kind), key=lambda p: (p.since or 0.0, p.key))
        listed += of_kind[:MAX_LISTED_PARTITIONS]
        if rest := of_kind[MAX_LISTED_PARTITIONS:]:
            impact = ProblemImpact(count=len(rest), held_back=sum(p.impact.held_back or 0 for p in rest))
            subject = ProblemSubject(place="*")
            listed.append(
                replace(
                    rest[0], subject=subject, impact=impact, next=SuggestedAction.INVESTIGATE, reason=None
                )
            )
    return listed
