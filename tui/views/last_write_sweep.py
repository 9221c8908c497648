"""Reads the last write time of every idle topic in a list, a few at a time, so that the list can be sorted by it."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from math import inf
from typing import Final

from textual.widget import Widget

from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.common.errors import NotSupportedError
from ktui.tui.console.state import ConsoleState
from ktui.tui.views.periodic_reader import PeriodicReader
lazy from ktui.adapters.live.connect import LiveCluster
lazy from ktui.adapters.polling.last_writes import MAX_BATCH_PARTITIONS, fetch_last_writes
lazy from ktui.adapters.rates.sampling.idle_topics import sample_cost_bytes

BUDGET_SHARE: Final = 0.15
"""The fraction of the profile's traffic budget to use. The sampling of idle topics gives up the same amount."""
PERIOD_S: Final = 1.0
REPEAT_S: Final = 600.0
"""The time after which a topic is read again."""
RETRY_S: Final = 60.0
"""The time after which a topic is read again if its last write is still unknown."""
RESPONSE_TIMEOUT_S: Final = 5.0
_DURATION_FACTOR: Final = 4.0

type LastWriteTimes = Mapping[str, int | None]


class LastWriteSweep:
    """A reader that works through a list of topics within the traffic budget. It skips topics with traffic,
    because their last write is now.
    """

    def __init__(
        self, state: ConsoleState, owner: Widget, received: Callable[[LastWriteTimes], None]
    ) -> None:
        self._state = state
        self._received = received
        self._topics = TopicMap()
        self._known: LastWriteTimes = {}
        self._read_at: dict[str, float] = {}
        self._next_at = -inf
        self._reader: PeriodicReader[LastWriteTimes] = PeriodicReader(
            state,
            owner,
            self._handle_result,
            self._fetch_next,
            period_s=PERIOD_S,
            rests=_DURATION_FACTOR,
            is_preview=True,
        )

    def advance(self, topics: TopicMap, known: LastWriteTimes) -> None:
        """Read the next few of these topics if the budget allows it. `known` holds the times that are cached."""
        self._topics = topics
        self._known = known
        if self._state.monotonic() >= self._next_at:
            self._reader.refresh_if_due()

    def _due_topics(self, now: float) -> Iterator[Topic]:
        """Yield the idle topics that have not been read recently."""
        rates = self._state.rates.with_lower_bounds
        known = self._known
        for topic in self._topics:
            wait_s = REPEAT_S if topic.name in known else RETRY_S
            if now - self._read_at.get(topic.name, -inf) >= wait_s and not rates.per_s(topic.name):
                yield topic

    async def _fetch_next(self, cluster: LiveCluster) -> LastWriteTimes:
        """Fetch the last writes of as many due topics as one period's budget allows. Runs on the feed's thread."""
        now = self._state.monotonic()
        bytes_per_s = cluster.target.rates_bytes_per_s * BUDGET_SHARE
        batch, cost_bytes = _take_within(self._due_topics(now), bytes_per_s * PERIOD_S)
        if len(self._read_at) > 2 * len(self._state.newest.topics):
            self._read_at = {name: at for name, at in self._read_at.items() if now - at < REPEAT_S}
        self._read_at.update((topic.name, now) for topic in batch)
        # The cost can exceed one period's budget, because a topic is never split.
        self._next_at = now + cost_bytes / bytes_per_s
        if not batch:
            return {}
        cluster.poll.rates.borrowed_bytes += cost_bytes
        return await fetch_last_writes(cluster.pool, batch, timeout_s=RESPONSE_TIMEOUT_S)

    def _handle_result(self) -> None:
        if isinstance(self._reader.error, NotSupportedError):
            self._next_at = self._state.monotonic() + REPEAT_S
        elif self._reader.error is None and self._reader.value:
            self._received(self._reader.value)


def _take_within(topics: Iterable[Topic], budget_bytes: float) -> tuple[list[Topic], int]:
    """Return the first topics whose last writes one batch can read within a traffic budget, and the bytes it takes.

    At least one topic is returned if there is any, even if it exceeds the budget.
    """
    taken = list[Topic]()
    total_bytes = 0
    partitions = 0
    for topic in topics:
        if topic.partition_count > MAX_BATCH_PARTITIONS:
            continue
        cost_bytes = sample_cost_bytes(topic)
        partitions += topic.partition_count
        if taken and (total_bytes + cost_bytes > budget_bytes or partitions > MAX_BATCH_PARTITIONS):
            break
        taken.append(topic)
        total_bytes += cost_bytes
    return taken, total_bytes
