"""Effective settings of topics (min.insync.replicas first of all): asked once for each topic, cached long.

What is wrong and what is on screen is asked first and again sooner; the broker's defaults are part of the answer.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Collection, Iterable
from contextlib import suppress
from itertools import chain, cycle, islice
from math import ceil
from typing import Final

from ktui import old_names_of
from ktui.adapters.client.connections.blocking.classify import is_zookeeper_broker
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_code_list import ErrorCode
from ktui.adapters.client.protocol.topic_settings import TOPIC_NAMES
from ktui.adapters.client.requests.topic_settings import fetch_topic_settings
from ktui.adapters.cluster.events import SettingsChanged
from ktui.adapters.cluster.min_isr import any_strict
from ktui.adapters.cluster.model import MIN_ISR, NOT_REPORTED, Mode
from ktui.adapters.common.errors import AdapterError, AuthorizationError, RequestError, RequestWithheld
from ktui.adapters.polling.poller import Poller, PollState

PERIOD_S: Final = 1.0
AGAIN_S: Final = 600.0
SOON_AGAIN_S: Final = 15.0
SOON_AGAIN_MOST: Final = 500
BATCH: Final = 1000
"""Topics per request: an answer is read in one go, and no step may hold the loop for long."""
BRIEF_BATCH: Final = 10_000
"""The same where only min.insync.replicas is asked for, and no screen waits."""
ZOOKEEPER_BATCH: Final = 500
"""A ZooKeeper-mode broker reads each topic from ZooKeeper. Other processes, and our own exit, wait for the response."""
BRIEF_LANES: Final = (Lane.BULK, Lane.WHOLE)
"""Such questions go over two connections, as a broker works on one question of each at a time."""
AT_ONCE: Final = 3
"""Questions under way: a broker begins with the next one while we take in what it said."""
ANSWER_S: Final = 10.0
_NOT_REPORTED: Final = RequestError(0, "NOT_REPORTED", NOT_REPORTED)


class SettingsPoller(Poller):
    """Keeps a list of names to ask for; what is on screen and the ones with a short ISR go first."""

    what = MIN_ISR

    def __init__(self, state: PollState, *, is_thorough: bool = True) -> None:
        """Not thorough: only min.insync.replicas, and only where it says how bad a problem is.

        Before Kafka 3.7 that is everywhere: it may be one by itself.
        """
        super().__init__(state)
        self._is_thorough = is_thorough
        self._turns = asyncio.Semaphore(AT_ONCE)
        self._due: dict[str, None] = {}
        self._known: dict[str, None] = {}
        self._passed_over: dict[str, None] = {}
        """Topics that are well as long as no broker is strict about min.insync.replicas."""
        self._is_strict = False
        self._is_withheld = False
        """Whether a request of this round was withheld. The remaining batches then wait for the next round."""
        self._not_heard_of: dict[str, None] = {}
        """Topics that are so new that the broker that was asked did not know them: they are due in the next round."""
        self._refused: dict[str, RequestError] = {}
        self._asked: set[str] = set()
        """Topics of questions that are under way, without those that were deleted or made anew meanwhile."""
        self._urgent: frozenset[str] = frozenset()
        self._all_asked_at = time.monotonic()
        self._soon_asked_at = time.monotonic()
        self.has_failed = False
        self.all_asked = asyncio.Event()

    def period_s(self) -> float:
        return 0.0 if self._due and not self.has_failed and not self.is_covered else PERIOD_S

    @property
    def left(self) -> int:
        """Topics that are still to be asked for."""
        return len(self._due)

    @property
    def has_more_to_ask(self) -> bool:
        """Whether topics are due that no question under way asks for."""
        return len(self._due) > len(self._asked) and not (self.has_failed or self.is_covered)

    @property
    def is_covered(self) -> bool:
        return self.state.log.covers

    def on_covered(self) -> None:
        super().on_covered()
        for names in (self._due, self._known, self._passed_over, self._not_heard_of, self._refused):
            names.clear()
        if self.state.log.is_live:
            self.all_asked.set()

    def on_names(self, fresh: Collection[str], removed: Collection[str], short: Collection[str]) -> None:
        """Topics are new, or are gone; `short` are those with a short ISR or without a leader."""
        for name in removed:
            for names in (self._due, self._known, self._passed_over, self._not_heard_of, self._refused):
                names.pop(name, None)
        self._asked.difference_update(removed, fresh)
        self._urgent = frozenset(short)
        if not (self._is_thorough or self._is_strict):
            self._passed_over.update(dict.fromkeys(fresh))
            fresh = self._urgent.difference(self._known.keys() - fresh)
        self._add(fresh)

    def on_releases(self, releases: Iterable[str]) -> None:
        """Old brokers refuse writes even where every replica is in sync (`min_isr.py`)."""
        if not self._is_strict and any_strict(releases):
            self._is_strict = True
            self._add(self._passed_over.keys() - self._known.keys())
            self._passed_over.clear()

    def _add(self, names: Collection[str]) -> None:
        self._due.update(dict.fromkeys(names))
        if names:
            self.all_asked.clear()
            self.hurry()

    def ask_all(self) -> None:
        """Ask for everything again."""
        self._due.update(self._known)
        self._all_asked_at = time.monotonic()
        self.hurry()

    async def ask(self) -> None:
        self.has_failed = False
        self._add_what_is_old()
        if self._due:
            await self._ask_due()
        elif not self._is_thorough and not self._known:
            with suppress(AdapterError):
                await self._link(Lane.BULK).versions()  # connected when the first problem is seen
        if not self._due:
            self.all_asked.set()

    def on_failure(self, error: AdapterError) -> None:
        self.has_failed = True
        super().on_failure(error)
        self.all_asked.set()

    async def _ask_due(self) -> None:
        is_zookeeper_mode = len(self._due) > ZOOKEEPER_BATCH and await self._is_zookeeper_mode()
        names = self._next_ones()
        lanes: tuple[Lane, ...] = (Lane.BULK,)
        size = BATCH
        if not self._is_thorough:
            lanes = BRIEF_LANES
            size = min(BRIEF_BATCH, max(BATCH, ceil(len(names) / len(lanes))))
        if is_zookeeper_mode:
            size = ZOOKEEPER_BATCH
        self._is_withheld = False
        batches = [names[start : start + size] for start in range(0, len(names), size)]
        self._asked.update(names)
        failures = await asyncio.gather(*map(self._ask_batch, batches, cycle(lanes)), return_exceptions=True)
        self._asked.clear()
        for error in failures:
            if error is not None:
                raise error
        self._tell_refusals()

    async def _is_zookeeper_mode(self) -> bool:
        if self.state.mode is Mode.UNKNOWN:
            return is_zookeeper_broker(await self._link(Lane.BULK).versions())
        return self.state.mode is not Mode.KRAFT

    async def _ask_batch(self, names: list[str], lane: Lane) -> None:
        async with self._turns:
            if self._is_withheld:
                return
            try:
                settings, refusals = await fetch_topic_settings(self._link(lane), names, self._keys)
            except RequestWithheld:
                self._is_withheld = True
                raise
        asked = self._asked.intersection(names)
        self._asked -= asked
        for name in asked:
            self._due.pop(name, None)
            self._refused.pop(name, None)
        self._known.update(dict.fromkeys(asked))
        for name in asked.intersection(refusals):
            if refusals[name].code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
                self._not_heard_of[name] = None
            else:
                self._refused[name] = refusals[name]
        if told := {name: value for name, value in settings.items() if name in asked}:
            self._refused |= {name: _NOT_REPORTED for name, value in told.items() if value.min_isr is None}
            self.state.tell(SettingsChanged(self.state.stamp(), told))

    def _link(self, lane: Lane) -> Link:
        return self.state.any_broker(lane, timeout_s=ANSWER_S)

    @property
    def _keys(self) -> tuple[str, ...]:
        return TOPIC_NAMES if self._is_thorough else (self.what,)

    def _add_what_is_old(self) -> None:
        self._due.update(self._not_heard_of)
        self._not_heard_of.clear()
        now = time.monotonic()
        if now - self._all_asked_at > AGAIN_S:
            self.ask_all()
        if now - self._soon_asked_at > SOON_AGAIN_S:
            self._soon_asked_at = now
            self._due.update(dict.fromkeys(name for name in self._soon() if name in self._known))

    def _soon(self) -> Iterable[str]:
        return chain(self.state.watched, islice(self._urgent, SOON_AGAIN_MOST))

    def _next_ones(self) -> list[str]:
        """Of those that are due, the most important first; all where nobody looks at a part of them.

        All are in the order of their names: what is told of neighbours is taken in together.
        """
        if not self._is_thorough:
            return sorted(self._due)
        first = (name for name in chain(self.state.watched, self._urgent) if name in self._due)
        return list(islice(dict.fromkeys(chain(first, self._due)), AT_ONCE * BATCH))

    def _tell_refusals(self) -> None:
        if not self._refused:
            self.state.works(self.what, "topics")
            return
        denied = [refusal for refusal in self._refused.values() if isinstance(refusal, AuthorizationError)]
        reason = str(next(iter(denied or self._refused.values())))
        self.state.failed(self.what, "topics", f"{len(self._refused)} or more topics: {reason}")


__getattr__ = old_names_of(__name__)
