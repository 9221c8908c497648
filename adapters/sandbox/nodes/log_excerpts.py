"""Excerpts from a server's log that explain why it failed."""

import re
from pathlib import Path
from typing import Final

_ERROR_PATTERN: Final = re.compile(r"\b(ERROR|FATAL)\b|Exception\b|Error\b|Caused by")
_STACK_FRAME: Final = re.compile(r"^\s+(at |\.\.\. \d+ more)")
_TAIL_BYTES: Final = 64 * 1024
_MAX_ERROR_LINES: Final = 6
_MAX_FALLBACK_LINES: Final = 10
_MAX_LINE_LENGTH: Final = 300


def error_excerpt(log: Path, since: int = 0) -> str:
    """Return the last error lines after byte `since` of a log, indented and followed by the log's path.

    If there are no error lines, use the last lines instead.
    """
    lines = [
        line
        for line in read_log_tail(log, since).splitlines()
        if line.strip() and not _STACK_FRAME.match(line)
    ]
    error_lines = list(dict.fromkeys(line for line in lines if _ERROR_PATTERN.search(line)))[
        -_MAX_ERROR_LINES:
    ]
    chosen = error_lines or lines[-_MAX_FALLBACK_LINES:]
    return "".join(f"\n    {line[:_MAX_LINE_LENGTH]}" for line in chosen) + f"\n    (full log: {log})"


def read_log_tail(log: Path, since: int = 0) -> str:
    """Return up to the last 64 KiB after byte `since` of a log, or an empty string if it cannot be read."""
    try:
        with log.open("rb") as file:
            size = file.seek(0, 2)
            file.seek(max(since, size - _TAIL_BYTES))
            return file.read().decode("utf-8", "replace")
    except OSError:
        return ""


def log_size(log: Path) -> int:
    """Return the size of a log, which is where the next server's output will start, or 0 if it is missing."""
    try:
        return log.stat().st_size
    except OSError:
        return 0
