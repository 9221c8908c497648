"""Builds the history of a consumer group."""

from array import array

from ktui.adapters.groups.history.commits import Commits
from ktui.adapters.groups.history.lag import GroupHistory, LagPeriod, LagPoint
from ktui.adapters.groups.history.model import Generation, GroupLog
from tests.tui.builders import NOW
from tests.tui.group_builders import OTHER, READER

NOW_MS = round(NOW * 1000)
HOUR_MS = 3_600_000
PART = ("orders", 0)


def history(since_ms: int) -> GroupHistory:
    """Return the history of a group that has lagged since a member left three hours ago."""
    generations = (
        Generation(NOW_MS - 9 * HOUR_MS, 4, (READER, OTHER)),
        Generation(NOW_MS - 3 * HOUR_MS, 5, (OTHER,)),
    )
    points = tuple(
        LagPoint(NOW_MS - hours * HOUR_MS, {PART: 1_000 * max(0, 3 - hours)}, hours < 3)
        for hours in range(8, -1, -1)
    )
    commits = {PART: Commits(array("q", [NOW_MS - 8 * HOUR_MS]), array("q", [5]))}
    past = GroupLog("billing", commits, generations, NOW_MS - 9 * HOUR_MS, NOW_MS)
    behind = LagPeriod(NOW_MS - 3 * HOUR_MS, None, points[-1], was_so_before=False)
    return GroupHistory(past, max(since_ms, NOW_MS - 9 * HOUR_MS), points, (behind,))
