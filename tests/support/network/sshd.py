"""A real SSH server on 127.0.0.1, which resolves host names that the rest of the machine cannot."""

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

from tests.support.network.remote_network import RemoteNetwork
from tests.support.patience import PROCESS_PATIENCE_S

NAMES: Final = ("kafka-1.ktui.invalid", "kafka-2.ktui.invalid")
"""Host names that resolve to 127.0.0.1 only on the SSH server."""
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
"""A wrapper for ssh. `SLOW_S` delays its start, and `LINGER_S` keeps a master alive after its connection ends."""
_CLIENT: Final = """
IdentityFile {folder}/user
IdentitiesOnly yes
UserKnownHostsFile {folder}/known_hosts
ControlMaster auto
ControlPersist 10m
IgnoreUnknown ForkAfterAuthentication
ForkAfterAuthentication yes
ControlPath {folder}/m-%h-%p
"""
"""A client config with persistent control masters, which many users have."""


@cache
def skip_reason() -> str | None:
    """Return the reason why this machine cannot run an SSH server, or None if it can."""
    if shutil.which("ssh") is None:
        return "needs OpenSSH's ssh (Debian: apt install openssh-client)"
    if _program() is None and _packages() is None:
        return "needs OpenSSH's sshd (Debian: apt install openssh-server), or asyncssh from PyPI"
    return None


@cache
def _program() -> str | None:
    """Return OpenSSH's server, if the machine allows it to have private host names."""
    found = shutil.which("sshd", path=f"{os.environ['PATH']}:/usr/sbin")
    tried = found and subprocess.run(["unshare", "--mount", "true"], capture_output=True, check=False)
    return found if tried and not tried.returncode else None


@cache
def _packages() -> Path | None:
    """Return the directory with the dependencies of `small_sshd.py`, installing them on first use."""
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
    """An SSH server. `path` contains an `ssh` that uses the test's keys and known hosts, and never ~/.ssh."""

    def __init__(self, folder: Path, network: RemoteNetwork | None = None) -> None:
        """The server runs in `network`, and resolves its host names."""
        self._directory = folder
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
        """Start the server and wait until it listens."""
        log = self._directory / "log"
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
        Path("/run/sshd").mkdir(exist_ok=True)  # it does not start without this
        command = [str(_program()), "-f", f"{self._directory}/sshd_config", "-E", str(log)]
        if self._network is not None:
            return self._network.expose_port(self._port, "ssh", *command, "-i")
        own_names = ["unshare", "--mount", "sh", "-c", _OWN_NAMES, "sh", f"{self._directory}/hosts"]
        return psutil.Popen([*own_names, *command, "-D"])

    def _small(self, log: Path) -> psutil.Popen:
        inside = self._network.inside if self._network else ()
        with (
            socket.create_server(("127.0.0.1", self._port), backlog=100) as listening,
            log.open("a") as output,
        ):
            number = listening.fileno()
            return psutil.Popen(
                [*inside, sys.executable, f"{_SMALL}.py", str(number), str(self._directory), *NAMES],
                env={**os.environ, "PYTHONPATH": str(_packages())}, pass_fds=[number], stderr=output,
            )  # fmt: skip

    def lock_key(self, password: str) -> None:
        """Protect the user's key with a passphrase."""
        words = ["ssh-keygen", "-qp", "-P", "", "-N", password, "-f", str(self._directory / "user")]
        subprocess.run(words, check=True, stdout=subprocess.DEVNULL)

    def askpass_program(self, password: str) -> str:
        """Return an askpass program that prints this password."""
        program = self._directory / "askpass"
        program.write_text(f"#!/bin/sh\necho '{password}'\n")
        program.chmod(0o700)
        return str(program)

    def end(self) -> None:
        """Stop the server and all its sessions."""
        if self._process is None:
            return
        for process in (self._process, *self._process.children(recursive=True)):
            with contextlib.suppress(psutil.NoSuchProcess):  # A session can end by itself.
                process.kill()
        self._process.wait()
        self._process = None
