"""What a search knows as a whole: the sums of its topics, and the records that were handed on."""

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
    """It has no partitions of its own."""

    def __init__(self, spec: TailSpec, receiver: Receiver) -> None:
        super().__init__(spec, receiver)
        self.topics: dict[str, TailContext] = {}
        self._views: dict[str, TailSnapshot] = {}

    def add(self, names: Sequence[str]) -> None:
        for name in names:
            topic = TailContext(replace(self.spec, topic=name, max_records=None), Keeper(0, None))
            topic.found, topic.budget = self.found, self.budget
            topic.confirms_absence = True
            topic.order = TimeOrder(min(MOST_HELD, _HELD_BY_ALL // len(names)))
            self.topics[name] = topic

    async def give(self, records: Sequence[Record]) -> None:
        assert isinstance(records, MixedRecords)
        most = self.spec.max_records
        given = records if most is None else records[: max(0, most - self.matched)]
        for name, count in Counter(given.topics()).items():
            self.topics[name].matched += count
            self.topics[name].is_dirty = True
        await super().give(given)

    @property
    def broken(self) -> list[TailContext]:
        """The topics that could not be read to their ends."""
        return [topic for topic in self.topics.values() if topic.stopped in _BROKEN]

    def mark(self) -> bool:
        for topic in self.topics.values():
            topic.is_dirty = topic.mark() or topic.is_dirty
        return any(topic.is_dirty for topic in self.topics.values())

    def view(self) -> TailSnapshot:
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
    states = {view.state for view in views if view.stopped is None}
    rest = TailState.READING if views else TailState.STARTING
    return next((state for state in _SLOWEST_FIRST if state in states), rest)


def _notes_of(views: Sequence[TailSnapshot]) -> list[str]:
    """What many topics say is said once; why one could not be read comes last, where it is seen."""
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
