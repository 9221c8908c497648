import random

import pytest

from ktui.adapters.client.connections.gate.budget import BURST_WINDOW_S
from ktui.adapters.polling.poller import TrafficLimiter


class Clock:
    def __init__(self) -> None:
        self.now = 100.0

    def __call__(self) -> float:
        return self.now


@pytest.mark.parametrize("seed", range(20))
def test_mean_polling_traffic_stays_under_the_limit_with_uneven_responses(seed: int) -> None:
    rng = random.Random(seed)
    clock = Clock()
    limit = rng.choice([10_000, 250_000])
    allowance = TrafficLimiter(limit, clock=clock)
    moved = 0
    began = clock.now
    for _ in range(500):
        moved += rng.choice([100, 5_000, 400_000])
        clock.now += allowance.wait_s(moved) + rng.random()
        assert moved <= limit * (clock.now - began + BURST_WINDOW_S) + 1


def test_traffic_limiter_allows_only_a_short_burst_even_after_an_idle_hour() -> None:
    clock = Clock()
    allowance = TrafficLimiter(1_000, clock=clock)
    clock.now += 3_600
    assert allowance.wait_s(0) == 0
    assert allowance.wait_s(15_000) == pytest.approx(15 - BURST_WINDOW_S)
