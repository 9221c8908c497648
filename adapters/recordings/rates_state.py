"""The mutable rates of a replay. The recorded samples rebuild the same tiers and snapshots as in the live session."""

from array import array
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from math import nan

from ktui.adapters.rates.activity import ActivityChange
from ktui.adapters.rates.byte_rates.snapshot import BYTE_TIERS, ByteSeries
from ktui.adapters.rates.exact import BrokerRates
from ktui.adapters.rates.frames import (
    TIERS,
    FrameHistory,
    HistoryEdit,
    RateFrame,
    SlotBackfill,
    SlotCorrection,
    tier_limits,
)
from ktui.adapters.rates.keys import ClusterKey, UnmeasuredPartitions
from ktui.adapters.rates.meter import OwnTraffic
from ktui.adapters.rates.partition_history import MAX_FRAMES
from ktui.adapters.rates.series import SeriesSnapshot
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.adapters.rates.store import BYTES_MEMORY_SHARE, MEMORY_BYTES


@dataclass
class ReplayedHistory[K]:
    """The replayed rate history of a set of topics or brokers, each of which has a slot in the sample arrays."""

    slots: Mapping[K, int] = field(default_factory=dict)
    frames: FrameHistory = field(default_factory=FrameHistory)
    now: array[float] = field(default_factory=lambda: array("f"))
    shown: array[float] = field(default_factory=lambda: array("f"))

    @classmethod
    def from_snapshot(cls, snapshot: SeriesSnapshot[K]) -> ReplayedHistory[K]:
        """Create a history that continues from a snapshot and takes ownership of its samples."""
        newest = snapshot.tiers[0][-1].values[:] if snapshot.tiers[0] else array("f")
        return cls(snapshot.slots, FrameHistory.from_frames(snapshot.tiers), newest, snapshot.shown)

    def set_slots(self, slots: Mapping[K, int]) -> None:
        """Replace the mapping from keys to slots."""
        self.slots = slots

    def correct(self, notes: Iterable[HistoryEdit]) -> None:
        """Apply recorded edits to earlier samples, by filling in or clearing slots."""
        for note in notes:
            if isinstance(note, SlotBackfill):
                self.frames.fill(*note)
            elif isinstance(note, SlotCorrection):
                self.frames.correct(*note)
            else:
                self.frames.wipe(note.slot)
        newest = self.frames.snapshot()[0][-1:]
        self.now = newest[0].values[:] if newest else array("f")

    def push(
        self, at: float, clock: float, size: int, changed: Iterable[tuple[int, float, float]], room: int
    ) -> None:
        """Append a sample of `size` slots, keeping the history within `room` bytes.

        Each item of `changed` is a slot, its value and its displayed value. The other slots keep their previous
        values.
        """
        for values in (self.now, self.shown):
            values.extend([nan] * (size - len(values)))
        self.shown = self.shown[:]
        for slot, value, displayed in changed:
            self.now[slot] = value
            self.shown[slot] = displayed
        limits = tier_limits(TIERS, size, room)
        for _ in self.frames.push(RateFrame(at, clock, self.now[:]), limits):
            pass

    def snapshot(self) -> SeriesSnapshot[K]:
        """Return a snapshot of the history."""
        return SeriesSnapshot(self.slots, self.frames.snapshot(), self.shown)


class ReplayedByteHistory[K]:
    """The replayed byte rates of topics or brokers. Their frames arrive in batches, and are never edited."""

    def __init__(self, series: SeriesSnapshot[K]) -> None:
        self.series = series
        self._frames = FrameHistory.from_frames(series.tiers, BYTE_TIERS)

    def advance(self, slots: Mapping[K, int], frames: Iterable[RateFrame], shown: array[float]) -> None:
        """Erase the history of the keys that are gone, and append the new frames."""
        for key, slot in self.series.slots.items() if slots is not self.series.slots else ():
            if slots.get(key) != slot:
                self._frames.wipe(slot)
        for frame in frames:
            limits = tier_limits(BYTE_TIERS, len(frame.values), int(BYTES_MEMORY_SHARE * MEMORY_BYTES))
            for _ in self._frames.push(frame, limits):
                pass
        self.series = SeriesSnapshot(slots, self._frames.snapshot(), shown)


@dataclass
class RatesState:
    """The mutable state from which a replay builds its rates snapshots."""

    revision: int = 0
    at: float = 0.0
    clock: float = 0.0
    own: OwnTraffic | None = None
    active_period_s: float = 1.0
    history_note: str | None = None
    began: tuple[ActivityChange, ...] = ()
    stopped: tuple[ActivityChange, ...] = ()
    topics: ReplayedHistory[str] = field(default_factory=ReplayedHistory)
    totals: ReplayedHistory[int | ClusterKey] = field(default_factory=ReplayedHistory)
    partitions: Mapping[str, tuple[RateFrame, ...]] = field(default_factory=dict)
    quiet: Mapping[str, float] = field(default_factory=dict)
    record_sizes: Mapping[str, float] = field(default_factory=dict)
    total_record_sizes: Mapping[int | ClusterKey, float] = field(default_factory=dict)
    exact: Mapping[int, BrokerRates] = field(default_factory=dict)
    unmeasured: UnmeasuredPartitions | None = None
    application_totals: ReplayedHistory[int | ClusterKey] = field(
        default_factory=ReplayedHistory, kw_only=True
    )
    byte_histories: tuple[ReplayedByteHistory[str], ReplayedByteHistory[int | ClusterKey]] | None = None
    byte_series: ByteSeries | None = None

    @property
    def history_budget_bytes(self) -> int:
        """Return the memory in bytes that is left for topic histories after the partition histories."""
        partitions = sum(
            len(frames) * len(frames[-1].values) * 4 for frames in self.partitions.values() if frames
        )
        return MEMORY_BYTES - partitions

    def add_partitions(self, at: float, clock: float, values: Mapping[str, array[float]]) -> None:
        """Append a sample to the partition history of each topic in `values`, and drop the histories of all
        other topics.
        """
        self.partitions = {
            name: (*self.partitions.get(name, ())[-MAX_FRAMES + 1 :], RateFrame(at, clock, partition_values))
            for name, partition_values in values.items()
        }

    def view(self) -> RatesSnapshot:
        """Return a snapshot of the rates with a new revision. The snapshot is safe to use from any thread."""
        self.revision += 1
        return RatesSnapshot(
            revision=self.revision,
            at=self.at,
            clock=self.clock,
            own=self.own,
            active_period_s=self.active_period_s,
            history_note=self.history_note,
            began=self.began,
            stopped=self.stopped,
            topics=self.topics.snapshot(),
            totals=self.totals.snapshot(),
            partitions=dict(self.partitions),
            quiet=self.quiet,
            record_sizes=self.record_sizes,
            total_record_sizes=self.total_record_sizes,
            exact=self.exact,
            unmeasured=self.unmeasured,
            application_totals=self.application_totals.snapshot(),
            byte_series=self.byte_series,
        )
