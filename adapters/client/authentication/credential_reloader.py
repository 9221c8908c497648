"""Reloads rejected credentials from their file, since passwords can be rotated while the console is open."""

import asyncio
import logging
from dataclasses import replace
from functools import partial
from typing import Final

from ktui.adapters.client.authentication.credential_files import credential_file_digest
from ktui.adapters.client.authentication.security import Security
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.backoff import Clock
from ktui.adapters.common.concurrency import shielded

RELOAD_INTERVAL_S: Final = 5.0
"""The minimum time between two reloads."""
log = logging.getLogger(__name__)


class CredentialReloader:
    """A rate-limited reloader of credentials. Concurrent callers share one reload."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._next_at = 0.0
        self._is_requested = False
        self._pending_reload: asyncio.Future[tuple[Security, str | None] | Exception] | None = None
        """The reload in progress, which may outlast the caller that started it."""
        self._file_digest: str | None = None

    def track(self, security: Security) -> None:
        """Remember the content of the keytab or token file in use, so that a new one counts as a change."""
        self._file_digest = credential_file_digest(security)

    def retry_now(self) -> None:
        """Allow an immediate reload at the user's request, even one that runs a command to get the secret."""
        self._is_requested = True

    async def reload(self, before: Security) -> Security | None:
        """Reload the security settings, and return them if the credentials have changed.

        Returns None if they are unchanged or unreadable, or if it is too early to reload.
        """
        if self._pending_reload is None:
            if not self._is_requested and self._clock() < self._next_at:
                return None
            work = partial(_read, before, may_run_command=self._is_requested)
            self._is_requested = False
            self._next_at = self._clock() + RELOAD_INTERVAL_S
            self._pending_reload = daemon_thread.start(work, "reload the credentials")
        reload = self._pending_reload
        outcome = await shielded(reload)
        if self._pending_reload is reload:
            self._pending_reload = None
        if isinstance(outcome, Exception):  # The file may be in the middle of being written.
            log.info("cannot reload the credentials: %s", outcome)
            return None
        reloaded, digest = outcome
        if before.login == reloaded.login and digest in (None, self._file_digest):
            return None
        return replace(reloaded, via=before.via, places=before.places)


def _read(security: Security, *, may_run_command: bool) -> tuple[Security, str | None]:
    """Return the current settings, and the digest of the keytab or token file that they name."""
    if security.reread is not None and (may_run_command or not security.reread_starts_program):
        security = security.reread()
    return security, credential_file_digest(security)
