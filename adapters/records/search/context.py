"""The combined state of a search: totals across its topics and the records delivered so far."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.records.lazy_records import MixedRecords
from ktui.adapters.records.reading.record_buffer import Keeper, Receiver
from ktui.adapters.records.reading.run import TailContext
from ktui.adapters.records.reading.time_order import MOST_HELD, TimeOrder
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_view import Counts, StopReason, TailProgress, TailSnapshot, TailState

_HELD_BY_ALL: Final = 4 * MOST_HELD
_MOST_NOTES: Final = 20
_SLOWEST_FIRST: Final = (TailState.STARTING, TailState.SAMPLING, TailState.READING, TailState.WAITING)
_BROKEN: Final = (StopReason.FAILED, StopReason.DELETED)


class SearchContext(TailContext):
    """The state of a multi-topic search, which aggregates one `TailContext` per topic and has no partitions itself."""

    def __init__(self, spec: TailSpec, receiver: Receiver) -> None:
        super().__init__(spec, receiver)
        self.topics: dict[str, TailContext] = {}
        self._views: dict[str, TailSnapshot] = {}

    def add(self, names: Sequence[str]) -> None:
        """Create a tail context for each named topic, sharing the search's rate limit."""
        for name in names:
            topic = TailContext(replace(self.spec, topic=name, max_records=None), Keeper(0, None))
            topic.found, topic.budget = self.found, self.budget
            topic.confirms_absence = True
            topic.order = TimeOrder(min(MOST_HELD, _HELD_BY_ALL // len(names)))
            self.topics[name] = topic

    async def give(self, records: Sequence[Record]) -> None:
        """Deliver matched records up to the search's maximum, and count them per topic."""
        assert isinstance(records, MixedRecords)
        most = self.spec.max_records
        given = records if most is None else records[: max(0, most - self.matched)]
        for name, count in Counter(given.topics()).items():
            self.topics[name].matched += count
            self.topics[name].is_dirty = True
        await super().give(given)

    @property
    def broken(self) -> list[TailContext]:
        """Return the contexts of the topics that could not be read to the end."""
        return [topic for topic in self.topics.values() if topic.stopped in _BROKEN]

    def mark(self) -> bool:
        """Update each topic's rate measurements, and return whether any topic needs a new snapshot."""
        for topic in self.topics.values():
            topic.is_dirty = topic.mark() or topic.is_dirty
        return any(topic.is_dirty for topic in self.topics.values())

    def view(self) -> TailSnapshot:
        """Build a snapshot of the whole search from the snapshots of its topics."""
        for name, topic in self.topics.items():
            if topic.is_dirty:
                topic.is_dirty, self._views[name] = False, topic.view()
        views = tuple(self._views[name] for name in self.topics)
        own, counts = super().view(), self._sums([view.counts for view in views])
        return replace(
            own,
            state=self.state if self.state is TailState.ENDED else _slowest(views),
            counts=counts,
            progress=self._progress_of(views, counts.records_per_s),
            notes=(*_notes_of(views)[-_MOST_NOTES:], *own.notes),
            topics=views,
        )

    def _sums(self, counts: Sequence[Counts]) -> Counts:
        """Return the search's counters, with the read statistics summed over all topics."""
        return replace(
            self.counts(),
            seen=sum(one.seen for one in counts),
            behind=sum(one.behind for one in counts),
            held_back=sum(one.held_back for one in counts),
            lost=sum(one.lost for one in counts),
            damaged=sum(one.damaged for one in counts),
            bytes=sum(one.bytes for one in counts),
            bytes_per_s=sum(one.bytes_per_s for one in counts),
            records_per_s=sum(one.records_per_s for one in counts),
        )

    def _progress_of(self, views: Sequence[TailSnapshot], records_per_s: float) -> TailProgress:
        """Return the combined progress of the topics that have not failed."""
        parts = [view.progress for view in views if view.stopped not in _BROKEN]
        sizes = [part.bytes for part in parts if part.bytes is not None]
        return TailProgress.at_pace(
            sum(part.done for part in parts),
            sum(part.total for part in parts),
            sum(sizes) if len(sizes) == len(parts) else None,
            records_per_s,
            self.budget.bytes_per_s,
        )


def _slowest(views: Sequence[TailSnapshot]) -> TailState:
    """Return the state of the running topic that is least far along."""
    states = {view.state for view in views if view.stopped is None}
    rest = TailState.READING if views else TailState.STARTING
    return next((state for state in _SLOWEST_FIRST if state in states), rest)


def _notes_of(views: Sequence[TailSnapshot]) -> list[str]:
    """Merge the topics' notes, listing a shared note only once. Failures come last, where they are visible."""
    said: dict[str, list[str]] = {}
    for view in views:
        for note in view.notes:
            said.setdefault(note, []).append(view.spec.topic)
    for view in views:
        if view.stopped in _BROKEN:
            said.setdefault(str(view.sentence), []).append(view.spec.topic)
    return [
        f"{names[0]}{f' and {len(names) - 1} more' if names[1:] else ''}: {note}"
        for note, names in said.items()
    ]
