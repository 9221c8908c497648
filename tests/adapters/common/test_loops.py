"""Attempts within a time limit."""

from __future__ import annotations

import asyncio
import time

import pytest

from ktui.adapters.common.backoff import Backoff
from ktui.adapters.common.loops import Attempts
from tests.support.virtual_time import run_virtual


@pytest.mark.parametrize(
    ("within_s", "work_s", "ends_on_time", "starts"),
    [
        (0, 0, False, [0]),
        (5, 0, False, [0, 1, 3, 7]),
        (5, 0, True, [0, 1, 3, 5]),
        (5, 2, False, [0, 3]),
        (5, 9, False, [0]),
    ],
)
def test_attempts_start_until_one_ends_after_the_limit(
    monkeypatch: pytest.MonkeyPatch, within_s: float, work_s: float, ends_on_time: bool, starts: list[float]
) -> None:
    async def attempt() -> dict[int, float]:
        started = {}
        async for number in Attempts(within_s, Backoff(1).delay_s, ends_on_time=ends_on_time):
            started[number] = time.monotonic()
            await asyncio.sleep(work_s)
        return started

    assert run_virtual(attempt(), monkeypatch) == dict(enumerate(starts))


def test_restart_extends_the_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    async def attempt() -> float:
        attempts = Attempts(3, 1)
        async for number in attempts:
            if number == 2:
                attempts.restart()
        assert not attempts.has_time
        return time.monotonic()

    assert run_virtual(attempt(), monkeypatch) == 5


def test_attempts_in_a_thread_pause_until_the_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    pauses: list[float] = []
    with monkeypatch.context() as patch:
        patch.setattr(time, "sleep", pauses.append)
        patch.setattr(time, "monotonic", lambda: sum(pauses))
        numbers = list(Attempts(5, 2))
    assert numbers == [0, 1, 2, 3]
    assert pauses == [2, 2, 2]
