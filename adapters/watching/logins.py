"""A refused login, remembered over a restart: a watcher that is restarted every ten seconds would lock the account."""

from __future__ import annotations

import hashlib
import io
import os
import urllib.error
from dataclasses import replace
from email.message import Message
from http import HTTPStatus
from math import inf, isinf
from typing import Any, Final

from ktui.adapters.authentication.security import OAuthLogin, PasswordLogin, Security
from ktui.adapters.common.errors import ConnectFailed, ConnectStep, NobodyReached
from ktui.adapters.common.login_tries import WAITS_S
from ktui.adapters.common.secret import Secret
from ktui.adapters.common.web_address import WebAddress
from ktui.adapters.routes.login_turns import NotLetIn, turns_at
from ktui.adapters.watching.memory import Memory
from ktui.frozen import frozen

_ROUNDS: Final = 10_000
_MARK_BYTES: Final = 3
"""Enough to see that it is another password, and too few to tell which one it is."""


@frozen
class Refusals:
    count: int
    next_at: float
    """Seconds since the epoch; inf: not before somebody wants it."""
    reason: str
    salt: bytes
    mark: str

    def wait_s(self, now: float) -> float:
        return inf if isinf(self.next_at) else min(max(0.0, self.next_at - now), max(WAITS_S))


class RefusedLogin:
    """At one place. It counts as long as the login is the same."""

    def __init__(self, memory: Memory, file: str = "login") -> None:
        self._memory = memory
        self._file = file
        self._known = memory.read(file, _refusals_of)
        self._is_counted_ahead = False

    def of(self, login: Secret) -> Refusals | None:
        """None: this one was not refused since it was accepted last."""
        known = self._known
        return known if known is not None and _mark(login, known.salt) == known.mark else None

    def refused(self, login: Secret, reason: str, least_s: float, now: float) -> None:
        """`least_s`: what the connections would wait by themselves."""
        count, salt = 0 if (known := self.of(login)) is None else known.count, os.urandom(16)
        wait_s = max(least_s, _wait_after(count))
        self._keep(Refusals(count + 1, now + wait_s, reason, salt, _mark(login, salt)))

    def tries_again(self, login: Secret, now: float) -> None:
        """Store this try as refused beforehand: a watcher that is killed before the answer would not count it."""
        if (known := self.of(login)) is not None:
            next_one = replace(known, count=known.count + 1, next_at=now + _wait_after(known.count))
            self._memory.write(self._file, _document(next_one))
            self._is_counted_ahead = True

    def reached_nobody(self) -> None:
        """Take back what `tries_again` stored: no server saw the login."""
        if self._is_counted_ahead:
            self._keep(self._known)

    def accepted(self) -> None:
        if self._known is not None:
            self._keep(None)

    def wish(self) -> None:
        """Somebody wants one more try now."""
        self._known = self._known and replace(self._known, next_at=0.0)

    def _keep(self, known: Refusals | None) -> None:
        self._known, self._is_counted_ahead = known, False
        self._memory.write(self._file, known and _document(known))


class WorkerLogin:
    """The login at a worker of Kafka Connect: after a restart its count of refusals goes on where it was."""

    def __init__(self, memory: Memory, address: WebAddress, login: Secret, now: float) -> None:
        self._kept = RefusedLogin(memory, f"login-{hashlib.sha256(address.url.encode()).hexdigest()[:12]}")
        self._url, self._login, self._turns = address.url, login, turns_at(address)
        known = self._kept.of(login)
        if known is not None and known.count > self._turns.tries.refusals:
            self._turns.recall(known.count, known.wait_s(now), NotLetIn(self._refusal))
        self._count = self._turns.tries.refusals

    def follow(self, now: float) -> None:
        tries = self._turns.tries
        before, self._count = self._count, tries.refusals
        if self._count > before:
            self._kept.refused(self._login, HTTPStatus.UNAUTHORIZED.phrase, tries.wait_s, now)
        elif self._count < before:
            self._kept.accepted()

    def _refusal(self) -> Exception:
        status = HTTPStatus.UNAUTHORIZED
        return urllib.error.HTTPError(self._url, status.value, status.phrase, Message(), io.BytesIO())


def ended_before_login(error: Exception | None) -> bool:
    """At every address. Not so at the step PROTOCOL: a login that is not answered in time may be told as that."""
    if isinstance(error, NobodyReached):
        return all(map(ended_before_login, error.failures))
    early = (ConnectStep.NAME, ConnectStep.CONNECT, ConnectStep.TLS)
    return isinstance(error, ConnectFailed) and error.step in early


def _wait_after(count: int) -> float:
    """`count`: the refusals before this one."""
    return WAITS_S[count] if count < len(WAITS_S) else inf


def login_of(*securities: Security) -> Secret:
    """All that a server, or a host on the way to it, may refuse."""
    return Secret(repr([(_secrets(one), one.via and one.via.written) for one in securities]))


def _secrets(security: Security) -> object:
    login = security.login
    if isinstance(login, PasswordLogin):
        readings = (one for one in (login, login.other) if one is not None)
        return sorted((str(one.mechanism), one.username, one.password.reveal()) for one in readings)
    if isinstance(login, OAuthLogin):
        return login.token_url, login.client_id, login.client_secret.reveal()
    return login


def _mark(login: Secret, salt: bytes) -> str:
    return hashlib.pbkdf2_hmac("sha256", login.reveal().encode(), salt, _ROUNDS, _MARK_BYTES).hex()


def _document(known: Refusals) -> object:
    next_at = None if isinf(known.next_at) else known.next_at
    told = {"count": known.count, "next_at": next_at, "reason": known.reason}
    return {**told, "salt": known.salt.hex(), "mark": known.mark}


def _refusals_of(told: Any) -> Refusals | None:
    if told is None:
        return None
    next_at, salt = inf if told["next_at"] is None else float(told["next_at"]), bytes.fromhex(told["salt"])
    return Refusals(int(told["count"]), next_at, str(told["reason"]), salt, told["mark"])
