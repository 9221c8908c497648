"""Whether watching longer would tell more. Pure."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from math import inf
from typing import Final

from ktui.adapters.groups.causes.facts import GroupFacts, PartFacts
from ktui.adapters.groups.causes.pace import (
    BEHIND_S,
    behind_s,
    commit_moments,
    falling_behind,
    has_pace,
    may_fall_behind,
)
from ktui.adapters.groups.causes.reading_rules import is_undecided
from ktui.adapters.groups.causes.restless import may_be_restless, restless
from ktui.adapters.groups.causes.rules import REBALANCE_S, may_end_soon
from ktui.adapters.groups.causes.standing import (
    USUAL_PAUSE_S,
    has_paused,
    held_together,
    reads_alone,
    stands_still,
    works_elsewhere,
)
from ktui.adapters.groups.model import GroupDetail, LagStatus

LONGEST_S: Final = 55.0
"""Watching longer than this decides nothing more: the sessions of dead members are over by then."""
_PACE_S: Final = 35.0
"""The commits of this period tell whether a member falls behind."""
_MEMBERS_S: Final = 8.0
"""Members that come and go are seen to do so within this time, or seldom do."""


def with_watched(facts: GroupFacts, watched: GroupDetail | None) -> GroupFacts:
    """A partition that the list of groups saw stuck at the same offset need not be watched once more."""
    seen = () if watched is None else watched.parts or ()
    stuck = {((part.topic, part.index), part.committed) for part in seen if part.status is LagStatus.STALLED}
    parts = (
        replace(part, watched_s=inf) if (part.key, part.committed) in stuck else part for part in facts.parts
    )
    return replace(facts, parts=tuple(parts)) if stuck else facts


def is_unsettled(facts: GroupFacts) -> bool:
    """A healthy group is told from a sick one at once where its past is known."""
    if facts.watched_s >= LONGEST_S:
        return False
    if facts.is_awaited:
        return True
    if may_be_restless(facts.rosters, facts.now) and not restless(facts.rosters, facts.now):
        return True
    if not facts.members:
        return reads_alone(facts) and _may_stand_still(facts, facts.parts)
    if not facts.knows_past and facts.watched_s < _MEMBERS_S:
        return True
    if facts.moving_since is not None:
        return facts.now - facts.moving_since < REBALANCE_S
    return (
        any(may_end_soon(part, facts.now) for part in facts.parts)
        or any(_may_stand_still(facts, parts) for parts in held_together(facts))
        or any(_may_fall_behind(parts, facts.now) for parts in held_together(facts))
        or is_undecided(facts)
    )


def _may_stand_still(facts: GroupFacts, parts: Sequence[PartFacts]) -> bool:
    """One of a member's partitions that it does not leave for another."""
    now = facts.now
    paused = [
        part
        for part in parts
        if part.stands_since(now) is not None
        and not stands_still(part, now)
        and (has_paused(part, now) or not part.moves)
    ]
    return bool(paused) and not works_elsewhere(parts, paused, now)


def _may_fall_behind(parts: Sequence[PartFacts], now: float) -> bool:
    """It reads, is late, and too few commits were seen to tell whether it stays so."""
    moments = commit_moments(parts, now)
    if not moments or now - moments[-1] >= BEHIND_S or moments[-1] - moments[0] >= _PACE_S:
        return False
    if not has_pace(moments):
        return any(behind_s(part, now) > USUAL_PAUSE_S for part in parts)
    return may_fall_behind(parts, moments) and falling_behind(parts, now) is None
