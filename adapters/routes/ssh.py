"""Tunnels through the user's own `ssh`, with their keys, agent, configuration and jump hosts.

ktui starts its own master connection, which authenticates once. For each address, ssh forwards a Unix socket in
a private directory. The user's ControlMaster settings are ignored, because a persistent master would outlive
ktui.
"""

from __future__ import annotations

import contextlib
import itertools
import re
import socket
import threading
import time
from functools import cache
from typing import Final

from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.login_tries import Clock, LoginBackoff
from ktui.adapters.routes.guard import ProcessWatchdog
from ktui.adapters.routes.route import Tunnel, TunnelError
from ktui.adapters.routes.ssh_connection import SshConnection

PREFIX: Final = "ssh:"
_DESTINATION: Final = re.compile(
    r"(?P<who>(?:[^\s-]\S*@)?)(?:\[(?P<v6>[\w:.%]+)\]|(?P<name>\w[\w.-]*))(?::(?P<port>\d{1,5}))?"
)
_LOGIN_TIMEOUT_S: Final = 20.0
_INITIAL_BACKOFF_S: Final = 0.5
"""The time for which callers share a failed connection attempt. It doubles with each consecutive failure."""
_MAX_BACKOFF_S: Final = 15.0
_AUTH_REJECTED: Final = re.compile("Permission denied|Too many authentication failures")
"""The pattern of ssh's authentication failures. Some hosts ban the client's address after a few of them."""
_UNKNOWN_HOST: Final = "Host key verification failed"
_master_ids: Final = itertools.count(1)
"""The counter that names control sockets. The masters of several clusters share one directory."""


@cache
def ssh_tunnel(text: str) -> SshTunnel:
    """Return the tunnel for `ssh:[USER@]HOST[:PORT]`. Raises ConfigError if the text is invalid.

    Tunnels are cached by their text, so that the user authenticates only once.
    """
    match = _DESTINATION.fullmatch(text.removeprefix(PREFIX).removeprefix("//"))
    if match is None:
        raise ConfigError("--via: expected ssh:HOST, ssh:USER@HOST or ssh:USER@HOST:PORT")
    host = match["name"] or match["v6"]
    port = ("-p", match["port"]) if match["port"] else ()
    return SshTunnel(text, host, (*port, match["who"] + host))


class SshTunnel(Tunnel):
    """A tunnel over an SSH master connection. It reconnects automatically if that needs no input from the user."""

    def __init__(
        self, written: str, host: str, where: tuple[str, ...], clock: Clock = time.monotonic
    ) -> None:
        super().__init__(written)
        self._host = host
        self._destination = where
        self._lock = threading.Lock()
        self._master: SshConnection | None = None
        self._clock = clock
        self._login_backoff = LoginBackoff(clock)
        self._failure = ""
        self._failures = 0
        self._next_at = 0.0
        self._may_use_askpass = True

    @property
    def needs_user_input(self) -> bool:
        return self._failures > 0 and (
            _UNKNOWN_HOST in self._failure or bool(_AUTH_REJECTED.search(self._failure))
        )

    def disable_prompts(self) -> None:
        self._may_use_askpass = False

    @property
    def login_wait_s(self) -> float:
        return self._login_backoff.wait_s

    def retry_now(self) -> None:
        self._login_backoff.retry_now()
        self._next_at = 0.0

    def log_in(self) -> None:
        self._may_use_askpass = True
        self.retry_now()  # A user who selects a cluster can be prompted again, even after a typo.
        with contextlib.suppress(TunnelError):
            self._ensure_master(may_ask=True)

    def _ensure_master(self, *, may_ask: bool = False) -> SshConnection:
        """Return the live master connection, starting one if needed. Raises TunnelError on failure or during a backoff.

        This ignores the caller's timeout, so that the next caller finds the connection ready.
        """
        with self._lock:
            if self._master is not None and self._master.is_alive():
                return self._master
            if self._login_backoff.wait_s or self._clock() < self._next_at:
                raise TunnelError(self._failure)
            try:
                self._master = self._start_master(may_ask)
            except TunnelError as failure:
                self._record_failure(str(failure))
                raise
            self._login_backoff.record_success()
            self._failures = 0
            return self._master

    def _record_failure(self, reason: str) -> None:
        """Record why the master connection failed, and extend the backoff."""
        self._failure = reason
        self._next_at = self._clock() + min(_INITIAL_BACKOFF_S * 2**self._failures, _MAX_BACKOFF_S)
        self._failures = min(self._failures + 1, 16)
        if _AUTH_REJECTED.search(reason):
            self._login_backoff.record_rejection()

    def _start_master(self, may_ask: bool) -> SshConnection:
        """Start a master connection and wait until it has authenticated. Raises TunnelError on failure."""
        control_path = ProcessWatchdog.instance().folder / str(next(_master_ids))
        try:
            master = SshConnection(
                control_path, self._destination, may_ask=may_ask, may_use_askpass=self._may_use_askpass
            )
        except OSError as error:
            raise TunnelError(f"ssh cannot be started: {error.strerror}") from None
        if not master.wait_until_ready(None if may_ask else _LOGIN_TIMEOUT_S):
            raise TunnelError(
                f"cannot open an SSH connection to {self._host}: {master.failure_reason or 'timed out'}"
            )
        return master

    def _open(self, address: Address, timeout_s: float) -> socket.socket:
        """Open a socket to an address through the master connection, which is started if needed."""
        master = self._ensure_master()
        try:
            return master.connect(address, timeout_s)
        except OSError as error:
            if not master.is_alive():
                raise TunnelError(self._connection_lost_message()) from None
            raise TunnelError(f"cannot reach {address} through SSH: {str(error) or 'timed out'}") from None

    def disconnect_reason(self, address: Address) -> str | None:
        """Return a message if the SSH connection was lost or the address is unreachable, or else None."""
        master = self._master
        refusal = master.probe(address) if master is not None and master.is_alive() else None
        if master is None or not master.is_alive():
            return self._connection_lost_message()
        return refusal and f"{self._host} cannot reach {address}: {refusal}"

    def _connection_lost_message(self) -> str:
        return f"the SSH connection to {self._host} was lost"
