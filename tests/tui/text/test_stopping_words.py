from __future__ import annotations

import pytest

from ktui.adapters.stopping.model import Reason, ReasonKind, Unseen
from ktui.tui.text.stopping_words import harm

ONE = (("orders", (3,)),)
FOUR = (("orders", (0, 1, 2, 3)),)
THREE = (("a", (1,)), ("b", (1, 2)))


@pytest.mark.parametrize(
    ("reason", "expected"),
    [
        (
            Reason(ReasonKind.REFUSES_WRITES, 4, FOUR, (2,), 125.0),
            "4 partitions of orders would be under min ISR "
            "(no acks=all writes, no new records for consumers) until broker 2 is back in sync"
            " (2m at the current rate)",
        ),
        (
            Reason(ReasonKind.OFFLINE, 1, ONE, (2, 3)),
            "orders-3 would be offline until brokers 2 and 3 are back in sync",
        ),
        (
            Reason(ReasonKind.OFFLINE, 3, THREE),
            "3 partitions of 2 topics would be offline: do not stop these nodes at the same time",
        ),
        (
            Reason(ReasonKind.MAY_BE_THE_CURE, 1, ONE, (1,)),
            "orders-3 has too few in-sync replicas already, and this broker may be the first to catch up",
        ),
        (
            Reason(ReasonKind.NO_MAJORITY, waits_for=(102,)),
            "the quorum would lose its majority until controller 102 has caught up",
        ),
        (
            Reason(ReasonKind.NO_MAJORITY, waits_for=(102, 103), is_so_now=True),
            "there is no active controller, so no partition would get a new leader: start controllers 102 and 103",
        ),
        (
            Reason(ReasonKind.MOVING, 4, FOUR),
            "4 partitions of orders are being reassigned to this broker: wait for the reassignment to finish",
        ),
        (Reason(ReasonKind.UNKNOWN, waits_for=(3,), unseen=Unseen.BROKERS), "broker 3 is not responding"),
        (
            Reason(ReasonKind.UNKNOWN, 1, ONE, (2,), unseen=Unseen.MINIMUM),
            "orders-3 is under-replicated, and min.insync.replicas is unknown",
        ),
    ],
)
def test_what_forbids_a_stop(reason: Reason, expected: str) -> None:
    assert harm(reason) == expected


@pytest.mark.parametrize(
    ("reason", "expected"),
    [
        (
            Reason(ReasonKind.OFFLINE, 1, ONE),
            "orders-3 would be offline during the restart: it has no other replica",
        ),
        (
            Reason(ReasonKind.REFUSES_WRITES, 4, FOUR),
            "4 partitions of orders would be under min ISR "
            "(no acks=all writes, no new records for consumers) during the restart:"
            " min.insync.replicas requires all of their replicas",
        ),
        (
            Reason(ReasonKind.NO_MAJORITY),
            "no leaders could be elected during the restart: too few controllers would remain",
        ),
        (
            Reason(ReasonKind.UNKNOWN, 1, ONE, unseen=Unseen.MINIMUM),
            "orders-3 might go under min ISR: min.insync.replicas could not be read",
        ),
    ],
)
def test_what_happens_at_every_restart(reason: Reason, expected: str) -> None:
    assert harm(reason, is_warning=True) == expected


def test_there_are_words_for_each_kind() -> None:
    for kind in ReasonKind:
        assert harm(Reason(kind, 1, ONE, (2,)))
