"""Paces authentication from many threads to one server, so that concurrent attempts are not all rejected."""

import threading
import time
from collections.abc import Callable, Iterable
from typing import Final

from ktui.adapters.common.backoff import Clock, LoginBackoff
from ktui.adapters.common.web_address import WebAddress

_FIRST_ATTEMPT_WAIT_S: Final = 1.0
"""The longest wait for the first attempt. A server rejects credentials at once, but an accepted request may
take long.
"""


class CredentialsRejectedError(Exception):
    """Raised by an attempt to signal that the server rejected the username and password."""

    def __init__(self, make_error: Callable[[], Exception]) -> None:
        """Store `make_error`, a factory that creates a new exception for each caller with the same credentials."""
        super().__init__()
        self.make_error = make_error


class LoginGate:
    """A thread-safe gate for one account on one server. It lets one attempt go first, and backs off after a
    rejection.
    """

    def __init__(self, clock: Clock = time.monotonic) -> None:
        self.tries = LoginBackoff(clock)
        self._first_attempt_lock = threading.Lock()
        self._count_lock = threading.Lock()
        self._pending = 0
        self._is_proven = False
        """True if an attempt in the current burst was accepted."""
        self._refusal: CredentialsRejectedError | None = None

    def run[T](self, attempt: Callable[[], T]) -> T:
        """Call `attempt` when it is this thread's turn, and return its result.

        If it raises CredentialsRejectedError, the exception from that error's factory is raised instead, for this
        caller and for all others until the backoff ends.
        """
        with self._count_lock:
            self._pending += 1
        is_first = self._first_attempt_lock.acquire(timeout=0 if self._is_proven else _FIRST_ATTEMPT_WAIT_S)
        try:
            if self._refusal is not None and self.tries.wait_s:
                raise self._refusal.make_error()
            return self._run_attempt(attempt)
        finally:
            if is_first:
                self._first_attempt_lock.release()
            with self._count_lock:
                self._pending -= 1
                self._is_proven = self._is_proven and self._pending > 0

    def restore(self, refusals: int, wait_s: float, refusal: CredentialsRejectedError) -> None:
        """Restore the rejection count and backoff that an earlier process saved."""
        self._refusal = refusal
        self.tries.restore(refusals, wait_s)

    def _run_attempt[T](self, attempt: Callable[[], T]) -> T:
        """Call `attempt`, and record whether the server accepted or rejected the credentials."""
        try:
            result = attempt()
        except CredentialsRejectedError as refusal:
            self._is_proven = False
            self._refusal = refusal
            self.tries.record_rejection()
            raise refusal.make_error() from None
        self._is_proven = True
        self.tries.record_success()
        return result


_gates: Final[dict[WebAddress, LoginGate]] = {}


def login_gate_for(address: WebAddress) -> LoginGate:
    """Return the gate shared by all callers with this URL and credentials, which the server counts as one."""
    return _gates.setdefault(address, LoginGate())


def retry_logins_now(at: Iterable[WebAddress] | None = None) -> None:
    """End the authentication backoff for the given addresses, or for all addresses if `at` is None."""
    for address in list(_gates) if at is None else at:
        login_gate_for(address).tries.retry_now()
