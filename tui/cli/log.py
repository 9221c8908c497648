"""Sets up ktui's own log, which goes to a file rather than the terminal and never contains secrets."""

import logging
import logging.handlers
import os
import platform
from pathlib import Path
from typing import Final

from ktui import __version__
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.state_directory import (
    default_state_directory,
    make_private_directory,
)
from ktui.tui.profiles.redaction import redact_config

log = logging.getLogger("ktui")

_MAX_LOG_BYTES: Final = 2_000_000
_NOISY_LOGGERS: Final = ("aiokafka", "kazoo", "asyncio")
"""The libraries that log every request, including any credentials in it."""


class _RedactingFormatter(logging.Formatter):
    """A log formatter that redacts secrets in text, such as the error messages of other libraries.

    ktui's own secrets have a type that already prints as `***`.
    """

    def format(self, record: logging.LogRecord) -> str:
        return redact_config(super().format(record)).removesuffix("\n")


def start_log(path: str | None, level: str = "info") -> None:
    """Send log records at `level` and above to the file at `path`, or to the default log file.

    Raises ConfigError if `path` is not writable. If the default directory is not writable, nothing is logged.
    """
    logging.raiseExceptions = False  # otherwise a full disk would print a traceback for every record
    root = logging.getLogger()
    root.setLevel(level.upper())
    for noisy in map(logging.getLogger, _NOISY_LOGGERS):
        noisy.setLevel(max(noisy.level, logging.WARNING))
    handler: logging.Handler
    try:
        handler = _file_handler(Path(path)) if path else _default_handler()
    except OSError as error:
        if path:
            raise ConfigError(f"--log-file {path}: {error.strerror or error}") from error
        handler = logging.NullHandler()
    handler.setFormatter(
        _RedactingFormatter("%(asctime)s %(levelname)s %(threadName)s %(name)s: %(message)s")
    )
    for previous in root.handlers:
        if isinstance(previous, logging.handlers.RotatingFileHandler):
            previous.close()
    root.handlers[:] = [handler]
    log.info("ktui %s, Python %s, process %d", __version__, platform.python_version(), os.getpid())


def default_log_path() -> Path:
    """Return the path of `ktui.log` in the user's state directory."""
    return default_state_directory() / "ktui.log"


def _default_handler() -> logging.Handler:
    """Create the handler for the default log file, and its directory if necessary."""
    path = default_log_path()
    make_private_directory(path.parent)
    return _file_handler(path)


def _file_handler(path: Path) -> logging.Handler:
    """Create a rotating log handler. A new log file is readable only by its owner."""
    handler = logging.handlers.RotatingFileHandler(path, maxBytes=_MAX_LOG_BYTES, backupCount=2, delay=True)
    path.touch(mode=0o600)
    return handler
