"""Tunnels through the user's own `ssh`, with their keys, agent, configuration and jump hosts.

ktui starts its own master connection, which authenticates once. For each address, ssh forwards a Unix socket in
a private directory. The user's ControlMaster settings are ignored, because a persistent master would outlive
ktui.
"""

import contextlib
import itertools
import os
import re
import signal
import socket
import subprocess
import threading
import time
from functools import cache
from math import inf
from pathlib import Path
from typing import Final

from ktui.adapters.client.tunnels.relay_process import has_exited, last_line, wait_for_exit
from ktui.adapters.client.tunnels.tunnel import UNKNOWN_HOST, Tunnel, TunnelError, tunnel_error
from ktui.adapters.client.tunnels.watchdog import ProcessWatchdog
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.backoff import Attempts, Backoff, Clock, LoginBackoff
from ktui.adapters.common.errors import ConfigError, FailureKind

PREFIX: Final = "ssh:"
_DESTINATION: Final = re.compile(
    r"(?P<who>(?:[^\s-]\S*@)?)(?:\[(?P<v6>[\w:.%]+)\]|(?P<name>\w[\w.-]*))(?::(?P<port>\d{1,5}))?"
)
_MASTER_OPTIONS: Final = (
    "IgnoreUnknown=ForkAfterAuthentication",
    "ForkAfterAuthentication=no",
    "ControlPersist=no",
    "ClearAllForwardings=yes",
    "ConnectTimeout=10",
    "ServerAliveInterval=5",
    "ServerAliveCountMax=2",
    "LogLevel=INFO",
)
"""The options that make the master exit with its connection, whatever the user's configuration says. ssh before
8.7 does not know ForkAfterAuthentication. Only log level INFO reports why the far end refuses a connection.
"""
_CONTROL_CLIENT_OPTIONS: Final = ("-oControlMaster=no", "-oBatchMode=yes", "-oProxyCommand=false")
"""The options for ssh processes that only talk to the master. They prevent a direct login if the master is gone."""
_POLL_INTERVAL_S: Final = 0.02
_EXIT_WAIT_S: Final = 60.0
_STDERR_WAIT_S: Final = 0.5
"""The time to wait for standard error output that may not have been read yet."""
_GREETING_TIMEOUT_S: Final = 5.0
_PROBE_TIMEOUT_S: Final = 3.0
_OPEN_FAILED: Final = re.compile(r"open failed: (?:connect failed: )?(.+)")
_CONNECT_PREFIX: Final = re.compile(r"^ssh: connect to host \S+ port \d+: ")
_FOLLOW_UP_ERRORS: Final = re.compile(
    rb"kex_exchange_identification|banner exchange|closed by UNKNOWN|stdio forwarding"
)
"""The pattern of errors that ssh prints after it has already reported which jump host failed and why."""
_MAX_STDERR_BYTES: Final = 4_096
_LOGIN_TIMEOUT_S: Final = 20.0
_BACKOFF: Final = Backoff(0.5, 15.0)
"""The time for which callers share a failed connection attempt.

Refused connections get no shorter backoff: `ufw limit` rejects an address that connects six times in 30 s.
"""
_AUTH_REJECTED: Final = re.compile("Permission denied|Too many authentication failures")
"""The pattern of ssh's authentication failures. Some hosts ban the client's address after a few of them."""
_master_ids: Final = itertools.count(1)
"""The counter that names control sockets. The masters of several clusters share one directory."""


