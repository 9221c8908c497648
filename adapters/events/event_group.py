"""Define the immutable timeline that screens read, and its event groups: each is one cause with its effects."""

from bisect import bisect_right
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, fields
from functools import cached_property
from itertools import accumulate

from ktui.adapters.events.entries import EntryBatch, TimelineEntry, is_observed
from ktui.adapters.events.kinds import EventKind


@dataclass(frozen=True, eq=False)
class EventGroup:
    """An immutable group of timeline entries: one cause and the changes that followed from it.

    The same object is reused until the group changes. Times are in seconds since the epoch.
    """

    id: int
    head: TimelineEntry | None
    """The cause, or None if it is unknown."""
    parts: tuple[EntryBatch, ...]
    """The batches of entries: the cause first, then its effects in the order in which they were seen."""
    counts: Mapping[EventKind, int]
    """The number of entries of each kind, including dropped entries."""
    started_at: float
    last_at: float
    """The time of the latest change."""
    is_open: bool = False
    """Whether more entries are expected, because the broker is not back in sync or the reassignment is in progress."""
    healed_at: float | None = None
    back: TimelineEntry | None = None
    """The latest return of the group's broker."""
    dropped: int = 0
    """The number of entries that were dropped to save memory, and appear only in `counts`."""
    is_missing: bool = field(default=False, kw_only=True)
    """Whether the broker was down, although the cause may only say that it was fenced."""

    @property
    def size(self) -> int:
        """Return the number of retained entries."""
        return self._cumulative_sizes[-1] if self.parts else 0

    @cached_property
    def _cumulative_sizes(self) -> tuple[int, ...]:
        """Return the running total of entries after each batch."""
        return tuple(accumulate(part.size for part in self.parts))

    def entry(self, index: int) -> TimelineEntry:
        """Return the entry at an index across all batches. Raises IndexError if the index is out of range."""
        position = bisect_right(self._cumulative_sizes, index)
        return self.parts[position].entry(index - (self._cumulative_sizes[position - 1] if position else 0))

    @property
    def is_observed(self) -> bool:
        """Return whether the group's first change was inferred by polling."""
        return any(is_observed(part.stamp) for part in self.parts[:1])

    @property
    def broker(self) -> int | None:
        """Return the ID of the broker that caused the group, or None."""
        return self.head.broker if self.head is not None else None

    def has_topic(self, name: str) -> bool:
        """Return whether any entry concerns this topic."""
        return any(part.has_topic(name) for part in self.parts)


@dataclass(frozen=True, eq=False)
class Unfinished(EventGroup):
    """An earlier group that was still open when its source ended. Any later steps are in another group."""


def unfinished(group: EventGroup) -> EventGroup:
    """Return the group as it appears once its source has ended. A closed group is returned as it is."""
    if not group.is_open:
        return group
    values = {each.name: getattr(group, each.name) for each in fields(group)}
    values["is_open"] = False
    return Unfinished(**values)


@dataclass(frozen=True, eq=False)
class TimelineSnapshot:
    """An immutable snapshot of the retained event groups, which is replaced whenever a group changes."""

    groups: tuple[EventGroup, ...] = ()
    """The event groups, oldest first."""
    kept: int = 0
    """The number of retained entries."""
    dropped: int = 0
    """The number of entries that were dropped to save memory."""
    since: float | None = None
    """The time from which the timeline is complete, or None before the first load."""

    def __iter__(self) -> Iterator[EventGroup]:
        return iter(self.groups)


EMPTY_TIMELINE = TimelineSnapshot()
