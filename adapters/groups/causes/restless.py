"""Members that leave and come back, told by who was in the group at each moment. Pure."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from itertools import pairwise
from typing import Final

from ktui.adapters.groups.causes.facts import Roster

WINDOW_S: Final = 600.0
_LEAST: Final = 3
"""Whoever is deployed anew leaves once, and once more if that is taken back."""
_LATELY_S: Final = 60.0
_BACK_S: Final = 20.0
"""How long we wait for a member that came back before and has left again."""
_GONE_S: Final = 60.0
_LONGER: Final = 3.0
"""Whoever starts a client that ends waits longer each time: mostly twice as long."""


def restless(rosters: Sequence[Roster], now: float) -> Mapping[str, Sequence[float]]:
    """When each of those left that leave again and again, by who they are. Who stays away does so no more.

    Clients of one name on one host are told apart by their number only: each may leave once when all are deployed anew.
    """
    known = _recent(rosters, now)
    at_once: Counter[str] = Counter()
    for roster in known:
        at_once |= Counter(roster.members.values())
    left = _departures(known)
    return {
        who: times
        for who, times in left.items()
        if len(times) >= max(_LEAST, at_once[who] + 2) and not _is_gone(known, who, now)
    }


def may_be_restless(rosters: Sequence[Roster], now: float) -> bool:
    """Whether somebody left of late and is back, or may be soon: one sees before long whether that goes on."""
    members = set(rosters[-1].members.values()) if rosters else set()
    return any(
        now - times[-1] < (_LATELY_S if who in members else _BACK_S) and (who in members or len(times) > 1)
        for who, times in _departures(_recent(rosters, now)).items()
    )


def _is_gone(rosters: Sequence[Roster], who: str, now: float) -> bool:
    """Whether it has been away for far longer than it ever was before."""
    away, left_at = 0.0, None
    for before, after in pairwise(rosters):
        was_there, is_there = (who in one.members.values() for one in (before, after))
        if was_there and not is_there:
            left_at = after.at
        elif is_there and left_at is not None:
            away, left_at = max(away, after.at - left_at), None
    return left_at is not None and now - left_at > max(_GONE_S, _LONGER * away)


def _recent(rosters: Sequence[Roster], now: float) -> Sequence[Roster]:
    """Those of the window, and the one that was in force when it began."""
    count = sum(roster.at >= now - WINDOW_S for roster in rosters)
    return rosters[-count - 1 :]


def _departures(rosters: Sequence[Roster]) -> Mapping[str, list[float]]:
    left: defaultdict[str, list[float]] = defaultdict(list)
    for before, after in pairwise(rosters):
        for member in before.members.keys() - after.members.keys():
            left[before.members[member]].append(after.at)
    return left
