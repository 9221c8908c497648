"""Records the pauses between the reads of a wait."""

import pytest

from ktui.adapters.common.backoff import Attempts


def record_pauses(monkeypatch: pytest.MonkeyPatch, count: int) -> list[float]:
    """Return a list that collects each pause in seconds. Nothing sleeps, and waits time out after `count` pauses."""
    pauses: list[float] = []

    async def pause(attempts: Attempts) -> bool:
        pause_s = attempts._pause_s
        pauses.append(pause_s(attempts.retries) if callable(pause_s) else pause_s)
        attempts.retries += 1
        return len(pauses) < count

    monkeypatch.setattr(Attempts, "pause", pause)
    return pauses
