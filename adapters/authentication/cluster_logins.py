"""The logins to all brokers of a cluster, which may count as one where accounts are locked after a few refusals."""

from __future__ import annotations

import asyncio
import math
import time
from collections.abc import Awaitable, Callable
from typing import Final

from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConnectStep, LoginHeldBack, LoginRefused
from ktui.adapters.common.login_tries import MOST_TRIES, Clock, LoginTries

PATIENCE_S: Final = 2.0
"""A broker that hangs in the middle of a login holds the others up for no longer."""
_OTHERS_FIRST_S: Final = 60.0
"""Extra wait for a broker that refused a login which none has accepted yet: another one may know the user."""


class ClusterLogins:
    """Says which broker may be sent the login, and when.

    One goes first, then two, then four: of many that begin together all would be refused. A broker that alone
    refuses what others take (its users come from a file of its own, or are not there yet) is left alone, and nobody
    else: the next broker that is asked tells which of both it is.
    """

    def __init__(self, clock: Clock = time.monotonic) -> None:
        self._clock = clock
        self._wanted = 0
        self._under_way = 0
        self._accepted = 0
        """Of those that are wanted at this moment."""
        self._ended = asyncio.Event()
        """One of them."""
        self.forget()

    def forget(self) -> None:
        """There is another login."""
        self._of_all = LoginTries(self._clock)
        self._of: dict[Address, LoginTries] = {}
        self._refused_by: set[Address] = set()
        """Since any broker accepted it."""
        self._accepted_by: set[Address] = set()
        self._refusals: dict[Address, LoginRefused] = {}
        """What each said, the newest last."""

    @property
    def is_in_doubt(self) -> bool:
        """Whether it was refused since it was accepted last."""
        return self._of_all.refusals > 0

    @property
    def is_proven(self) -> bool:
        """Whether any of them has accepted it."""
        return bool(self._accepted_by)

    @property
    def wait_s(self) -> float:
        """Until it is tried again where every broker may refuse it; 0: it is not waited for."""
        return 0.0 if self._is_one_alone else self._of_all.wait_s

    def wish(self) -> None:
        """Somebody wants it to be tried now."""
        self._refused_by.clear()
        for tries in (self._of_all, *self._of.values()):
            tries.wish()

    def check(self, address: Address) -> None:
        """Raises LoginHeldBack, with its refusal or that of another broker, while this one is not to be asked."""
        if self._wait_s(address):
            raise self._held_back(address)

    def check_all(self) -> None:
        """Raises LoginHeldBack while it may be wrong for every broker: then nobody else is to be asked."""
        if self.is_in_doubt and not self._is_one_alone:
            raise self._held_back()

    def _held_back(self, address: Address | None = None) -> LoginHeldBack:
        own = None if address is None else self._refusals.get(address)
        refusal = own or list(self._refusals.values())[-1]
        return LoginHeldBack(refusal.address, refusal.step, refusal.reason)

    async def tried(
        self, address: Address, log_in: Callable[[], Awaitable[None]], *, may_be_wrong: Callable[[], bool]
    ) -> None:
        """Log in when it is this one's turn. Raises what that raises, and LoginRefused where it may not be tried."""
        self._wanted += 1
        try:
            await self._turn()
            self.check(address)
            await self._judged(address, log_in, may_be_wrong)
            self._accepted += 1
        finally:
            self._wanted -= 1
            if not self._wanted:
                self._accepted = 0
            self._ended.set()
            self._ended = asyncio.Event()

    async def _turn(self) -> None:
        """Wait while there are more under way than were accepted; not for long, while there are tries left."""
        while self._under_way > self._accepted:
            try:
                async with asyncio.timeout(PATIENCE_S):
                    await self._ended.wait()
            except TimeoutError:
                if self._under_way + self._of_all.refusals < MOST_TRIES:
                    return

    async def _judged(
        self, address: Address, log_in: Callable[[], Awaitable[None]], may_be_wrong: Callable[[], bool]
    ) -> None:
        self._under_way += 1
        try:
            await log_in()
        except LoginRefused as refusal:
            self._refused(address, refusal)
            raise
        except asyncio.CancelledError:
            # Some directories let a wrong password wait for longer than anybody here does.
            if may_be_wrong() and not self._accepted_by:
                reason = "authentication timed out"
                self._refused(address, LoginRefused(str(address), ConnectStep.SASL, reason))
            raise
        finally:
            self._under_way -= 1
        self._of.pop(address, None)
        self._of_all.accepted()
        self._refused_by.clear()
        self._accepted_by.add(address)

    def _refused(self, address: Address, refusal: LoginRefused) -> None:
        self._accepted = 0
        self._refusals.pop(address, None)
        self._refusals[address] = refusal
        self._refused_by.add(address)
        self._of_all.refused()
        own = self._of.setdefault(address, LoginTries(self._clock))
        own.refused(0.0 if self._accepted_by else _OTHERS_FIRST_S)

    @property
    def _is_one_alone(self) -> bool:
        return len(self._refused_by) == 1 and bool(self._accepted_by - self._refused_by)

    def _wait_s(self, address: Address) -> float:
        own = self._of.get(address)
        if own is not None and own.wait_s:
            return own.wait_s
        if not self._is_one_alone:
            return self._of_all.wait_s
        if address in self._refused_by and self._of_all.refusals >= MOST_TRIES - 1:
            return math.inf  # the last try is for another broker
        return 0.0
