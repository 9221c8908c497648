"""Define the mutable state of an incident: its reported and held-back entries, and how it ended."""

from collections import Counter
from dataclasses import dataclass, field, replace

from ktui.adapters.events.entries import EntryBatch, EntryCause, TimelineEntry
from ktui.adapters.events.event_group import EventGroup
from ktui.adapters.events.kinds import BROKER_DOWN_KINDS, EventKind
from ktui.adapters.events.partition_changes import NO_CAUSES, PossibleCauses

_INCIDENT_BYTES = 700


@dataclass(slots=True, eq=False)
class IncidentItem:
    """A batch of entries in an incident, with its possible causes and reporting deadline."""

    part: EntryBatch
    ties: PossibleCauses = NO_CAUSES
    due: float | None = None
    """The time on the timeline's clock until which it is held back, or None once it has been reported."""
    is_return: bool = False
    """Whether the broker's return caused it, instead of the broker's absence."""
    is_own: bool = False
    """Whether it is independent of the earlier entries in the incident."""


@dataclass(slots=True, eq=False)
class Incident:
    """A cause and the changes that followed from it, while they are being collected.

    `group` is the category of the incident, `head` is its cause, and `back` is the broker's latest return.
    """

    id: int
    group: str
    head: IncidentItem | None = None
    items: list[IncidentItem] = field(default_factory=list)
    counts: Counter[EventKind] = field(default_factory=Counter)
    first_seen_at: float = 0.0
    last_seen_at: float = 0.0
    last_at: float = 0.0
    """The time of the latest change."""
    size: int = 0
    """The number of retained entries."""
    byte_count: int = _INCIDENT_BYTES
    is_open: bool = False
    is_away: bool = False
    """Whether the incident's broker is still down."""
    back: IncidentItem | None = None
    healed_at: float | None = None
    moving: set[tuple[str, int]] = field(default_factory=set)
    """The partitions whose reassignment is still in progress."""
    dropped: int = 0
    frozen: EventGroup | None = None
    """The cached immutable form of the incident, or None after a change."""
    failed_at: float | None = None
    """When the broker stopped responding, if that was before the cluster reported it."""
    is_missing: bool = False
    """Whether the broker was last seen down, although the cluster may only have reported it as fenced."""

    def add(self, item: IncidentItem) -> None:
        """Add a batch of entries, and update the counts and times."""
        part = item.part
        if not self.items:
            self.first_seen_at = part.stamp.seen_at
        self.items.append(item)
        self.counts.update(part.counts)
        self.byte_count += part.byte_count
        self.size += part.size
        self.last_at = max(self.last_at, part.at)
        self.last_seen_at = max(self.last_seen_at, part.stamp.seen_at)
        self.frozen = None

    def remove(self, item: IncidentItem) -> None:
        """Remove a batch of entries that turned out to belong to another incident."""
        self.items.remove(item)
        self.counts.subtract(item.part.counts)
        self.counts += Counter()
        self.byte_count -= item.part.byte_count
        self.size -= item.part.size
        self.frozen = None

    def drop_details(self) -> int:
        """Drop all entries except the cause, the broker's return and unreported entries. Return the number dropped."""
        retained = [
            item for item in self.items if item.due is not None or item is self.head or item is self.back
        ]
        count = self.size - sum(item.part.size for item in retained)
        if count:
            self.size = self.size - count
            self.items = retained
            self.byte_count = _INCIDENT_BYTES + sum(item.part.byte_count for item in retained)
            self.dropped += count
            self.frozen = None
        return count

    def cause_for(self, item: IncidentItem) -> EntryCause | None:
        """Return the cause of a batch of entries, or None if it has none or the cause has not been reported yet."""
        if item is self.head or item is self.back or item.is_own:
            return None
        head = self.head
        if item.is_return and self.back is not None:
            head = self.back
        return _as_cause(head.part) if head is not None else None

    def to_event_group(self) -> EventGroup:
        """Return the incident as an immutable event group, which is cached until the incident changes."""
        if self.frozen is None:
            head = self.head.part.entry(0) if self.head is not None else None
            back = self.back.part.entry(0) if self.back is not None else None
            parts = tuple(item.part for item in self.items)
            # Leaders drop a dead broker before its session expires, but its outage has one time on every screen.
            is_outage = head is not None and head.kind in BROKER_DOWN_KINDS
            first = head.at if head is not None and is_outage else min(part.at for part in parts)
            self.frozen = EventGroup(
                id=self.id,
                head=head,
                parts=parts,
                counts=dict(self.counts),
                started_at=self.failed_at or first,
                last_at=self.last_at,
                is_open=self.is_open,
                healed_at=self.healed_at,
                back=back,
                dropped=self.dropped,
                is_missing=self.is_missing,
            )
        return self.frozen


def _as_cause(part: EntryBatch) -> EntryCause | None:
    """Return a cause that refers to a batch's first entry, or None if the batch has not been reported yet."""
    if part.seq is None:
        return None
    entry: TimelineEntry = part.entry(0)
    return EntryCause(part.seq, entry.kind, entry.broker)


def with_sequence(part: EntryBatch, seq: int, cause: EntryCause | None) -> EntryBatch:
    """Return a copy of a batch of entries with its sequence number and cause set."""
    return replace(part, seq=seq, cause=cause)  # type: ignore[type-var]
