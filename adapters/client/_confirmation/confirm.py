"""Reads metadata from the usual broker and from witnesses, and steers the pool away from those that are behind."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Final, TypeVar

from ktui.adapters.client._confirmation.comparison import Comparison, agree, differing_topics
from ktui.adapters.client._confirmation.model import BrokerView, Confirmation
from ktui.adapters.client._confirmation.witnesses import WitnessRound
from ktui.adapters.client.connections._link_pool import LinkPool
from ktui.adapters.client.connections._stale_brokers import StaleBroker, StaleBrokers
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.network_meter import NetworkMeter
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.requests.cluster_id import _brokers_named_at_verification
from ktui.adapters.client.requests.metadata.decoder import MetadataDecoder, NamedMetadata
from ktui.adapters.client.requests.metadata.request import fetch_metadata
from ktui.adapters.cluster.partitions import partitions
from ktui.adapters.cluster.topic_names import topic_name_error
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.concurrency import _in_background
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.steps import run_steps

T = TypeVar("T")
log = logging.getLogger(__name__)

MAX_TOPICS: Final = 100
"""The number of topics that are worth comparing. A longer list would triple a large download."""
_VIEWS: Final = 3
_PAUSES_S: Final = (0.05, 0.1, 0.25, 0.6)
"""The pauses before brokers that differ are compared again. A change normally reaches them within milliseconds."""
_SKIP_S: Final = 10.0
"""How long a witness is left out after it cost a wait, so that a series of reads pays for it only once."""


class MetadataCheck:
    """One confirmed read of the list of brokers and of some topics.

    By default, three brokers are compared. A periodic check passes an increasing `turn`, and then takes one of the
    witnesses in rotation. A check that `is_thorough` asks all brokers, and requires a response from every live replica.
    """

    def __init__(
        self,
        pool: LinkPool,
        names: Iterable[str] = (),
        *,
        timeout_s: float,
        is_urgent: bool = False,
        is_thorough: bool = False,
        turn: int | None = None,
    ) -> None:
        self._links = pool
        self._pool = pool if isinstance(pool, BrokerPool) else None
        self._stale = self._pool.choice._stale if self._pool else StaleBrokers()
        self._network = self._pool.network if self._pool else NetworkMeter()
        # A stale broker is cleared only once it agrees on the topic that exposed it.
        evidence = (entry.topic for entry in self._stale.behind.values() if entry.topic)
        self._names = list(dict.fromkeys((*names, *evidence)))
        self._timeout_s = timeout_s
        self._is_urgent = is_urgent
        self._is_thorough = is_thorough
        self._turn = turn
        self._silent: dict[int, Address] = {}

    async def run(self, on_first: Callable[[BrokerView], None] = lambda _: None) -> Confirmation:
        """Return the best supported view. Raises AdapterError if the usual broker fails, but not if a witness does.

        `on_first` gets the usual broker's view as soon as it arrives, for work that can be repeated.
        """
        initial = comparison = await self._first_round(on_first)
        first, self._turn = initial.views[0], None
        for pause_s in _PAUSES_S:
            if self._is_settled(comparison):
                break
            await asyncio.sleep(pause_s)
            comparison = await self._next_round(comparison)
        # A broker whose view has moved meanwhile is only slow.
        stale = tuple(view for view in comparison.behind if not _has_moved(view, initial.views))
        best = comparison.best
        doubts = comparison.doubts(self._silent, self._required(best))
        confirmation = Confirmation(best, doubts, stale, is_corrected=not agree(first, best))
        self._update_pool(comparison, confirmation)
        return confirmation

    async def _first_round(self, on_first: Callable[[BrokerView], None]) -> Comparison:
        link = self._links.bootstrap_link(Lane.READ, timeout_s=self._timeout_s, is_urgent=self._is_urgent)
        await link.versions()
        address = _address_of(link)
        with WitnessRound(self._read_witness, self._network) as witnesses:
            known = self._known_brokers()
            witnesses.ask(self._choose(known, {address}))
            metadata = await self._read(link)
            listed = {broker.id: Address(broker.host, broker.port) for broker in metadata.header.brokers}
            if _address_of(link) != address:
                address = None  # The link has changed brokers, before or after this response.
            sender = next((broker for broker, at in {**known, **listed}.items() if at == address), None)
            first = BrokerView(metadata, address, sender)
            self._links.learn(listed)
            on_first(first)
            witnesses.ask(self._choose(listed, {address, *witnesses.asked.values()}))
            await self._wait(witnesses, first, needed=2 if sender is None else 1)
            return Comparison([first, *witnesses.views], self._stale.behind)

    async def _next_round(self, previous: Comparison) -> Comparison:
        """Ask the same brokers again, and replace the stale ones with others that the best view lists."""
        senders = {view.broker: view.address for view in previous.views if view.address}
        current = {view.address for view in previous.current}
        with WitnessRound(self._read_witness, self._network) as witnesses:
            witnesses.ask(senders)
            witnesses.ask(self._choose(previous.best.brokers, current))
            await self._wait(witnesses, previous.best, needed=len(senders))
            # What a broker has reported remains evidence if it falls silent.
            kept = (view for view in previous.views if view.broker in witnesses.silent)
            views = {view.broker: view for view in (*witnesses.views, *kept)}
        return Comparison([*views.values()] or previous.views, self._stale.behind)

    async def _wait(self, witnesses: WitnessRound, view: BrokerView, *, needed: int) -> None:
        await witnesses.wait(needed=needed, required=self._required(view))
        self._silent |= {broker: at for broker, at in witnesses.silent.items() if broker is not None}
        self._skip(witnesses.silent.values())
        for each in witnesses.views:
            if each.broker is not None:
                self._silent.pop(each.broker, None)

    def _is_settled(self, comparison: Comparison) -> bool:
        """Return whether asking again could show nothing new."""
        asked = {*(view.address for view in comparison.views), *self._silent.values()}
        if self._is_thorough and self._choose(comparison.best.brokers, asked):
            return False
        known_stale = self._stale.behind
        return not comparison.dissenting and all(view.address in known_stale for view in comparison.behind)

    def _known_brokers(self) -> Mapping[int, Address]:
        """Return the brokers that can be asked a round trip before the first response lists them."""
        if self._pool is None:
            return {}
        if not self._pool.known():
            self._pool.learn(_brokers_named_at_verification(self._pool))
        return self._pool.known()

    def _choose(
        self, brokers: Mapping[int, Address], asked: Collection[Address | None]
    ) -> dict[int, Address]:
        """Return the witnesses to ask in addition. A stale broker is included only to see if it has caught up."""
        addresses, behind = set(brokers.values()), self._stale.behind
        if len(addresses) == 1:
            return {}
        others = {id: at for id, at in sorted(brokers.items()) if at not in asked and id not in self._silent}
        if self._is_thorough:
            return others
        now = asyncio.get_running_loop().time()
        others = {id: at for id, at in others.items() if self._stale.skipped_until.get(at, now) <= now}
        counted = len(addresses.intersection(asked).difference(behind))
        chosen = _spread([id for id, at in others.items() if at not in behind], _VIEWS - counted)
        if self._turn is not None and chosen:
            chosen = [chosen[self._turn % len(chosen)]] if len(asked) == 1 else []
        return {id: at for id, at in others.items() if id in chosen or at in behind}

    def _required(self, view: BrokerView) -> set[int]:
        """Return the brokers that must respond. Whichever broker has taken over a partition is one of its replicas."""
        topics = view.topics.values() if self._is_thorough else ()
        return {broker for topic in topics for row in partitions(topic.table) for broker in row.replicas}

    async def _read_witness(self, broker: int | None, address: Address) -> BrokerView:
        node = broker if broker is not None and self._links.address_of(broker) == address else address
        link = self._links.link(node, Lane.READ, timeout_s=self._timeout_s, is_urgent=self._is_thorough)
        return BrokerView(await self._read(link), address, broker)

    async def _read(self, link: Link) -> NamedMetadata:
        return await run_steps(MetadataDecoder().decode_named(await fetch_metadata(link, self._names)))

    def _skip(self, addresses: Iterable[Address | None]) -> None:
        until = asyncio.get_running_loop().time() + _SKIP_S
        self._stale.skipped_until |= {address: until for address in addresses if address}

    def _update_pool(self, comparison: Comparison, confirmation: Confirmation) -> None:
        """Remember who is stale and who has caught up, and move the lanes to a broker that holds the best view."""
        best = confirmation.view
        behind = {
            view.address: StaleBroker(view.broker, next(iter(differing_topics(view, best)), None))
            for view in confirmation.stale
            if view.address
        }
        for address in behind.keys() - self._stale.behind.keys():
            log.warning("%s serves stale metadata, so other brokers are used", address)
        current = comparison.agreeing if confirmation.doubt() is None else ()
        self._stale.update(behind, (view.address for view in current if view.address))
        self._links.learn(best.brokers)
        if not comparison.is_decisive:
            return
        if not any(doubt.is_dispute for doubt in confirmation.doubts.values()):
            self._skip(view.address for view in comparison.dissenting)
        if self._pool and best.address and (confirmation.stale or comparison.dissenting):
            self._pool.choice._prefer(self._pool.endpoint(best.address))


async def read_confirmed(
    pool: LinkPool,
    names: Iterable[str],
    read: Callable[[], Awaitable[T]],
    *,
    timeout_s: float,
    reread: Callable[[], Awaitable[T]] | None = None,
) -> tuple[T, Confirmation | None]:
    """Run a read from any broker alongside a check of some topics, and repeat it if that broker may have been behind.

    This is for responses that are too large to compare. The confirmation is None if the check itself failed.
    """
    if not isinstance(pool, BrokerPool):  # Any other pool would send the read to the same broker again.
        return await read(), None
    # Old brokers create an internal topic when a request names it.
    sample = [name for name in names if topic_name_error(name) is None and not name.startswith("__")]
    confirmation = None
    with _in_background(MetadataCheck(pool, sample[:MAX_TOPICS], timeout_s=timeout_s).run()) as check:
        result = await read()
        with suppress(AdapterError):
            confirmation = await check
    if confirmation is not None and (confirmation.is_corrected or confirmation.stale):
        result = await (reread or read)()
    return result, confirmation


def _address_of(link: Link) -> Address | None:
    """Return the address that serves a link. Only the links of a `BrokerPool` must have one."""
    return getattr(link, "address", None)


def _has_moved(view: BrokerView, earlier: Sequence[BrokerView]) -> bool:
    return any(each.address == view.address and not agree(each, view) for each in earlier)


def _spread(brokers: Sequence[int], count: int) -> list[int]:
    """Pick brokers that are far apart in a sorted list, because neighbours often share a rack and its faults."""
    if count >= len(brokers):
        return list(brokers)
    return [brokers[-1 - step * (len(brokers) - 1) // max(count - 1, 1)] for step in range(count)]
