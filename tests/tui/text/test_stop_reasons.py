from dataclasses import replace

import pytest

from ktui.adapters.brokers.safe_to_stop.model import MissingEvidence, ReasonKind, UnsafeReason
from ktui.tui.text.stop_reasons import describe_stop_reason

ONE = (("orders", (3,)),)
FOUR = (("orders", (0, 1, 2, 3)),)
THREE = (("a", (1,)), ("b", (1, 2)))


@pytest.mark.parametrize(
    ("reason", "expected"),
    [
        (
            UnsafeReason(ReasonKind.REFUSES_WRITES, 4, FOUR, (2,), 125.0),
            "4 partitions of orders would be under min ISR "
            "(no acks=all writes, no new records for consumers) until broker 2 is back in sync"
            " (2m at the current rate)",
        ),
        (
            UnsafeReason(ReasonKind.OFFLINE, 1, ONE, (2, 3)),
            "orders-3 would be offline until brokers 2 and 3 are back in sync",
        ),
        (
            UnsafeReason(ReasonKind.OFFLINE, 3, THREE),
            "3 partitions of 2 topics would be offline: do not stop these nodes at the same time",
        ),
        (
            UnsafeReason(ReasonKind.MAY_BE_THE_CURE, 1, ONE, (1,)),
            "orders-3 has too few in-sync replicas already, and this broker may be the first to catch up",
        ),
        (
            UnsafeReason(ReasonKind.NO_MAJORITY, waits_for=(102,)),
            "the quorum would lose its majority until controller 102 has caught up",
        ),
        (
            UnsafeReason(ReasonKind.NO_MAJORITY, waits_for=(102, 103), is_so_now=True),
            "there is no active controller, so no partition would get a new leader: start controllers 102 and 103",
        ),
        (
            UnsafeReason(ReasonKind.MOVING, 4, FOUR),
            "4 partitions of orders are being reassigned to this broker: wait for the reassignment to finish",
        ),
        (
            UnsafeReason(ReasonKind.UNKNOWN, waits_for=(3,), unseen=MissingEvidence.BROKERS),
            "broker 3 is not responding",
        ),
        (
            UnsafeReason(ReasonKind.UNKNOWN, 1, ONE, (2,), unseen=MissingEvidence.MINIMUM),
            "orders-3 is under-replicated, and min.insync.replicas is unknown",
        ),
    ],
)
def test_reason_not_to_stop_a_broker_states_the_impact_and_the_remedy(
    reason: UnsafeReason, expected: str
) -> None:
    assert describe_stop_reason(reason) == expected


@pytest.mark.parametrize(
    ("reason", "expected"),
    [
        (
            UnsafeReason(ReasonKind.OFFLINE, 1, ONE),
            "orders-3 would be offline during the restart: it has no other replica",
        ),
        (
            UnsafeReason(ReasonKind.REFUSES_WRITES, 4, FOUR),
            "4 partitions of orders would be under min ISR "
            "(no acks=all writes, no new records for consumers) during the restart:"
            " min.insync.replicas requires all of their replicas",
        ),
        (
            UnsafeReason(ReasonKind.NO_MAJORITY),
            "no leaders could be elected during the restart: too few controllers would remain",
        ),
        (
            UnsafeReason(ReasonKind.UNKNOWN, 1, ONE, unseen=MissingEvidence.MINIMUM),
            "orders-3 might go under min ISR: min.insync.replicas could not be read",
        ),
    ],
)
def test_safe_to_stop_warning_describes_the_impact_during_the_restart(
    reason: UnsafeReason, expected: str
) -> None:
    assert describe_stop_reason(replace(reason, is_unavoidable=True)) == expected


def test_every_reason_why_a_broker_is_unsafe_to_stop_has_a_description() -> None:
    for kind in ReasonKind:
        assert describe_stop_reason(UnsafeReason(kind, 1, ONE, (2,)))
