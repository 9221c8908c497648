"""Remembers interrupted work on disk for its next attempt, because a lost terminal never shows the message."""

import hashlib
import time
from contextlib import suppress
from pathlib import Path
from typing import Final

from ktui.adapters.common.state_directory import (
    write_private,
)
from ktui.adapters.common.suggestions import unbroken

MAX_AGE_S: Final = 30 * 86_400
"""The age after which an interrupted attempt is too old to be worth mentioning."""


class LastAttempt:
    """The last attempt at one action on one subject, if it was interrupted. All methods ignore I/O errors."""

    def __init__(self, state_directory: Path, action: str, *subject: str | None) -> None:
        self._digest = hashlib.sha256(ascii(subject).encode()).hexdigest()[:32]
        self._path = state_directory / "interrupted" / f"{self._digest}.{action}"

    def save(self, message: str) -> None:
        """Remember an interruption's message."""
        with suppress(OSError):
            write_private(self._path, message.encode(errors="backslashreplace"))

    def reminder(self) -> str | None:
        """Return a warning that says when the attempt was interrupted and what it left, or None if it was not."""
        try:
            saved_at = self._path.stat().st_mtime
            message = self._path.read_text("utf-8", errors="replace")
        except OSError:
            return None
        if time.time() - saved_at > MAX_AGE_S:
            return None
        when = time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(saved_at))
        # Later attempts leave no record if they fail or are killed.
        text = f"An earlier attempt ({when}) was interrupted{message.removeprefix('Interrupted')}"
        return unbroken(text) if "ktui " in message else text  # Another process has rendered its commands.

    def was_within(self, seconds: float) -> bool:
        """Return whether an attempt was stopped this recently."""
        with suppress(OSError):
            return time.time() - self._path.stat().st_mtime < seconds
        return False

    def forget(self) -> None:
        """Forget the interruption, because a later attempt has finished."""
        with suppress(OSError):
            self._path.unlink()

    def forget_subject(self) -> None:
        """Forget the interruptions of all actions on the subject, because it no longer exists."""
        with suppress(OSError):
            for path in self._path.parent.glob(f"{self._digest}.*"):
                path.unlink()
