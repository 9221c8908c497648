from random import Random

import pytest

from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.tui.cells import sparkline_heights
from ktui.tui.cells.lag_cells import lag_history_cell
from ktui.tui.cells.rate_sparklines import draw, span_s
from ktui.widgets.text.cells import Tone
from tests.adapters.rates.arrivals import arrivals, watch
from tests.adapters.rates.samples import Cluster, topic


def heights(rates: RatesSnapshot, name: str = "t") -> list[int]:
    return ["▁▂▃▄▅▆▇█·".index(bar) for bar in draw(rates, name, 15).text.strip()]


@pytest.mark.slow
def test_span_grows_from_a_second_per_cell_to_15_minutes() -> None:
    seen = list(watch({"t": [50] * 1_000}))
    assert [span_s(seen[at], 15) for at in (2, 20, 100, 500, 999)] == [15, 30, 120, 600, 900]
    assert (heights(seen[2]), heights(seen[-1])) == ([4] * 3, [4] * 15)


@pytest.mark.slow
@pytest.mark.parametrize("rate", [1, 10, 1_000])
def test_threefold_change_shows_at_any_rate_and_chance_does_not(rate: int) -> None:
    rng = Random(rate)
    levels = {"up": (1, 3), "down": (3, 1), "steady": (1, 1)}
    *_, rates = watch(
        {name: arrivals(rng, [rate * a] * 600 + [rate * b] * 300) for name, (a, b) in levels.items()}
    )
    up, down, steady = (heights(rates, name) for name in levels)
    assert min(up[-4:]) >= max(up[:9]) + 2
    assert max(down[-4:]) <= min(down[:9]) - 2
    assert max(steady) - min(steady) <= 1
    for top in (None, 100_000.0):
        assert [draw(rates, name, 15, top).tone for name in levels] == [Tone.ACCENT, Tone.ACCENT, Tone.STEADY]


@pytest.mark.parametrize("seed", range(10))
def test_smoothing_draws_no_traffic_where_a_busy_topic_had_none(seed: int) -> None:
    rng = Random(seed)
    counts = arrivals(rng, rng.choices([12, 12, 0], k=14))
    *_, rates = watch({"t": counts})
    assert list(map(bool, heights(rates))) == list(map(bool, counts))


def test_partly_measured_time_is_a_gap_and_its_backlog_flattens_nothing() -> None:
    cluster = Cluster(topic("t", (1, 2)))
    for second in range(13):
        offset = None if 4 < second < 8 else 100 * second + 5_000 * (second > 9)
        cluster.tick({"t": [offset, second]}, failed={"t": [0]} if offset is None else {})
    assert heights(cluster.view) == [4] * 4 + [8] * 4 + [4, 7, 4, 4]


@pytest.mark.slow
@pytest.mark.parametrize("watched_s", [40, 340], ids=["recent", "only in ten-second frames"])
@pytest.mark.parametrize("phase_s", range(10))
def test_failover_of_eight_seconds_leaves_a_gap_wherever_it_falls(phase_s: int, watched_s: int) -> None:
    cluster = Cluster(topic())
    failed_at = 200 + phase_s
    for second in range(failed_at + watched_s):
        if failed_at <= second < failed_at + 7:
            cluster.tick({}, failed={"t": [0]})
        else:  # The producer's backlog arrives after the first samples. Unchanged offsets would prove a zero.
            cluster.tick({"t": [100 * (second - 7 * (failed_at <= second < failed_at + 9))]})
    bars = heights(cluster.view)
    assert 8 in bars
    assert bars[-1] != 8


def test_pause_that_continues_after_a_gap_is_not_drawn_as_traffic() -> None:
    cells = (4.0, 0.0, 0.0, None, None, 0.0)
    assert sparkline_heights.heights(cells, cell_s=25.0, batch=100.0) == (4, 0, 0, None, None, 0)


def test_lag_sparkline_is_bright_only_if_its_peaks_changed() -> None:
    sawtooth = tuple((step, 400 * (step % 3)) for step in range(30))
    growing = tuple((step, 40 * step) for step in range(30))
    cells = [lag_history_cell(past, 15) for past in (sawtooth, growing)]
    assert [cell[0].tone for cell in cells if isinstance(cell, tuple)] == [Tone.STEADY, Tone.ACCENT]
