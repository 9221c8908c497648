"""Poll the end offsets of visible and active topics every second, and publish the resulting rates."""

import asyncio
import time
from collections.abc import Callable, Iterable, Mapping, Sequence, Set
from itertools import chain
from typing import Final

from ktui.adapters.client.protocol.error_code_list import AUTHORIZATION_ERRORS
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, broker_location
from ktui.adapters.cluster.topic_names import is_internal_name
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.formats import and_more
from ktui.adapters.common.steps import Steps, run_steps
from ktui.adapters.polling.poller import Poller, PollState
from ktui.adapters.polling.rest import REST_PERIOD_S
from ktui.adapters.rates.last_offsets import LastEndOffsets
from ktui.adapters.rates.meter import TrafficMeter
from ktui.adapters.rates.sampling.busy_topics import BusyTopics
from ktui.adapters.rates.sampling.leader_batch import STALE_LEADER, LeaderBatch, build_leader_batches
from ktui.adapters.rates.sampling.offsets_channel import OffsetsChannels
from ktui.adapters.rates.sampling.resting import is_idle, resting_topics
from ktui.adapters.rates.sleep import SleepDetector
from ktui.adapters.rates.snapshot import EMPTY_RATES, RatesSnapshot
from ktui.adapters.rates.store import RateStore, Tick
from ktui.adapters.rates.tracker import LeaderPartitions, TopicRateTracker

TICK_S: Final = 1.0
RESPONSE_WAIT_S: Final = 0.7
"""The time that a tick waits for responses. Later responses count towards the next tick."""
HOT_BUDGET_SHARE: Final = 0.8
"""The fraction of the traffic budget that visible and active topics may use."""
SETTLED_TICKS: Final = 8
"""The number of ticks without traffic after which the last frame is repeated, once all rates are zero."""
CLEANUP_INTERVAL_S: Final = 10.0
EARLY_SIZE_TICKS: Final = (3, 13)
"""The ticks at which log sizes are refreshed, so that byte rates are known soon after startup."""
EARLY_SIZE_MAX_PARTITIONS: Final = 20_000
_MIN_TOPICS_WITH_HISTORY: Final = 20
_MIN_RESTING_BYTES: Final = 5_000
"""The size of a sample from which resting topics are worth a request of their own."""
WHAT: Final = "throughput"


