"""Manners towards the terminal: when to refuse, how much to send, and how to leave. Imports nothing of Textual."""

from __future__ import annotations

import contextlib
import logging
import os
import signal
import sys
import termios
import threading
from collections.abc import Mapping, MutableMapping
from typing import Any, Final, NoReturn, Protocol

from ktui.adapters.common.exit_hooks import run_exit_hooks
from ktui.adapters.common.garbage import collect_in_short_steps

HANGUP_CODE: Final = 129
INTERRUPTED_CODE: Final = 130
TERMINATED_CODE: Final = 143
CODE_OF_SIGNAL: Final = {
    signal.SIGHUP: HANGUP_CODE,
    signal.SIGINT: INTERRUPTED_CODE,
    signal.SIGTERM: TERMINATED_CODE,
}
TERMINAL_THEME: Final = "terminal"
"""The theme of the 16 colours that the user has chosen for the terminal."""
_FEW_COLOURS: Final = (
    "xterm",
    "linux",
    "vt100",
    "vt102",
    "vt220",
    "screen",
    "ansi",
    "rxvt",
    "cygwin",
    "cons25",
)
SWITCH_S: Final = 0.001
_LEAVE_S: Final = 1.0
LATEST_S: Final = 3.0
"""A process that ought to end is killed after this time."""
_RESTORE: Final = b"\x1b[?1000l\x1b[?1003l\x1b[?1015l\x1b[?1006l\x1b[?2004l\x1b[?1004l\x1b[?1049l\x1b[?25h"
"""Mouse, paste and focus reports off, the first screen, the cursor shown."""
_saved_mode: list[Any] | None = None
_PARENT: Final = os.getppid()


class Stoppable(Protocol):
    def stop(self, limit_s: float = ...) -> None: ...


def is_served(environ: Mapping[str, str] | None = None) -> bool:
    """Whether this process draws for a browser: `ktui serve` starts it with pipes in place of a terminal."""
    env = os.environ if environ is None else environ
    return env.get("TEXTUAL_DRIVER", "").endswith(":WebDriver")


def refusal(environ: Mapping[str, str] | None = None) -> str | None:
    """Why the console cannot be shown here, as a sentence; None when it can."""
    env = os.environ if environ is None else environ
    if is_served(env):
        return None
    if env.get("TERM", "") == "dumb":
        return "The console requires a terminal with cursor movement, but TERM is dumb. Use `ktui status` instead."
    # The screen is drawn on standard error, the keys are read from standard input.
    if not _is_terminal(0) or not _is_terminal(2):
        return (
            "The console requires a terminal, but standard input or standard error is redirected. Use "
            "`ktui status` instead."
        )
    return None


def prepare(environ: MutableMapping[str, str] | None = None) -> None:
    """Settings that Textual reads when it is imported: call this before. Notes how the terminal is now."""
    global _saved_mode
    with contextlib.suppress(OSError, termios.error):
        _saved_mode = termios.tcgetattr(0)
    env = os.environ if environ is None else environ
    env.setdefault("TEXTUAL_ANIMATIONS", "none")


def favour_the_screen() -> None:
    """The feed's thread hands over more often: at 200,000 partitions the screen's loop waited up to 5 ms each time."""
    sys.setswitchinterval(SWITCH_S)
    collect_in_short_steps()


def has_no_colour(environ: Mapping[str, str] | None = None) -> bool:
    """Whether the user wants none (no-color.org)."""
    return "NO_COLOR" in (os.environ if environ is None else environ)


def has_few_colours(environ: Mapping[str, str] | None = None) -> bool:
    """Whether the terminal has sixteen at most, so that others would be rounded; or none are wanted."""
    env = os.environ if environ is None else environ
    if has_no_colour(env):
        return True
    if env.get("COLORTERM", "").lower() in ("truecolor", "24bit"):
        return False
    return env.get("TERM", "").lower() in _FEW_COLOURS


def is_light(environ: Mapping[str, str] | None = None) -> bool:
    """Whether the terminal says that its background is white. Asking it would hold up the start over a slow line."""
    env = os.environ if environ is None else environ
    return not is_served(env) and env.get("COLORFGBG", "").rpartition(";")[2] in ("7", "15")


def is_lost() -> bool:
    """Whether the terminal is gone: then reading from it would spin, and a normal exit may block on writing.

    Where a browser is in its place, whether the server is.
    """
    if is_served():
        return os.getppid() != _PARENT
    return not _is_terminal(0)


def abandon() -> NoReturn:
    """End the process without writing to the terminal, which is gone."""
    _exit(HANGUP_CODE)


def end_at_latest(code: int, within_s: float = LATEST_S) -> None:
    """See to it that the process ends, also when writing to the terminal blocks for ever."""
    watch = threading.Timer(within_s, end_now, args=(code,))
    watch.daemon = True
    watch.start()


def restore_mode() -> None:
    """Echo and lines as `prepare` found them."""
    if _saved_mode is not None:
        with contextlib.suppress(OSError, termios.error):
            termios.tcsetattr(0, termios.TCSANOW, _saved_mode)


def restore_screen() -> None:
    """The first screen and the cursor; does not wait for a terminal that takes nothing."""
    with contextlib.suppress(OSError):
        os.set_blocking(2, False)
        os.write(2, _RESTORE)
        os.set_blocking(2, True)


def end_now(code: int) -> NoReturn:
    """Restore the terminal, if there is one, and end."""
    if not is_lost():
        restore_mode()
        restore_screen()
    _exit(code)


def leave(code: int, feed: Stoppable | None = None) -> NoReturn:
    """End the process within about a second, whatever still hangs in other threads.

    The screen has been restored by then; a stuck name lookup or a stopped broker must not hold the process.
    Only a response that a ZooKeeper-mode broker still owes is awaited a little longer.
    """
    if feed is not None:
        stopping = threading.Thread(target=feed.stop, args=(_LEAVE_S,), name="ktui-stop", daemon=True)
        stopping.start()
        stopping.join(_LEAVE_S + 0.1)
    for handler in logging.root.handlers:
        handler.flush()
    for stream in (sys.stdout, sys.stderr):
        try:
            stream.flush()
        except (OSError, ValueError):
            continue
    _exit(code)


def _exit(code: int) -> NoReturn:
    try:
        run_exit_hooks()
    finally:
        os._exit(code)


def _is_terminal(descriptor: int) -> bool:
    try:
        return os.isatty(descriptor)
    except OSError:
        return False
