"""Builds a group's event timeline: rebalances, membership changes and periods of lag. Does no I/O."""

from collections.abc import Iterator, Sequence
from enum import StrEnum
from typing import NamedTuple

from ktui.adapters.groups.history.lag import GroupHistory
from ktui.adapters.groups.history.model import Generation
from ktui.adapters.groups.model import GroupType, Member


class GroupEventKind(StrEnum):
    """The kind of an event in a group's history."""

    CREATED = "created"
    REBALANCED = "rebalanced"
    RESTARTED = "restarted"
    """A static member rejoined with its previous assignment, without a rebalance."""
    CHANGED_TYPE = "changed-type"
    """The group switched to another protocol and kept its offsets."""
    DELETED = "deleted"
    FELL_BEHIND = "fell-behind"
    CAUGHT_UP = "caught-up"


class GroupEvent(NamedTuple):
    """An event in a group's history. Fields that do not apply or are unknown are None or empty."""

    at_ms: int
    kind: GroupEventKind
    generation: int | None = None
    members: int | None = None
    """The number of members after the event."""
    joined: tuple[Member, ...] = ()
    left: tuple[Member, ...] = ()
    lag: int | None = None
    """The peak lag of the period in which the group was behind."""
    new_type: GroupType | None = None


def group_events(history: GroupHistory) -> tuple[GroupEvent, ...]:
    """Return the group's rebalances and the starts and ends of its periods of lag, oldest first."""
    found = [
        event for event in _generation_events(history.past.generations) if event.at_ms >= history.since_ms
    ]
    for period in history.behind:
        found.append(GroupEvent(period.began_ms, GroupEventKind.FELL_BEHIND, lag=period.peak.lag))
        if period.ended_ms is not None:
            found.append(GroupEvent(period.ended_ms, GroupEventKind.CAUGHT_UP))
    return tuple(sorted(found, key=lambda event: event.at_ms))


def _generation_events(generations: Sequence[Generation]) -> Iterator[GroupEvent]:
    """Yield an event for each generation, with the members that joined and left."""
    last: Generation | None = None
    for generation in generations:
        kind = _event_kind(generation, last)
        if kind in (GroupEventKind.DELETED, GroupEventKind.CREATED):
            yield GroupEvent(generation.at_ms, kind)
        else:
            members = generation.members
            before = None if last is None else last.members
            known = _member_ids(before)
            now = _member_ids(members)
            yield GroupEvent(
                generation.at_ms,
                kind,
                generation.number,
                None if members is None else len(members),
                tuple(member for member in members or () if before is not None and member.id not in known),
                tuple(member for member in before or () if members is not None and member.id not in now),
                new_type=generation.new_type,
            )
        last = generation


def _event_kind(generation: Generation, last: Generation | None) -> GroupEventKind:
    """Classify a generation by comparing it with the previous one."""
    if generation.is_deleted:
        return GroupEventKind.DELETED
    if generation.new_type is not None:
        return GroupEventKind.CHANGED_TYPE
    if not generation.number and not generation.members:
        return GroupEventKind.CREATED
    is_same = last is not None and not last.is_deleted and last.number == generation.number
    return GroupEventKind.RESTARTED if is_same else GroupEventKind.REBALANCED


def _member_ids(members: Sequence[Member] | None) -> frozenset[str]:
    return frozenset(member.id for member in members or ())


def members_at(generations: Sequence[Generation], at_ms: int) -> int | None:
    """Return the number of members at a given time, or None if unknown."""
    latest = next((generation for generation in reversed(generations) if generation.at_ms <= at_ms), None)
    return None if latest is None or latest.members is None else len(latest.members)
