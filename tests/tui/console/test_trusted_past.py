"""What a new console draws and marks of the past, against the true arrivals."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from random import Random
from typing import Final

import pytest

from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.rates.activity import ActivityChange
from ktui.adapters.rates.past.backfill import backfill_query
from ktui.adapters.rates.past.history import TrafficHistory
from ktui.adapters.rates.past.topic_backfill import topics_query
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.tui.cells.rate_sparklines import rate_cells
from ktui.tui.console.past_traffic import PastTrafficSource
from ktui.tui.console.traffic_changes import DisplayedChanges
from ktui.tui.text.past_traffic import backfilled_history
from ktui.tui.text.traffic_changes import change_mark
from tests.adapters.rates.arrivals import arrivals, watch
from tests.adapters.rates.past.logs import FakeLogs
from tests.support.virtual_time import run_virtual
from tests.tui.builders import NOW, kraft, topic

SKEWS_S: Final[Mapping[str, Callable[[int], int]]] = {
    "late-30s": lambda age: -30,
    "late-3min": lambda age: -180,
    "late-1day": lambda age: -86_400,
    "fast-30s": lambda age: 30,
    "fast-3min": lambda age: 180,
    "one-future": lambda age: 3_000 * (age == 200),
    "jitter-2min": lambda age: -Random(age).randrange(120),
    "ended-replay": lambda age: -86_400 * (60 < age < 200),
}
"""How far a record's timestamp is from its arrival, by its age."""


def log(counts: Sequence[int], skew_s: Callable[[int], int] = lambda _: 0) -> list[list[int]]:
    ages = zip(range(len(counts), 0, -1), counts, strict=True)
    return [[at for age, count in ages for at in [round(1000 * (NOW - age + skew_s(age)))] * count]]


def opened(
    logs: FakeLogs, live: Mapping[str, Sequence[int]], *, is_large: bool = False
) -> list[RatesSnapshot]:
    """Return the displayed rates of each second."""
    snapshot = kraft([topic(name, 1) for name in logs.logs])
    now_ms = round(1000 * NOW)
    query = topics_query(list(snapshot.topics), now_ms) if is_large else backfill_query(snapshot, now_ms)
    source = PastTrafficSource(None, backfills=False)
    source._cluster_id = snapshot.cluster_id
    with pytest.MonkeyPatch.context() as patch:
        source._store(run_virtual(TrafficHistory(logs).read(query), patch))
    return [source.displayed_rates(ClusterState(snapshot, rates=rates)) for rates in watch(live, NOW)]


@pytest.mark.slow
@pytest.mark.parametrize("lookup_s", [0, 0.025, 0.15], ids=["fine", "coarse", "spent"])
@pytest.mark.parametrize("pattern", SKEWS_S)
def test_bad_timestamps_draw_no_false_stop(pattern: str, lookup_s: float) -> None:
    logs = FakeLogs(t=log([10] * 1_200, SKEWS_S[pattern]))
    logs.lookup_s["t"] = lookup_s
    for rates in opened(logs, {"t": [10] * 45}):
        assert 0 not in rate_cells(rates, "t", 15)
        assert not rates.changes
    charted = [rate is None or rate > 0 for _, rate in backfilled_history(rates, "t", (), 900)]
    # Jitter can empty single steps, as batches do. Twelve points are a minute.
    length = 12 if pattern == "jitter-2min" else 1
    assert all(any(charted[at : at + length]) for at in range(len(charted) - length + 1))


@pytest.mark.slow
@pytest.mark.parametrize(("lookup_s", "ago_s"), [(0, 70), (0, 310), (0, 700), (0.006, 310)])
def test_changes_before_the_console_opened_are_marked_at_once(lookup_s: float, ago_s: int) -> None:
    rng = Random(ago_s)
    levels = {"stop": (12, 0), "drop": (30, 10), "surge": (12, 36), "new": (0, 12)}
    logs = FakeLogs(
        **{kind: log(arrivals(rng, [a] * (960 - ago_s) + [b] * ago_s)) for kind, (a, b) in levels.items()}
    )
    logs.lookup_s = dict.fromkeys(levels, lookup_s)
    for rates in opened(logs, {kind: [after] * 90 for kind, (_, after) in levels.items()}):
        assert {name: change[:3] for name, change in rates.changes.items()} == {
            kind: (kind, pytest.approx(NOW - ago_s, abs=15), pytest.approx(before, rel=0.1))
            for kind, (before, _) in levels.items()
        }


@pytest.mark.slow
@pytest.mark.parametrize(("after", "kind"), [(0, "stop"), (40, "drop")])
def test_past_change_of_a_busy_topic_is_marked_on_a_large_cluster(after: int, kind: str) -> None:
    logs = FakeLogs(t=log([400] * 690 + [after] * 270))
    (rates,) = opened(logs, {"t": [after]}, is_large=True)
    assert rates.changes["t"][:3] == (kind, pytest.approx(NOW - 270, abs=15), pytest.approx(400))


