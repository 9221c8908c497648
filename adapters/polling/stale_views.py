"""Finds brokers that respond with stale metadata, so that no result depends on the bootstrap broker.

The client's `MetadataCheck` compares who each broker lists, and moves the pool away from one that the controller has
dropped. A ZooKeeper-mode broker can also stay registered and miss the controller's updates (`missed_updates.py`).
"""

import asyncio
from collections.abc import Callable, Collection
from itertools import count
from typing import Final

from ktui.adapters.client.confirmation.comparison import Comparison
from ktui.adapters.client.confirmation.confirm import MetadataCheck
from ktui.adapters.client.confirmation.model import BrokerView, Confirmation
from ktui.adapters.cluster.model import CUT_OFF_FAULT, HUNG, BrokerState, ClusterSnapshot, Mode
from ktui.adapters.cluster.problems.node_states import cut_off_since
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.polling.cut_off import CutOffPoller
from ktui.adapters.polling.hung_brokers import report_hung_brokers
from ktui.adapters.polling.missed_updates import MissedUpdates, read_view
from ktui.adapters.polling.poller import BEAT_S, QUICK_TIMEOUT_S, Poller, PollState

_PERIOD_S: Final = 5.0
_SETTLE_S: Final = 0.5
"""The time between the two sightings of a single check. A broker that starts or stops differs only briefly."""


