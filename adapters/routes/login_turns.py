"""Paces authentication from many threads to one server, so that concurrent attempts are not all rejected."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterable
from typing import Final, TypeVar

from ktui.adapters.common.login_tries import Clock, LoginTries
from ktui.adapters.common.web_address import WebAddress

T = TypeVar("T")

_PATIENCE_S: Final = 1.0
"""The longest wait for the first attempt. A server rejects credentials at once, but an accepted request may
take long.
"""


class NotLetIn(Exception):
    """Raised by an attempt to signal that the server rejected the username and password."""

    def __init__(self, told: Callable[[], Exception]) -> None:
        """Store `told`, a factory that creates a new exception for each caller with the same credentials."""
        super().__init__()
        self.told = told


class LoginTurns:
    """A thread-safe gate for one account on one server. It lets one attempt go first, and backs off after a
    rejection.
    """

    def __init__(self, clock: Clock = time.monotonic) -> None:
        self.tries = LoginTries(clock)
        self._first = threading.Lock()
        self._counting = threading.Lock()
        self._wanted = 0
        self._is_proven = False
        """True if an attempt in the current burst was accepted."""
        self._refusal: NotLetIn | None = None

    def tried(self, attempt: Callable[[], T]) -> T:
        """Call `attempt` when it is this thread's turn, and return its result.

        If it raises NotLetIn, the exception from that error's factory is raised instead, for this caller and
        for all others until the backoff ends.
        """
        with self._counting:
            self._wanted += 1
        is_first = self._first.acquire(timeout=0 if self._is_proven else _PATIENCE_S)
        try:
            if self._refusal is not None and self.tries.wait_s:
                raise self._refusal.told()
            return self._judged(attempt)
        finally:
            if is_first:
                self._first.release()
            with self._counting:
                self._wanted -= 1
                self._is_proven = self._is_proven and self._wanted > 0

    def recall(self, refusals: int, wait_s: float, refusal: NotLetIn) -> None:
        """Restore the rejection count and backoff that an earlier process saved."""
        self._refusal = refusal
        self.tries.recall(refusals, wait_s)

    def _judged(self, attempt: Callable[[], T]) -> T:
        """Call `attempt`, and record whether the server accepted or rejected the credentials."""
        try:
            done = attempt()
        except NotLetIn as refusal:
            self._is_proven, self._refusal = False, refusal
            self.tries.refused()
            raise refusal.told() from None
        self._is_proven = True
        self.tries.accepted()
        return done


_turns: Final[dict[WebAddress, LoginTurns]] = {}


def turns_at(address: WebAddress) -> LoginTurns:
    """Return the gate shared by all callers with this URL and these credentials, since the server counts them as one."""
    return _turns.setdefault(address, LoginTurns())


def wish_all(at: Iterable[WebAddress] | None = None) -> None:
    """End the authentication backoff for the given addresses, or for all addresses if `at` is None."""
    for address in list(_turns) if at is None else at:
        turns_at(address).tries.wish()
