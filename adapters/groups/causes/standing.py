"""Partitions that a group leaves although there are records, and whether their member is at work elsewhere. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import lru_cache
from typing import Final

from ktui.adapters.groups.causes.facts import GroupFacts, PartFacts
from ktui.adapters.groups.causes.pace import BEHIND_S, behind_s
from ktui.adapters.groups.causes.restless import restless
from ktui.adapters.groups.off_by_one import LEAST_PARTITIONS, was_at_end

MOST_WATCHED_S: Final = 30.0
"""Whoever commits less often is not waited for."""
USUAL_PAUSE_S: Final = 6.0
"""Clients commit every 5 s unless told otherwise."""
_USUALLY: Final = 1.5
"""A pause is longer than usual when it is this many times as long as most."""
_AT_ONCE_S: Final = 1.0
"""Commits within this time were made together."""


def stands_still(part: PartFacts, now: float) -> bool:
    """For longer than a member takes for what it has read at once; it was seen not to commit when it usually does."""
    return is_left(part, now) and part.watched_s >= min(MOST_WATCHED_S, _long_pause_s(part))


def is_left(part: PartFacts, now: float) -> bool:
    """The same by the times of its commits alone."""
    since = part.stands_since(now)
    return since is not None and now - since >= part.patience_s


def has_paused(part: PartFacts, now: float) -> bool:
    """For longer than usual, which says nothing yet."""
    since = part.moved_at if part.is_dated_ahead(now) else part.stands_since(now)
    return since is not None and now - since > _long_pause_s(part)


def _long_pause_s(part: PartFacts) -> float:
    return max(USUAL_PAUSE_S, _USUALLY * (part.usual_pause_s or 0))


def left_at(facts: GroupFacts) -> float | None:
    """When the last member left; None: it has members, or never had any that is known."""
    last = facts.rosters[-1] if len(facts.rosters) > 1 else None
    return None if last is None or last.members else last.at


def reads_alone(facts: GroupFacts) -> bool:
    """Whether somebody commits for the group who is not a member of it, and chooses the partitions by himself."""
    gone_at = left_at(facts)
    read_at = max(
        (part.moved_at for part in facts.parts if part.moves and part.stands_since(facts.now) is not None),
        default=None,
    )
    return facts.commits_without_members or (
        gone_at is not None and read_at is not None and read_at > gone_at + _AT_ONCE_S
    )


def held_together(facts: GroupFacts) -> Iterable[list[PartFacts]]:
    """The partitions of each member; those that nobody is told to have count as one member's."""
    by_owner: dict[str, list[PartFacts]] = {}
    is_told = all(member.assigned is not None for member in facts.members)
    for part in facts.parts:
        if part.owner is not None or not is_told:
            by_owner.setdefault("" if part.owner is None else part.owner.id, []).append(part)
    return by_owner.values()


def works_elsewhere(parts: Sequence[PartFacts], standing: Sequence[PartFacts], now: float) -> bool:
    """Whether their member is busy with another partition: it takes one after the other, and is late with all."""
    return any(
        has_paused(part, now) or behind_s(part, now) >= BEHIND_S
        for part in _read_meanwhile(parts, standing, now)
    )


def is_off_by_one(facts: GroupFacts) -> bool:
    """Return whether the group seems to commit the offset of its last processed record instead of the next one."""
    short = 0
    for part in facts.parts:
        if part.committed is None or not part.end:
            continue
        if part.committed == part.end:
            return False
        record = part.unread
        if record is not None and record.at is not None and part.moves and _is_on_last_record(part):
            if was_at_end(part.moved_at, record.at):
                return False
            short += 1
    return short >= LEAST_PARTITIONS


def _is_on_last_record(part: PartFacts) -> bool:
    return part.lag == 1 and part.unread is not None and part.unread.offset == part.committed


@lru_cache(maxsize=1)
def stuck(facts: GroupFacts) -> dict[PartFacts, tuple[PartFacts, ...]]:
    """The partitions that a member does not get on with, each with others that wait behind it.

    Of a member that stands still as a whole it is the one where it was when it was heard of last.
    """
    if not facts.members or facts.moving_since is not None or restless(facts.rosters, facts.now):
        return {}
    found: dict[PartFacts, tuple[PartFacts, ...]] = {}
    is_short = is_off_by_one(facts)
    for parts in held_together(facts):
        unread = (part for part in parts if not (is_short and _is_on_last_record(part)))
        standing = [part for part in unread if stands_still(part, facts.now)]
        if standing and not works_elsewhere(parts, standing, facts.now):
            blamed = standing if _read_meanwhile(parts, standing, facts.now) else _read_last(parts, standing)
            waiting = tuple(set(standing) - set(blamed))
            found |= dict.fromkeys(blamed, waiting)
    return found


def _read_last(parts: Sequence[PartFacts], standing: Sequence[PartFacts]) -> Sequence[PartFacts]:
    """The one that moved last of those that had more to read; where none had, the one that got a record first."""
    heard_at = max((part.moved_at for part in parts if part.moves), default=0.0)
    there = [part for part in standing if _unread_since(part) <= heard_at]
    if not there:
        return [min(standing, key=_unread_since)]
    latest = max(part.moved_at for part in there)
    last = [part for part in there if latest - part.moved_at < _AT_ONCE_S]
    return [part for part in last if (part.committed or 0) > (part.start or 0)] or last


def _unread_since(part: PartFacts) -> float:
    return 0.0 if part.unread is None or part.unread.at is None else part.unread.at


def _read_meanwhile(parts: Sequence[PartFacts], standing: Sequence[PartFacts], now: float) -> list[PartFacts]:
    """The partitions that moved after the others had begun to stand still."""
    since, left = max(part.stands_since(now) or now for part in standing), set(standing)
    return [part for part in parts if part.moves and part.moved_at > since and part not in left]
