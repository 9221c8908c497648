"""An authenticated `ssh` master process, over which all forwarded connections are multiplexed."""

from __future__ import annotations

import contextlib
import itertools
import os
import re
import signal
import socket
import subprocess
import threading
import time
from pathlib import Path
from typing import Final

from ktui.adapters.common.addresses import Address
from ktui.adapters.routes.carried import has_exited, last_line, wait_for_exit
from ktui.adapters.routes.guard import ProcessWatchdog
from ktui.aliases import method_aliases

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


@method_aliases(is_ready="wait_until_ready", last_words="failure_reason", refusal="probe", serves="is_alive")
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
        deadline = None if limit_s is None else time.monotonic() + limit_s
        while not has_exited(self._process):
            if self._control_path.exists():
                self._echoes_stderr = False
                return True
            if deadline is not None and time.monotonic() > deadline:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(self._process.pid, signal.SIGTERM)
                break
            time.sleep(_POLL_INTERVAL_S)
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
        deadline = time.monotonic() + _STDERR_WAIT_S
        while self._stderr_bytes == since and time.monotonic() < deadline:
            time.sleep(_POLL_INTERVAL_S)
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
