"""Asks every living broker what is in sync, twice: a yes that holds for a moment only is none."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Collection, Mapping
from dataclasses import replace
from typing import Any, Final

from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, Mode
from ktui.adapters.common.errors import AdapterError, NoAnswer, NotPermitted, NotSupported
from ktui.adapters.common.steps import in_steps
from ktui.adapters.connections.link import Lane
from ktui.adapters.connections.pool import BrokerPool
from ktui.adapters.requests.describe_quorum import describe_quorum
from ktui.adapters.requests.metadata.decoder import MetadataDecoder
from ktui.adapters.requests.metadata.request import fetch_metadata
from ktui.adapters.stopping.agreed import Told
from ktui.adapters.stopping.catching_up import Gaps, measure, with_pace
from ktui.adapters.stopping.eligible import ask_eligible, with_eligible
from ktui.adapters.stopping.judge import judge
from ktui.adapters.stopping.majority import CONTROLLERS_UNSEEN
from ktui.adapters.stopping.model import Judgement, Role, Verdict

LOOK_AGAIN_S: Final = 2.5
"""Longer than a controller may be silent before it no longer counts."""
TOO_OLD_S: Final = 60.0
"""A look of longer ago confirms nothing."""
ASKED_AT_ONCE: Final = 4
"""Their answers may have megabytes."""
QUORUM_S: Final = 3.0
"""A broker holds the question while there is no leader."""


class StopCheck:
    """Asks for some nodes again and again."""

    def __init__(
        self,
        pool: BrokerPool,
        snapshot: Callable[[], ClusterSnapshot],
        nodes: Collection[int] | None,
        *,
        margin: int = 0,
        timeout_s: float,
    ) -> None:
        """`snapshot` gives the newest. `nodes` and `margin` are as for `judge`."""
        self._pool: Final = pool
        self._snapshot: Final = snapshot
        self._nodes: Final = nodes
        self._margin: Final = margin
        self._timeout_s: Final = timeout_s
        self._last: Judgement | None = None
        self._last_at = 0.0
        """By the wall clock, which goes on while the machine sleeps."""
        self._gaps: Gaps | None = None

    async def look(self) -> Judgement:
        """What this look and the one before it say; it takes two the first time, and after one that failed.

        NoAnswer: nobody answers. NotPermitted, NotSupported: nobody will tell how the controllers are.
        """
        before, self._last = self._last, None
        age_s = time.time() - self._last_at
        if before is None or not 0 <= age_s <= TOO_OLD_S:
            self._gaps = None
            before, age_s = await self._look_once(), 0.0
        await asyncio.sleep(max(0.0, LOOK_AGAIN_S - age_s))
        self._last = await self._look_once()
        self._last_at = time.time()
        return doubted(before, self._last)

    async def _look_once(self) -> Judgement:
        """The quorum last: a broker that hangs makes old whatever was asked before. Counting is left to a thread."""
        snapshot, answering = await self._topics()
        snapshot = replace(snapshot, **await self._quorum(snapshot))
        found = await asyncio.to_thread(
            judge, snapshot, self._nodes, answering=answering, margin=self._margin
        )
        if found.may_stop:
            self._gaps = None
            return found
        eligible = await ask_eligible(self._pool, found, self._timeout_s)
        found = await asyncio.to_thread(with_eligible, found, eligible, answering)
        before, self._gaps = self._gaps, await measure(self._pool, snapshot, found, self._timeout_s)
        return await asyncio.to_thread(with_pace, found, before, self._gaps)

    async def _topics(self) -> tuple[ClusterSnapshot, frozenset[int]]:
        """With what all brokers agree on, and those that answered."""
        snapshot, told, decoder = self._snapshot(), Told(), MetadataDecoder()
        gate, reading = asyncio.Semaphore(ASKED_AT_ONCE), asyncio.Lock()

        async def ask(broker: int) -> bool:
            link = self._pool.link(broker, Lane.WHOLE, timeout_s=self._timeout_s, is_urgent=True)
            async with gate:
                try:
                    raw = await fetch_metadata(link, None)
                    async with reading:
                        told.take((await in_steps(decoder.whole(raw))).changed)
                except AdapterError:
                    return False
            return True

        up = [broker.id for broker in snapshot.brokers if broker.state is BrokerState.UP]
        has_answered = await asyncio.gather(*map(ask, up))
        answering = frozenset(broker for broker, is_heard in zip(up, has_answered, strict=True) if is_heard)
        if not answering:
            raise NoAnswer("no broker answers")
        return replace(snapshot, topics=await asyncio.to_thread(told.put_on, snapshot.topics)), answering

    async def _quorum(self, snapshot: ClusterSnapshot) -> Mapping[str, Any]:
        """The fields of the snapshot that the leader of the controllers knows better."""
        if snapshot.mode not in (Mode.KRAFT, Mode.MIGRATING):
            return {}
        try:
            answer = await describe_quorum(self._pool.bootstrap_link(Lane.FORWARD, timeout_s=QUORUM_S))
        except (NotPermitted, NotSupported):
            if snapshot.mode is Mode.KRAFT and snapshot.quorum is None and not snapshot.has_no_controller:
                raise
            return {}
        except AdapterError:
            return {"quorum": None}
        return {"quorum": answer.quorum, "has_no_controller": False}


def doubted(before: Judgement, now: Judgement) -> Judgement:
    """As it is now, where it was not worse before: what speaks against a stop has to be gone for two looks."""

    def worse(verdict: Verdict) -> Verdict:
        was = before.of(verdict.id)
        if was is None and verdict.may_stop and verdict.role is Role.CONTROLLER:
            return replace(verdict, blocks=(CONTROLLERS_UNSEEN,))
        return was if verdict.may_stop and was is not None and not was.may_stop else verdict

    return replace(now, verdicts=tuple(map(worse, now.verdicts)))
