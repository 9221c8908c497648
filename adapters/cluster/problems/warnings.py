"""Turns warnings from sources into problems: expiring certificates and leftover replication throttles."""

from collections.abc import Iterator
from datetime import UTC, datetime
from typing import Final

from ktui.adapters.cluster.model import CERTIFICATE, OWN_CERTIFICATE, THROTTLE, ClusterSnapshot, ReadFailure
from ktui.adapters.problems.model import (
    Problem,
    ProblemImpact,
    ProblemKind,
    ProblemSubject,
    Severity,
    SuggestedAction,
)

MAX_LISTED_ADDRESSES: Final = 20
"""The maximum number of brokers listed for an expiring certificate."""
_HOUR_S: Final = 3600.0


def check_certificate_expiry(snapshot: ClusterSnapshot) -> Iterator[Problem]:
    """Yield one problem for each day on which certificates expire.

    Brokers often share a certificate, or have certificates that were issued together.
    """
    by_key: dict[str, list[ReadFailure]] = {}
    for fault in snapshot.faults:
        if fault.what == CERTIFICATE:
            by_key.setdefault(_expiry_key(fault), []).append(fault)
    for key, faults in by_key.items():
        expiry_times = [fault.until for fault in faults if fault.until is not None]
        hours = (min(expiry_times) - snapshot.taken_at) // _HOUR_S if expiry_times else None
        yield Problem(
            ProblemKind.CERTIFICATE_ENDS,
            ProblemSubject(place=key, shown_at=tuple(fault.where for fault in faults[:MAX_LISTED_ADDRESSES])),
            Severity.RED if any(fault.is_urgent for fault in faults) else Severity.AMBER,
            impact=ProblemImpact(left_s=None if hours is None else hours * _HOUR_S, count=len(faults)),
            next=SuggestedAction.RENEW,
            reason=None if expiry_times else faults[0].reason,
        )


def _expiry_key(fault: ReadFailure) -> str:
    """Return the key that groups a certificate warning: the UTC expiry date, or else the warning's `where`.

    The client certificate always uses `where`. The date stays the same while brokers are renewed one by one.
    """
    if fault.where == OWN_CERTIFICATE or fault.until is None:
        return fault.where
    return datetime.fromtimestamp(fault.until, UTC).date().isoformat()


def check_leftover_throttles(snapshot: ClusterSnapshot) -> Iterator[Problem]:
    """Yield one problem for all brokers with a leftover replication throttle, since one command clears them all."""
    count = sum(fault.what == THROTTLE for fault in snapshot.faults)
    # The warnings may predate a running reassignment, whose throttle must stay.
    if count and not snapshot.topics.health.moving:
        impact = ProblemImpact(count=count)
        yield Problem(
            ProblemKind.THROTTLE_LEFT,
            ProblemSubject(),
            Severity.AMBER,
            impact=impact,
            next=SuggestedAction.CLEAR_THROTTLE,
            reason="recovering replicas catch up slowly",
        )
