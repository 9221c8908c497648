"""Detects members that repeatedly leave and rejoin, from a group's membership history. Does no I/O.

A client is identified by its name and host. If N clients share both, the threshold is N + 2 departures.
"""

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from itertools import pairwise
from typing import Final

from ktui.adapters.groups.why.facts import Roster

WINDOW_S: Final = 600.0
"""The period in which departures are counted, so that separate deployments do not add up to churn."""
_MIN_DEPARTURES: Final = 3
"""The number of departures that counts as churn. A deployment causes one, and a rollback another."""
_RECENT_S: Final = 60.0
_REJOIN_WAIT_S: Final = 20.0
"""The time to wait for a member that rejoined before and has left again."""
_GONE_S: Final = 60.0
_BACKOFF_FACTOR: Final = 3.0
"""The allowed growth of a member's absence. Supervisors wait longer before each restart, usually twice as long."""


def flapping_members(rosters: Sequence[Roster], now: float) -> Mapping[str, Sequence[float]]:
    """Return the departure times of each client that repeatedly leaves the group, except those that stay away.

    Clients with the same ID on the same host can only be counted, and each may leave once during a deployment.
    """
    known = _recent_rosters(rosters, now)
    max_concurrent: Counter[str] = Counter()
    for roster in known:
        max_concurrent |= Counter(roster.members.values())
    departures = _departures(known)
    return {
        identity: times
        for identity, times in departures.items()
        if len(times) >= max(_MIN_DEPARTURES, max_concurrent[identity] + 2)
        and not _has_left_permanently(known, identity, now)
    }


def may_be_flapping(rosters: Sequence[Roster], now: float) -> bool:
    """Return whether a member left recently and is back or may be soon, so that churn would show shortly."""
    members = set(rosters[-1].members.values()) if rosters else set()
    return any(
        now - times[-1] < (_RECENT_S if identity in members else _REJOIN_WAIT_S)
        and (identity in members or len(times) > 1)
        for identity, times in _departures(_recent_rosters(rosters, now)).items()
    )


def _has_left_permanently(rosters: Sequence[Roster], identity: str, now: float) -> bool:
    """Return whether the client has been absent for far longer than ever before."""
    longest_absence_s = 0.0
    left_at = None
    for before, after in pairwise(rosters):
        was_there, is_there = (identity in roster.members.values() for roster in (before, after))
        if was_there and not is_there:
            left_at = after.at
        elif is_there and left_at is not None:
            longest_absence_s = max(longest_absence_s, after.at - left_at)
            left_at = None
    return left_at is not None and now - left_at > max(_GONE_S, _BACKOFF_FACTOR * longest_absence_s)


def _recent_rosters(rosters: Sequence[Roster], now: float) -> Sequence[Roster]:
    """Return the rosters within the window, and the one that was current when the window began."""
    count = sum(roster.at >= now - WINDOW_S for roster in rosters)
    return rosters[-count - 1 :]


def _departures(rosters: Sequence[Roster]) -> Mapping[str, list[float]]:
    """Return the times at which each client left the group, by client identity."""
    departures: defaultdict[str, list[float]] = defaultdict(list)
    for before, after in pairwise(rosters):
        for member in before.members.keys() - after.members.keys():
            departures[before.members[member]].append(after.at)
    return departures
