"""Sample the end offsets of idle topics in rotation to detect new traffic, using the remaining traffic budget."""

import asyncio
import time
from collections.abc import Mapping
from typing import Final, NamedTuple

from ktui.adapters.client.requests.offsets.table import EndOffsets, decode
from ktui.adapters.cluster.model import ClusterSnapshot, broker_location
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.steps import Steps, StepTimer, run_steps
from ktui.adapters.polling.poller import Poller
from ktui.adapters.rates.sampling.idle_topics import IdleCheckResult, IdleTopics, OffsetSample, TopicCursor
from ktui.adapters.rates.sampling.offsets_channel import (
    LeaderOffsetsRequest,
    OffsetsChannel,
    RawOffsetsResponse,
)
from ktui.adapters.rates.sampling.offsets_requests import build_offset_requests
from ktui.adapters.rates.sampling.poller import RatesPoller
from ktui.adapters.rates.sleep import SleepDetector
from ktui.adapters.rates.tracker import ENTRY_BYTES

FIRST_PERIOD_S: Final = 1.0
PERIOD_S: Final = 2.0
MIN_CYCLE_S: Final = 10.0
"""The minimum interval between samples of an idle topic."""
MIN_BUDGET_SHARE: Final = 0.2
"""The fraction of the traffic budget that is always available for idle topics."""
INITIAL_CYCLES: Final = 2
INITIAL_BUDGET_FACTOR: Final = 4
"""The budget multiplier for the first two cycles, which discover the active topics."""
TOPIC_ENTRIES_BYTES: Final = 150
"""The network overhead of a topic, excluding partitions, with a typical name and up to three leaders."""
MAX_CACHED_PARTITIONS: Final = 50_000
"""The partition count up to which requests are cached, which takes one or two megabytes."""
MAX_DIGESTS: Final = 1_000
"""The maximum number of response digests, which exceeds one cycle of the largest cluster."""


class _Exchange(NamedTuple):
    """A ListOffsets request, its undecoded response, and the channel that carried them."""

    channel: OffsetsChannel
    request: LeaderOffsetsRequest
    response: RawOffsetsResponse


class _TopicBatch(NamedTuple):
    """The topics that are sampled in one poll, with their requests."""

    topics: list[Topic]
    requests: Mapping[int, list[LeaderOffsetsRequest]]
    """The requests by leader."""
    next_row: int
    """The index of the topic at which the next batch starts."""


