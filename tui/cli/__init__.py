"""The command-line interface, with one subpackage per noun.

Start with `root.py`, which lists the commands, and `options.py`, which defines the connection options. Modules
are imported only when they are needed, so that `--version` responds immediately.

Commands print through `printing.py`. A command keeps its exit code if the reader closes the pipe early, and the
outcome of a change goes to standard error if standard output is not writable.
"""

import contextlib
import gc
import os
import sys

lazy from ktui import __version__
lazy from ktui.tui.cli.root import run


def main() -> None:
    """Run `ktui`, and exit the process with one of the documented exit codes."""
    _ensure_standard_streams()
    if sys.argv[1:] in (["--version"], ["-V"]):
        with contextlib.suppress(OSError):  # the regular code path tries again and reports the error
            sys.stdout.write(f"ktui {__version__}\n")
            sys.stdout.flush()
            return
    # Re-enabled once the command is known. Until then, only imports allocate, and they create no garbage.
    gc.disable()

    run()


def _ensure_standard_streams() -> None:
    """Reopen any closed standard stream (`>&-`) on the null device.

    Otherwise the next connection would get the stream's file descriptor and receive the printed output. Writes
    to a reopened stream are discarded, and reads from it fail.
    """
    for fd, name in enumerate(("stdin", "stdout", "stderr")):
        try:
            os.fstat(fd)
        except OSError:
            os.open(os.devnull, os.O_WRONLY)
            setattr(sys, name, open(fd, "w" if fd else "r"))  # noqa: PTH123, SIM115
