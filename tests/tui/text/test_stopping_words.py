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
            "4 partitions of orders would refuse writes and show readers nothing new until broker 2 is back in sync"
            " (2m at this pace)",
        ),
        (
            Reason(ReasonKind.OFFLINE, 1, ONE, (2, 3)),
            "orders-3 would be offline until brokers 2 and 3 are back in sync",
        ),
        (
            Reason(ReasonKind.OFFLINE, 3, THREE),
            "3 partitions of 2 topics would be offline: do not stop all of these at once",
        ),
        (
            Reason(ReasonKind.MAY_BE_THE_CURE, 1, ONE, (1,)),
            "orders-3 has too few copies in sync already, and this broker may be the first to catch up",
        ),
        (
            Reason(ReasonKind.NO_MAJORITY, waits_for=(102,)),
            "the controllers would have no majority until controller 102 has caught up",
        ),
        (
            Reason(ReasonKind.NO_MAJORITY, waits_for=(102, 103), is_so_now=True),
            "no controller is active now, so no partition would get a new leader: start controllers 102 and 103",
        ),
        (
            Reason(ReasonKind.MOVING, 4, FOUR),
            "4 partitions of orders are being moved to it: wait until the move has ended",
        ),
        (Reason(ReasonKind.UNKNOWN, waits_for=(3,), unseen=Unseen.BROKERS), "broker 3 does not answer"),
        (
            Reason(ReasonKind.UNKNOWN, 1, ONE, (2,), unseen=Unseen.MINIMUM),
            "orders-3 lacks a copy, and how many are needed is not known",
        ),
    ],
)
def test_what_forbids_a_stop(reason: Reason, expected: str) -> None:
    assert harm(reason) == expected


@pytest.mark.parametrize(
    ("reason", "expected"),
    [
        (Reason(ReasonKind.OFFLINE, 1, ONE), "orders-3 would be offline meanwhile: it has no other copy"),
        (
            Reason(ReasonKind.REFUSES_WRITES, 4, FOUR),
            "4 partitions of orders would refuse writes and show readers nothing new meanwhile:"
            " min.insync.replicas asks for all their copies",
        ),
        (
            Reason(ReasonKind.NO_MAJORITY),
            "no partition would get a new leader meanwhile: too few controllers would be left",
        ),
        (
            Reason(ReasonKind.UNKNOWN, 1, ONE, unseen=Unseen.MINIMUM),
            "orders-3 may refuse writes meanwhile: min.insync.replicas could not be read",
        ),
    ],
)
def test_what_happens_at_every_restart(reason: Reason, expected: str) -> None:
    assert harm(reason, is_warning=True) == expected


def test_there_are_words_for_each_kind() -> None:
    for kind in ReasonKind:
        assert harm(Reason(kind, 1, ONE, (2,)))
