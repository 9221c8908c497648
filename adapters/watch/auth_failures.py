"""Persists authentication failures across restarts.

Without this, a watcher that is restarted every ten seconds would get its account locked.
"""

import hashlib
import os
from dataclasses import replace
from http import HTTPStatus
from math import inf, isinf
from typing import Any, Final

from ktui.adapters.client.authentication.credential_files import credential_file_digest
from ktui.adapters.client.authentication.security import OAuthLogin, PasswordLogin, Security
from ktui.adapters.client.http.errors import status_error
from ktui.adapters.client.tunnels.login_gate import CredentialsRejectedError, login_gate_for
from ktui.adapters.common.backoff import LOGIN_BACKOFFS_S, login_delay_s
from ktui.adapters.common.errors import AllAddressesFailedError, ConnectError, ConnectStep
from ktui.adapters.common.secret import Secret
from ktui.adapters.common.web_address import WebAddress
from ktui.adapters.watch.state_store import WatchStateStore
from ktui.frozen import frozen

_PBKDF2_ITERATIONS: Final = 10_000
_FINGERPRINT_BYTES: Final = 3
"""The length of a fingerprint: enough to detect a changed password, and too short to identify it."""


@frozen
class AuthFailures:
    """The number of times that some credentials were rejected, and the time of the next attempt.

    `mark` is a salted fingerprint of the credentials.
    """

    count: int
    next_at: float
    """The time of the next attempt in epoch seconds, or inf if only the user can trigger one."""
    reason: str
    salt: bytes
    mark: str

    def wait_s(self, now: float) -> float:
        """Return the seconds until the next attempt is allowed, or inf if there is no automatic retry."""
        return inf if isinf(self.next_at) else min(max(0.0, self.next_at - now), max(LOGIN_BACKOFFS_S))


class AuthFailureStore:
    """A persistent count of authentication failures at one server, valid while the credentials stay the same."""

    def __init__(self, memory: WatchStateStore, file: str = "login") -> None:
        self._store = memory
        self._file = file
        self._failures = memory.read(file, _failures_from_json)
        self._is_counted_ahead = False
        self._was_suspended = False
        """Whether automatic retries had ended before the user requested one. A restart must not resume them."""

    def failures_for(self, login: Secret) -> AuthFailures | None:
        """Return the failures recorded for these credentials, or None if there were none since they last succeeded."""
        failures = self._failures
        return (
            failures if failures is not None and _fingerprint(login, failures.salt) == failures.mark else None
        )

    def record_failure(self, login: Secret, reason: str, least_s: float, now: float) -> None:
        """Record a rejection and schedule the next attempt. `least_s` is the backoff that the connections
        already apply.
        """
        count = 0 if (failures := self.failures_for(login)) is None else failures.count
        salt = os.urandom(16)
        wait_s = max(least_s, login_delay_s(count))
        self._save(AuthFailures(count + 1, now + wait_s, reason, salt, _fingerprint(login, salt)))

    def record_attempt(self, login: Secret, now: float) -> None:
        """Save a retry of rejected credentials as a failure in advance.

        Otherwise, a watcher that is killed before the response arrives would not count the attempt.
        """
        if (failures := self.failures_for(login)) is not None:
            next_at = inf if self._was_suspended else now + login_delay_s(failures.count)
            presumed = replace(failures, count=failures.count + 1, next_at=next_at)
            self._store.write(self._file, _failures_to_json(presumed))
            self._is_counted_ahead = True

    def undo_attempt(self) -> None:
        """Revert the failure that was saved in advance, because no server received the credentials."""
        if self._is_counted_ahead:
            self._save(self._failures)

    def record_success(self) -> None:
        """Clear the recorded failures after authentication succeeds."""
        if self._failures is not None:
            self._save(None)

    def retry_now(self) -> None:
        """Allow one more authentication attempt immediately."""
        self._was_suspended |= self._failures is not None and isinf(self._failures.next_at)
        self._failures = self._failures and replace(self._failures, next_at=0.0)

    def _save(self, failures: AuthFailures | None) -> None:
        """Replace the recorded failures, in memory and on disk."""
        self._failures = failures
        self._is_counted_ahead = False
        self._was_suspended = False
        self._store.write(self._file, failures and _failures_to_json(failures))


class ConnectAuthTracker:
    """A tracker that persists authentication failures at a Connect worker, so that the backoff survives a restart."""

    def __init__(self, memory: WatchStateStore, address: WebAddress, login: Secret, now: float) -> None:
        self._failure_store = AuthFailureStore(
            memory, f"login-{hashlib.sha256(address.url.encode()).hexdigest()[:12]}"
        )
        self._login = login
        self._turns = login_gate_for(address)
        failures = self._failure_store.failures_for(login)
        if failures is not None and failures.count > self._turns.tries.refusals:
            self._turns.restore(
                failures.count,
                failures.wait_s(now),
                CredentialsRejectedError(status_error(HTTPStatus.UNAUTHORIZED).copy),
            )
        self._count = self._turns.tries.refusals

    def sync(self, now: float) -> None:
        """Save any authentication failure or success at the worker since the last call."""
        tries = self._turns.tries
        before = self._count
        self._count = tries.refusals
        if self._count > before:
            self._failure_store.record_failure(self._login, HTTPStatus.UNAUTHORIZED.phrase, tries.wait_s, now)
        elif self._count < before:
            self._failure_store.record_success()


def failed_before_authentication(error: Exception | None) -> bool:
    """Return whether the connection failed at every address before any credentials were sent.

    A failure at the PROTOCOL step does not count, because an authentication timeout may be reported as one.
    """
    if isinstance(error, AllAddressesFailedError):
        return all(map(failed_before_authentication, error.failures))
    early = (ConnectStep.NAME, ConnectStep.CONNECT, ConnectStep.TLS)
    return isinstance(error, ConnectError) and error.step in early


def combined_credentials(*securities: Security) -> Secret:
    """Return one secret that covers all credentials and tunnels of these settings, for detecting changes to them."""
    return Secret(
        repr(
            [
                (_revealed_credentials(security), security.via and security.via.written)
                for security in securities
            ]
        )
    )


def _revealed_credentials(security: Security) -> object:
    """Return the credentials of a security config in a comparable form, with their secrets revealed."""
    credentials = security.login
    if isinstance(credentials, PasswordLogin):
        # Stored digests were computed from a list.
        return [(str(credentials.mechanism), credentials.username, credentials.password.reveal())]
    settings: object = credentials
    if isinstance(credentials, OAuthLogin):
        settings = credentials.token_url, credentials.client_id, credentials.client_secret.reveal()
    digest = credential_file_digest(security)
    return settings if digest is None else (settings, digest)


def _fingerprint(credentials: Secret, salt: bytes) -> str:
    """Return a short salted hash of the credentials."""
    return hashlib.pbkdf2_hmac(
        "sha256", credentials.reveal().encode(), salt, _PBKDF2_ITERATIONS, _FINGERPRINT_BYTES
    ).hex()


def _failures_to_json(failures: AuthFailures) -> object:
    next_at = None if isinf(failures.next_at) else failures.next_at
    fields = {"count": failures.count, "next_at": next_at, "reason": failures.reason}
    return {**fields, "salt": failures.salt.hex(), "mark": failures.mark}


def _failures_from_json(document: Any) -> AuthFailures | None:
    if document is None:
        return None
    next_at = inf if document["next_at"] is None else float(document["next_at"])
    salt = bytes.fromhex(document["salt"])
    return AuthFailures(int(document["count"]), next_at, str(document["reason"]), salt, document["mark"])
