"""Finds out which decoding of non-ASCII credentials (UTF-8 or Java's ISO-8859-1) the servers accept."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Protocol, TypeVar

from ktui.adapters.authentication.security import PasswordLogin, Security
from ktui.adapters.common.errors import AuthenticationBackoffError, AuthenticationError

T = TypeVar("T")


class HasSecurity(Protocol):
    """An object that authenticates with the current value of its `security` attribute."""

    security: Security

    def allow_other_encoding(self) -> None:
        """Lift the backoff, so that the rejection of one decoding of the credentials does not delay the other."""


class LoginEncodingResolver:
    """A resolver that finds which of two decodings of the credentials is right.

    It costs at most one extra failed attempt, because accounts are locked after a few. Connections authenticate
    one at a time until a decoding is accepted. Both are tried back to back only the first time, and later
    attempts alternate.
    """

    def __init__(self, holder: HasSecurity) -> None:
        self._holder = holder
        self._attempt_lock = asyncio.Lock()
        self._has_tried_both = False

    async def authenticate(self, attempt: Callable[[], Awaitable[T]]) -> T:
        """Run `attempt`, switching to the other decoding of the credentials if it is rejected, and return its result.

        Propagates errors from `attempt`. Raises AuthenticationError if no decoding is accepted.
        """
        if self._ambiguous_login() is None:
            return await attempt()
        async with self._attempt_lock:
            while (credentials := self._ambiguous_login()) is not None:
                try:
                    result = await attempt()
                except AuthenticationBackoffError:
                    raise
                except AuthenticationError:
                    if (
                        self._ambiguous_login() is not credentials
                    ):  # The credentials were reloaded in the meantime.
                        raise
                    self._use_login(credentials.swap_encodings())
                    if self._has_tried_both:
                        raise
                    self._has_tried_both = True
                    self._holder.allow_other_encoding()
                else:
                    self._use_login(replace(credentials, other=None))
                    return result
        return await attempt()

    def _ambiguous_login(self) -> PasswordLogin | None:
        """Return the current credentials if they still have two possible decodings, or else None."""
        credentials = self._holder.security.login
        return (
            credentials if isinstance(credentials, PasswordLogin) and credentials.other is not None else None
        )

    def _use_login(self, credentials: PasswordLogin) -> None:
        """Replace the credentials in the holder's security settings."""
        self._holder.security = replace(self._holder.security, login=credentials)
