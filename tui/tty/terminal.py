"""Terminal capability checks, setup, restoration and process exit. This module does not import Textual."""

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
from ktui.adapters.common.gc_tuning import collect_with_short_pauses
from ktui.adapters.common.partial_files import remove_partial_files
from ktui.adapters.common.running_work import interrupt_running_work, take_interruptions
lazy from ktui.tui.text.sanitise import safe

HANGUP_CODE: Final = 129
INTERRUPTED_CODE: Final = 130
TERMINATED_CODE: Final = 143
CODE_OF_SIGNAL: Final = {
    signal.SIGHUP: HANGUP_CODE,
    signal.SIGINT: INTERRUPTED_CODE,
    signal.SIGTERM: TERMINATED_CODE,
}
TERMINAL_THEME: Final = "terminal"
"""The name of the theme that uses the terminal's own 16 colors."""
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
THREAD_SWITCH_INTERVAL_S: Final = 0.001
_FEED_STOP_TIMEOUT_S: Final = 1.0
_WRITE_TIMEOUT_S: Final = 1.0
EXIT_DEADLINE_S: Final = 3.0
"""The time after which a process that is shutting down is forced to exit."""
_RESTORE: Final = b"\x1b[?1000l\x1b[?1003l\x1b[?1015l\x1b[?1006l\x1b[?2004l\x1b[?1004l\x1b[?1049l\x1b[?25h"
"""The escape codes that turn off mouse, paste and focus reporting, leave the alternate screen and show the cursor."""
_saved_mode: list[Any] | None = None
_PARENT: Final = os.getppid()
_EXITING: Final = threading.RLock()


class Stoppable(Protocol):
    """A feed or other service that can be stopped with a timeout."""

    def stop(self, limit_s: float = ...) -> None:
        """Stop, waiting at most `limit_s` seconds."""


def is_served(environ: Mapping[str, str] | None = None) -> bool:
    """Return whether this process renders for a browser. `ktui serve` starts it with pipes instead of a terminal."""
    env = os.environ if environ is None else environ
    return env.get("TEXTUAL_DRIVER", "").endswith(":WebDriver")


def unsupported_terminal_reason(environ: Mapping[str, str] | None = None) -> str | None:
    """Return a message that explains why the console cannot run in this terminal, or None if it can."""
    env = os.environ if environ is None else environ
    if is_served(env):
        return None
    if env.get("TERM", "") == "dumb":
        return "The console requires a terminal with cursor movement, but TERM is dumb. Use `ktui status` instead."
    # The screen is drawn on standard error, and keys are read from standard input.
    if not _is_terminal(0) or not _is_terminal(2):
        if "SSH_CONNECTION" in env and "SSH_TTY" not in env:
            return "The console requires a terminal, but SSH has not allocated one. Use `ssh -t`, or run `ktui status`."
        return (
            "The console requires a terminal, but standard input or standard error is redirected. Use "
            "`ktui status` instead."
        )
    return None


def prepare(environ: MutableMapping[str, str] | None = None) -> None:
    """Save the terminal's current mode and correct its variables. Call this before importing Textual."""
    global _saved_mode
    with contextlib.suppress(OSError, termios.error):
        _saved_mode = termios.tcgetattr(0)
    env = os.environ if environ is None else environ
    env.setdefault("TEXTUAL_ANIMATIONS", "none")
    # GNU Screen passes on the outer terminal's COLORTERM, but version 4 misreads 24-bit colors.
    is_screen = "STY" in env or (env.get("TERM", "").startswith("screen") and "TMUX" not in env)
    if is_screen and not is_served(env):
        env.pop("COLORTERM", None)


def tune_for_responsiveness() -> None:
    """Shorten the thread switch interval and garbage collection pauses to keep the UI responsive.

    With the default interval and 200,000 partitions, the UI's event loop waited up to 5 ms for the feed's
    thread each time.
    """
    sys.setswitchinterval(THREAD_SWITCH_INTERVAL_S)
    collect_with_short_pauses()


def has_no_colour(environ: Mapping[str, str] | None = None) -> bool:
    """Return whether the user has disabled colors with NO_COLOR (see no-color.org)."""
    return "NO_COLOR" in (os.environ if environ is None else environ)


