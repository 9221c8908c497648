"""The SASL OAUTHBEARER exchange, and the types and errors for its tokens."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

from ktui.adapters.authentication.security import OAuthLogin
from ktui.adapters.common.secret import Secret

FetchedToken = tuple[Secret, float]
"""A token and its lifetime in seconds."""


class TokenError(Exception):
    """Raised when a token or Kerberos ticket cannot be obtained. The message names the source and the reason."""


class TokenRejectedError(TokenError):
    """Raised when the issuer of tokens rejects the client's credentials."""


class OAuthAuthenticator:
    """A wrapper for aiokafka's OAUTHBEARER exchange that handles rejected tokens.

    aiokafka ignores the error in the first response (RFC 7628, 3.2.3), so it treats a rejected token as
    accepted.
    """

    def __init__(self, step: Callable[[bytes | None], Awaitable[tuple[bytes, bool] | None]]) -> None:
        self._step = step

    async def step(self, answer: bytes | None) -> tuple[bytes, bool] | None:
        """Return the next SASL message. If the broker responded with an error, acknowledge it so that the
        exchange fails.
        """
        if answer:
            return b"\x01", True
        return await self._step(answer)


def redacted_token_url(login: OAuthLogin) -> str:
    """Return the token URL without its query string, which may contain secrets."""
    return login.token_url.split("?", 1)[0]
