"""Reconnect backoff for an address."""

from __future__ import annotations

import pytest

from ktui.adapters.client.connections.backoff import Backoff
from ktui.adapters.common.errors import ConnectError, ConnectStep, FailureKind

SILENT = ConnectError("h:1", ConnectStep.CONNECT, "no response within 3 s", FailureKind.TIMEOUT)
REFUSED = ConnectError("h:1", ConnectStep.CONNECT, "connection refused", FailureKind.REFUSED)


class Clock:
    now = 100.0

    def __call__(self) -> float:
        return self.now


def waits(error: ConnectError, times: int, jitter: float = 0.5) -> list[float]:
    """Return the backoff after each of several consecutive failures, in steps of 10 ms."""
    clock = Clock()
    back_off = Backoff(clock, lambda: jitter)
    found = []
    for _ in range(times):
        back_off.record_failure(error)
        started = clock.now
        while back_off.active_error():
            clock.now += 0.01
        found.append(round(clock.now - started, 2))
    return found


def test_reconnect_backoff_doubles_up_to_five_seconds() -> None:
    assert waits(SILENT, 8) == pytest.approx([0.1, 0.2, 0.4, 0.8, 1.6, 3.2, 5.0, 5.0], abs=0.02)


def test_refused_connections_are_tried_again_within_a_second() -> None:
    assert max(waits(REFUSED, 12)) == pytest.approx(1.0, abs=0.02)


def test_reconnect_backoff_has_twenty_percent_jitter() -> None:
    assert waits(SILENT, 1, jitter=0.0) == pytest.approx([0.08], abs=0.011)
    assert waits(SILENT, 1, jitter=1.0) == pytest.approx([0.12], abs=0.011)


def test_resetting_the_reconnect_backoff_clears_the_last_error() -> None:
    back_off = Backoff(Clock())
    assert back_off.active_error() is None
    back_off.record_failure(SILENT)
    assert back_off.active_error() is SILENT
    back_off.reset()
    assert back_off.active_error() is None
    assert back_off.error is None
