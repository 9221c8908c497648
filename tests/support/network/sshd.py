"""A real ssh server that is reached at 127.0.0.1, and knows names which nobody else on this machine knows."""

from __future__ import annotations

import contextlib
import os
import shutil
import socket
import subprocess
import sys
import time
from functools import cache
from pathlib import Path
from types import TracebackType
from typing import Final, Self

import psutil

from tests.support.network.remote_network import FarNetwork
from tests.support.patience import PROCESS_PATIENCE_S

NAMES: Final = ("kafka-1.ktui.invalid", "kafka-2.ktui.invalid")
"""Of a network of its own: there they are 127.0.0.1."""
_OWN_NAMES: Final = 'mount --bind "$1" /etc/hosts && shift && exec "$@"'
_CONFIG: Final = """
ListenAddress {address}
HostKey {folder}/host
AuthorizedKeysFile {folder}/user.pub
PidFile none
StrictModes no
UsePAM no
PasswordAuthentication no
"""
_SMALL: Final = Path(__file__).with_name("small_sshd")
_SSH: Final = """#!/bin/sh
sleep ${{SLOW_S:-0}}
if [ "$1" = -M ] && [ -n "$LINGER_S" ]; then {ssh} "$@"; sleep $LINGER_S; exit 255; fi
exec {ssh} "$@"
"""
"""`SLOW_S`: before it begins; `LINGER_S`: so much later than its connection a master ends."""
_CLIENT: Final = """
IdentityFile {folder}/user
IdentitiesOnly yes
UserKnownHostsFile {folder}/known_hosts
ControlMaster auto
ControlPersist 10m
IgnoreUnknown ForkAfterAuthentication
ForkAfterAuthentication yes
ControlPath {folder}/m-%C
"""
"""With masters that persist, as many have it, in either way."""


@cache
def why_not() -> str | None:
    """Why there can be none on this machine."""
    if shutil.which("ssh") is None:
        return "needs OpenSSH's ssh (Debian: apt install openssh-client)"
    if _program() is None and _packages() is None:
        return "needs OpenSSH's sshd (Debian: apt install openssh-server), or asyncssh from PyPI"
    return None


@cache
def _program() -> str | None:
    """OpenSSH's, where the machine allows it names of its own."""
    found = shutil.which("sshd", path=f"{os.environ['PATH']}:/usr/sbin")
    tried = found and subprocess.run(["unshare", "--mount", "true"], capture_output=True, check=False)
    return found if tried and not tried.returncode else None


@cache
def _packages() -> Path | None:
    """Those of `small_sshd.py`, which stands in where OpenSSH's server is missing; fetched when they are needed."""
    folder, coming = (Path(sys.prefix) / name for name in ("asyncssh", f"asyncssh-{os.getpid()}"))
    if not folder.exists():
        words = [
            "install",
            "-q",
            "--no-deps",
            "--require-hashes",
            "--target",
            str(coming),
            "-r",
            f"{_SMALL}.lock",
        ]
        done = subprocess.run([sys.executable, "-m", "pip", *words], capture_output=True, check=False)
        if done.returncode:
            return None
        with contextlib.suppress(OSError):  # another process was faster
            coming.rename(folder)
    return folder


class Sshd:
    """`path` leads to an `ssh` that uses keys and hosts of the test's own, and nobody's ~/.ssh."""

    def __init__(self, folder: Path, network: FarNetwork | None = None) -> None:
        """`network`: where it runs, and whose names it knows."""
        self._folder = folder
        self._network = network
        with socket.create_server(("127.0.0.1", 0)) as free:
            self._port = free.getsockname()[1]
        self.address = f"127.0.0.1:{self._port}"
        self.via = f"ssh:{self.address}"
        for name in ("host", "user"):
            subprocess.run(["ssh-keygen", "-qt", "ed25519", "-N", "", "-f", folder / name], check=True)
        known = f"[127.0.0.1]:{self._port} {(folder / 'host.pub').read_text()}"
        (folder / "known_hosts").write_text(known)
        (folder / "hosts").write_text(f"127.0.0.1 localhost {' '.join(NAMES)}\n")
        (folder / "sshd_config").write_text(_CONFIG.format(folder=folder, address=self.address))
        (folder / "ssh_config").write_text(_CLIENT.format(folder=folder))
        (folder / "bin").mkdir()
        ssh = folder / "bin" / "ssh"
        ssh.write_text(_SSH.format(ssh=f"{shutil.which('ssh')} -F {folder}/ssh_config"))
        ssh.chmod(0o755)
        self.path = f"{folder}/bin:{os.environ['PATH']}"
        self._process: psutil.Popen | None = None

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(
        self, _kind: type[BaseException] | None, _error: BaseException | None, _trace: TracebackType | None
    ) -> None:
        self.end()

    def start(self) -> None:
        """Returns when it listens."""
        log = self._folder / "log"
        log.write_text("")
        self._process = self._openssh(log) if _program() else self._small(log)
        if self._network is not None and _program():
            return
        until = time.monotonic() + PROCESS_PATIENCE_S
        while "listening on" not in log.read_text():
            assert self._process.poll() is None, log.read_text()
            assert time.monotonic() < until
            time.sleep(0.01)

    def _openssh(self, log: Path) -> psutil.Popen:
        Path("/run/sshd").mkdir(exist_ok=True)  # it begins nothing without
        command = [str(_program()), "-f", f"{self._folder}/sshd_config", "-E", str(log)]
        if self._network is not None:
            return self._network.door(self._port, "ssh", *command, "-i")
        own_names = ["unshare", "--mount", "sh", "-c", _OWN_NAMES, "sh", f"{self._folder}/hosts"]
        return psutil.Popen([*own_names, *command, "-D"])

    def _small(self, log: Path) -> psutil.Popen:
        inside = self._network.inside if self._network else ()
        with (
            socket.create_server(("127.0.0.1", self._port), backlog=100) as listening,
            log.open("a") as output,
        ):
            number = listening.fileno()
            return psutil.Popen(
                [*inside, sys.executable, f"{_SMALL}.py", str(number), str(self._folder), *NAMES],
                env={**os.environ, "PYTHONPATH": str(_packages())}, pass_fds=[number], stderr=output,
            )  # fmt: skip

    def lock_key(self, password: str) -> None:
        """From now on the user's key wants it."""
        words = ["ssh-keygen", "-qp", "-P", "", "-N", password, "-f", str(self._folder / "user")]
        subprocess.run(words, check=True, stdout=subprocess.DEVNULL)

    def answering(self, password: str) -> str:
        """A program that tells ssh this password."""
        program = self._folder / "askpass"
        program.write_text(f"#!/bin/sh\necho '{password}'\n")
        program.chmod(0o700)
        return str(program)

    def end(self) -> None:
        """With all its sessions."""
        if self._process is None:
            return
        for process in (self._process, *self._process.children(recursive=True)):
            process.kill()
        self._process.wait()
        self._process = None
