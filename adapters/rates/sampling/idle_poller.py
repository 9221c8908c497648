"""Sample the end offsets of idle topics in rotation to detect new traffic, using the remaining traffic budget."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Mapping
from typing import Final, NamedTuple

from ktui import old_names_of
from ktui.adapters.client.requests.offsets.table import EndOffsets, decode
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.steps import StepPace, Steps, in_steps
from ktui.adapters.polling.poller import Poller
from ktui.adapters.rates.sampling.idle_topics import IdleLook, IdleTopics, Look, Round
from ktui.adapters.rates.sampling.offsets_line import OffsetsAnswer, OffsetsLine, Request
from ktui.adapters.rates.sampling.offsets_requests import requests_for
from ktui.adapters.rates.sampling.poller import RatesPoller
from ktui.adapters.rates.sleep import SleepWatch
from ktui.adapters.rates.track import ENTRY_BYTES

FIRST_PERIOD_S: Final = 1.0
PERIOD_S: Final = 2.0
ROUND_LEAST_S: Final = 10.0
"""The minimum interval between samples of an idle topic."""
LEAST_PART: Final = 0.2
"""The fraction of the traffic budget that is always available for idle topics."""
FIRST_ROUNDS: Final = 2
FIRST_FACTOR: Final = 4
"""The budget multiplier for the first two cycles, which discover the active topics."""
TOPIC_ENTRIES_BYTES: Final = 150
"""The network overhead of a topic, excluding partitions, with a typical name and up to three leaders."""
PLANNED_PARTITIONS: Final = 50_000
"""The partition count up to which requests are cached, which takes one or two megabytes."""
MOST_REMEMBERED: Final = 1_000
"""The maximum number of response digests, which exceeds one cycle of the largest cluster."""


class _Answer(NamedTuple):
    """A ListOffsets request, its undecoded response (`told`), and the channel that carried them."""

    line: OffsetsLine
    request: Request
    told: OffsetsAnswer


class _Part(NamedTuple):
    """The topics that are sampled in one poll, with their requests."""

    topics: list[Topic]
    requests: Mapping[int, list[Request]]
    """The requests by leader."""
    next_row: int
    """The index of the topic at which the next batch starts."""


class IdleTopicsPoller(Poller):
    """A poller that samples one batch of idle topics at a time, and promotes those with traffic to hot topics."""

    what = "throughput of idle topics"

    def __init__(self, rates: RatesPoller) -> None:
        super().__init__(rates.state)
        self._rates = rates
        self._round = Round()
        self._parts: dict[int, _Part] = {}
        """The cached batches by starting index. They are valid for the topics and schedule in `_batches_key`."""
        self._parts_for: tuple[object, object] = (None, None)
        self._known = IdleTopics()
        self._sleep = SleepWatch()
        self._still: dict[int, int] = {}
        """For each request digest, the digest of the responses that showed no traffic."""
        self._names = rates.names

    def period_s(self) -> float:
        period_s = PERIOD_S if self._is_steady else FIRST_PERIOD_S
        return period_s / min(self.state.pace, 1.0)

    @property
    def _is_steady(self) -> bool:
        """Return whether the initial discovery cycles are complete."""
        return self._round.rounds >= FIRST_ROUNDS

    async def ask(self) -> None:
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
        if self._is_cut_off(snapshot):
            return
        if len(self._still) > MOST_REMEMBERED:
            self._still.clear()
        part = await self._next_part(snapshot.topics)
        if part.topics:
            await self._look(part.topics, part.requests)
        self._rates.knows_what_moves = self._is_steady

    def _is_cut_off(self, snapshot: ClusterSnapshot) -> bool:
        """Return whether all leaders are failing, and if so mark the rates of all idle topics as unknown.

        This happens, for example, when ktui runs outside the brokers' network.
        """
        lines = self._rates.lines.known
        leaders = [broker for broker, share in snapshot.shares.items() if share.leaders]
        is_cut_off = bool(leaders) and all(b in lines and lines[b].has_failed for b in leaders)
        if is_cut_off and self._known.names:
            self._rates.store.doubt(self._known.names)
            self._known = IdleTopics()
        return is_cut_off

    async def _next_part(self, topics: TopicMap) -> _Part:
        """Return the next batch of topics to sample, with its requests.

        Batches from the previous cycle are reused unless the topics or the hot topics have changed.
        """
        turns, first = self._rates.turns, self._round.row
        if self._parts_for[0] is not topics or self._parts_for[1] is not turns:
            self._parts_for = (topics, turns)
            self._parts.clear()
        part = self._parts.get(first)
        if part is not None:
            self._round.row = part.next_row
            return part
        is_steady = self._is_steady
        found = self._round.next(topics, self._rates.hot.tracks, self._room_bytes(topics))
        part = _Part(found, await in_steps(requests_for(found)), self._round.row)
        if is_steady and topics.partition_count <= PLANNED_PARTITIONS:
            self._parts[first] = part
        return part

    def _room_bytes(self, topics: TopicMap) -> float:
        """Return the number of bytes of network traffic that the next poll may use."""
        if not self._is_steady:
            return self.state.target.rates_bytes_per_s * FIRST_PERIOD_S * FIRST_FACTOR
        budget = self.state.target.rates_bytes_per_s * PERIOD_S
        left = max(budget - self._rates.hot.bytes_per_tick * PERIOD_S, budget * LEAST_PART)
        whole = ENTRY_BYTES * topics.partition_count + TOPIC_ENTRIES_BYTES * len(topics)
        return min(left, whole * PERIOD_S / ROUND_LEAST_S)

    async def _look(self, topics: list[Topic], requests: Mapping[int, list[Request]]) -> None:
        """Request the end offsets of a batch and update the rates. Unchanged responses are not decoded again."""
        told = await asyncio.gather(*(self._ask_leader(leader, asked) for leader, asked in requests.items()))
        answers = [answer for part in told for answer in part]
        if self._sleep.is_over():
            self._known = IdleTopics()
        asked, data = _digests(answers)
        if answers and self._still.get(asked) == data:
            still = self._known.confirm([topic.name for topic in topics], answers[-1].told.at)
            if still is not None:
                self._take(IdleLook((), still, ()))
                return
        await self._compare(topics, answers)

    async def _ask_leader(self, leader: int, requests: list[Request]) -> list[_Answer]:
        """Send requests to one leader, and return the responses received before the first failure."""
        answers: list[_Answer] = []
        line = self._rates.lines.to(leader)
        for request in () if line.is_left_alone else requests:
            try:
                answers.append(_Answer(line, request, await line.ask(request)))
            except AdapterError as error:
                self.state.failed(self._rates.what, f"broker {leader}", str(error))
                break
        else:
            self.state.works(self._rates.what, f"broker {leader}")
        return answers

    async def _compare(self, topics: list[Topic], answers: list[_Answer]) -> None:
        """Decode the responses, compare them with the previous offsets, and apply the result.

        Responses that show no traffic are remembered by digest, so identical responses need no decoding.
        """
        look = Look([(topic, column(topic.table, Column.LEADER)) for topic in topics])
        throttle_ms = 0
        for line, _, told in answers:
            try:
                decoded = await in_steps(decode(told.version, told.data))
            except AdapterError as error:
                self.state.failed(self._rates.what, f"broker {line.broker}", str(error))
                continue
            line.wait(decoded.answer.throttle_ms)
            throttle_ms += decoded.answer.throttle_ms
            await in_steps(_put(decoded.answer, told.at, look))
        verdicts: list[IdleLook] = []
        await in_steps(self._known.judge(look, verdicts))
        (verdict,) = verdicts
        asked, data = _digests(answers)
        self._still.pop(asked, None)
        if not (verdict.moved or verdict.unsure or throttle_ms):
            self._still[asked] = data
        self._take(verdict)

    def _take(self, verdict: IdleLook) -> None:
        """Record which topics are idle or unknown, and promote the topics with traffic to hot topics."""
        rates, store = self._rates, self._rates.store
        at, clock = time.time(), time.monotonic()
        hot = rates.hot.tracks
        for name, since in verdict.still:
            if name not in hot:
                store.trust((name,), since)
        store.doubt(name for name in verdict.unsure if name not in hot)
        for track, since in verdict.moved:
            if track.name not in hot:
                store.wake(track.name)
                store.spread(track, since, at, clock)
                rates.hot.put(track)


def _digests(answers: list[_Answer]) -> tuple[int, int]:
    """Return one hash of all the requests and one hash of all the responses."""
    return (
        hash(tuple(request.body(told.version) for _, request, told in answers)),
        hash(tuple(told.data for _, _, told in answers)),
    )


def _put(answer: EndOffsets, at: float, look: Look) -> Steps[None]:
    """Copy the error-free end offsets of a response into a sample, yielding to the event loop."""
    pace, rows, offsets = StepPace(), answer.rows, answer.offsets
    for name, first, end in rows.topics:
        if any(rows.errors[first:end]):
            known = [row for row in range(first, end) if not rows.errors[row]]
            look.put(name, [rows.indexes[row] for row in known], [offsets[row] for row in known], at)
        else:
            look.put(name, rows.indexes[first:end], offsets[first:end], at)
        if pace.is_over():
            yield
            pace.restart()


__getattr__ = old_names_of(__name__)
