"""Logins of many threads at one server: those that begin together are not refused together."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterable
from typing import Final, TypeVar

from ktui.adapters.common.login_tries import Clock, LoginTries
from ktui.adapters.common.web_address import WebAddress

T = TypeVar("T")

_PATIENCE_S: Final = 1.0
"""A server refuses a login at once; what it does with one that it takes may last."""


class NotLetIn(Exception):
    """A server refused the name and password."""

    def __init__(self, told: Callable[[], Exception]) -> None:
        """`told`: what is raised for it, anew for each who would have tried the same."""
        super().__init__()
        self.told = told


class LoginTurns:
    """Of one account at one server."""

    def __init__(self, clock: Clock = time.monotonic) -> None:
        self.tries = LoginTries(clock)
        self._first = threading.Lock()
        self._counting = threading.Lock()
        self._wanted = 0
        self._is_proven = False
        """Whether one of those that are wanted at this moment was accepted."""
        self._refusal: NotLetIn | None = None

    def tried(self, attempt: Callable[[], T]) -> T:
        """What it gives. An attempt that raises NotLetIn is told as that says, and so are others while that holds."""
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
        """Go on where an earlier process was."""
        self._refusal = refusal
        self.tries.recall(refusals, wait_s)

    def _judged(self, attempt: Callable[[], T]) -> T:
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
    """The same for all who ask there with the same login: for its server they are one."""
    return _turns.setdefault(address, LoginTurns())


def wish_all(at: Iterable[WebAddress] | None = None) -> None:
    """Somebody wants the logins at these addresses to be tried now; None: at all."""
    for address in list(_turns) if at is None else at:
        turns_at(address).tries.wish()