class StaleViewPoller(Poller):
    """A poller that compares brokers, unless the quorum leader reports that all of them fetch the metadata log."""

    what = "metadata comparison"
    is_vital = True

    def __init__(
        self,
        state: PollState,
        snapshot: Callable[[], ClusterSnapshot],
        cut_off: CutOffPoller,
        on_stale: Callable[[], None],
    ) -> None:
        """Create the poller. `on_stale` is called when a stale broker may have supplied the current data."""
        super().__init__(state)
        self._snapshot = snapshot
        self._cut_off = cut_off
        self._on_stale = on_stale
        self._is_following = asyncio.Lock()
        self._has_checked = False
        self._missed_updates = MissedUpdates(state)
        self._turns = count()
        self._suspects: set[int] = set()
        self._stale: set[int] = set()
        self.uninformed: set[int] = set()
        """The stale brokers that a confirmation cannot reveal."""

    def period_s(self) -> float:
        return _PERIOD_S if self._has_checked else BEAT_S

    def on_failure(self, error: AdapterError) -> None:
        """Keep the last result. `BrokersPoller` reports it if the usual broker fails."""

    async def poll(self) -> None:
        snapshot = self._snapshot()
        if snapshot.is_loaded and (snapshot.controller or snapshot.controller_reason):
            turn = next(self._turns) if self._has_checked else None
            self._has_checked = True
            await self.check(turn)

    async def check(self, turn: int | None = None) -> None:
        """Compare the brokers if one may be stale. A routine check passes its `turn`. Raises AdapterError."""
        if self._is_needed():
            confirmation = await MetadataCheck(self.state.pool, timeout_s=QUICK_TIMEOUT_S, turn=turn).run()
            if await self.follow(confirmation, is_routine=turn is not None) or confirmation.is_corrected:
                self._on_stale()

    async def follow(self, confirmation: Confirmation, *, is_routine: bool = False) -> bool:
        """Report the stale brokers, and return whether there is a new one that the confirmation could not reveal."""
        async with self._is_following:
            rejoined = self._rejoined_brokers()
            dropped, uninformed = await asyncio.gather(
                self._find_dropped(confirmation, confirmation.view, is_routine=is_routine),
                self._missed_updates.find(confirmation.view, self._snapshot()),
            )
            authority = self._missed_updates.authority if uninformed else None
            if authority is not None and authority.brokers != confirmation.view.brokers:
                # Stale brokers have outvoted the controller.
                dropped = await self._find_dropped(confirmation, authority, is_routine=is_routine)
            suspects = {*self._inactive_brokers(), *self.state.silent}
            report_hung_brokers(self.state, suspects, confirmation.view.brokers.values())
            has_changed = not uninformed <= self._stale
            self.uninformed = uninformed
            # A broker that is shutting down can be behind for its last moments.
            self._stale = uninformed | (dropped & self._suspects if is_routine else dropped)
            self._suspects = dropped
            self._cut_off.set_stale(self._stale - rejoined)  # If they are still stale, that is a new fault.
            self._cut_off.set_stale(self._stale)
            if authority is not None and authority.address is not None:
                # Otherwise each lane picks any other broker, which may be stale too.
                self.state.pool.choice.prefer(self.state.pool.endpoint(authority.address))
        return has_changed

    def _rejoined_brokers(self) -> set[int]:
        """Return the brokers whose fault no longer counts, because they have registered since."""
        snapshot = self._snapshot()
        reported = self._stale.intersection(
            fault.broker for fault in snapshot.faults if fault.what == CUT_OFF_FAULT
        )
        return {broker for broker in reported if cut_off_since(snapshot, broker) is None}

    def _is_needed(self) -> bool:
        if self._suspects or self._stale or self.state.pool.choice.stale.behind or self._inactive_brokers():
            return True
        if self.state.fault_locations(HUNG):
            return True
        is_kafka = self.state.mode is not Mode.UNKNOWN
        return is_kafka and len(self.state.brokers) > 1 and not self._cut_off.are_all_fetching

    def _inactive_brokers(self) -> list[int]:
        return [broker.id for broker in self._snapshot().brokers if broker.state is not BrokerState.UP]

    async def _find_dropped(
        self, confirmation: Confirmation, current: BrokerView, *, is_routine: bool
    ) -> set[int]:
        """Return the brokers that list themselves as active, although the current metadata omits them."""
        pool = self.state.pool
        compared = (confirmation.view, *confirmation.stale)
        addresses: set[Address] = {at for view in compared for at in view.brokers.values()}
        known = [pool.address_of(each) for each in {*self._inactive_brokers(), *self.state.brokers}]
        addresses.update(filter(None, known), self.state.target.bootstrap_servers if None in known else ())
        stale = await self._read_behind(addresses.difference(current.brokers.values()), current)
        if stale and not is_routine:
            await asyncio.sleep(_SETTLE_S)
            stale = await self._read_behind(stale.values(), current)
        # A broker that has returned since `current` was read looks the same, so the reference must be the later read.
        listed = await self._listed_now(current) if stale else ()
        # In a rolling restart, the reference may be the next broker to stop. Without one, add no suspects.
        dropped = stale.keys() & self._suspects if listed is None else stale.keys() - listed
        return {broker for broker in dropped if not self._cut_off.is_caught_up(broker)}

    async def _read_behind(self, addresses: Collection[Address], current: BrokerView) -> dict[int, Address]:
        views = await asyncio.gather(*(read_view(self.state.pool, address) for address in addresses))
        return {
            view.broker: address
            for address, view in zip(addresses, views, strict=True)
            if view is not None and view.broker is not None and _is_behind(view, current)
        }

    async def _listed_now(self, current: BrokerView) -> Collection[int] | None:
        """Ask a view's sender or another broker for the active brokers again. Return None if neither lists any."""
        for broker in sorted(current.brokers, key=lambda each: each != current.broker)[:2]:
            view = await read_view(self.state.pool, current.brokers[broker])
            if view is not None and view.brokers:
                return view.brokers.keys()
        return None


def _is_behind(view: BrokerView, current: BrokerView) -> bool:
    return not _are_from_different_listeners(view, current) and view in Comparison([current, view]).behind


def _are_from_different_listeners(view: BrokerView, other: BrokerView) -> bool:
    """Return whether every broker in both views has two addresses. Each listener has its own list of brokers."""
    shared = view.brokers.keys() & other.brokers.keys()
    return bool(shared) and all(view.brokers[broker] != other.brokers[broker] for broker in shared)
