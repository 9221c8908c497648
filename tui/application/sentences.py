"""What the console says beside the screens: what was done goes away by itself, a refusal stays until it was read."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Final

from textual.app import App
from textual.notifications import Notification

from ktui.tui.text.sanitise import safe

SHOWN_S: Final = 5.0
KEPT_S: Final = 3600.0
READ_S: Final = 1.5
"""A sentence stands for this long at least, whatever is pressed."""
REFUSED: Final = "✕ Not done"
UNFINISHED: Final = "▲ Needs attention"
"""Of a change that was made, and did not have the result that was wanted."""


class SpeakingApp(App[Any]):
    """Says sentences; each only once while it stands."""

    _remarked = ""

    def say(self, sentence: str) -> None:
        """A sentence that goes away by itself."""
        text = safe(sentence)
        if not self._stands(text):
            self.notify(text, timeout=SHOWN_S, markup=False)

    @contextmanager
    def saying(self, sentence: str) -> Iterator[None]:
        """A sentence that stands for as long as something is under way."""
        text = safe(sentence)
        self.notify(text, timeout=KEPT_S if hasattr(self, "_unnotify") else SHOWN_S, markup=False)
        try:
            yield
        finally:
            self.call_later(self._take_back, text)  # Behind the message that shows it.

    def _take_back(self, text: str) -> None:
        for standing in self._standing():
            if standing.message == text:
                self._unnotify(standing)

    def remark(self, sentence: str) -> None:
        """Say what a key did, in place of the previous key's remark."""
        text = safe(sentence)
        if self._remarked != text:
            self._take_back(self._remarked)
        self._remarked = text
        self.say(sentence)

    def refuse(self, sentence: str, *, was_made: bool = False) -> None:
        """Why something is not done."""
        text = safe(sentence)
        if not self._stands(text):
            self.forget_refusals(younger_too=True)
            stays_s = KEPT_S if hasattr(self, "_unnotify") else 2 * SHOWN_S
            title = UNFINISHED if was_made else REFUSED
            self.notify(text, title=title, severity="error", timeout=stays_s, markup=False)

    def forget_refusals(self, *, younger_too: bool = False) -> None:
        """The user has moved on: remove the refusals that stood long enough to be read."""
        for standing in self._standing():
            is_read = standing.timeout - standing.time_left >= READ_S
            is_refusal = standing.title in (REFUSED, UNFINISHED)
            # A change may fail while its user is busy elsewhere: the next key does not mean that it was seen.
            if (is_read or younger_too) if is_refusal else (is_read and standing.severity != "error"):
                self._unnotify(standing)

    def _stands(self, text: str) -> bool:
        return any(standing.message == text for standing in self._standing())

    def _standing(self) -> list[Notification]:
        """None where Textual keeps them elsewhere or takes none back: then they go away by themselves only."""
        return [*getattr(self, "_notifications", ())] if hasattr(self, "_unnotify") else []
