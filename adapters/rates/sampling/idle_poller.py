"""End offsets of the topics that do not move: all of them in turn, with what the budget leaves."""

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
"""No topic is sampled more often than that while it does not move."""
LEAST_PART: Final = 0.2
"""The part of the budget that is always there for topics that do not move."""
FIRST_ROUNDS: Final = 2
FIRST_FACTOR: Final = 4
"""The first two rounds, which find out what moves, may take four times the budget."""
TOPIC_ENTRIES_BYTES: Final = 150
"""What a topic takes besides its partitions, with a name of ordinary length and up to three leaders."""
PLANNED_PARTITIONS: Final = 50_000
"""Of a cluster with no more the requests are kept: a megabyte or two."""
MOST_REMEMBERED: Final = 1_000
"""Answers of which a digest is kept: more than a round of the largest cluster has."""


class _Answer(NamedTuple):
    line: OffsetsLine
    request: Request
    told: OffsetsAnswer


class _Part(NamedTuple):
    """What is asked in one go."""

    topics: list[Topic]
    requests: Mapping[int, list[Request]]
    """By leader."""
    next_row: int
    """Where the round goes on."""


class IdleTopicsPoller(Poller):
    """Some topics in each round; those that have moved become hot."""

    what = "throughput of idle topics"

    def __init__(self, rates: RatesPoller) -> None:
        super().__init__(rates.state)
        self._rates = rates
        self._round = Round()
        self._parts: dict[int, _Part] = {}
        """By the row where they begin, for the topics and the hot ones among them that `_parts_for` names."""
        self._parts_for: tuple[object, object] = (None, None)
        self._known = IdleTopics()
        self._sleep = SleepWatch()
        self._still: dict[int, int] = {}
        """Digests of questions, and of the answers that said that nothing had moved."""
        self._names = rates.names

    def period_s(self) -> float:
        period_s = PERIOD_S if self._is_steady else FIRST_PERIOD_S
        return period_s / min(self.state.pace, 1.0)

    @property
    def _is_steady(self) -> bool:
        return self._round.rounds >= FIRST_ROUNDS

    async def ask(self) -> None:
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
        """Whether no leader answers, as from outside of a network: then nothing is known of any topic."""
        lines = self._rates.lines.known
        leaders = [broker for broker, share in snapshot.shares.items() if share.leaders]
        is_cut_off = bool(leaders) and all(b in lines and lines[b].has_failed for b in leaders)
        if is_cut_off and self._known.names:
            self._rates.store.doubt(self._known.names)
            self._known = IdleTopics()
        return is_cut_off

    async def _next_part(self, topics: TopicMap) -> _Part:
        """The requests of the last round are good for the next one, unless the topics or the hot ones are others."""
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
        if not self._is_steady:
            return self.state.target.rates_bytes_per_s * FIRST_PERIOD_S * FIRST_FACTOR
        budget = self.state.target.rates_bytes_per_s * PERIOD_S
        left = max(budget - self._rates.hot.bytes_per_tick * PERIOD_S, budget * LEAST_PART)
        whole = ENTRY_BYTES * topics.partition_count + TOPIC_ENTRIES_BYTES * len(topics)
        return min(left, whole * PERIOD_S / ROUND_LEAST_S)

    async def _look(self, topics: list[Topic], requests: Mapping[int, list[Request]]) -> None:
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
        """What it told, up to the first failure."""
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
        """Read the answers; those in which nothing has moved need no reading when they come again."""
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
    """Of what was asked, and of what was answered."""
    return (
        hash(tuple(request.body(told.version) for _, request, told in answers)),
        hash(tuple(told.data for _, _, told in answers)),
    )


def _put(answer: EndOffsets, at: float, look: Look) -> Steps[None]:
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
