"""Paces authentication attempts across the brokers of a cluster.

Failures on different brokers may count against the same account, which is often locked after a few of them.
"""

import asyncio
import math
import time
from collections.abc import Awaitable, Callable
from contextvars import ContextVar
from typing import Final

from ktui.adapters.common.addresses import Address
from ktui.adapters.common.backoff import MAX_LOGIN_ATTEMPTS, Clock, LoginBackoff
from ktui.adapters.common.errors import (
    AuthenticationBackoffError,
    AuthenticationError,
    ConnectStep,
    FailureKind,
)

TURN_TIMEOUT_S: Final = 2.0
"""The longest time that a broker which hangs during authentication delays the others."""
HAS_LOGIN_PRIORITY: Final = ContextVar("HAS_LOGIN_PRIORITY", default=False)
"""Whether the current task's login takes the next free turn, ahead of those that have waited longer."""
_MAX_CONCURRENT_LOGINS: Final = 8
"""The end of the ramp. If the password is revoked, every login in flight is rejected."""
_BURST_GAP_S: Final = 5.0
"""How long a successful login counts as evidence that the next ones will succeed."""
_UNPROVEN_BACKOFF_S: Final = 60.0
"""The extra backoff for a broker that rejects credentials which no broker has accepted yet. Another broker may
know the user.
"""


