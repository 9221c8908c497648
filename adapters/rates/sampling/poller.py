"""Throughput: end offsets of the topics on screen and of those that move, every second, each leader asked once."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Iterable, Mapping, Sequence, Set
from itertools import chain
from typing import Final

from ktui import old_names_of
from ktui.adapters.client.protocol.error_code_list import PERMISSION
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.steps import Steps, in_steps
from ktui.adapters.polling.poller import Poller, PollState
from ktui.adapters.rates.meter import Meter
from ktui.adapters.rates.sampling.busy_topics import BusyTopics
from ktui.adapters.rates.sampling.offsets_line import OffsetsLines
from ktui.adapters.rates.sampling.offsets_share import STALE_LEADER, Share, shares_of
from ktui.adapters.rates.sleep import SleepWatch
from ktui.adapters.rates.store import RateStore, Tick
from ktui.adapters.rates.track import Track
from ktui.adapters.rates.view import EMPTY_VIEW, RatesView

TICK_S: Final = 1.0
ANSWERS_S: Final = 0.7
"""How long a tick waits for answers; later ones count for the next tick."""
HOT_PART: Final = 0.8
"""The part of the budget that topics on screen and topics that move may take."""
SETTLED: Final = 8
"""Ticks without movement after which all numbers are zero: the next ones are the same moment once more."""
IDLE_ROUND_S: Final = 10.0
SIZES_SOON: Final = (3, 13)
"""Ticks after which sizes on disk are looked at again, to know the mean record size soon."""
SIZES_SOON_PARTITIONS: Final = 20_000
WHAT: Final = "throughput"


class RatesPoller(Poller):
    """One tick a second, after each of which there is another `view`."""

    what = WHAT

    def __init__(
        self,
        state: PollState,
        snapshot: Callable[[], ClusterSnapshot],
        *,
        on_view: Callable[[RatesView], None] = lambda view: None,
        on_stale_leaders: Callable[[], None] = lambda: None,
        look_at_sizes: Callable[[], None] = lambda: None,
    ) -> None:
        super().__init__(state)
        self.snapshot = snapshot
        self.store = RateStore()
        self.lines = OffsetsLines(state.pool)
        self.hot = BusyTopics(state.target.rates_bytes_per_s * HOT_PART)
        self.view: RatesView = EMPTY_VIEW
        self.rested: set[str] = set()
        """Topics that are not sampled in every tick any more; whoever samples them from now on takes them out."""
        self._pinned: Sequence[str] = ()
        self._on_view = on_view
        self._on_stale_leaders = on_stale_leaders
        self._look_at_sizes = look_at_sizes
        self._meter = Meter()
        self._sleep = SleepWatch()
        self.turns: list[list[Share]] = [[]]
        """The requests of every tick, followed by those of each turn; another list when the hot topics are others."""
        self._running: dict[int, asyncio.Task[None]] = {}
        self._number = 0
        self._tidied_at = time.monotonic()
        self._finished_at: float | None = None
        self._still = 0
        """Ticks in a row in which nothing has moved…"""
        self._repeated = 0
        """…and of them those that no topic was told of."""
        self._answering: Mapping[int, bool | None] = {}
        self._named: TopicMap | None = None
        self.names: Set[str] = frozenset()
        """All topics, looked up anew every ten seconds when they have changed."""
        self.knows_what_moves = False
        """Whether all topics that are not sampled in every tick have been looked at twice."""

    def pin(self, topics: Sequence[str]) -> None:
        """Partitions of these topics keep a history of their own, on screen or not; the most important first."""
        self._pinned = tuple(topics)

    def period_s(self) -> float:
        """A tick is never shorter than a second; a slower pace stretches it."""
        return TICK_S / min(self.state.pace, 1.0)

    async def ask(self) -> None:
        snapshot = self.snapshot()
        if not (snapshot.is_loaded and snapshot.brokers_loaded):  # Leader addresses come with the brokers.
            return
        await self._plan(snapshot)
        self._number += 1
        try:
            await self._sample()
        except asyncio.CancelledError:
            for task in self._running.values():
                task.cancel()
            raise
        await self._finish(snapshot)
        if self._number in SIZES_SOON and snapshot.topics.partition_count <= SIZES_SOON_PARTITIONS:
            self._look_at_sizes()

    async def _plan(self, snapshot: ClusterSnapshot) -> None:
        gone: set[str] = set()
        watched = [*sorted(self.state.watched), *self._pinned]
        await in_steps(self.hot.follow(snapshot.topics, watched, gone))
        now = time.monotonic()
        if now - self._tidied_at > IDLE_ROUND_S:
            self._tidied_at = now
            idle = self.hot.drop_idle(now)
            self.rested.update(track.name for track in idle)
            for track in idle:
                self.store.rest(track)
            gone |= await self._vanished(snapshot.topics)
        self.store.forget(gone)
        if self.hot.is_changed:
            self._wake(self._finished_at or now)
            self.turns = [await in_steps(shares_of(tracks)) for tracks in self.hot.turns_of()]
        self.store.partitions.keep(self._counted(self._pinned), self._counted(self.hot.visible))

    def _counted(self, names: Iterable[str]) -> list[tuple[str, int]]:
        """The topics among these that are sampled, with their partitions."""
        tracks = ((name, self.hot.tracks.get(name)) for name in names)
        return [(name, len(track.rates)) for name, track in tracks if track is not None]

    async def _vanished(self, topics: TopicMap) -> set[str]:
        """Topics of which something is kept and that are no more."""
        if topics is self._named:
            return set()
        self._named, self.names = topics, await in_steps(_names(topics))
        return self.store.names() - self.names

    async def _sample(self) -> None:
        """Ask every leader; one that still owes an answer is neither asked again nor waited for."""
        every, *turns = self.turns
        due = [*every, *(turns[self._number % len(turns)] if turns else [])]
        by_leader: dict[int, list[Share]] = {}
        for share in due:
            by_leader.setdefault(share.leader, []).append(share)
        waiting = []
        for leader, shares in by_leader.items():
            if leader not in self._running and not self.lines.to(leader).is_left_alone:
                task = asyncio.create_task(self._sample_leader(leader, shares))
                self._running[leader] = task
                waiting.append(task)
        if waiting:
            await asyncio.wait(waiting, timeout=ANSWERS_S)
        for leader, task in list(self._running.items()):
            if task.done():
                del self._running[leader]
                task.result()

    async def _sample_leader(self, leader: int, shares: list[Share]) -> None:
        line, where = self.lines.to(leader), f"broker {leader}"
        refusals: dict[str, int] = {}
        for number, share in enumerate(shares):
            try:
                await share.sample(line)
            except AdapterError as error:
                for unasked in shares[number + 1 :]:
                    unasked.fail()
                self.state.failed(self.what, where, str(error))
                return
            refusals |= share.refusals
        self.state.works(self.what, where)
        self._tell_refusals(leader, refusals)

    def _tell_refusals(self, leader: int, refusals: Mapping[str, int]) -> None:
        if any(code in STALE_LEADER for code in refusals.values()):
            self._on_stale_leaders()
        forbidden = sorted(name for name, code in refusals.items() if code in PERMISSION)
        where = f"topics on broker {leader}"
        if forbidden:
            more = f" and {len(forbidden) - 1} more" if len(forbidden) > 1 else ""
            self.state.failed(self.what, where, f"{forbidden[0]}{more}: needs Describe on the topic")
        else:
            self.state.works(self.what, where)

    async def _finish(self, snapshot: ClusterSnapshot) -> None:
        if self._sleep.is_over():
            for track in self.hot.tracks.values():
                track.fail(range(len(track.rates)))
        at, clock = time.time(), time.monotonic()
        tick_s = self.period_s() * self.state.pace
        period_s = self.hot.turns * tick_s
        began = self._finished_at if self._finished_at is not None else clock - tick_s
        self._finished_at = clock

        def patience_s(track: Track) -> float:
            return 0.0 if self.hot.is_due_always(track) else period_s + tick_s

        is_whole = not snapshot.sees_no_topic and (self.knows_what_moves or self.hot.is_small)
        brokers = {
            broker.id: is_whole and self._answers(broker.id, broker.state) for broker in snapshot.brokers
        }
        if self._is_as_before(began, brokers):
            self._repeated += 1
            await in_steps(self.store.repeat(at, clock))
        else:
            self._wake(began)
            tick = Tick(at, clock, began, clock - began, patience_s, brokers)
            await in_steps(self.store.finish(tick, self.hot.tracks))
        self._forget_faults(snapshot)
        traffic = [each for _, each in self.state.traffic()]
        own = self._meter.take(
            sum(each.requests for each in traffic),
            sum(each.bytes_sent + each.bytes_received for each in traffic),
            clock,
        )
        self.view = self.store.view(at, clock, own=own, active_period_s=period_s)
        self._on_view(self.view)

    def _is_as_before(self, began: float, brokers: Mapping[int, bool | None]) -> bool:
        """Whether this tick says what the one before did, of topics of which nothing more is awaited."""
        is_still = self.hot.turns == 1 and all(share.is_still(began) for share in self.turns[0])
        is_still = is_still and brokers == self._answering
        self._answering, self._still = brokers, self._still + 1 if is_still else 0
        if self._still <= SETTLED:
            return False
        return self._repeated > 0 or not any(track.activity.moving for track in self.hot.tracks.values())

    def _wake(self, clock: float) -> None:
        """Tell the topics what nobody told them while nothing moved, until this tick."""
        for share in chain.from_iterable(self.turns):
            share.confirm()
        if self._repeated:
            for track in self.hot.tracks.values():
                track.wake(clock, self._repeated)
            self._repeated = 0

    def _forget_faults(self, snapshot: ClusterSnapshot) -> None:
        """Of brokers that are gone, and of those that lead nothing any more: nobody asks them whether they answer."""
        told = self.state.troubled(self.what)
        if not told:
            return
        asked = [broker.id for broker in snapshot.brokers if _leads(broker.id, snapshot)]
        for broker, line in self.lines.known.items():
            if broker not in asked and broker not in self._running:
                line.forgive()
        places = (f"broker {broker}" for broker in asked)
        self.state.forget(
            self.what, [p for place in places for p in (place, f"topics on {place}")] + [self.where]
        )

    def _answers(self, broker: int, state: BrokerState) -> bool | None:
        line = self.lines.known.get(broker)
        if state is BrokerState.MISSING:
            if line is not None:
                line.forgive()
            return None
        return line is None or not (line.has_failed or broker in self._running)

    async def take_sizes(self, broker: int, sizes: Mapping[str, Mapping[int, int]], at: float) -> None:
        """The bytes of a broker's replicas, as they were at this time (`time.monotonic()`)."""
        tracks = list(self.hot.tracks.values())
        await in_steps(self.store.sizes.observe(broker, sizes, at, tracks))


def _leads(broker: int, snapshot: ClusterSnapshot) -> bool:
    share = snapshot.shares.get(broker)
    return share is not None and share.leaders > 0


def _names(topics: TopicMap) -> Steps[set[str]]:
    names: set[str] = set()
    for chunk in topics.chunks:
        names.update(chunk.names)
        yield
    return names


__getattr__ = old_names_of(__name__)
