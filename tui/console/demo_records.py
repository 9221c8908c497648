"""The source of records in `ktui demo`."""

import asyncio
from collections.abc import Awaitable, Callable
from concurrent.futures import Future

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.recordings.samples.brokers import SampleBrokers
from ktui.tui.console.feed import PlayerPort
lazy from ktui.adapters.groups.model import GroupDetail
lazy from ktui.adapters.groups.why.facts import GroupFacts
lazy from ktui.adapters.recordings.samples.lag_facts import recorded_facts
lazy from ktui.adapters.records.reading.start import TailedCluster


class DemoRecords:
    """A `RecordSource` for the sample records. They are few, so they are read on the UI's own event loop."""

    def __init__(self, snapshot: Callable[[], ClusterSnapshot], player: PlayerPort) -> None:
        self._brokers = SampleBrokers(snapshot, lambda: player.playing)

    def submit[T](self, work: Callable[[TailedCluster], Awaitable[T]]) -> Future[T]:
        async def run() -> T:
            return await work(self._brokers)

        return asyncio.run_coroutine_threadsafe(run(), asyncio.get_running_loop())

    def lag_facts(self, group: GroupDetail, snapshot: ClusterSnapshot, now: float) -> GroupFacts:
        """Return the facts about a recorded group, with the keys of the sample records that it has not read."""
        return recorded_facts(group, snapshot, now, self._brokers.key_at)
