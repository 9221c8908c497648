"""The SASL OAUTHBEARER exchange, and the types and errors for its tokens."""

import base64
import json
from collections.abc import Awaitable, Callable
from datetime import UTC, datetime

from ktui.adapters.client.authentication.security import OAuthLogin
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.common.secret import Secret

type FetchedToken = tuple[Secret, float]
"""A token and its lifetime in seconds."""


class TokenError(Exception):
    """Raised when a token or Kerberos ticket cannot be obtained. The message names the source and the reason."""

    def __init__(self, *args: object, kind: FailureKind = FailureKind.TOKEN_ENDPOINT) -> None:
        super().__init__(*args)
        self.kind = kind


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


def redacted_token_url(credentials: OAuthLogin) -> str:
    """Return the token URL without its query string, which may contain secrets."""
    return credentials.token_url.split("?", 1)[0]


def token_expiry(token: Secret) -> datetime | None:
    """Return the `exp` claim of a JWT without verifying it, or None if the token has none."""
    try:
        # Some issuers use the standard alphabet, about which the URL-safe decoder warns.
        payload = token.reveal().split(".")[1].replace("-", "+").replace("_", "/")
        claims = json.loads(base64.b64decode(payload, padded=False))
        return datetime.fromtimestamp(claims["exp"], UTC)
    except LookupError, TypeError, ValueError, OverflowError, OSError, RecursionError:
        return None
