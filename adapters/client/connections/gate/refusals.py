"""The memory of refusals, each of which costs the server a line in its log."""

from collections.abc import Hashable
from time import monotonic
from typing import Final

from ktui.adapters.client.connections.gate.activity import current_activity
from ktui.adapters.common.errors import AdapterError

REMEMBER_S: Final = 600.0
_RETRY_WINDOW_S: Final = 10.0
"""The time for which one caller retries alone, so that a poll of every broker is not refused by each of them."""


class Refusals[E: AdapterError]:
    """Errors that automatic requests get again without asking the server."""

    def __init__(self) -> None:
        self._errors: dict[Hashable, tuple[E, float]] = {}
        self._pruned_at = monotonic()

    def __len__(self) -> int:
        return len(self._errors)

    def recall(self, key: Hashable) -> E | None:
        """Return the remembered error, or None if the caller should ask the server."""
        if key not in self._errors or current_activity() is None:
            return None
        error, until = self._errors[key]
        now = monotonic()
        if now < until:
            return error.with_traceback(None)
        self._errors[key] = error, now + _RETRY_WINDOW_S
        return None

    def remember(self, key: Hashable, error: E) -> None:
        """Store an error, and drop those that nobody has asked about since they expired."""
        now = monotonic()
        if now - self._pruned_at > REMEMBER_S:
            self._errors = {old: entry for old, entry in self._errors.items() if entry[1] > self._pruned_at}
            self._pruned_at = now
        self._errors[key] = error, now + REMEMBER_S

    def forget(self, key: Hashable) -> None:
        self._errors.pop(key, None)

    def clear(self) -> None:
        self._errors.clear()
