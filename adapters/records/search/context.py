"""The combined state of a search: totals across its topics and the records delivered so far."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.common.formats import and_more
from ktui.adapters.records.decoding.format_sample import FormatSampler
from ktui.adapters.records.lazy_records import MixedRecords
from ktui.adapters.records.matching.example_key import EXAMPLE
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.record_buffer import RecordBuffer, RecordReceiver
from ktui.adapters.records.reading.time_order import MAX_HELD_BYTES, TimestampMerger
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_snapshot import StopReason, TailCounts, TailProgress, TailSnapshot, TailState
from ktui.adapters.records.tail_spec import Delivery, TailSpec

_MAX_HELD_TOTAL: Final = 4 * MAX_HELD_BYTES
_MAX_NOTES: Final = 20
_STATE_ORDER: Final = (TailState.STARTING, TailState.SAMPLING, TailState.READING, TailState.WAITING)
_FAILURE_REASONS: Final = (StopReason.FAILED, StopReason.DELETED)


class SearchContext(TailContext):
    """The state of a multi-topic search, which aggregates one `TailContext` per topic and has no partitions itself."""

    def __init__(self, spec: TailSpec, receiver: RecordReceiver) -> None:
        super().__init__(spec, receiver)
        self.topics: dict[str, TailContext] = {}
        self._snapshots: dict[str, TailSnapshot] = {}

    def add(self, names: Sequence[str]) -> None:
        """Create a tail context for each named topic, sharing the search's rate limit."""
        for name in names:
            topic = TailContext(
                replace(self.spec, topic=name, max_records=None),
                RecordBuffer(0, None),
                sampler=FormatSampler(name, self.sampler.samples),
            )
            if self.spec.delivery is not Delivery.BY_TIME:
                topic.receiver = self.receiver
            topic.found = self.found
            topic.budget = self.budget
            topic.order = TimestampMerger(min(MAX_HELD_BYTES, _MAX_HELD_TOTAL // len(names)))
            self.topics[name] = topic

    async def deliver(self, records: Sequence[Record]) -> None:
        """Deliver matched records up to the search's maximum, and count them per topic."""
        assert isinstance(records, MixedRecords)
        limit = self.spec.max_records
        accepted = records if limit is None else records[: max(0, limit - self.matched)]
        for name, count in Counter(accepted.topics()).items():
            self.topics[name].matched += count
            self.topics[name].is_dirty = True
        await super().deliver(accepted)

    @property
    def failed_topics(self) -> list[TailContext]:
        """Return the contexts of the topics that could not be read to the end."""
        return [topic for topic in self.topics.values() if topic.stopped in _FAILURE_REASONS]

    def sample_rates(self) -> bool:
        """Update each topic's rate measurements, and return whether any topic needs a new snapshot."""
        for topic in self.topics.values():
            topic.is_dirty = topic.sample_rates() or topic.is_dirty
        return any(topic.is_dirty for topic in self.topics.values())

    def view(self) -> TailSnapshot:
        """Build a snapshot of the whole search from the snapshots of its topics."""
        for name, topic in self.topics.items():
            if topic.is_dirty:
                self._snapshots[name] = topic.view()
                topic.is_dirty = False
        snapshots = tuple(self._snapshots[name] for name in self.topics)
        own = super().view()
        counts = self._total_counts([snapshot.counts for snapshot in snapshots])
        view = replace(
            own,
            state=self.state if self.state is TailState.ENDED else _least_advanced_state(snapshots),
            counts=counts,
            progress=self._total_progress(snapshots, counts.records_per_s),
            notes=(*_merge_notes(snapshots)[-_MAX_NOTES:], *own.notes),
            topics=snapshots,
            hints=_merge_hints(snapshots, has_matches=bool(counts.matched)),
        )
        return view.with_conclusions()

    def _total_counts(self, counts: Sequence[TailCounts]) -> TailCounts:
        """Return the search's counters, with the read statistics summed over all topics."""
        bytes_per_s = sum(topic.bytes_per_s for topic in counts)
        return replace(
            self.counts(),
            seen=sum(topic.seen for topic in counts),
            matched=sum(topic.matched for topic in counts),
            behind=sum(topic.behind for topic in counts),
            held_back=sum(topic.held_back for topic in counts),
            older=self.older + sum(topic.older for topic in counts),  # Counted by whichever delivers.
            lost=sum(topic.lost for topic in counts),
            damaged=sum(topic.damaged for topic in counts),
            bytes=sum(topic.bytes for topic in counts),
            bytes_per_s=bytes_per_s,
            bottleneck=self.budget.bottleneck(bytes_per_s, is_delivering=self._is_delivering),
            records_per_s=sum(topic.records_per_s for topic in counts),
        )

    def _total_progress(self, snapshots: Sequence[TailSnapshot], records_per_s: float) -> TailProgress:
        """Return the combined progress of the topics that have not failed."""
        parts = [snapshot.progress for snapshot in snapshots if snapshot.stopped not in _FAILURE_REASONS]
        sizes = [part.bytes for part in parts if part.bytes is not None]
        return TailProgress.at_pace(
            sum(part.done for part in parts),
            sum(part.total for part in parts),
            sum(sizes) if len(sizes) == len(parts) else None,
            records_per_s,
            self.budget.bytes_per_s,
        )


def _least_advanced_state(snapshots: Sequence[TailSnapshot]) -> TailState:
    """Return the state of the running topic that is least far along."""
    states = {snapshot.state for snapshot in snapshots if snapshot.stopped is None}
    default = TailState.READING if snapshots else TailState.STARTING
    return next((state for state in _STATE_ORDER if state in states), default)


def _merge_hints(snapshots: Sequence[TailSnapshot], *, has_matches: bool) -> tuple[str, ...]:
    """Merge the topics' hints. A key that is simply absent gets one example, unless another topic has it."""
    first = (
        None
        if has_matches
        else next((h for each in snapshots for h in each.hints if h.startswith(EXAMPLE)), None)
    )
    hinted = [
        replace(
            each, notes=tuple(h for h in each.hints if h == first or not h.startswith(EXAMPLE)), stopped=None
        )
        for each in snapshots
    ]
    return tuple(_merge_notes(hinted)[:_MAX_NOTES])


def _merge_notes(snapshots: Sequence[TailSnapshot]) -> list[str]:
    """Merge the topics' notes, listing a shared note only once. Failures come last, where they are visible."""
    topics_by_note: dict[str, list[str]] = {}
    for snapshot in snapshots:
        for note in snapshot.notes:
            topics_by_note.setdefault(note, []).append(snapshot.spec.topic)
    for snapshot in snapshots:
        if snapshot.stopped in _FAILURE_REASONS:
            topics_by_note.setdefault(str(snapshot.message), []).append(snapshot.spec.topic)
    return [f"{names[0]}{and_more(len(names) - 1)}: {note}" for note, names in topics_by_note.items()]
