"""A helper process that suspends a server for 300 ms of every 400 ms, until either of them is killed.

The pauses are shorter than every session timeout, so a broker stays in the ISR.
"""

import os
import signal
import sys
import time
from pathlib import Path
from typing import Final

from ktui.adapters.common.relaunch import module_command
from ktui.adapters.sandbox.nodes import processes
from ktui.adapters.sandbox.state import ProcessIdentity

_SUSPENDED_S: Final = 0.3
_RUNNING_S: Final = 0.1


def start_staller(server: ProcessIdentity) -> ProcessIdentity:
    """Start the helper for a server, and return the helper's process."""
    command = module_command(__name__, str(server.pid), server.started)
    return processes.spawn(command, Path(os.devnull), os.environ)


def _stall(server: ProcessIdentity) -> None:
    while processes.process_state(server) is not processes.ProcessState.GONE:
        processes.send_signal(server, signal.SIGSTOP)
        time.sleep(_SUSPENDED_S)
        processes.send_signal(server, signal.SIGCONT)
        time.sleep(_RUNNING_S)


if __name__ == "__main__":
    _stall(ProcessIdentity(pid=int(sys.argv[1]), started=sys.argv[2]))
