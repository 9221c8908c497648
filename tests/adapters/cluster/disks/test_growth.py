"""Forecasting when a disk will be full at its current growth rate."""

from collections.abc import Callable

import pytest

from ktui.adapters.cluster.disks.growth import SAMPLE_INTERVAL_S, WINDOW_S, DiskGrowth
from ktui.adapters.cluster.model import LogDirUsage

HOUR = 3_600.0
GIB = 1024**3


def full_in(free_at: Callable[[float], float], seconds: float, every_s: float = 30.0) -> float | None:
    """Return the forecast after polling the disk for this many seconds."""
    growth = DiskGrowth()
    at = 0.0
    forecast = None
    while at <= seconds:
        (forecast,) = growth.forecast(1, [LogDirUsage("/a", None, 1_000 * GIB, int(free_at(at) * GIB))], at)
        at += every_s
    assert forecast is not None
    return forecast.full_in_s


def test_time_until_the_disk_is_full_is_extrapolated_from_steady_growth() -> None:
    assert full_in(lambda at: 500 - 50 * at / HOUR, HOUR) == 9 * HOUR


@pytest.mark.parametrize(
    "free_at",
    [
        lambda at: 500,
        lambda at: 500 - 10 * at / HOUR,
        lambda at: 500 - 100 * (at // 60 % 10),
        lambda at: 500 if at < HOUR - 60 else 400,
        lambda at: 500 + 50 * at / HOUR,
    ],
    ids=["still", "slowly", "up and down", "at one stroke", "emptied"],
)
def test_disk_is_not_forecast_to_fill_up_if_growth_is_slow_or_irregular(
    free_at: Callable[[float], float],
) -> None:
    assert full_in(free_at, HOUR) is None


def test_ten_minutes_of_disk_usage_samples_give_no_forecast() -> None:
    assert full_in(lambda at: 500 - 50 * at / HOUR, 600) is None


def test_disk_usage_samples_are_bounded_and_reset_when_the_clock_goes_back() -> None:
    growth = DiskGrowth()
    for at in range(0, 100_000, 30):
        growth.forecast(1, [LogDirUsage("/a", None, 100, 50)], at)
    assert len(growth._samples[1]["/a"]) <= WINDOW_S / SAMPLE_INTERVAL_S + 1
    growth.forecast(1, [LogDirUsage("/b", None, 100, 50)], 10.0)
    assert {path: len(samples) for path, samples in growth._samples[1].items()} == {"/b": 1}
