"""Fetches and caches OAUTHBEARER tokens, from an OAuth endpoint or from AWS."""

import asyncio
import time
from collections.abc import Callable
from datetime import UTC, datetime
from functools import partial
from typing import Final

from ktui.adapters.client.authentication.msk_iam import generate_msk_token
from ktui.adapters.client.authentication.oauth import (
    FetchedToken,
    TokenError,
    TokenRejectedError,
    redacted_token_url,
    token_expiry,
)
from ktui.adapters.client.authentication.security import AwsLogin, OAuthLogin, Security, TlsSettings
from ktui.adapters.client.tunnels.tunnel import Tunnel
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.concurrency import shielded
from ktui.adapters.common.secret import Secret
lazy from ktui.adapters.client.authentication.token_endpoint import fetch_oauth_token

_CACHED_FRACTION: Final = 0.8
_FALLBACK_FRACTION: Final = 0.98
"""How much of its lifetime a token is used for if it cannot be refreshed. The rest allows for the login itself."""
FAILURE_CACHE_S: Final = 10.0
"""The time for which all connections share a failed fetch. The failure may arrive when no caller is waiting."""


def create_token_source(security: Security) -> TokenSource | None:
    """Create a token source for the settings, or return None if their mechanism uses no tokens."""
    credentials = security.login
    if not isinstance(credentials, OAuthLogin | AwsLogin):
        return None
    return TokenSource(credentials, security.via, partial(_endpoint_tls_settings, security))


def _endpoint_tls_settings(security: Security) -> TlsSettings:
    """Return the token endpoint's own TLS settings, or else only the CAs that are trusted for brokers.

    Raises ConfigError if they cannot be read.
    """
    credentials = security.login
    if isinstance(credentials, OAuthLogin) and credentials.tls is not None:
        return credentials.tls if credentials.tls.reread is None else credentials.tls.reread()
    tls = security.tls if security.tls.reread is None else security.tls.reread()
    return TlsSettings(trusted=tls.trusted, source=tls.source)


def _usable_lifetime_s(stated_s: float, expiry: datetime | None) -> float:
    """Return the stated lifetime of a new token, or the time until its `exp` claim if that is shorter.

    Brokers check the claim, and a gateway that caches tokens repeats their original `expires_in`. A claim that has
    already passed is ignored: if the local clock is wrong, every login would fetch another token.
    """
    remaining_s = 0.0 if expiry is None else expiry.timestamp() - time.time()
    return remaining_s if 0 < remaining_s < stated_s else stated_s


class TokenSource:
    """A cache for one token, refreshed before it expires. Concurrent callers share one fetch on a daemon thread."""

    def __init__(
        self,
        login: OAuthLogin | AwsLogin,
        via: Tunnel | None = None,
        trust: Callable[[], TlsSettings] | None = None,
    ) -> None:
        self._login = login
        self._via = via
        self._endpoint_tls_settings = trust
        self._token: Secret | None = None
        self._expiry: datetime | None = None
        self._lifetime_s = 0.0
        self._fetched_at = (0.0, 0.0)
        """The time on both clocks. The monotonic clock stops while a laptop sleeps, and the wall clock can
        be changed.
        """
        self._failure: TokenError | None = None
        self._failed_at = 0.0
        self._pending_fetch: asyncio.Future[FetchedToken | Exception] | None = None

    async def token(self, host: str) -> Secret:
        """Return a valid token for this broker and the rest of its cluster, fetching one if needed.

        Raises TokenError if the fetch fails and the previous token cannot be used instead.
        """
        if self._token is not None and self._is_younger_than(_CACHED_FRACTION):
            return self._token
        has_just_failed = self._failure is not None and time.monotonic() < self._failed_at + FAILURE_CACHE_S
        if self._pending_fetch is None and not has_just_failed:
            self._pending_fetch = daemon_thread.start(lambda: self._fetch(host), "fetch a token")
            self._pending_fetch.add_done_callback(self._cache_result)
        if (fallback := self._fallback(self._failure)) is not None:
            return fallback  # The issuer has failed before, and may hang.
        if self._pending_fetch is None:
            assert self._failure is not None
            raise self._failure.with_traceback(None) from None
        outcome = await shielded(self._pending_fetch)
        if not isinstance(outcome, Exception):
            return outcome[0]
        if (fallback := self._fallback(outcome)) is not None:
            return fallback
        raise self._as_token_error(outcome)

    def _fallback(self, failure: Exception | None) -> Secret | None:
        """Return the previous token if it can bridge this failure of the issuer.

        Rejected credentials are not bridged, because the caller must count them as a failed login.
        """
        is_outage = failure is not None and not isinstance(failure, TokenRejectedError)
        return self._token if is_outage and self._is_younger_than(_FALLBACK_FRACTION) else None

    def invalidate(self) -> None:
        """Discard the cached token after a broker rejects it, so that the next call fetches a new one."""
        self._token = None

    def describe_rejection(self, response: str) -> str:
        """Return why a broker rejected the last token. Its `response` never says that the token has expired."""
        if self._expiry is not None and self._expiry <= datetime.now(UTC):
            return f"the token from {self.where} expired at {self._expiry:%Y-%m-%d %H:%M:%S} UTC"
        return f"the broker rejected the token from {self.where}: {response}"

    def retry_now(self) -> None:
        """Discard the cached failure, so that the next call fetches a token immediately."""
        self._failure = None

    def _cache_result(self, fetched: asyncio.Future[FetchedToken | Exception]) -> None:
        """Cache the token or failure of a finished fetch, even if no caller is still waiting for it."""
        outcome = fetched.result()
        self._pending_fetch = None
        if isinstance(outcome, Exception):
            self._failure = self._as_token_error(outcome)
            self._failed_at = time.monotonic()
        else:
            self._token, lifetime_s = outcome
            self._expiry = token_expiry(self._token)
            self._lifetime_s = _usable_lifetime_s(lifetime_s, self._expiry)
            self._fetched_at = (time.monotonic(), time.time())
            self._failure = None

    def _is_younger_than(self, fraction: float) -> bool:
        """Return whether less than this fraction of the cached token's lifetime has passed on both clocks."""
        monotonic_start, wall_start = self._fetched_at
        return max(time.monotonic() - monotonic_start, time.time() - wall_start) < fraction * self._lifetime_s

    def _as_token_error(self, error: Exception) -> TokenError:
        """Wrap any other exception in a TokenError that names the source of the tokens."""
        return (
            error
            if isinstance(error, TokenError)
            else TokenError(f"cannot get a token from {self.where}: {error}")
        )

    @property
    def extensions(self) -> tuple[tuple[str, str], ...]:
        """Return the SASL extensions to send with the token."""
        return self._login.extensions if isinstance(self._login, OAuthLogin) else ()

    @property
    def where(self) -> str:
        """Return the source of the tokens for use in messages: the endpoint's URL, or "AWS"."""
        return redacted_token_url(self._login) if isinstance(self._login, OAuthLogin) else "AWS"

    def _fetch(self, host: str) -> FetchedToken:
        """Fetch a new token from the OAuth endpoint or from AWS. This blocks."""
        if isinstance(self._login, OAuthLogin):
            return fetch_oauth_token(self._login, self._via, self._endpoint_tls_settings)
        return generate_msk_token(self._login, host)
