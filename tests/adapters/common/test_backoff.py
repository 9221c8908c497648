"""The backoff formula, attempts within a time limit, and the reconnect backoff of an address."""

import asyncio
import time
from unittest.mock import patch

import pytest

from ktui.adapters.common.backoff import Attempts, Backoff, ReconnectBackoff
from ktui.adapters.common.errors import ConnectError, ConnectStep, FailureKind
from tests.support.virtual_time import run_virtual

SILENT = ConnectError("h:1", ConnectStep.CONNECT, "no response within 3 s", FailureKind.TIMEOUT)
REFUSED = ConnectError("h:1", ConnectStep.CONNECT, "connection refused", FailureKind.REFUSED)


class Clock:
    now = 100.0

    def __call__(self) -> float:
        return self.now


def waits(error: ConnectError, times: int, jitter: float = 0.5) -> list[float]:
    """Return the backoff after each of several consecutive failures, in steps of 10 ms."""
    clock = Clock()
    back_off = ReconnectBackoff(clock)
    found = []
    for _ in range(times):
        with patch("random.uniform", lambda low, high: low + jitter * (high - low)):
            back_off.record_failure(error)
        started = clock.now
        while back_off.active_error():
            clock.now += 0.01
        found.append(round(clock.now - started, 2))
    return found


def test_delay_grows_to_its_limit_and_never_overflows() -> None:
    backoff = Backoff(1.0, 3.0, factor=1.5)
    assert [backoff.delay_s(retries) for retries in (0, 1, 2, 3, 10**6)] == [1.0, 1.5, 2.25, 3.0, 3.0]
    assert [backoff.after(previous_s) for previous_s in (0.0, 1.0, 1.5, 2.25, 300.0)] == [
        1.0,
        1.5,
        2.25,
        3.0,
        3.0,
    ]


def test_reconnect_backoff_doubles_up_to_five_seconds() -> None:
    assert waits(SILENT, 8) == pytest.approx([0.1, 0.2, 0.4, 0.8, 1.6, 3.2, 5.0, 5.0], abs=0.02)


def test_refused_connections_are_tried_again_within_a_second() -> None:
    assert max(waits(REFUSED, 12)) == pytest.approx(1.0, abs=0.02)


def test_reconnect_backoff_has_twenty_percent_jitter() -> None:
    assert waits(SILENT, 1, jitter=0.0) == pytest.approx([0.08], abs=0.011)
    assert waits(SILENT, 1, jitter=1.0) == pytest.approx([0.12], abs=0.011)


def test_resetting_the_reconnect_backoff_clears_the_last_error() -> None:
    back_off = ReconnectBackoff(Clock())
    assert back_off.active_error() is None
    back_off.record_failure(SILENT)
    assert back_off.active_error() is SILENT
    back_off.reset()
    assert back_off.active_error() is None
    assert back_off.error is None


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
    with monkeypatch.context() as clock:
        clock.setattr(time, "sleep", pauses.append)
        clock.setattr(time, "monotonic", lambda: sum(pauses))
        numbers = list(Attempts(5, 2))
    assert numbers == [0, 1, 2, 3]
    assert pauses == [2, 2, 2]