class IdleTopicsPoller(Poller):
    """A poller that samples one batch of idle topics at a time, and promotes those with traffic to hot topics."""

    what = "throughput of idle topics"

    def __init__(self, rates: RatesPoller) -> None:
        super().__init__(rates.state)
        self._rates = rates
        self._cursor = TopicCursor()
        self._batches: dict[int, _TopicBatch] = {}
        """The cached batches by starting index. They are valid for the topics and schedule in `_batches_key`."""
        self._batches_key: tuple[object, object] = (None, None)
        self._known = IdleTopics()
        self._sleep = SleepDetector()
        self._idle_digests: dict[int, int] = {}
        """For each request digest, the digest of the responses that showed no traffic."""
        self._names = rates.names

    def period_s(self) -> float:
        period_s = PERIOD_S if self._is_steady else FIRST_PERIOD_S
        return period_s / min(self.state.pace, 1.0)

    @property
    def _is_steady(self) -> bool:
        """Return whether the initial discovery cycles are complete."""
        return self._cursor.rounds >= INITIAL_CYCLES

    async def poll(self) -> None:
        """Sample the next batch of idle topics."""
        snapshot = self._rates.snapshot()
        if not (snapshot.is_loaded and snapshot.brokers_loaded and self._rates.first_round.is_set()):
            return
        if self._rates.names is not self._names:
            self._names = self._rates.names
            self._known.forget(self._known.names - self._names)
        if rested := self._rates.rested:
            self._known.forget(rested)
            rested.clear()
        if self._check_unreachable(snapshot):
            return
        # Skipping a poll repays what other reads used.
        if self._rates.borrowed_bytes >= self._allowance_bytes:
            self._rates.borrowed_bytes -= self._allowance_bytes
            return
        if len(self._idle_digests) > MAX_DIGESTS:
            self._idle_digests.clear()
        batch = await self._next_batch(snapshot.topics)
        if batch.topics:
            await self._sample(batch.topics, batch.requests)
        self._rates.knows_what_moves = self._is_steady

    def _check_unreachable(self, snapshot: ClusterSnapshot) -> bool:
        """Return whether all leaders are failing, and if so mark the rates of all idle topics as unknown.

        This happens, for example, when ktui runs outside the brokers' network.
        """
        channels = self._rates.lines.known
        leaders = [broker for broker, share in snapshot.shares.items() if share.leaders]
        is_unreachable = bool(leaders) and all(b in channels and channels[b].has_failed for b in leaders)
        if is_unreachable and self._known.names:
            self._rates.store.mark_unknown(self._known.names)
            self._known = IdleTopics()
        return is_unreachable

    async def _next_batch(self, topics: TopicMap) -> _TopicBatch:
        """Return the next batch of topics to sample, with its requests.

        Batches from the previous cycle are reused unless the topics or the hot topics have changed.
        """
        turns = self._rates.turns
        first = self._cursor.row
        if self._batches_key[0] is not topics or self._batches_key[1] is not turns:
            self._batches_key = (topics, turns)
            self._batches.clear()
        batch = self._batches.get(first)
        if batch is not None:
            self._cursor.row = batch.next_row
            return batch
        is_steady = self._is_steady
        selected = self._cursor.next(topics, self._rates.hot.tracks, self._budget_bytes(topics))
        batch = _TopicBatch(selected, await run_steps(build_offset_requests(selected)), self._cursor.row)
        if is_steady and topics.partition_count <= MAX_CACHED_PARTITIONS:
            self._batches[first] = batch
        return batch

    def _budget_bytes(self, topics: TopicMap) -> float:
        """Return the number of bytes of network traffic that the next poll may use."""
        if not self._is_steady:
            return self.state.target.rates_bytes_per_s * FIRST_PERIOD_S * INITIAL_BUDGET_FACTOR
        cycle_bytes = ENTRY_BYTES * topics.partition_count + TOPIC_ENTRIES_BYTES * len(topics)
        return min(self._allowance_bytes, cycle_bytes * PERIOD_S / MIN_CYCLE_S)

    @property
    def _allowance_bytes(self) -> float:
        """Return the part of one period's traffic budget that the hot topics leave over."""
        budget = self.state.target.rates_bytes_per_s * PERIOD_S
        return max(budget - self._rates.hot.bytes_per_tick * PERIOD_S, budget * MIN_BUDGET_SHARE)

    async def _sample(self, topics: list[Topic], requests: Mapping[int, list[LeaderOffsetsRequest]]) -> None:
        """Request the end offsets of a batch and update the rates. Unchanged responses are not decoded again."""
        by_leader = await asyncio.gather(
            *(self._query_leader(leader, leader_requests) for leader, leader_requests in requests.items())
        )
        exchanges = [exchange for leader_exchanges in by_leader for exchange in leader_exchanges]
        if self._sleep.has_slept():
            self._known = IdleTopics()
        request_digest, response_digest = _digests(exchanges)
        if exchanges and self._idle_digests.get(request_digest) == response_digest:
            still = self._known.confirm([topic.name for topic in topics], exchanges[-1].response.at)
            if still is not None:
                self._apply_result(IdleCheckResult((), still, ()))
                return
        await self._process_responses(topics, exchanges)

    async def _query_leader(self, leader: int, requests: list[LeaderOffsetsRequest]) -> list[_Exchange]:
        """Send requests to one leader, and return the responses received before the first failure."""
        exchanges: list[_Exchange] = []
        channel = self._rates.lines.for_broker(leader)
        for request in () if channel.is_backing_off else requests:
            try:
                exchanges.append(_Exchange(channel, request, await channel.send(request)))
            except AdapterError as error:
                self.state.set_fault(self._rates.what, broker_location(leader), str(error), kind=error.kind)
                break
        else:
            self.state.clear_fault(self._rates.what, broker_location(leader))
        return exchanges

    async def _process_responses(self, topics: list[Topic], exchanges: list[_Exchange]) -> None:
        """Decode the responses, compare them with the previous offsets, and apply the result.

        Responses that show no traffic are remembered by digest, so identical responses need no decoding.
        """
        sample = OffsetSample([(topic, column(topic.table, Column.LEADER)) for topic in topics])
        throttle_ms = 0
        for channel, _, response in exchanges:
            try:
                decoded = await run_steps(decode(response.version, response.data))
            except AdapterError as error:
                self.state.set_fault(
                    self._rates.what, broker_location(channel.broker), str(error), kind=error.kind
                )
                continue
            channel.throttle(decoded.answer.throttle_ms)
            throttle_ms += decoded.answer.throttle_ms
            await run_steps(_collect_offsets(decoded.answer, response.at, sample))
        results: list[IdleCheckResult] = []
        await run_steps(self._known.classify(sample, results))
        (result,) = results
        request_digest, response_digest = _digests(exchanges)
        self._idle_digests.pop(request_digest, None)
        if not (result.moved or result.unsure or throttle_ms):
            self._idle_digests[request_digest] = response_digest
        self._apply_result(result)

    def _apply_result(self, result: IdleCheckResult) -> None:
        """Record which topics are idle or unknown, and promote the topics with traffic to hot topics."""
        rates = self._rates
        store = self._rates.store
        at = time.time()
        clock = time.monotonic()
        hot = rates.hot.tracks
        for name, since in result.still:
            if name not in hot:
                store.confirm_idle((name,), since)
        store.mark_unknown(name for name in result.unsure if name not in hot)
        for track, since in result.moved:
            if track.name not in hot:
                store.mark_active(track.name)
                store.backfill(track, since, at, clock)
                rates.hot.put(track)


def _digests(exchanges: list[_Exchange]) -> tuple[int, int]:
    """Return one hash of all the requests and one hash of all the responses."""
    return (
        hash(tuple(request.body(response.version) for _, request, response in exchanges)),
        hash(tuple(response.data for _, _, response in exchanges)),
    )


def _collect_offsets(response: EndOffsets, at: float, sample: OffsetSample) -> Steps[None]:
    """Copy the error-free end offsets of a response into a sample, yielding to the event loop."""
    pace = StepTimer()
    rows = response.rows
    offsets = response.offsets
    for name, first, end in rows.topics:
        if any(rows.errors[first:end]):
            known = [row for row in range(first, end) if not rows.errors[row]]
            sample.put(name, [rows.indexes[row] for row in known], [offsets[row] for row in known], at)
        else:
            sample.put(name, rows.indexes[first:end], offsets[first:end], at)
        if pace.is_over():
            yield
            pace.restart()