def has_few_colours(environ: Mapping[str, str] | None = None) -> bool:
    """Return whether colors are disabled or the terminal has at most 16, so that other colors would be approximated."""
    env = os.environ if environ is None else environ
    if has_no_colour(env):
        return True
    if env.get("COLORTERM", "").lower() in ("truecolor", "24bit"):
        return False
    return env.get("TERM", "").lower() in _FEW_COLOURS


def is_light(environ: Mapping[str, str] | None = None) -> bool:
    """Return whether COLORFGBG reports a white background. Querying the terminal would delay startup on a slow
    connection.
    """
    env = os.environ if environ is None else environ
    return not is_served(env) and env.get("COLORFGBG", "").rpartition(";")[2] in ("7", "15")


def is_lost() -> bool:
    """Return whether the terminal is gone or, in the web view, whether the server process is.

    Reading from a lost terminal would spin, and a normal exit may block on writing.
    """
    if is_served():
        return os.getppid() != _PARENT
    return not _is_terminal(0)


def abandon() -> NoReturn:
    """End the process without writing to the terminal, which is gone."""
    _exit(HANGUP_CODE)


def schedule_forced_exit(code: int, within_s: float = EXIT_DEADLINE_S) -> None:
    """Start a timer that ends the process after `within_s` seconds, even if a write to the terminal blocks forever."""
    timer = threading.Timer(within_s, exit_now, args=(code,))
    timer.daemon = True
    timer.start()


def restore_mode() -> None:
    """Restore the echo and line settings that `prepare` saved."""
    if _saved_mode is not None:
        with contextlib.suppress(OSError, termios.error):
            termios.tcsetattr(0, termios.TCSANOW, _saved_mode)


def restore_screen() -> None:
    """Leave the alternate screen and show the cursor, without blocking on an unresponsive terminal."""
    with contextlib.suppress(OSError):
        os.set_blocking(2, False)
        os.write(2, _RESTORE)
        os.set_blocking(2, True)


def write_line(text: str) -> None:
    """Write a line to standard error on the way out, without waiting long for a stalled or lost terminal."""

    def write() -> None:
        with contextlib.suppress(OSError):
            os.write(2, f"{text}\n".encode(errors="replace"))

    writing = threading.Thread(target=write, name="ktui-write", daemon=True)
    writing.start()
    writing.join(_WRITE_TIMEOUT_S)


def exit_now(code: int) -> NoReturn:
    """Restore the terminal, if it is still there, and end the process."""
    if not is_lost():
        restore_mode()
        restore_screen()
    _exit(code)


def leave(code: int, feed: Stoppable | None = None) -> NoReturn:
    """Stop the feed, flush output and end the process within about a second, even if other threads hang.

    The screen has been restored by then, and a stuck DNS lookup or a stopped broker must not keep the process
    alive. Only interrupted work and the exit hooks take longer. The hooks await an outstanding response from a
    ZooKeeper-mode broker, and restore temporary log levels.
    """
    if feed is not None:
        stopping = threading.Thread(
            target=feed.stop, args=(_FEED_STOP_TIMEOUT_S,), name="ktui-stop", daemon=True
        )
        stopping.start()
        stopping.join(_FEED_STOP_TIMEOUT_S + 0.1)
    for handler in logging.root.handlers:
        handler.flush()
    for stream in (sys.stdout, sys.stderr):
        try:
            stream.flush()
        except OSError, ValueError:
            continue
    _exit(code)


def _exit(code: int) -> NoReturn:
    """Run the exit hooks, stop and report any running work, and end the process with `os._exit`."""
    with _EXITING:  # The timer of `schedule_forced_exit` must not end the process in the middle of this.
        try:
            run_exit_hooks()
            interrupt_running_work()
            remove_partial_files()
            if _report_interruptions():
                code = code or INTERRUPTED_CODE
        finally:
            os._exit(code)


def _report_interruptions() -> bool:
    """Print the work that was cut short, and return whether there was any."""
    if not (interruptions := take_interruptions()):
        return False

    for title, progress, message in interruptions:
        write_line(f"ktui: {safe(f'{title}. {progress}'.strip())}\nktui: {safe(message)}")
    return True


def _is_terminal(descriptor: int) -> bool:
    """Return whether the file descriptor is a terminal."""
    try:
        return os.isatty(descriptor)
    except OSError:
        return False