class SshConnection:
    """An `ssh` master process that forwards connections. Its sockets are in a directory that only this user can
    access.
    """

    def __init__(
        self, place: Path, where: tuple[str, ...], *, may_ask: bool, may_use_askpass: bool = True
    ) -> None:
        """Start ssh, with its control socket at `place` and with `where` as its destination arguments.

        If `may_ask` is set, ssh may prompt on the terminal, which must still be in its normal mode. The
        server's messages are shown there too.
        """
        self._control_path = place
        self._destination = where
        self._echoes_stderr = may_ask
        self._stderr_tail = b""
        self._stderr_bytes = 0
        """The total number of bytes that ssh has written to standard error."""
        self._stderr_closed = threading.Event()
        """Set when standard error has been read to the end."""
        self._socket_ids = itertools.count(1)
        self._socket_paths: dict[Address, str] = {}
        self._forwarded: set[Address] = set()
        askpass = may_use_askpass and bool(os.environ.get("SSH_ASKPASS"))
        options = (*_MASTER_OPTIONS, *(() if may_ask or askpass else ("BatchMode=yes",)))
        self._process = subprocess.Popen(
            ["ssh", "-M", "-S", str(place), "-N", "-T", *(f"-o{option}" for option in options), *where],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE,
            start_new_session=not may_ask,
            env=os.environ if may_ask or not askpass else {**os.environ, "SSH_ASKPASS_REQUIRE": "force"},
        )
        ProcessWatchdog.instance().register(self._process.pid)
        threading.Thread(target=self._supervise, name="supervise ssh", daemon=True).start()

    @property
    def failure_reason(self) -> str:
        """Return why the connection failed, taken from ssh's standard error."""
        lines = self._stderr_tail.splitlines()
        relevant = [line for line in lines if not _FOLLOW_UP_ERRORS.search(line)]
        reason = last_line(b"\n".join(relevant or lines)).rstrip(".")
        if refused := _OPEN_FAILED.search(reason):
            return refused[1]
        return _CONNECT_PREFIX.sub("", reason) if relevant == lines else reason.removeprefix("ssh: ")

    def wait_until_ready(self, limit_s: float | None) -> bool:
        """Wait until ssh has authenticated and created its control socket. Return False if it fails or times out."""
        for _ in Attempts(inf if limit_s is None else limit_s, _POLL_INTERVAL_S):
            if has_exited(self._process):
                break
            if self._control_path.exists():
                self._echoes_stderr = False
                return True
        else:
            with contextlib.suppress(ProcessLookupError):
                os.kill(self._process.pid, signal.SIGTERM)
        self._stderr_closed.wait(_STDERR_WAIT_S)
        return False

    def is_alive(self) -> bool:
        """Return whether the master still has its connection.

        The process exits only later, after all forwarded connections have ended. So this checks for the
        greeting that a live master sends on its control socket (OpenSSH's PROTOCOL.mux).
        """
        with socket.socket(socket.AF_UNIX) as probe, contextlib.suppress(OSError):
            probe.settimeout(_GREETING_TIMEOUT_S)
            probe.connect(str(self._control_path))
            return bool(probe.recv(1))
        return False

    def connect(self, address: Address, limit_s: float) -> socket.socket:
        """Return a socket that ssh forwards to the address. Raises OSError on failure.

        The address may still turn out to be unreachable.
        """
        socket_path = self._socket_paths.setdefault(address, f"{self._control_path}-{next(self._socket_ids)}")
        if address not in self._forwarded:
            result = self._run_control_command(
                "-O", "forward", "-L", f"{socket_path}:{address}", limit_s=limit_s
            )
            if result.returncode:
                raise ConnectionError(last_line(result.stderr))
            self._forwarded.add(address)
        sock = socket.socket(socket.AF_UNIX)
        try:
            sock.settimeout(limit_s)
            sock.connect(socket_path)
            sock.settimeout(None)
        except OSError:
            sock.close()
            raise
        return sock

    def probe(self, address: Address) -> str | None:
        """Return why the far end cannot reach an address, or None if it can.

        This makes a new attempt, because ssh does not say which connection was refused.
        """
        since = self._stderr_bytes
        try:
            result = self._run_control_command("-W", str(address), limit_s=_PROBE_TIMEOUT_S)
        except OSError:
            return None
        return (self._open_failures_since(since) or last_line(result.stderr)) if result.returncode else None

    def _run_control_command(self, *arguments: str, limit_s: float) -> subprocess.CompletedProcess[bytes]:
        """Run another ssh against the master's control socket, ignoring the user's configuration. Raises
        OSError on failure.
        """
        try:
            return subprocess.run(
                [
                    "ssh",
                    "-F",
                    os.devnull,
                    "-S",
                    str(self._control_path),
                    *_CONTROL_CLIENT_OPTIONS,
                    *arguments,
                    *self._destination,
                ],
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                stderr=subprocess.PIPE,
                start_new_session=True,
                timeout=limit_s,
                check=False,
            )
        except subprocess.TimeoutExpired:
            raise TimeoutError from None

    def _open_failures_since(self, since: int) -> str:
        """Return the "open failed" reasons that ssh printed after the first `since` bytes of standard error."""
        for _ in Attempts(_STDERR_WAIT_S, _POLL_INTERVAL_S):
            if self._stderr_bytes != since:
                break
        new = self._stderr_tail[-(self._stderr_bytes - since) :] if self._stderr_bytes > since else b""
        return " or ".join(dict.fromkeys(map(str.strip, _OPEN_FAILED.findall(new.decode(errors="replace")))))

    def _supervise(self) -> None:
        """Collect standard error until ssh closes it, then wait for the process to exit and reap it."""
        assert self._process.stderr is not None
        while chunk := os.read(self._process.stderr.fileno(), _MAX_STDERR_BYTES):
            self._stderr_tail = (self._stderr_tail + chunk)[-_MAX_STDERR_BYTES:]
            self._stderr_bytes += len(chunk)
            if self._echoes_stderr:
                with contextlib.suppress(OSError):
                    os.write(2, chunk)
        self._stderr_closed.set()
        while not wait_for_exit(self._process, _EXIT_WAIT_S):
            pass
        ProcessWatchdog.instance().unregister(self._process.pid)
        self._process.wait()
        self._process.stderr.close()


