"""Reads metadata from the usual broker and from witnesses, and steers the pool away from those that are behind."""

import asyncio
import os
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Final

from ktui.adapters.client.confirmation.comparison import Comparison, agree, differing_topics
from ktui.adapters.client.confirmation.model import BrokerView, Confirmation
from ktui.adapters.client.confirmation.witnesses import WitnessRound
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.link_pool import LinkPool
from ktui.adapters.client.requests.cluster_id import brokers_named_at_verification
from ktui.adapters.client.requests.metadata.decoder import NamedMetadata
from ktui.adapters.client.requests.metadata.named import read_named_metadata
from ktui.adapters.cluster.topic_names import topic_name_error
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.concurrency import in_background
from ktui.adapters.common.errors import AdapterError

MAX_TOPICS: Final = 100
"""The number of topics that are worth comparing. A longer list would triple a large download."""
_VIEWS: Final = 3
"""The number of brokers that are compared. With three, a witness remains if one is silent or stale."""
_PAUSES_S: Final = (0.05, 0.1, 0.25, 0.6)
"""The pauses before brokers that differ are compared again. A change normally reaches them within milliseconds."""
_MAX_REPLACEMENTS: Final = 2
"""How often witnesses that fail at once are replaced by others."""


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
        self._pool = pool
        self._stale = pool.choice.stale
        # A stale broker is cleared only once it agrees on the topic that exposed it.
        evidence = (entry.topic for entry in self._stale.behind.values() if entry.topic)
        self._requested = list(names)
        self._names = list(dict.fromkeys((*self._requested, *evidence)))
        self._timeout_s = timeout_s
        self._is_urgent = is_urgent
        self._is_thorough = is_thorough
        self._turn = turn
        self._has_witnesses = os.environ.get("KTUI_CONFIRM_METADATA") != "0"
        self._silent: set[Address] = set()
        self._failed: set[Address] = set()
        """The silent brokers that were not merely slow."""
        self._ids: dict[Address, int] = {}

    async def run(self, on_first: Callable[[BrokerView], None] = lambda _: None) -> Confirmation:
        """Return the best supported view. Raises AdapterError if the usual broker fails, but not if a witness does.

        `on_first` gets the usual broker's view as soon as it arrives, for work that can be repeated.
        """
        initial = comparison = await self._first_round(on_first)
        first = initial.views[0]
        self._turn = None
        for pause_s in _PAUSES_S:
            if self._is_settled(comparison):
                break
            await asyncio.sleep(pause_s)
            comparison = await self._next_round(comparison)
        # A broker whose view has moved meanwhile is only slow.
        stale = tuple(view for view in comparison.behind if not _has_moved(view, initial.views))
        best = comparison.best
        doubts = comparison.doubts(self._silent, self._required(best))
        confirmation = Confirmation(
            best, doubts, stale, is_corrected=not agree(first, best), failed=frozenset(self._failed)
        )
        self._update_pool(comparison, confirmation)
        return confirmation

    async def _first_round(self, on_first: Callable[[BrokerView], None]) -> Comparison:
        link = self._pool.bootstrap_link(Lane.READ, timeout_s=self._timeout_s, is_urgent=self._is_urgent)
        await link.versions()
        address = link.address
        with WitnessRound(self._read_witness, self._pool.network) as witnesses:
            witnesses.request_from(self._choose(self._known_brokers(), {address}))
            metadata = await self._read(link)
            # If the link has changed brokers, it is unknown which one sent the response.
            first = self._view(metadata, address if link.address == address else None)
            self._pool.learn(first.brokers)
            on_first(first)
            witnesses.request_from(self._unlisted_addresses(first))
            needed = 2 if first.broker is None else 1
            for _ in range(_MAX_REPLACEMENTS + 1):
                witnesses.request_from(
                    self._choose(first.brokers, {first.address, *(witnesses.contacted - self._silent)})
                )
                await self._wait(witnesses, first, needed=needed)
                if len(witnesses.views) >= needed or witnesses.pending:
                    break
            return Comparison([first, *witnesses.views], self._stale.addresses)

    async def _next_round(self, previous: Comparison) -> Comparison:
        """Ask the same brokers again, and replace the stale ones with others that the best view lists."""
        senders = [view.address for view in previous.views if view.address]
        with WitnessRound(self._read_witness, self._pool.network) as witnesses:
            witnesses.request_from(address for address in senders if address not in self._silent)
            witnesses.request_from(
                self._choose(previous.best.brokers, {view.address for view in previous.current})
            )
            await self._wait(witnesses, previous.best, needed=len(senders))
            # What a broker has reported remains evidence if it falls silent.
            views = [*witnesses.views, *(view for view in previous.views if view.address in self._silent)]
        return Comparison(views or previous.views, self._stale.addresses)

    async def _wait(self, witnesses: WitnessRound, view: BrokerView, *, needed: int) -> None:
        await witnesses.wait(needed=needed, required=self._required(view))
        self._silent |= witnesses.silent
        self._failed |= witnesses.silent - witnesses.pending
        self._stale.overdue.add(witnesses.pending)

    def _is_settled(self, comparison: Comparison) -> bool:
        """Return whether asking again could show nothing new."""
        if self._is_thorough and self._choose(
            comparison.best.brokers, {view.address for view in comparison.views}
        ):
            return False
        return all(view.address in self._stale.dissenting for view in comparison.dissenting) and all(
            view.address in self._stale.behind for view in comparison.behind
        )

    def _known_brokers(self) -> Mapping[int, Address]:
        """Return the brokers that can be asked a round trip before the first response lists them."""
        if not self._pool.known():
            self._pool.learn(brokers_named_at_verification(self._pool))
        self._ids |= {address: broker for broker, address in self._pool.known().items()}
        return self._pool.known()

    def _choose(self, brokers: Mapping[int, Address], contacted: Collection[Address | None]) -> list[Address]:
        """Return the witnesses to ask in addition. A stale broker is included only to see if it has caught up."""
        addresses = dict.fromkeys(brokers[id] for id in sorted(brokers))
        stale = self._stale.behind
        if len(addresses) == 1 or not self._has_witnesses:
            return []
        others = [
            address for address in addresses if address not in contacted and address not in self._silent
        ]
        if self._is_thorough:
            return others
        others = [address for address in others if address not in self._stale.overdue]
        counted = sum(address in addresses and address not in stale for address in contacted)
        chosen = _spread([address for address in others if address not in stale], _VIEWS - counted)
        if self._turn is not None and chosen:
            chosen = [chosen[self._turn % len(chosen)]] if len(contacted) == 1 else []
        return [address for address in others if address in chosen or address in stale]

    def _unlisted_addresses(self, view: BrokerView) -> list[Address]:
        """Return other addresses to try if a broker lists only itself, although the topics have more replicas."""
        if len(view.brokers) != 1 or not self._has_witnesses:
            return []
        absent = view.replicas(self._requested).difference(view.brokers)
        addresses = [*map(self._pool.address_of, absent), *self._pool.bootstrap] if absent else []
        return [
            each for each in addresses if each and each != view.address and each not in self._stale.overdue
        ]

    def _required(self, view: BrokerView) -> set[Address]:
        """Return the brokers that must respond. Whichever broker has taken over a partition is one of its replicas."""
        if self._is_thorough and any(map(view.lacks, self._requested)):  # Any broker may know a new topic.
            return set(view.brokers.values())
        replicas = view.replicas(self._requested) if self._is_thorough else ()
        return {view.brokers[broker] for broker in replicas if broker in view.brokers}

    async def _read_witness(self, address: Address) -> BrokerView:
        link = self._pool.link(address, Lane.READ, timeout_s=self._timeout_s, is_urgent=self._is_thorough)
        return self._view(await self._read(link), address)

    async def _read(self, link: Link) -> NamedMetadata:
        return await read_named_metadata(link, self._names)

    def _view(self, metadata: NamedMetadata, address: Address | None) -> BrokerView:
        self._ids |= {Address(broker.host, broker.port): broker.id for broker in metadata.header.brokers}
        return BrokerView(metadata, address, None if address is None else self._ids.get(address))

    def _update_pool(self, comparison: Comparison, confirmation: Confirmation) -> None:
        """Remember who is stale and who has caught up, and move the lanes to a broker that holds the best view."""
        best = confirmation.view
        for view in confirmation.stale:
            if view.address is not None:
                self._stale.mark(view.address, view.broker, next(iter(differing_topics(view, best)), None))
        if confirmation.doubt() is None:
            self._stale.clear({view.address for view in comparison.agreeing})
        self._stale.dissenting.add(view.address for view in comparison.dissenting if view.address)
        self._pool.learn(best.brokers)
        if best.address and comparison.is_decisive and (confirmation.stale or comparison.dissenting):
            self._pool.choice.prefer(self._pool.endpoint(best.address))


async def read_confirmed[T](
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
    # Old brokers create an internal topic when a request names it.
    sample = [name for name in names if topic_name_error(name) is None and not name.startswith("__")]
    confirmation = None
    with in_background(MetadataCheck(pool, sample[:MAX_TOPICS], timeout_s=timeout_s).run()) as check:
        result = await read()
        with suppress(AdapterError):
            confirmation = await check
    if confirmation is not None and (confirmation.is_corrected or confirmation.stale):
        result = await (reread or read)()
    return result, confirmation


def _has_moved(view: BrokerView, earlier: Sequence[BrokerView]) -> bool:
    return any(each.address == view.address and not agree(each, view) for each in earlier)


def _spread(brokers: Sequence[Address], count: int) -> list[Address]:
    """Pick brokers that are far apart in a sorted list, because neighbours often share a rack and its faults."""
    if count >= len(brokers):
        return list(brokers)
    return [brokers[-1 - step * (len(brokers) - 1) // max(count - 1, 1)] for step in range(count)]
