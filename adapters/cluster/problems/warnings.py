"""What sources warn of although all works: certificates that are about to end, and throttles that were left behind."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import UTC, datetime
from typing import Final

from ktui.adapters.cluster.model import CERTIFICATE, OWN_CERTIFICATE, THROTTLE, ClusterSnapshot, Fault
from ktui.adapters.problems.model import About, Act, Effect, Kind, Problem, Severity

MOST_SHOWN: Final = 20
"""Brokers that are named of those that show a certificate."""
_HOUR_S: Final = 3600.0


def certificates(snapshot: ClusterSnapshot) -> Iterator[Problem]:
    """One for each day on which some end: many brokers show the same, or were given theirs together."""
    by_place: dict[str, list[Fault]] = {}
    for fault in snapshot.faults:
        if fault.what == CERTIFICATE:
            by_place.setdefault(_place(fault), []).append(fault)
    for place, faults in by_place.items():
        ends = [fault.until for fault in faults if fault.until is not None]
        hours = (min(ends) - snapshot.taken_at) // _HOUR_S if ends else None
        yield Problem(
            Kind.CERTIFICATE_ENDS,
            About(place=place, shown_at=tuple(fault.where for fault in faults[:MOST_SHOWN])),
            Severity.RED if any(fault.is_urgent for fault in faults) else Severity.AMBER,
            effect=Effect(left_s=None if hours is None else hours * _HOUR_S, count=len(faults)),
            next=Act.RENEW,
            reason=None if ends else faults[0].reason,
        )


def _place(fault: Fault) -> str:
    """The day, in UTC: it stays while the brokers are given new ones one after the other."""
    if fault.where == OWN_CERTIFICATE or fault.until is None:
        return fault.where
    return datetime.fromtimestamp(fault.until, UTC).date().isoformat()


def throttles(snapshot: ClusterSnapshot) -> Iterator[Problem]:
    """One for all brokers: the same command takes them off."""
    count = sum(fault.what == THROTTLE for fault in snapshot.faults)
    # The faults can be older than a reassignment, whose throttle must stay.
    if count and not snapshot.topics.health.moving:
        effect = Effect(count=count)
        yield Problem(Kind.THROTTLE_LEFT, About(), Severity.AMBER, effect=effect, next=Act.CLEAR_THROTTLE)
