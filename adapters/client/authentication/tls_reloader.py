"""Reloads the client certificate and the truststore after a failed handshake, since both are rotated."""

import asyncio
import logging
import ssl
from collections.abc import Callable
from contextlib import suppress
from functools import partial

from ktui.adapters.client.authentication.credential_reloader import RELOAD_INTERVAL_S
from ktui.adapters.client.authentication.security import Security, TlsSettings
from ktui.adapters.client.authentication.tls import create_ssl_context
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.backoff import Clock
from ktui.adapters.common.errors import ConfigError

type _Loaded = tuple[TlsSettings, ssl.SSLContext]
log = logging.getLogger(__name__)


class TlsReloader:
    """A rate-limited reloader of TLS settings, which it passes to `adopt`. Concurrent callers share one reload."""

    def __init__(self, clock: Clock, adopt: Callable[[TlsSettings, ssl.SSLContext], None]) -> None:
        self._clock = clock
        self._adopt = adopt
        self._is_wanted = False
        self._next_at = 0.0
        self._pending: asyncio.Future[_Loaded | Exception] | None = None

    def record_failure(self) -> None:
        """Schedule a reload, because a connection failed in a way that a certificate can explain."""
        self._is_wanted = True

    def retry_now(self) -> None:
        """Reload before the next connection, at the user's request."""
        self._is_wanted = True
        self._next_at = 0.0

    async def reload_if_due(self, security: Security, timeout_s: float) -> None:
        """Start a reload if one is due, and wait for it briefly. One that takes longer is adopted when it ends."""
        is_due = self._is_wanted and self._clock() >= self._next_at
        if is_due and self._pending is None and security.protocol.has_tls:
            self._next_at = self._clock() + RELOAD_INTERVAL_S
            self._is_wanted = False
            self._pending = daemon_thread.start(partial(_load, security), "reload the certificates")
            self._pending.add_done_callback(self._finish)
        if self._pending is not None:
            await asyncio.wait([self._pending], timeout=min(timeout_s, self._next_at - self._clock()))

    def _finish(self, reload: asyncio.Future[_Loaded | Exception]) -> None:
        outcome = reload.result()
        self._pending = None
        if isinstance(outcome, Exception):  # The certificate may have been replaced before its key.
            log.info("cannot reload the certificates: %s", outcome)
        else:
            self._adopt(*outcome)


def _load(security: Security) -> _Loaded:
    """Read the current TLS settings and build their context. Raises ConfigError."""
    if security.reread is not None and not security.reread_starts_program:
        # A new store may come with a new path or password. Settings from a pipe cannot be read twice.
        with suppress(ConfigError):
            if (current := security.reread()).protocol.has_tls:
                return current.tls, create_ssl_context(current.tls)
    tls = security.tls if security.tls.reread is None else security.tls.reread()
    return tls, create_ssl_context(tls)
