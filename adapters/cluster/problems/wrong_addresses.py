"""Reports the brokers whose address leads to another broker."""

from collections.abc import Iterator

from ktui.adapters.cluster.model import WRONG_ADDRESS, ClusterSnapshot
from ktui.adapters.cluster.problems.brokers import CLUSTER_UNREACHABLE_KEY
from ktui.adapters.problems.model import Problem, ProblemKind, ProblemSubject, Severity, SuggestedAction


def check_wrong_addresses(snapshot: ClusterSnapshot) -> Iterator[Problem]:
    """Yield a problem for each broker whose address leads to another broker."""
    for fault in snapshot.faults:
        if fault.what == WRONG_ADDRESS:
            yield Problem(
                ProblemKind.WRONG_ADDRESS,
                ProblemSubject(broker=fault.broker),
                Severity.RED,
                next=SuggestedAction.FIX_ROUTE,
                reason=fault.reason,
                may_follow_from=(CLUSTER_UNREACHABLE_KEY,),
            )
