"""Define a timeline entry: one change with its kind, time, subject, old and new values, and cause."""

from collections.abc import Mapping
from typing import Protocol

from ktui.adapters.cluster.events import SourceName, Stamp
from ktui.adapters.events.kinds import EventKind
from ktui.frozen import frozen

type EntryValue = int | str | tuple[int, ...] | None
"""A broker ID, a list of broker IDs, a count or text. None means no broker, or unknown."""


@frozen
class EntryCause:
    """A reference to the timeline entry that caused another entry."""

    seq: int
    kind: EventKind
    broker: int | None


@frozen
class TimelineEntry:
    """One change in a cluster. Times are in seconds since the epoch."""

    kind: EventKind
    stamp: Stamp
    broker: int | None = None
    topic: str | None = None
    partition: int | None = None
    before: EntryValue = None
    after: EntryValue = None
    detail: str | None = None
    seq: int | None = None
    """The consecutive number of the entry in reporting order, or None while it is held back."""
    cause: EntryCause | None = None
    connector: str | None = None
    tasks: tuple[int, ...] = ()
    """The affected connector tasks. Empty means the connector itself, or all of its failures."""
    lacks_before: bool = False
    """Whether the state before the change is unknown, so that `before` does not mean "no leader"."""
    is_last_only: bool = False
    """Whether the source keeps only the last change of this kind, so that earlier ones are unknown."""

    @property
    def at(self) -> float:
        """Return when the change happened, or when it was seen if that is unknown."""
        return event_time(self.stamp)

    @property
    def is_observed(self) -> bool:
        """Return whether the change was inferred from two polls, so that intermediate changes are unknown."""
        return is_observed(self.stamp)

    # The `EntryBatch` protocol

    @property
    def size(self) -> int:
        """Return the number of entries, which is always 1."""
        return 1

    @property
    def counts(self) -> Mapping[EventKind, int]:
        """Return the number of entries by kind, which is 1 for this entry's kind."""
        return {self.kind: 1}

    @property
    def byte_count(self) -> int:
        """Return the approximate memory use, in bytes."""
        return 400 + len(self.detail or "")

    def entry(self, index: int) -> TimelineEntry:
        """Return this entry for index 0. Raises IndexError for any other index."""
        if index:
            raise IndexError(index)
        return self

    @property
    def topics(self) -> tuple[str, ...]:
        """Return the entry's topic as a tuple, which is empty if it has none."""
        return () if self.topic is None else (self.topic,)

    def has_topic(self, name: str) -> bool:
        """Return whether the entry concerns this topic."""
        return self.topic == name


class EntryBatch(Protocol):
    """One or more timeline entries that were seen together. `TimelineEntry` and `ChangeBlock` implement it."""

    @property
    def stamp(self) -> Stamp:
        """Return the source and time of the entries."""

    @property
    def seq(self) -> int | None:
        """Return the sequence number of the first entry, or None if it has not been reported yet."""

    @property
    def cause(self) -> EntryCause | None:
        """Return the cause of the entries, or None if it is unknown."""

    @property
    def at(self) -> float:
        """Return when the changes happened, or when they were seen if that is unknown."""

    @property
    def size(self) -> int:
        """Return the number of entries."""

    @property
    def counts(self) -> Mapping[EventKind, int]:
        """Return the number of entries of each kind."""

    @property
    def byte_count(self) -> int:
        """Return the approximate memory use, in bytes."""

    @property
    def topics(self) -> tuple[str, ...]:
        """Return the names of the topics that the entries concern."""

    def entry(self, index: int) -> TimelineEntry:
        """Return the entry at an index."""

    def has_topic(self, name: str) -> bool:
        """Return whether any entry concerns this topic."""


def event_time(stamp: Stamp) -> float:
    """Return when an event happened, or when it was seen if that is unknown."""
    return stamp.seen_at if stamp.happened_at is None else stamp.happened_at


def is_observed(stamp: Stamp) -> bool:
    """Return whether a change was inferred by polling, instead of being reported as it happened."""
    return stamp.source is SourceName.POLL
