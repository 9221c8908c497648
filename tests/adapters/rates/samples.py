"""Feeds a rates store with scripted samples, at one tick per second."""

from collections.abc import Mapping, Sequence
from typing import Final

from ktui.adapters.cluster.topics import Topic
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.adapters.rates.store import RateStore, Tick
from ktui.adapters.rates.tracker import TopicRateTracker
from tests.adapters.cluster.clusters import partition
from tests.support.clusters.tables import build_table

EPOCH: Final = 1_700_000_000.0
CLOCK: Final = 1000.0
FIRST_ID: Final = b"1" * 16


def topic(name: str = "t", leaders: Sequence[int] = (1,), *, id_: bytes | None = FIRST_ID) -> Topic:
    rows = [partition(i, leader, replicas=(1, 2, 3), isr=(1, 2, 3)) for i, leader in enumerate(leaders)]
    return Topic(name, id_, False, build_table(rows))


class Cluster:
    """A scripted cluster. Ticks start at 1, and the clock reads `CLOCK` plus the tick number."""

    def __init__(
        self, *topics: Topic, memory_bytes: int = 32_000_000, patience_s: float = 0.0, epoch: float = EPOCH
    ) -> None:
        self.epoch = epoch
        self.store = RateStore(memory_bytes=memory_bytes)
        self.tracks = {topic.name: TopicRateTracker(topic) for topic in topics}
        self.number = 0
        self.brokers: dict[int, bool | None] = {1: True, 2: True, 3: True}
        self.patience_s = patience_s
        self.view: RatesSnapshot = self._view()

    @property
    def clock(self) -> float:
        return CLOCK + self.number

    def tick(
        self,
        offsets: Mapping[str, Sequence[int | None]],
        *,
        failed: Mapping[str, Sequence[int]] | None = None,
        late_s: float = 0.1,
    ) -> RatesSnapshot:
        """Advance one second. The end offsets arrive `late_s` before the tick ends, and None means no sample."""
        self.number += 1
        for name, values in offsets.items():
            known = [(index, value) for index, value in enumerate(values) if value is not None]
            if known:
                self.tracks[name].record_offsets(*zip(*known, strict=True), self.clock - late_s)
        for name, indexes in (failed or {}).items():
            self.tracks[name].fail(indexes)
        tick = Tick(
            self.epoch + self.number,
            self.clock,
            self.clock - 1.0,
            1.0,
            lambda _: self.patience_s,
            self.brokers,
        )
        for _ in self.store.record_tick(tick, self.tracks):
            pass
        for _ in self.store.update_bytes(tick.at, tick.clock, self.tracks, self.brokers):
            pass
        self.view = self._view()
        return self.view

    def read_sizes(self, broker: int, sizes: Mapping[str, Mapping[int, int]]) -> None:
        """Report a broker's replica sizes, by topic and partition, as of the last end offsets."""
        for _ in self.store.byte_rates.observe(broker, sizes, self.clock - 0.1, list(self.tracks.values())):
            pass

    def ticks(self, name: str, *offsets: int | None) -> RatesSnapshot:
        """Feed one partition with one sample per second."""
        for offset in offsets:
            self.tick({name: [offset]})
        return self.view

    def _view(self) -> RatesSnapshot:
        return self.store.snapshot(self.epoch + self.number, self.clock, own=None, active_period_s=1.0)
