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
from ktui.adapters.routes.carried import has_ended, last_line, waited_for
from ktui.adapters.routes.guard import ProgramGuard

_OPTIONS: Final = (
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
_NO_LOGIN: Final = ("-oControlMaster=no", "-oBatchMode=yes", "-oProxyCommand=false")
"""The options for ssh processes that only talk to the master. They prevent a direct login if the master is gone."""
_LOOK_S: Final = 0.02
_WAIT_S: Final = 60.0
_READ_S: Final = 0.5
"""The time to wait for standard error output that may not have been read yet."""
_GREETING_S: Final = 5.0
_TRY_S: Final = 3.0
_REFUSED: Final = re.compile(r"open failed: (?:connect failed: )?(.+)")
_WHERE: Final = re.compile(r"^ssh: connect to host \S+ port \d+: ")
_AFTERMATH: Final = re.compile(
    rb"kex_exchange_identification|banner exchange|closed by UNKNOWN|stdio forwarding"
)
"""The pattern of errors that ssh prints after it has already reported which jump host failed and why."""
_MOST_KEPT: Final = 4_096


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
        self._place = place
        self._where = where
        self._is_told = may_ask
        self._said = b""
        self._count = 0
        """The total number of bytes that ssh has written to standard error."""
        self._heard = threading.Event()
        """Set when standard error has been read to the end."""
        self._numbers = itertools.count(1)
        self._doors: dict[Address, str] = {}
        self._open: set[Address] = set()
        askpass = may_use_askpass and bool(os.environ.get("SSH_ASKPASS"))
        options = (*_OPTIONS, *(() if may_ask or askpass else ("BatchMode=yes",)))
        self._process = subprocess.Popen(
            ["ssh", "-M", "-S", str(place), "-N", "-T", *(f"-o{option}" for option in options), *where],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE,
            start_new_session=not may_ask,
            env=os.environ if may_ask or not askpass else {**os.environ, "SSH_ASKPASS_REQUIRE": "force"},
        )
        ProgramGuard.here().keep(self._process.pid)
        threading.Thread(target=self._attend, name="attend ssh", daemon=True).start()

    @property
    def last_words(self) -> str:
        """Return why the connection failed, taken from ssh's standard error."""
        lines = self._said.splitlines()
        telling = [line for line in lines if not _AFTERMATH.search(line)]
        said = last_line(b"\n".join(telling or lines)).rstrip(".")
        if refused := _REFUSED.search(said):
            return refused[1]
        return _WHERE.sub("", said) if telling == lines else said.removeprefix("ssh: ")

    def is_ready(self, limit_s: float | None) -> bool:
        """Wait until ssh has authenticated and created its control socket. Return False if it fails or times out."""
        until = None if limit_s is None else time.monotonic() + limit_s
        while not has_ended(self._process):
            if self._place.exists():
                self._is_told = False
                return True
            if until is not None and time.monotonic() > until:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(self._process.pid, signal.SIGTERM)
                break
            time.sleep(_LOOK_S)
        self._heard.wait(_READ_S)
        return False

    def serves(self) -> bool:
        """Return whether the master still has its connection.

        The process exits only later, after all forwarded connections have ended. So this checks for the
        greeting that a live master sends on its control socket (OpenSSH's PROTOCOL.mux).
        """
        with socket.socket(socket.AF_UNIX) as asking, contextlib.suppress(OSError):
            asking.settimeout(_GREETING_S)
            asking.connect(str(self._place))
            return bool(asking.recv(1))
        return False

    def connect(self, address: Address, limit_s: float) -> socket.socket:
        """Return a socket that ssh forwards to the address. Raises OSError on failure.

        The address may still turn out to be unreachable.
        """
        door = self._doors.setdefault(address, f"{self._place}-{next(self._numbers)}")
        if address not in self._open:
            asked = self._ask("-O", "forward", "-L", f"{door}:{address}", limit_s=limit_s)
            if asked.returncode:
                raise ConnectionError(last_line(asked.stderr))
            self._open.add(address)
        sock = socket.socket(socket.AF_UNIX)
        try:
            sock.settimeout(limit_s)
            sock.connect(door)
            sock.settimeout(None)
        except OSError:
            sock.close()
            raise
        return sock

    def refusal(self, address: Address) -> str | None:
        """Return why the far end cannot reach an address, or None if it can.

        This makes a new attempt, because ssh does not say which connection was refused.
        """
        since = self._count
        try:
            tried = self._ask("-W", str(address), limit_s=_TRY_S)
        except OSError:
            return None
        return (self._refused_since(since) or last_line(tried.stderr)) if tried.returncode else None

    def _ask(self, *words: str, limit_s: float) -> subprocess.CompletedProcess[bytes]:
        """Run another ssh against the master's control socket, ignoring the user's configuration. Raises
        OSError on failure.
        """
        try:
            return subprocess.run(
                ["ssh", "-F", os.devnull, "-S", str(self._place), *_NO_LOGIN, *words, *self._where],
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                stderr=subprocess.PIPE,
                start_new_session=True,
                timeout=limit_s,
                check=False,
            )
        except subprocess.TimeoutExpired:
            raise TimeoutError from None

    def _refused_since(self, since: int) -> str:
        """Return the "open failed" reasons that ssh printed after the first `since` bytes of standard error."""
        until = time.monotonic() + _READ_S
        while self._count == since and time.monotonic() < until:
            time.sleep(_LOOK_S)
        new = self._said[-(self._count - since) :] if self._count > since else b""
        return " or ".join(dict.fromkeys(map(str.strip, _REFUSED.findall(new.decode(errors="replace")))))

    def _attend(self) -> None:
        """Collect standard error until ssh closes it, then wait for the process to exit and reap it."""
        assert self._process.stderr is not None
        while piece := os.read(self._process.stderr.fileno(), _MOST_KEPT):
            self._said = (self._said + piece)[-_MOST_KEPT:]
            self._count += len(piece)
            if self._is_told:
                with contextlib.suppress(OSError):
                    os.write(2, piece)
        self._heard.set()
        while not waited_for(self._process, _WAIT_S):
            pass
        ProgramGuard.here().let_go(self._process.pid)
        self._process.wait()
        self._process.stderr.close()
