"""Decides when a keytab is used to get a ticket.

Each attempt with an outdated keytab counts as a failure at the KDC, which may lock the account for every
service that shares it. Given a keytab, libkrb5 makes such an attempt for each connection and hides the error.
Connections therefore get only a ticket cache, which is filled here.
"""

import itertools
import logging
import threading
import time
from collections.abc import Callable
from typing import Final

from ktui.adapters.client.authentication.credential_files import file_digest
from ktui.adapters.client.authentication.oauth import TokenError, TokenRejectedError
from ktui.adapters.common.backoff import Clock
from ktui.adapters.common.errors import FailureKind

_REFRESH_FRACTION: Final = 0.8
"""The share of a ticket's lifetime after which it is replaced, as in Java's client."""
_RETRY_S: Final = 10.0
"""The delay after a failure that does not count against the account, such as an unreachable KDC."""
_EXPIRY_MARGIN_S: Final = 1.0
"""libkrb5 rounds lifetimes to seconds."""
_CACHE_NAMES: Final = map("MEMORY:ktui-{}".format, itertools.count())
log = logging.getLogger(__name__)


class KeytabTickets:
    """The ticket of one principal in one keytab, shared by all threads."""

    def __init__(self, path: str, kinit: Callable[[str], float], clock: Clock = time.time) -> None:
        """`kinit` fills the named cache and returns the ticket's lifetime in seconds, or raises TokenError."""
        self._path = path
        self._kinit = kinit
        self._clock = clock
        self._lock = threading.Lock()
        self._cache = ""
        self._empty_cache = next(_CACHE_NAMES)
        self._refresh_at = self._expires_at = self._retry_at = 0.0
        self._failure: tuple[str, TokenError] | None = None
        """The keytab's digest at the last attempt, and the error, if that attempt failed."""

    def cache(self) -> str:
        """Return the name of a cache with a valid ticket. Blocks, and raises TokenError if there is none."""
        if self._lock.acquire(blocking=not self._is_valid):
            try:
                if self._clock() >= self._refresh_at:
                    self._refresh()
            except TokenError:
                if not self._is_valid:
                    raise
            finally:
                self._lock.release()
        return self._cache

    def retry_now(self) -> None:
        """Allow one more attempt, unless the ticket still works: the user has then seen no error to retry."""
        if not self._is_valid:
            self._failure = None

    @property
    def _is_valid(self) -> bool:
        return self._clock() < self._expires_at

    def _refresh(self) -> None:
        """Get a new ticket, or repeat the last error if it still applies."""
        try:
            digest = file_digest(self._path)
        except OSError as error:
            reason = f"cannot read the keytab {self._path}: {error.strerror}"
            raise TokenError(reason, kind=FailureKind.KEYTAB) from None
        if (last := self._failure) is not None:
            failed_digest, failure = last
            is_due = not isinstance(failure, TokenRejectedError) and self._clock() >= self._retry_at
            if digest == failed_digest and not is_due:
                raise failure.with_traceback(None)
        try:
            # libkrb5 reports a failure only if the cache is empty.
            lifetime_s = self._kinit(self._empty_cache) - _EXPIRY_MARGIN_S
        except TokenError as error:
            self._retry_at = self._clock() + _RETRY_S
            self._failure = (digest, error)
            if self._is_valid:
                log.warning("%s; the current ticket expires in %d s", error, self._expires_at - self._clock())
            raise
        self._cache = self._empty_cache
        self._empty_cache = next(_CACHE_NAMES)
        self._failure = None
        now = self._clock()
        self._refresh_at = now + lifetime_s * _REFRESH_FRACTION
        self._expires_at = now + lifetime_s
