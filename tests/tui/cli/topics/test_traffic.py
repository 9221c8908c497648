"""The period and the text output of `ktui topic traffic`."""

from typing import Final

import click
import pytest

from ktui.adapters.rates.past.model import Doubt, TrafficSeries, TrafficStep
from ktui.tui.cli.topics.traffic import _text_lines, parse_period

NOW_MS: Final = 1_800_000_000_000


@pytest.mark.parametrize(
    ("since", "step_s", "length_s", "step_ms"),
    [("1h", None, 3_600, 60_000), ("1d", None, 86_400, 900_000), ("7d", 60, 604_800, 60_000)],
)
def test_since_option_determines_the_start_time_and_the_default_interval_length(
    since: str, step_s: float | None, length_s: int, step_ms: int
) -> None:
    assert parse_period(since, step_s, NOW_MS) == (NOW_MS - 1000 * length_s, step_ms)


@pytest.mark.parametrize(
    ("since", "step_s"), [("soon", None), ("2099-01-01", None), ("now", None), ("1d", 1)]
)
def test_traffic_command_rejects_an_unusable_start_time(since: str, step_s: float | None) -> None:
    with pytest.raises(click.UsageError, match="--since"):
        parse_period(since, step_s, NOW_MS)


def test_traffic_chart_draws_uncertain_counts_differently_from_exact_counts(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("KTUI_ASCII", "1")
    counts = [(None, Doubt.DELETED), (60, Doubt.DELETED), (0, Doubt.NONE), (120, Doubt.NONE)]
    steps = tuple(TrafficStep(60_000 * n, 60_000 * (n + 1), *count) for n, count in enumerate(counts))
    lines = list(_text_lines("orders", TrafficSeries(steps, Doubt.DELETED), 60_000))
    assert "180 messages" in lines[0]
    assert "2.0 at 1970-01-01 00:03:00" in lines[1]
    baseline = next(line for line in lines if line.startswith("0 "))
    assert "".join(dict.fromkeys(baseline[2:])) == "?/_#"


@pytest.mark.parametrize(
    ("elapsed_ms", "messages", "peak"),
    [(600_000, 3_000, "5.0 at 1970-01-01 01:00"), (100, 5, "1.0 at 1970-01-01 00:00")],
)
def test_peak_message_rate_includes_the_unfinished_interval_unless_it_has_just_begun(
    elapsed_ms: int, messages: int, peak: str
) -> None:
    hour = 3_600_000
    steps = (
        TrafficStep(0, hour, 3_600, Doubt.NONE),
        TrafficStep(hour, hour + elapsed_ms, messages, Doubt.NONE),
    )
    assert peak in list(_text_lines("orders", TrafficSeries(steps, Doubt.NONE), hour))[1]
