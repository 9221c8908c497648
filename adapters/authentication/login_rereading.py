"""A login that was refused may be another one in its file by now: passwords are changed while a console is open."""

from __future__ import annotations

import asyncio
import logging
from dataclasses import replace
from typing import Final

from ktui.adapters.authentication.security import PasswordLogin, Security
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.login_tries import Clock

LOOK_S: Final = 5.0
"""The shortest time between two looks."""
log = logging.getLogger(__name__)


class LoginRereading:
    """Reads it again, once for all who ask at the same time."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._next_at = 0.0
        self._is_wished = False
        self._under_way: asyncio.Future[Security | Exception] | None = None
        """It may take longer than who asks can wait."""

    def wish(self) -> None:
        """Somebody is there and wants it: a program that tells the secret may be started too."""
        self._is_wished = True

    async def renewed(self, before: Security) -> Security | None:
        """None: it is the same, or cannot be read; or it is too early to look again."""
        if self._under_way is None:
            if before.reread is None or not (self._is_wished or self._is_due(before)):
                return None
            self._is_wished = False
            self._next_at = self._clock() + LOOK_S
            self._under_way = daemon_thread.start(before.reread, "read the login again")
        reading = self._under_way
        now = await asyncio.shield(reading)
        if self._under_way is reading:
            self._under_way = None
        if isinstance(now, Exception):  # it may just be being written
            log.info("cannot reload the credentials: %s", now)
            return None
        if _is_same(before, now):
            return None
        return replace(now, via=before.via, places=before.places)

    def _is_due(self, before: Security) -> bool:
        return not before.reread_starts_program and self._clock() >= self._next_at


def _is_same(before: Security, now: Security) -> bool:
    """Whichever of its readings was settled on."""
    old, new = before.login, now.login
    if isinstance(old, PasswordLogin) and isinstance(new, PasswordLogin):
        return replace(old, other=None) in (replace(new, other=None), new.other)
    return old == new