class RatesPoller(Poller):
    """A poller that samples the hot topics once per second, and publishes a new rates snapshot in `view`."""

    what = WHAT

    def __init__(
        self,
        state: PollState,
        snapshot: Callable[[], ClusterSnapshot],
        *,
        on_view: Callable[[RatesSnapshot], None] = lambda view: None,
        on_stale_leaders: Callable[[], None] = lambda: None,
        refresh_sizes: Callable[[], None] = lambda: None,
        are_sizes_due: Callable[[], bool] = lambda: False,
    ) -> None:
        super().__init__(state)
        self.snapshot = snapshot
        self.store = RateStore()
        self.lines = OffsetsChannels(state.pool)
        self.hot = BusyTopics(state.target.rates_bytes_per_s * HOT_BUDGET_SHARE)
        self.view: RatesSnapshot = EMPTY_RATES
        self.rested: set[str] = set()
        """The topics that are no longer sampled every tick. The idle topics poller drains this set."""
        self.borrowed_bytes = 0.0
        """The traffic of other reads that counts against the budget. The idle topics poller makes up for it."""
        self._pinned: Sequence[str] = ()
        self._with_history: list[str] = []
        self._on_view = on_view
        self._on_stale_leaders = on_stale_leaders
        self._refresh_sizes = refresh_sizes
        self._are_sizes_due = are_sizes_due
        self._meter = TrafficMeter()
        self._sleep = SleepDetector()
        self.turns: list[list[LeaderBatch]] = [[]]
        """The batches for every tick, followed by the batches of each turn. The list is replaced when the hot
        topics change.
        """
        self._batched: list[dict[TopicRateTracker, tuple[LeaderPartitions, ...]]] = []
        """The partitions and leaders that the batches were built for."""
        self._resting: frozenset[str] = frozenset()
        """The topics that are sampled only once in `REST_PERIOD_S` ticks."""
        self._resting_batches: list[LeaderBatch] = []
        self._rested_ticks = 0
        """The number of ticks since the resting topics were sampled, which is 0 in the tick that samples them."""
        self._resting_sampled_at = self._cleaned_at = time.monotonic()
        self._running: dict[int, asyncio.Task[None]] = {}
        self._number = 0
        self._finished_at: float | None = None
        self._idle_ticks = 0
        """The number of consecutive ticks without traffic."""
        self._repeated_ticks = 0
        """The number of those ticks in which the trackers were not updated."""
        self._responding: Mapping[int, bool | None] = {}
        self._indexed_topics: TopicMap | None = None
        self.names: Set[str] = frozenset()
        """The names of all topics, refreshed every ten seconds if they have changed."""
        self.knows_what_moves = False
        """Whether every topic that is not hot has been sampled twice."""

    def pin(self, topics: Sequence[str]) -> None:
        """Retain per-partition history for these topics even when they are not visible. List the most important
        first.
        """
        self._pinned = tuple(topics)

    def last_end_offsets(self, topic: str) -> LastEndOffsets | None:
        """Return the last end offsets that were sampled for a topic, or None if it is not sampled every tick."""
        track = self.hot.tracks.get(topic)
        return None if track is None else track.last_end_offsets()

    def is_topic_idle(self, topic: str) -> bool:
        """Return whether a topic is sampled and has had no traffic for a while."""
        track = self.hot.tracks.get(topic)
        return track is not None and is_idle(track, time.monotonic())

    def period_s(self) -> float:
        """Return the tick interval: one second, or longer at a slower pace."""
        return TICK_S / min(self.state.pace, 1.0)

    async def poll(self) -> None:
        """Run one tick: update the schedule, sample the end offsets and publish the rates."""
        snapshot = self.snapshot()
        if not (snapshot.is_loaded and snapshot.brokers_loaded):  # Leader addresses come with the brokers.
            return
        rested = self._resting
        await self._update_schedule(snapshot)
        self._number += 1
        # The byte rates compare each size with the end offset at the same time.
        self._rested_ticks = 0 if self._are_sizes_due() else (self._rested_ticks + 1) % REST_PERIOD_S
        assumed = self._last_rates(rested - self._resting if self._rested_ticks else rested)
        try:
            await self._sample()
        except asyncio.CancelledError:
            for task in self._running.values():
                task.cancel()
            raise
        await self._finish_tick(snapshot, assumed)
        if self._number in EARLY_SIZE_TICKS and snapshot.topics.partition_count <= EARLY_SIZE_MAX_PARTITIONS:
            self._refresh_sizes()

    async def _update_schedule(self, snapshot: ClusterSnapshot) -> None:
        """Update the hot topics from the metadata snapshot, and rebuild the requests if they changed."""
        gone: set[str] = set()
        watched = [*sorted(self.state.watched), *self._pinned]
        await run_steps(self.hot.update_metadata(snapshot.topics, watched, gone))
        now = time.monotonic()
        if now - self._cleaned_at > CLEANUP_INTERVAL_S:
            self._cleaned_at = now
            idle = self.hot.drop_idle(now)
            self.rested.update(track.name for track in idle)
            for track in idle:
                self.store.mark_idle(track)
            gone |= await self._find_deleted_topics(snapshot.topics)
        self.store.forget(gone)
        with_history = self._topics_with_history()
        if any(channel.has_failed for channel in self.lines.known.values()):
            self.state.end_rest()
        resting = self._select_resting(with_history)
        if self.hot.is_changed or resting != self._resting:
            self._catch_up_trackers(self._finished_at or now)
            await self._build_batches(resting)
        self.store.partitions.select_topics(
            self._partition_counts(self._pinned), self._partition_counts(with_history)
        )

    def _last_rates(self, names: Iterable[str]) -> dict[TopicRateTracker, Sequence[float]]:
        """Return a copy of the partitions' rates, which the totals assume until a topic's next sample."""
        return {track: track.rates[:] for name in names if (track := self.hot.tracks.get(name)) is not None}

    def _select_resting(self, displayed: Sequence[str]) -> frozenset[str]:
        """Return the topics that rest in the next tick. A topic can join them only just after their sample.

        None rest while a response is late, because their leader could miss its turn.
        """
        if not self.state.is_resting or self._running or self.hot.turns > 1:
            return frozenset()
        if self._rested_ticks:
            return self._resting.intersection(self.hot.tracks).difference(displayed)
        resting = resting_topics(self.hot.tracks.values(), set(displayed))
        saved_bytes = sum(self.hot.tracks[name].cost_bytes for name in resting)
        return resting if saved_bytes >= _MIN_RESTING_BYTES else frozenset()

    async def _build_batches(self, resting: frozenset[str]) -> None:
        """Build the requests of each turn, and those of the resting topics."""
        tracks = [self.hot.tracks[name] for name in sorted(resting)]
        turns = [[track for track in turn if track.name not in resting] for turn in self.hot.build_schedule()]
        batched = [{track: track.groups for track in turn} for turn in (*turns, tracks)]
        if batched == self._batched:
            return  # Topics of similar rates keep replacing each other on the screen, but all are sampled anyway.
        self.turns = [await run_steps(build_leader_batches(turn)) for turn in turns]
        self._resting_batches = await run_steps(build_leader_batches(tracks))
        self._resting = resting
        self._batched = batched

    def _due_batches(self) -> list[LeaderBatch]:
        """Return the batches that the current tick samples."""
        every_tick, *turns = self.turns
        resting = [] if self._rested_ticks else self._resting_batches
        return [*every_tick, *(turns[self._number % len(turns)] if turns else []), *resting]

    def _topics_with_history(self) -> list[str]:
        """Return the visible topics and a few others, recently visible first, whose partitions may be opened next."""
        others = (name for name in chain(self._with_history, self.hot.tracks) if name in self.hot.tracks)
        names = dict.fromkeys(self.hot.visible)
        for name in others:
            if len(names) >= _MIN_TOPICS_WITH_HISTORY:
                break
            if not is_internal_name(name):
                names[name] = None
        self._with_history = list(names)
        return self._with_history

    def _partition_counts(self, names: Iterable[str]) -> list[tuple[str, int]]:
        """Return (name, partition count) for each of these topics that is being sampled."""
        tracks = ((name, self.hot.tracks.get(name)) for name in names)
        return [(name, len(track.rates)) for name, track in tracks if track is not None]

    async def _find_deleted_topics(self, topics: TopicMap) -> set[str]:
        """Refresh `names`, and return the topics that are in the store but no longer in the cluster."""
        if topics is self._indexed_topics:
            return set()
        self.names = await run_steps(_topic_names(topics))
        self._indexed_topics = topics
        return self.store.names() - self.names

    async def _sample(self) -> None:
        """Query the leaders that are due in this tick, and wait briefly for their responses.

        A leader with a request still in flight is neither queried again nor waited for.
        """
        by_leader: dict[int, list[LeaderBatch]] = {}
        for share in self._due_batches():
            by_leader.setdefault(share.leader, []).append(share)
        waiting = []
        for leader, shares in by_leader.items():
            if leader not in self._running and not self.lines.for_broker(leader).is_backing_off:
                task = asyncio.create_task(self._sample_leader(leader, shares))
                self._running[leader] = task
                waiting.append(task)
        if waiting:
            await asyncio.wait(waiting, timeout=RESPONSE_WAIT_S)
        for leader, task in list(self._running.items()):
            if task.done():
                del self._running[leader]
                task.result()

    async def _sample_leader(self, leader: int, shares: list[LeaderBatch]) -> None:
        """Sample one leader's batches in order, and report any errors. A failure also fails the remaining batches."""
        channel = self.lines.for_broker(leader)
        where = broker_location(leader)
        error_codes: dict[str, int] = {}
        for number, share in enumerate(shares):
            try:
                await share.sample(channel)
            except AdapterError as error:
                for unsent in shares[number + 1 :]:
                    unsent.fail()
                self.state.set_fault(self.what, where, str(error), kind=error.kind)
                return
            error_codes |= share.refusals
        self.state.clear_fault(self.what, where)
        self._handle_topic_errors(leader, error_codes)

    def _handle_topic_errors(self, leader: int, error_codes: Mapping[str, int]) -> None:
        """Signal stale leader metadata and report authorization failures, based on a leader's error codes."""
        is_denied = any(code in STALE_LEADER for code in error_codes.values())
        self.state.record_leadership(leader, is_denied=is_denied)
        if is_denied:
            self._on_stale_leaders()
        forbidden = sorted(name for name, code in error_codes.items() if code in AUTHORIZATION_ERRORS)
        where = f"topics on broker {leader}"
        if forbidden:
            more = and_more(len(forbidden) - 1)
            self.state.set_fault(self.what, where, f"{forbidden[0]}{more}: needs Describe on the topic")
        else:
            self.state.clear_fault(self.what, where)

    async def _finish_tick(
        self, snapshot: ClusterSnapshot, assumed: Mapping[TopicRateTracker, Sequence[float]]
    ) -> None:
        """Record the tick's samples in the store, and publish a new rates snapshot.

        `assumed` has the previous rates of the topics that were sampled after a rest.
        """
        if self._sleep.has_slept():
            for track in self.hot.tracks.values():
                track.fail(range(len(track.rates)))
        at = time.time()
        clock = time.monotonic()
        tick_s = self.period_s() * self.state.pace
        period_s = self.hot.turns * tick_s
        began = self._finished_at if self._finished_at is not None else clock - tick_s
        self._finished_at = clock

        def patience_s(track: TopicRateTracker) -> float:
            """Return how old a topic's samples may be while it waits for its turn."""
            if track.name in self._resting:
                return (REST_PERIOD_S + 1) * tick_s
            return 0.0 if self.hot.is_sampled_every_tick(track) else period_s + tick_s

        is_blind = snapshot.sees_no_topic or snapshot.authentication_fault is not None
        is_complete = not is_blind and (self.knows_what_moves or self.hot.is_small)
        brokers = {
            broker.id: is_complete and self._is_responding(broker.id, broker.state)
            for broker in snapshot.brokers
        }
        self.store.exact.forget(
            broker.id for broker in snapshot.brokers if broker.state is BrokerState.MISSING
        )
        if self._can_repeat_frame(began, brokers):
            self._repeated_ticks += 1
            await run_steps(self.store.repeat(at, clock))
        else:
            self._catch_up_trackers(began)
            self.store.amend_totals(assumed)
            tick = Tick(at, clock, began, clock - began, patience_s, brokers, self._resting)
            await run_steps(self.store.record_tick(tick, self.hot.tracks))
        await run_steps(self.store.update_bytes(at, clock, self.hot.tracks, brokers))
        if not self._rested_ticks:
            self._resting_sampled_at = clock
        self._clear_obsolete_faults(snapshot)
        self._publish(at, clock, period_s)

    def _publish(self, at: float, clock: float, period_s: float) -> None:
        """Publish a new rates snapshot, which includes ktui's own traffic."""
        traffic = [counters for _, counters in self.state.traffic()]
        own = self._meter.update(
            sum(counters.requests for counters in traffic),
            sum(counters.bytes_sent + counters.bytes_received for counters in traffic),
            clock,
        )
        self.view = self.store.snapshot(at, clock, own=own, active_period_s=period_s)
        self._on_view(self.view)

    def _can_repeat_frame(self, began: float, brokers: Mapping[int, bool | None]) -> bool:
        """Update the count of idle ticks, and return whether this tick can repeat the previous frame.

        That requires a sustained absence of traffic, and no rate that has yet to fall to zero.
        """
        due = self._due_batches()
        is_still = self.hot.turns == 1 and all(share.is_unchanged_since(began) for share in due)
        is_still = is_still and brokers == self._responding
        self._responding = brokers
        self._idle_ticks = self._idle_ticks + 1 if is_still else 0
        if self._idle_ticks <= SETTLED_TICKS:
            return False
        return self._repeated_ticks > 0 or not self.store.shows_traffic

    def _catch_up_trackers(self, clock: float) -> None:
        """Bring the trackers up to date with the ticks that were skipped while there was no traffic."""
        for share in chain(*self.turns, self._resting_batches):
            share.flush_unchanged()
        if self._repeated_ticks:
            for track in self.hot.tracks.values():
                sampled_at = self._resting_sampled_at if track.name in self._resting else clock
                track.skip_idle_samples(sampled_at, self._repeated_ticks)
            self._repeated_ticks = 0

    def _clear_obsolete_faults(self, snapshot: ClusterSnapshot) -> None:
        """Clear the failures of brokers that are gone or lead no partitions, because they are no longer queried."""
        faults = self.state.fault_locations(self.what)
        if not faults:
            return
        leaders = [broker.id for broker in snapshot.brokers if _is_leader(broker.id, snapshot)]
        for broker, channel in self.lines.known.items():
            if broker not in leaders and broker not in self._running:
                channel.reset_failures()
        locations = (broker_location(broker) for broker in leaders)
        self.state.clear_faults_except(
            self.what,
            [p for location in locations for p in (location, f"topics on {location}")] + [self.where],
        )

    def _is_responding(self, broker: int, state: BrokerState) -> bool | None:
        """Return whether a broker responds to offset requests on time.

        For a missing broker, clears its failures and returns None.
        """
        channel = self.lines.known.get(broker)
        if state is BrokerState.MISSING:
            if channel is not None:
                channel.reset_failures()
            return None
        return channel is None or not (channel.has_failed or broker in self._running)

    async def record_log_sizes(self, broker: int, sizes: Mapping[str, Mapping[int, int]], at: float) -> None:
        """Update the byte rates from a broker's replica sizes, read at monotonic time `at`."""
        tracks = list(self.hot.tracks.values())
        await run_steps(self.store.byte_rates.observe(broker, sizes, at, tracks))


def _is_leader(broker: int, snapshot: ClusterSnapshot) -> bool:
    """Return whether a broker leads at least one partition."""
    share = snapshot.shares.get(broker)
    return share is not None and share.leaders > 0


def _topic_names(topics: TopicMap) -> Steps[set[str]]:
    """Return the names of all topics, yielding to the event loop."""
    names: set[str] = set()
    for chunk in topics.chunks:
        names.update(chunk.names)
        yield
    return names
