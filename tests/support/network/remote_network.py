"""An isolated network namespace on this machine, which imitates a network behind a bastion.

It is reachable only through exposed ports on 127.0.0.1, whose connections `remote_side.py` serves inside the
namespace.
"""

import contextlib
import os
import shutil
import socket
import subprocess
import sys
from collections.abc import Sequence
from functools import cache
from pathlib import Path
from types import TracebackType
from typing import Final, Self

import psutil

ROOT: Final = Path(__file__).resolve().parents[3]
_SERVE: Final = (sys.executable, "-m", "tests.support.network.remote_side")
_OWN_NAMES: Final = 'mount --bind "$1" /etc/hosts && shift && exec "$@"'


@cache
def skip_reason() -> str | None:
    """Return the reason why this machine cannot create the network, or None if it can."""
    if shutil.which("unshare") is None or shutil.which("nsenter") is None:
        return "needs unshare and nsenter (Debian: apt install util-linux)"
    tried = subprocess.run(["unshare", "--net", "--mount", "true"], capture_output=True, check=False)
    return "this machine allows no network namespaces" if tried.returncode else None


class RemoteNetwork:
    """An isolated network. `inside` is the prefix that runs a command in it."""

    def __init__(self, folder: Path, names: Sequence[str]) -> None:
        """`names` resolve to 127.0.0.1 inside the network."""
        self._hosts = folder / "hosts"
        self._hosts.write_text(f"127.0.0.1 localhost {socket.gethostname()} {' '.join(names)}\n")
        self._serving: list[psutil.Popen] = []
        self.inside: tuple[str, ...] = ()

    def __enter__(self) -> Self:
        held = self._start(
            ["unshare", "--net", "--mount", "sh", "-c", _OWN_NAMES, "sh", str(self._hosts)], "hold"
        )
        self.inside = ("nsenter", "--target", str(held.pid), "--net", "--mount")
        return self

    def __exit__(
        self, _kind: type[BaseException] | None, _error: BaseException | None, _trace: TracebackType | None
    ) -> None:
        for process in self._serving:
            with contextlib.suppress(psutil.NoSuchProcess):
                process.kill()
            process.wait()
            process.stdin.close()
            process.stdout.close()

    def expose_port(self, port: int, *words: str) -> psutil.Popen:
        """Start a `remote_side.py` process that serves this port's connections inside the network."""
        with socket.create_server(("127.0.0.1", port), backlog=100) as listening:
            return self._start(self.inside, *words, listening=listening)

    def _start(
        self, where: Sequence[str], *words: str, listening: socket.socket | None = None
    ) -> psutil.Popen:
        numbers = [listening.fileno()] if listening else []
        process = psutil.Popen(
            [*where, *_SERVE, words[0], *map(str, numbers), *words[1:]],
            env={**os.environ, "PYTHONPATH": str(ROOT)}, pass_fds=numbers,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
        )  # fmt: skip
        self._serving.append(process)
        assert process.stdout.readline() == "ready\n", (where, words)
        return process
