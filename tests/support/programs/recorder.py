"""Runs `ktui record` as a process, and reads its recording."""

import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.recordings.directories.tape import open_directory_tape
from ktui.adapters.recordings.player import Player
from ktui.adapters.recordings.recording import Recording
from ktui.adapters.sandbox.cluster import Sandbox
from tests.support.patience import SERVER_PATIENCE_S


class Recorder:
    """A recorder that runs until it receives a signal."""

    def __init__(self, sandbox: Sandbox, path: Path, *more: str) -> None:
        self.path = path
        self.stderr_path = path.with_suffix(".said")
        words = ["-b", str(sandbox.bootstrap_servers)]
        words += (
            ["--bootstrap-controller", sandbox.bootstrap_controllers] if sandbox.bootstrap_controllers else []
        )
        words += ["-z", sandbox.zookeeper] if sandbox.zookeeper else []
        command = [sys.executable, "-m", "ktui", "record", str(path), *words, *more]
        self._file = self.stderr_path.open("w")
        self.process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=self._file)

    def end(self, number: signal.Signals) -> int:
        if self.process.poll() is None:
            self.process.send_signal(number)
        code = self.process.wait(SERVER_PATIENCE_S)
        self._file.close()
        return code

    def has(self, fact: Callable[[ClusterSnapshot], bool]) -> bool:
        """Return whether the last recorded state satisfies the condition."""
        return self.shows(lambda player: fact(player.snapshot))

    def shows(self, fact: Callable[[Player], object]) -> bool:
        try:
            return bool(fact(end_of(self.path, with_past=False)))
        except ConfigError:  # nothing is written yet
            return False


@contextmanager
def recording(sandbox: Sandbox, path: Path, *more: str) -> Iterator[Recorder]:
    recorder = Recorder(sandbox, path, *more)
    try:
        yield recorder
    finally:
        recorder.end(signal.SIGKILL)


def end_of(path: Path, *, with_past: bool = True) -> Player:
    """Return a player at the end of a recording, which is a file or a directory."""
    player = Player(open_directory_tape(path) if path.is_dir() else Recording(path))
    player.seek(player.tape.ends_at, with_past=with_past)
    return player
