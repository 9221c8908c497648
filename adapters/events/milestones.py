"""Find the later steps of a broker's outage that deserve their own row: its return, and the elections.

The timeline files these steps under the broker's departure, which may be hours earlier.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import lru_cache
from heapq import merge
from math import inf
from typing import Final
from weakref import WeakKeyDictionary

from ktui.adapters.events.entries import EntryBatch, TimelineEntry
from ktui.adapters.events.event_group import EventGroup, TimelineSnapshot
from ktui.adapters.events.kinds import EventKind

ELECTION_GAP_S: Final = 10.0
"""The longest pause between leader changes that belong to one election."""
_MAX_PER_GROUP: Final = 100
_MAX_SCANNED_ENTRIES: Final = 100


@dataclass(frozen=True, eq=False, kw_only=True)
class Milestone(EventGroup):
    """A part of a broker's event group that is also listed on its own. Its ID is negative.

    `head` is the broker's return or a controller election. It is None for an election of preferred leaders.
    """

    origin_id: int
    """The ID of the group that contains the same entries."""
    origin_broker: int
    begins_origin: float = inf
    """The place of that group in the order of reporting, if this milestone happened before the group's cause."""

    @property
    def broker(self) -> int:
        """Return the ID of the broker whose outage this milestone belongs to."""
        return self.origin_broker


_CACHE: Final[WeakKeyDictionary[EventGroup, tuple[Milestone, ...]]] = WeakKeyDictionary()


@lru_cache(maxsize=1)
def with_milestones(timeline: TimelineSnapshot) -> Sequence[EventGroup]:
    """Return the timeline's groups, oldest first, with each milestone inserted where it was reported."""
    found: list[Milestone] = []
    for group in timeline.groups:
        if (broker := group.broker) is not None and len(group.parts) > 1:
            if group not in _CACHE:
                _CACHE[group] = tuple(_milestones(group, broker))
            found += _CACHE[group]
    return (
        tuple(merge(timeline.groups, sorted(found, key=_sequence), key=_sequence))
        if found
        else timeline.groups
    )


def _sequence(group: EventGroup) -> tuple[float, float]:
    """Return a group's place in the order of reporting, which a step of the wall clock cannot change.

    A controller election can begin the very outage that it is filed under. Their times then decide.
    """
    first = min((part.seq for part in group.parts[:2] if part.seq is not None), default=inf)
    return min(first, group.begins_origin if isinstance(group, Milestone) else inf), group.started_at


def _milestones(group: EventGroup, broker: int) -> Iterator[Milestone]:
    """Yield a milestone for the broker's return, each controller election and each preferred leader election."""
    back = group.back
    returned: list[EntryBatch] = [] if back is None else [back]
    steps: list[tuple[TimelineEntry | None, list[EntryBatch]]] = [(back, returned)]
    election: list[EntryBatch] = []
    for part in group.parts:
        if isinstance(part, TimelineEntry):
            if part.kind is EventKind.CONTROLLER_MOVED:
                steps.append((part, [part]))
        elif _is_election_of(part, broker):
            if not election or part.at - election[-1].at > ELECTION_GAP_S:
                election = []
                steps.append((None, election))
            election.append(part)
        elif back is not None and EventKind.ISR_EXPANDED in part.counts and part.at >= back.at:
            returned.append(part)
    for number, (head, parts) in enumerate(steps[:_MAX_PER_GROUP]):
        if parts:
            counts: Counter[EventKind] = Counter()
            for part in parts:
                counts.update(part.counts)
            is_earlier = head not in (None, back) and parts[0].at < group.started_at
            yield Milestone(
                id=-(group.id * _MAX_PER_GROUP + number),
                head=head,
                parts=tuple(parts),
                counts=dict(counts),
                started_at=parts[0].at,
                last_at=parts[-1].at,
                origin_id=group.id,
                origin_broker=broker,
                begins_origin=_sequence(group)[0] if is_earlier else inf,
            )


def _is_election_of(part: EntryBatch, broker: int) -> bool:
    """Return whether a batch of changes moves leadership from another live broker to `broker`."""
    if EventKind.LEADER_MOVED not in part.counts:
        return False
    entries = map(part.entry, range(min(part.size, _MAX_SCANNED_ENTRIES)))
    move = next((entry for entry in entries if entry.kind is EventKind.LEADER_MOVED), None)
    return move is not None and move.after == broker and move.before is not None
