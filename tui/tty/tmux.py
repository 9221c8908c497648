"""Copying inside tmux, which by default ignores the clipboard sequence (OSC 52) of the programs that it runs."""

import os
import threading
from contextlib import suppress
from typing import Final
lazy import subprocess

_TIMEOUT_S: Final = 2.0


def copy_through_tmux(text: str) -> None:
    """Put text in tmux's paste buffer and the outer terminal's clipboard, if this process runs in tmux."""
    if os.environ.get("TMUX"):
        threading.Thread(target=_load_buffer, args=(text.encode(errors="replace"),), daemon=True).start()


def _load_buffer(data: bytes) -> None:
    # Before tmux 3.2, there is no -w, so only the paste buffer can be set.
    for options in (("-w",), ()):
        with suppress(OSError, subprocess.SubprocessError):
            command = ("tmux", "load-buffer", *options, "-")
            subprocess.run(command, input=data, capture_output=True, timeout=_TIMEOUT_S, check=True)
            return
