"""Asks every living broker what is in sync, twice: a yes that holds for a moment only is none."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Collection
from dataclasses import replace
from functools import partial
from typing import Final

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.requests.describe_quorum import describe_quorum
from ktui.adapters.client.requests.metadata.decoder import MetadataDecoder
from ktui.adapters.client.requests.metadata.request import fetch_metadata
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, Mode
from ktui.adapters.common.errors import AdapterError, AuthorizationError, NoResponseError, NotSupported
from ktui.adapters.common.steps import in_steps
from ktui.adapters.stopping.agreed import Told
from ktui.adapters.stopping.catching_up import Gaps, measure, with_pace
from ktui.adapters.stopping.eligible import ask_eligible, with_eligible
from ktui.adapters.stopping.judge import judge
from ktui.adapters.stopping.majority import CONTROLLERS_UNSEEN
from ktui.adapters.stopping.model import Judgement, Role, Unseen, Verdict
from ktui.adapters.stopping.preconditions import unverified
from ktui.adapters.stopping.probes import Probes

LOOK_AGAIN_S: Final = 2.5
"""Longer than a controller may be silent before it no longer counts."""
TOO_OLD_S: Final = 60.0
"""A look of longer ago confirms nothing."""
ASKED_AT_ONCE: Final = 4
"""Their answers may have megabytes."""
QUORUM_S: Final = 3.0
"""A broker holds the question while there is no leader."""
_MIGRATION_HINT: Final = "the cluster is migrating to KRaft; pass -z and --bootstrap-controller"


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
        probes: Probes | None = None,
        polls_controllers: bool = False,
    ) -> None:
        """`snapshot` gives the newest. `nodes` and `margin` are as for `judge`.

        `polls_controllers`: the user named the controllers, so the snapshot has a quorum that no broker describes.
        """
        self._polls_controllers: Final = polls_controllers
        self._probes: Final = probes or Probes(pool, timeout_s=timeout_s)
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

        Raises NoResponseError if no broker responds.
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
        snapshot, answering, visible = await self._topics()
        evidence = await self._probes.collect(snapshot, answering, visible)
        if evidence.is_migrating:
            snapshot = replace(snapshot, mode=Mode.MIGRATING)
        snapshot, refusal = await self._with_quorum(snapshot)
        found = await asyncio.to_thread(
            judge, snapshot, self._nodes, answering=answering, margin=self._margin, evidence=evidence
        )
        if refusal is not None:
            found = _with_refusal(found, refusal)
        if found.may_stop:
            self._gaps = None
            return found
        eligible = await ask_eligible(self._pool, found, self._timeout_s)
        found = await asyncio.to_thread(with_eligible, found, eligible, answering)
        before, self._gaps = self._gaps, await measure(self._pool, snapshot, found, self._timeout_s)
        return await asyncio.to_thread(with_pace, found, before, self._gaps)

    async def _topics(self) -> tuple[ClusterSnapshot, frozenset[int], Collection[str]]:
        """Return the snapshot with the ISRs that all brokers agree on, the brokers that responded, and their topics."""
        snapshot, told, decoder = self._snapshot(), Told(), MetadataDecoder()
        client = KafkaClient(self._pool, timeout_s=self._timeout_s, is_urgent=True)
        all_topics = partial(fetch_metadata, topics=None)
        gate, reading = asyncio.Semaphore(ASKED_AT_ONCE), asyncio.Lock()

        async def ask(broker: int) -> bool:
            async with gate:
                try:
                    raw = await client.on_broker(ApiKey.METADATA, broker, all_topics, is_large=True)
                    async with reading:
                        told.take((await in_steps(decoder.whole(raw))).changed)
                except AdapterError:
                    return False
            return True

        up = [broker.id for broker in snapshot.brokers if broker.state is BrokerState.UP]
        has_answered = await asyncio.gather(*map(ask, up))
        answering = frozenset(broker for broker, is_heard in zip(up, has_answered, strict=True) if is_heard)
        if not answering:
            raise NoResponseError("no broker is responding")
        topics = await asyncio.to_thread(told.put_on, snapshot.topics)
        return replace(snapshot, topics=topics), answering, told.names

    async def _with_quorum(self, snapshot: ClusterSnapshot) -> tuple[ClusterSnapshot, str | None]:
        """Return the snapshot with the current quorum, and the reason if brokers will never describe it."""
        if snapshot.mode not in (Mode.KRAFT, Mode.MIGRATING):
            return snapshot, None
        client = KafkaClient(self._pool, timeout_s=QUORUM_S)
        try:
            answer = await client.on_any_broker(ApiKey.DESCRIBE_QUORUM, describe_quorum)
        except (AuthorizationError, NotSupported) as error:
            # The pollers may still have it, straight from the controllers.
            polled = self._snapshot()
            snapshot = replace(snapshot, quorum=polled.quorum, has_no_controller=polled.has_no_controller)
            if snapshot.mode is Mode.KRAFT:
                return snapshot, str(error)
            return snapshot, None if self._polls_controllers else _MIGRATION_HINT
        except AdapterError:
            return replace(snapshot, quorum=None), None
        return replace(snapshot, quorum=answer.quorum, has_no_controller=False), None


def _with_refusal(found: Judgement, refusal: str) -> Judgement:
    """Explain an unknown quorum by the refusal, which waiting does not change."""
    (refused,) = unverified(Unseen.CONTROLLERS, refusal, is_permanent=True)
    verdicts = (
        replace(each, blocks=tuple(refused if one == CONTROLLERS_UNSEEN else one for one in each.blocks))
        for each in found.verdicts
    )
    return replace(found, verdicts=tuple(verdicts))


def unconfirmed(verdict: Verdict) -> Verdict:
    """Withhold the yes for a running node that has not been checked twice."""
    if verdict.is_away or not verdict.may_stop:
        return verdict
    if verdict.role is Role.CONTROLLER:
        return replace(verdict, blocks=(CONTROLLERS_UNSEEN,))
    return replace(verdict, blocks=unverified(Unseen.CONFIRMATION))


def doubted(before: Judgement, now: Judgement) -> Judgement:
    """As it is now, where it was not worse before: what speaks against a stop has to be gone for two looks."""

    def worse(verdict: Verdict) -> Verdict:
        was = before.of(verdict.id)
        if was is None or (was.is_away and not verdict.is_away):
            return unconfirmed(verdict)
        return was if verdict.may_stop and not was.may_stop else verdict

    return replace(now, verdicts=tuple(map(worse, now.verdicts)))