def _classify_ssh_output(output: str) -> FailureKind:
    """Return the kind of a failure to connect, which ssh reports only as text."""
    if UNKNOWN_HOST in output:
        return FailureKind.TUNNEL_SSH_HOST_KEY
    return FailureKind.TUNNEL_SSH_LOGIN if "Permission denied (" in output else FailureKind.TUNNEL_SSH_CONNECT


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

    opens_before_connecting = True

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
        self._failure_kind = FailureKind.TUNNEL
        self._failures = 0
        self._next_at = 0.0
        self._may_use_askpass = True

    @property
    def needs_user_input(self) -> bool:
        return self._failures > 0 and (
            UNKNOWN_HOST in self._failure or bool(_AUTH_REJECTED.search(self._failure))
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
            self._ensure_master(can_prompt=True)

    def _ensure_master(self, *, can_prompt: bool = False) -> SshConnection:
        """Return the live master connection, starting one if needed. Raises TunnelError on failure or during a backoff.

        This ignores the caller's timeout, so that the next caller finds the connection ready.
        """
        with self._lock:
            if self._master is not None and self._master.is_alive():
                return self._master
            if self._login_backoff.wait_s or self._clock() < self._next_at:
                raise tunnel_error(self._failure, self._failure_kind)
            try:
                self._master = self._start_master(can_prompt)
            except TunnelError as failure:
                self._failure_kind = failure.kind
                self._record_failure(str(failure))
                raise
            self._login_backoff.record_success()
            self._failures = 0
            return self._master

    def _record_failure(self, reason: str) -> None:
        """Record why the master connection failed, and extend the backoff."""
        self._failure = reason
        self._next_at = self._clock() + _BACKOFF.delay_s(self._failures)
        self._failures += 1
        if _AUTH_REJECTED.search(reason):
            self._login_backoff.record_rejection()

    def _start_master(self, can_prompt: bool) -> SshConnection:
        """Start a master connection and wait until it has authenticated. Raises TunnelError on failure."""
        control_path = ProcessWatchdog.instance().directory / str(next(_master_ids))
        try:
            master = SshConnection(
                control_path, self._destination, may_ask=can_prompt, may_use_askpass=self._may_use_askpass
            )
        except OSError as error:
            raise tunnel_error(
                f"ssh cannot be started: {error.strerror}", FailureKind.TUNNEL_PROGRAM
            ) from None
        if not master.wait_until_ready(None if can_prompt else _LOGIN_TIMEOUT_S):
            raise tunnel_error(
                f"cannot open an SSH connection to {self._host}: {master.failure_reason or 'timed out'}",
                _classify_ssh_output(master.failure_reason or ""),
            )
        return master

    def _open(self, address: Address, timeout_s: float) -> socket.socket:
        """Open a socket to an address through the master connection, which is started if needed."""
        master = self._ensure_master()
        try:
            return master.connect(address, timeout_s)
        except OSError as error:
            if not master.is_alive():
                raise tunnel_error(self._connection_lost_message(), FailureKind.TUNNEL_SSH_LOST) from None
            raise TunnelError(f"cannot reach {address} through SSH: {str(error) or 'timed out'}") from None

    def disconnect_reason(self, address: Address) -> str | None:
        """Return a message if the SSH connection was lost or the address is unreachable, or else None."""
        master = self._master
        refusal = master.probe(address) if master is not None and master.is_alive() else None
        if master is None or not master.is_alive():
            self._disconnect_kinds[address] = FailureKind.TUNNEL_SSH_LOST
            return self._connection_lost_message()
        # ssh reports the far end's error only as text.
        is_refused = "connection refused" in (refusal or "").lower()
        self._disconnect_kinds[address] = FailureKind.REFUSED if is_refused else FailureKind.OTHER
        return refusal and f"{self._host} cannot reach {address}: {refusal}"

    def _connection_lost_message(self) -> str:
        return f"the SSH connection to {self._host} was lost"
