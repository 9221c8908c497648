"""Compares the alerts of a simulated watcher with those that its schedule calls for."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise
from math import inf
from typing import Final

from tests.support.pager.schedule import (
    LOSS_LISTED_S,
    PENDING_S,
    STALL_NOTICE_S,
    THRESHOLD_S,
    Expected,
    Schedule,
)
from tests.support.pager.world import MINUTE, World

RESOLVE_S: Final = MINUTE
WARM_UP_S: Final = 7 * MINUTE
"""The time for which a restarted watcher distrusts record timestamps as evidence of a recovery."""


@dataclass
class Page:
    key: str
    severity: str
    fired_at: float
    resolved_at: float = inf


def mistakes(schedule: Schedule, pages: Sequence[Page]) -> Iterator[str]:
    """Describe each alert that is false, repeated, missing, early, late or resolved at the wrong time."""
    unexplained = list(pages)
    for due in schedule.expected:
        own = (page for page in unexplained if (page.key, page.severity) == (due.key, due.severity))
        page = next((page for page in own if due.began_at <= page.fired_at <= due.recovers[1]), None)
        label = f"{due.key} ({due.incident} at {due.began_at:.0f})"
        if page is None:
            yield f"missed: {label}"
            continue
        unexplained.remove(page)
        for verb, at, (earliest, latest) in (
            ("fired", page.fired_at, _firing_window(schedule.world, due)),
            ("resolved", page.resolved_at, _resolving_window(schedule.world, due)),
        ):
            if not earliest <= at <= latest:
                yield f"mistimed: {label} {verb} at {at:.0f}, not within {earliest:.0f} to {latest:.0f}"
    yield from (f"false: {page.key} ({page.severity}) at {page.fired_at:.0f}" for page in unexplained)


def _firing_window(world: World, due: Expected) -> tuple[float, float]:
    earliest, latest = due.fires
    # Between two polls, only a change of more than one interval's records certainly loses ground.
    polls = 12 if due.incident == "slow without membership" else 3
    slack_s, was_restarted = _slack(world, due, (due.began_at, latest), polls)
    earliest -= due.group.commit_s + _slack(world, due, (due.began_at - MINUTE, due.began_at), 1)[0]
    if was_restarted and due.group.timestamp_shift_s != world.clock_skew_s:
        # Only their wrong timestamps date the records from before the restart.
        return min(earliest, due.began_at + PENDING_S), latest + slack_s + THRESHOLD_S
    # Without the commit log, a watcher must see two commits to know their interval, or it lists a stall after 5 min.
    is_learning = any(
        not run.reads_commit_log and 0 <= due.began_at - run.start < 2 * (due.group.commit_s + run.interval_s)
        for run in world.runs
    )
    return earliest, latest + slack_s + STALL_NOTICE_S * (was_restarted or is_learning)


def _resolving_window(world: World, due: Expected) -> tuple[float, float]:
    repaired_at, recovered_at = due.recovers
    if due.incident == "retention":  # The consumer skips the deleted records when it returns.
        recovered_at = max(recovered_at, repaired_at + LOSS_LISTED_S)
    latest = recovered_at + due.group.commit_s + RESOLVE_S
    slack_s, was_restarted = _slack(world, due, (recovered_at - WARM_UP_S, latest), 3)
    return repaired_at + RESOLVE_S, latest + slack_s + WARM_UP_S * was_restarted


def _slack(world: World, due: Expected, period: tuple[float, float], polls: int) -> tuple[float, bool]:
    """Return the time that some polls take plus that in which none was possible, and whether the watcher restarted."""
    start = period[0] - MINUTE
    end = period[1] + polls * MINUTE
    runs = [run for run in world.runs if run.start <= end and start <= run.end]
    interval_s = max(run.interval_s for run in runs)
    gaps = [after.start - before.end for before, after in pairwise(runs)]
    moves = (move for move in world.moves if move.broker == due.group.home)
    gaps += [move.end - move.start for move in moves if move.start <= end and start <= move.end]
    return (polls + len(gaps)) * interval_s + sum(gaps) + 3 * max(run.tick_s for run in runs), runs[
        -1
    ].start >= start
