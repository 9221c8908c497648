"""The program's own log: a file, never the terminal, and never a secret."""

from __future__ import annotations

import logging
import logging.handlers
import os
import platform
from pathlib import Path
from typing import Final

from ktui import __version__
from ktui.adapters.common.errors import ConfigError
from ktui.tui.profiles.redacted import redacted

log = logging.getLogger("ktui")

_BYTES: Final = 2_000_000
_NOISY: Final = ("aiokafka", "kazoo", "asyncio")
"""Libraries that write every request down, with credentials where it holds some."""


class _Redacting(logging.Formatter):
    """Secrets are a type that prints as `***`; this is for those that came as text of a foreign error."""

    def format(self, record: logging.LogRecord) -> str:
        return redacted(super().format(record)).removesuffix("\n")


def start_log(path: str | None, level: str = "info") -> None:
    """Send log records of this level and above to the file.

    The default folder may be unwritable, a file that was named may not: ConfigError.
    """
    logging.raiseExceptions = False  # on a full disk each record would be a traceback on the terminal
    root = logging.getLogger()
    root.setLevel(level.upper())
    for noisy in map(logging.getLogger, _NOISY):
        noisy.setLevel(max(noisy.level, logging.WARNING))
    handler: logging.Handler
    try:
        handler = _file_handler(Path(path)) if path else _default_handler()
    except OSError as error:
        if path:
            raise ConfigError(f"--log-file {path}: {error.strerror or error}") from error
        handler = logging.NullHandler()
    handler.setFormatter(_Redacting("%(asctime)s %(levelname)s %(threadName)s %(name)s: %(message)s"))
    for former in root.handlers:
        if isinstance(former, logging.handlers.RotatingFileHandler):
            former.close()
    root.handlers[:] = [handler]
    log.info("ktui %s, Python %s, process %d", __version__, platform.python_version(), os.getpid())


def default_log_path() -> Path:
    """`ktui.log` in the user's state folder."""
    import platformdirs

    return platformdirs.user_state_path("ktui", appauthor=False) / "ktui.log"


def _default_handler() -> logging.Handler:
    path = default_log_path()
    path.parent.mkdir(parents=True, exist_ok=True)
    return _file_handler(path)


def _file_handler(path: Path) -> logging.Handler:
    handler = logging.handlers.RotatingFileHandler(path, maxBytes=_BYTES, backupCount=2, delay=True)
    path.touch(mode=0o600)
    return handler