class ClusterLoginLimiter:
    """A limiter that decides which brokers may be sent the credentials, and when.

    Concurrent attempts ramp up from one to eight, because attempts that start together would all be
    rejected together. If one broker rejects credentials that others accept (it has its own user file, or does
    not have the user yet), only that broker is backed off. The next attempt on another broker shows whether the
    broker or the credentials are at fault.
    """

    def __init__(self, clock: Clock = time.monotonic) -> None:
        self._clock = clock
        self._pending = 0
        self._in_flight: list[Address] = []
        self._accepted = 0
        """The number of successful attempts in the current burst."""
        self._attempt_finished = asyncio.Event()
        """Set whenever an attempt finishes."""
        self._priority_turn = asyncio.Event()
        """Set just before `_attempt_finished`, so that its waiters run first."""
        self.reset()

    def reset(self) -> None:
        """Clear all backoffs and past results, because the credentials have changed."""
        self._cluster_backoff = LoginBackoff(self._clock)
        self._accepted_at = -math.inf
        self._broker_backoffs: dict[Address, LoginBackoff] = {}
        self._refused_by: set[Address] = set()
        """The brokers that have rejected the credentials since the last success on any broker."""
        self._accepted_by: dict[Address, float] = {}
        """The time of each broker's last successful login."""
        self._refusals: dict[Address, AuthenticationError] = {}
        """The last rejection from each broker, with the newest last."""

    @property
    def is_in_doubt(self) -> bool:
        """Return whether the credentials were rejected since they were last accepted."""
        return self._cluster_backoff.refusals > 0

    @property
    def is_proven(self) -> bool:
        """Return whether any broker has accepted the credentials."""
        return bool(self._accepted_by)

    @property
    def last_rejection(self) -> AuthenticationError | None:
        """Return the newest rejection, or None if the credentials were accepted since."""
        return next(reversed(self._refusals.values()), None) if self.is_in_doubt else None

    @property
    def wait_s(self) -> float:
        """Return the seconds left in the cluster-wide backoff, or 0 if there is none."""
        return 0.0 if self._is_isolated_rejection else self._cluster_backoff.wait_s

    def retry_now(self) -> None:
        """End all backoffs, so that the next attempt is made immediately."""
        self._refused_by.clear()
        for backoff in (self._cluster_backoff, *self._broker_backoffs.values()):
            backoff.retry_now()

    def check(self, address: Address) -> None:
        """Raise AuthenticationBackoffError if attempts on this broker are currently backed off.

        The error repeats the broker's own rejection, or else that of another broker.
        """
        if self._broker_wait_s(address):
            raise self._backoff_error(address)

    def check_all(self) -> None:
        """Raise AuthenticationBackoffError if the credentials may be wrong for every broker, so that no other
        broker is tried.
        """
        if self.is_in_doubt and not self._is_isolated_rejection:
            raise self._backoff_error()

    def _backoff_error(self, address: Address | None = None) -> AuthenticationBackoffError:
        """Build the error for a skipped attempt from this broker's last rejection, or else from the newest one."""
        broker_refusal = None if address is None else self._refusals.get(address)
        refusal = broker_refusal or list(self._refusals.values())[-1]
        return AuthenticationBackoffError(refusal.address, refusal.step, refusal.reason, refusal.kind)

    async def authenticate(
        self, address: Address, log_in: Callable[[], Awaitable[None]], *, may_be_wrong: Callable[[], bool]
    ) -> None:
        """Wait for a turn, then call `log_in` and record the result.

        Propagates errors from `log_in`. Raises AuthenticationBackoffError if the broker is backed off.
        """
        if not self._was_just_accepted:
            self._accepted = 0  # A hung login keeps the burst from ending.
        self._pending += 1
        try:
            await self._wait_for_turn(address)
            self.check(address)
            await self._attempt_login(address, log_in, may_be_wrong)
            self._accepted += 1
        finally:
            self._pending -= 1
            if not self._pending:
                self._accepted = 0
            self._priority_turn.set()
            self._attempt_finished.set()
            self._priority_turn = asyncio.Event()
            self._attempt_finished = asyncio.Event()

    @property
    def _was_just_accepted(self) -> bool:
        return not self.is_in_doubt and self._clock() - self._accepted_at < _BURST_GAP_S

    def _is_ramp_full(self, address: Address) -> bool:
        """Return whether an attempt must wait. A second one need not, if it would follow a rejection anyway."""
        may_be_second = (
            self._was_just_accepted
            and address not in self._in_flight
            and any(broker not in self._in_flight for broker in self._accepted_by)
        )
        return len(self._in_flight) >= min(1 + max(self._accepted, may_be_second), _MAX_CONCURRENT_LOGINS)

    def _may_be_hung(self, address: Address) -> bool:
        """Return whether a broker is working on a login, and has not completed one recently."""
        idle_s = self._clock() - self._accepted_by.get(address, -math.inf)
        return address in self._in_flight and idle_s >= _BURST_GAP_S

    async def _wait_for_turn(self, address: Address) -> None:
        """Wait while more attempts are in flight than have succeeded.

        The wait ends after a timeout, provided that the limit on attempts is not used up. A broker that may be hung
        gets one turn at a time, so that its lanes do not keep the other brokers waiting.
        """
        while self._may_be_hung(address) or self._is_ramp_full(address):
            try:
                async with asyncio.timeout(TURN_TIMEOUT_S):
                    await (self._priority_turn if HAS_LOGIN_PRIORITY.get() else self._attempt_finished).wait()
            except TimeoutError:
                attempts = len(self._in_flight) + self._cluster_backoff.refusals
                if attempts < MAX_LOGIN_ATTEMPTS and not self._may_be_hung(address):
                    return

    async def _attempt_login(
        self, address: Address, log_in: Callable[[], Awaitable[None]], may_be_rejected: Callable[[], bool]
    ) -> None:
        """Call `log_in`, and record whether the broker accepted or rejected the credentials."""
        self._in_flight.append(address)
        try:
            await log_in()
        except AuthenticationError as refusal:
            self._record_rejection(address, refusal)
            raise
        except asyncio.CancelledError:
            # Some directory services delay their response to a wrong password beyond any of our timeouts.
            if may_be_rejected() and not self._accepted_by:
                reason = "authentication timed out"
                self._record_rejection(
                    address, AuthenticationError(str(address), ConnectStep.SASL, reason, FailureKind.SASL)
                )
            raise
        finally:
            self._in_flight.remove(address)
        self._broker_backoffs.pop(address, None)
        self._cluster_backoff.record_success()
        self._refused_by.clear()
        self._accepted_at = self._accepted_by[address] = self._clock()

    def _record_rejection(self, address: Address, refusal: AuthenticationError) -> None:
        """Record a broker's rejection, and extend its own backoff and the cluster-wide one."""
        self._accepted = 0
        self._refusals.pop(address, None)
        self._refusals[address] = refusal
        self._refused_by.add(address)
        # Waiting does not fix an outdated keytab, and every service that uses it shares the account.
        self._cluster_backoff.record_rejection(math.inf if refusal.kind is FailureKind.KEYTAB else 0.0)
        broker_backoff = self._broker_backoffs.setdefault(address, LoginBackoff(self._clock))
        broker_backoff.record_rejection(0.0 if self._accepted_by else _UNPROVEN_BACKOFF_S)

    @property
    def _is_isolated_rejection(self) -> bool:
        """Return whether exactly one broker rejects credentials that another broker has accepted."""
        return len(self._refused_by) == 1 and bool(self._accepted_by.keys() - self._refused_by)

    def _is_still_welcome(self, address: Address) -> bool:
        """Return whether a broker has just accepted the credentials, and only brokers that never did reject them."""
        return (
            self._clock() - self._accepted_by.get(address, -math.inf) < _BURST_GAP_S
            and self._refused_by.isdisjoint(self._accepted_by)
            and self._cluster_backoff.refusals < MAX_LOGIN_ATTEMPTS
        )

    def _broker_wait_s(self, address: Address) -> float:
        """Return the seconds until this broker may be tried again."""
        broker_backoff = self._broker_backoffs.get(address)
        if broker_backoff is not None and broker_backoff.wait_s:
            return broker_backoff.wait_s
        if not self._is_isolated_rejection:
            return 0.0 if self._is_still_welcome(address) else self._cluster_backoff.wait_s
        if address in self._refused_by and self._cluster_backoff.refusals >= MAX_LOGIN_ATTEMPTS - 1:
            return math.inf  # Save the last attempt for another broker.
        return 0.0