@pytest.mark.slow
def test_real_pause_is_drawn_and_the_past_of_a_compacted_topic_is_not() -> None:
    paused = log([10] * 720 + [0] * 120 + [10] * 120)
    logs = FakeLogs(t=paused, compacted=paused)
    logs.configs["compacted"] = {"cleanup.policy": "compact"}
    (rates,) = opened(logs, {"t": [10], "compacted": [10]})
    assert rate_cells(rates, "t", 15) == (*[10] * 10, 0, 0, 10, 10, 10)
    assert rate_cells(rates, "compacted", 15) == (10,)


@pytest.mark.slow
def test_topic_with_large_batches_does_not_use_up_the_budget_of_the_others() -> None:
    logs = FakeLogs(small=log([10] * 960), large=log([250] * 960))
    logs.lookup_s = {"small": 0.001, "large": 0.1}
    (rates,) = opened(logs, {"small": [10], "large": [250]})
    assert rate_cells(rates, "small", 15) == (10,) * 15
    assert rate_cells(rates, "large", 15) == (250,)


@pytest.mark.slow
def test_changed_topic_gets_the_last_lookups_if_there_are_too_few_for_all() -> None:
    steady = dict.fromkeys((f"steady-{number}" for number in range(400)), log([1, 0, 0, 0] * 240))
    (rates,) = opened(FakeLogs(t=log([12] * 660 + [0] * 300), **steady), {"t": [0]})
    assert rates.changes == {"t": ("stop", NOW - 300, 12, 0, False, 0)}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("earlier", "live"),
    [
        pytest.param([20] * 660, [0] * 20 + [1] + [0] * 100, id="stray-record"),
        pytest.param([20] * 200 + [6_000] + [20] * 459, [0] * 5, id="spike"),
        pytest.param([20] * 655 + [70] * 5, [0] * 5, id="flush"),
    ],
)
def test_real_stop_stays_drawn_and_marked(earlier: list[int], live: list[int]) -> None:
    for rates in opened(FakeLogs(t=log(earlier + [0] * 300)), {"t": live}):
        assert {0, 20} <= set(rate_cells(rates, "t", 15))
        assert rates.stopped == (("t", pytest.approx(NOW - 300, abs=10), pytest.approx(20, rel=0.1)),)


def test_replay_keeps_recorded_stops_and_starts() -> None:
    *_, rates = watch({"t": [100] * 10 + [0] * 20, "u": [0] * 29 + [1]}, NOW)
    stopped = (ActivityChange("t", NOW + 10, 100),)
    began = (ActivityChange("u", NOW + 30, 0),)
    shown = DisplayedChanges().add_to(replace(rates, changes=None, stopped=stopped, began=began))
    assert (shown.stopped, shown.began) == (stopped, began)


@pytest.mark.slow
def test_start_in_an_omitted_past_is_not_dated_at_the_opening() -> None:
    logs = FakeLogs(t=log([10] * 90))
    logs.configs["t"] = {"cleanup.policy": "compact"}
    seen = opened(logs, {"t": [10] * 140})
    ages = {change_mark(rates.changes["t"], rates.at, 12).text.split()[-1] for rates in seen if rates.changes}
    assert ages == {"start", "≥1m", "≥2m"}


@pytest.mark.slow
def test_partition_has_a_gap_while_its_topic_was_not_visible() -> None:
    *_, rates = opened(FakeLogs(t=log([10] * 960)), {"t": [10] * 120})
    assert rate_cells(rates, ("t", 0), 10)[:-1] == (*[10] * 5, *[None] * 4)


@pytest.mark.slow
def test_stop_that_only_the_backfill_showed_outlasts_it_until_traffic_returns() -> None:
    seen = opened(FakeLogs(t=log([20] * 660 + [0] * 300)), {"t": [0] * 1_900 + [20] * 15})
    assert [stop.at for stop in seen[1_899].stopped] == [pytest.approx(NOW - 300, abs=10)]
    assert not seen[-1].stopped


@pytest.mark.slow
def test_total_is_not_drawn_if_a_topic_was_left_out() -> None:
    logs = FakeLogs(t=log([10] * 960), tiered=log([10] * 960))
    logs.configs["tiered"] = {"remote.storage.enable": "true"}
    (rates,) = opened(logs, {"t": [10], "tiered": [10]})
    assert rates.past.series.keys() == {"t", ("t", 0)}
    assert rates.past.missing == {"tiered"}


@pytest.mark.slow
@pytest.mark.parametrize("lookup_s", [0, 0.006, 0.025])
@pytest.mark.parametrize("ago_s", [670, 700, 730, 740, 790, 800, 850])
def test_partial_first_period_of_a_new_topic_is_not_its_earlier_rate(lookup_s: float, ago_s: int) -> None:
    logs = FakeLogs(t=log([50] * ago_s))
    logs.lookup_s["t"] = lookup_s
    kinds = {change.kind for rates in opened(logs, {"t": [50] * 130}) for change in rates.changes.values()}
    assert kinds == {"new"} if ago_s < 720 else kinds <= {"new"}
