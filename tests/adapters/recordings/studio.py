"""Feeds a recorder with scripted data, and keeps the live states for comparison."""

from pathlib import Path
from typing import Any

from ktui.adapters.cluster.events import ClusterEvent
from ktui.adapters.live.reducer import TimelineReducer
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.adapters.recordings.documents import SourceHealth
from ktui.adapters.recordings.recorder import Recorder
from ktui.adapters.recordings.writer import RecordingFile, RecordingStore
from tests.adapters.cluster.histories import BEGAN, history, snapshot_content
from tests.adapters.rates.samples import Cluster, topic

PLENTY = 1 << 30


class Studio:
    """A simulated cluster that produces events and rates one second at a time."""

    def __init__(
        self,
        path: Path,
        *,
        seed: int = 1,
        limit_bytes: int = PLENTY,
        name: str = "made-up",
        store: RecordingStore | None = None,
        now: float = BEGAN,
    ) -> None:
        self.now = now
        self.set_back_s = 0.0
        """How far the machine's clock has been set back."""
        self.reducer = TimelineReducer()
        self.rates = Cluster(topic("topic-1", (1, 2)), topic("topic-2", (3,)))
        self.file: Any = store or RecordingFile(path, limit_bytes=limit_bytes)
        self.recorder = Recorder(
            self.file, name, self.reducer, self.rates.store,
            clock=lambda: self.now - self.set_back_s, steady=lambda: self.now,
        )  # fmt: skip
        self.first_batch = next(history(seed))
        self.batches = history(seed, batches=2_000)
        self.lived: list[tuple[float, dict[str, Any]]] = []
        """The live state after each second."""
        self.views: list[RatesSnapshot] = []

    def second(self) -> None:
        """Record one second: two event batches, new rates and a heartbeat."""
        for _ in range(2):
            batch: list[ClusterEvent] = next(self.batches)
            self.now += 0.25
            self.reducer.apply(batch)
            self.recorder.events(batch)
        number = self.rates.number
        self.views.append(self.rates.tick({"topic-1": [7 * number, number], "topic-2": [number // 9]}))
        self.recorder.rates(self.views[-1])
        self.now += 0.5
        self.recorder.tick(SourceHealth(0.2))
        self.lived.append((self.now, snapshot_content(self.reducer.snapshot)))

    def seconds(self, count: int) -> None:
        for _ in range(count):
            self.second()
