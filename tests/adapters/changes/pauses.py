"""Records the pauses between the reads of a wait."""

from __future__ import annotations

import pytest

from ktui.adapters.changes.waiting import WaitPolicy


def record_pauses(monkeypatch: pytest.MonkeyPatch, count: int) -> list[float]:
    """Return a list that collects each pause in seconds. Nothing sleeps, and waits time out after `count` pauses."""
    pauses: list[float] = []

    async def pause(policy: WaitPolicy, deadline: float) -> bool:
        pauses.append(policy.poll_s)
        return len(pauses) < count

    monkeypatch.setattr(WaitPolicy, "pause", pause)
    return pauses
