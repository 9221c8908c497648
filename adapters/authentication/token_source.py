"""The tokens of OAUTHBEARER, whoever gives them."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable
from functools import partial
from typing import Final

from ktui.adapters.authentication.msk_iam import signed
from ktui.adapters.authentication.oauth import FetchedToken, NoToken, endpoint_of
from ktui.adapters.authentication.security import AwsLogin, OAuthLogin, Security, TlsSettings
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.secret import Secret
from ktui.adapters.routes.route import Route

_KEPT_PART_OF_LIFE: Final = 0.8
FAILURE_HOLDS_S: Final = 10.0
"""All connections that want a token share the failure to get one; it may come when nobody waits any more."""


def tokens_of(security: Security) -> TokenSource | None:
    """None: its login needs none."""
    login = security.login
    if not isinstance(login, OAuthLogin | AwsLogin):
        return None
    return TokenSource(login, security.via, partial(_trust, security))


def _trust(security: Security) -> TlsSettings:
    """Of what the brokers' settings say only that; ConfigError."""
    login = security.login
    if isinstance(login, OAuthLogin) and login.tls is not None:
        return login.tls
    tls = security.tls if security.tls.reread is None else security.tls.reread()
    return TlsSettings(trusted=tls.trusted, source=tls.source)


class TokenSource:
    """Gives a token that is still good for a while; without one, a daemon thread fetches it for all who ask."""

    def __init__(
        self,
        login: OAuthLogin | AwsLogin,
        via: Route | None = None,
        trust: Callable[[], TlsSettings] | None = None,
    ) -> None:
        self._login = login
        self._via = via
        self._trust = trust
        self._token: Secret | None = None
        self._good_until = (0.0, 0.0)
        """By both clocks: the steady one stands still while a laptop sleeps, and the other one may be set."""
        self._failure: NoToken | None = None
        self._failed_at = 0.0
        self._under_way: asyncio.Future[FetchedToken | Exception] | None = None

    async def token(self, host: str) -> Secret:
        """For this broker, and the others of its cluster. Raises NoToken."""
        if self._token is not None and self._is_good:
            return self._token
        if self._under_way is None:
            if self._failure is not None and time.monotonic() < self._failed_at + FAILURE_HOLDS_S:
                raise self._failure.with_traceback(None) from None
            self._under_way = daemon_thread.start(lambda: self._fetch(host), "fetch a token")
            self._under_way.add_done_callback(self._keep)
        outcome = await asyncio.shield(self._under_way)
        if isinstance(outcome, Exception):
            raise self._named(outcome)
        return outcome[0]

    def forget(self) -> None:
        """The token was refused: fetch a new one next time."""
        self._token = None

    def wish(self) -> None:
        """Somebody wants a token to be asked for now."""
        self._failure = None

    def _keep(self, fetched: asyncio.Future[FetchedToken | Exception]) -> None:
        """Keep the token for the next caller, even if nobody waits for it any more."""
        self._under_way, outcome = None, fetched.result()
        if isinstance(outcome, Exception):
            self._failure, self._failed_at = self._named(outcome), time.monotonic()
        else:
            self._token, lifetime_s = outcome
            kept_s = lifetime_s * _KEPT_PART_OF_LIFE
            self._good_until = (time.monotonic() + kept_s, time.time() + kept_s)

    @property
    def _is_good(self) -> bool:
        steady, wall = self._good_until
        return time.monotonic() <= steady and time.time() <= wall

    def _named(self, error: Exception) -> NoToken:
        return (
            error if isinstance(error, NoToken) else NoToken(f"cannot get a token from {self.where}: {error}")
        )

    @property
    def extensions(self) -> tuple[tuple[str, str], ...]:
        return self._login.extensions if isinstance(self._login, OAuthLogin) else ()

    @property
    def where(self) -> str:
        """Tokens come from."""
        return endpoint_of(self._login) if isinstance(self._login, OAuthLogin) else "AWS"

    def _fetch(self, host: str) -> FetchedToken:
        if isinstance(self._login, OAuthLogin):
            from ktui.adapters.authentication.token_endpoint import granted  # with all of HTTP

            return granted(self._login, self._via, self._trust)
        return signed(self._login, host)
