"""A helper process that kills a sandbox's servers when the program that started them exits, for any reason.

It reads from a pipe that only that program holds open. Run it as `python -m
ktui.adapters.sandbox.nodes.guardian DIRECTORY PID STARTED`.
"""

import contextlib
import os
import subprocess
import sys
from pathlib import Path

from ktui.adapters.common.relaunch import module_command
from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.nodes import processes
from ktui.adapters.sandbox.state import ProcessIdentity, load_state


class GuardianPipe:
    """The owner's handle to a guardian process. Keep it while the servers run, and `close` it afterwards."""

    def __init__(self, data_dir: Path, owner: ProcessIdentity) -> None:
        self.owner = owner
        read_end, self._write_end = os.pipe()
        command = module_command(__name__, str(data_dir), str(owner.pid), owner.started)
        try:
            self._guardian = subprocess.Popen(
                command,
                stdin=read_end,
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
                start_new_session=True,
            )
        finally:
            os.close(read_end)

    def close(self) -> None:
        """Close the pipe, and wait for the guardian process to exit."""
        if self._write_end >= 0:
            os.close(self._write_end)
            self._write_end = -1
            self._guardian.wait()


def watch(data_dir: Path, owner: ProcessIdentity) -> None:
    """Wait until standard input is closed, then kill the servers that `owner` left running."""
    while os.read(0, 1024):
        pass
    with contextlib.suppress(SandboxError):
        state = load_state(data_dir)
        if state is None or state.owner == owner:
            for process in processes.servers_by_data_dir().get(data_dir, ()):
                processes.kill(process)


if __name__ == "__main__":
    watch(Path(sys.argv[1]), ProcessIdentity(pid=int(sys.argv[2]), started=sys.argv[3]))
