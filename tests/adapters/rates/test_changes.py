"""The marks of traffic changes, against the changes that seeded traffic was given."""

from itertools import groupby
from random import Random

import pytest

from ktui.adapters.rates import changes
from ktui.adapters.rates.change_rule import find_change
from ktui.adapters.rates.changes import ChangeFinder
from ktui.adapters.rates.periods import Period
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.adapters.rates.tracker import TopicRateTracker
from ktui.tui.lists.slices import run_steps_sync
from tests.adapters.rates.arrivals import arrivals, mixed_topics, watch
from tests.adapters.rates.samples import EPOCH, Cluster, topic


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "before", "after"), [("stop", 12, 0), ("drop", 60, 20), ("surge", 20, 60), ("new", 0, 12)]
)
def test_change_is_marked_within_35_seconds_with_its_time_and_earlier_rate(
    kind: str, before: int, after: int
) -> None:
    for rng in map(Random, range(10)):
        at = rng.randrange(80, 200)
        seen = list(watch({"t": arrivals(rng, [before] * at + [after] * 90)}))
        assert not any(rates.changes for rates in seen[:at])
        for rates in seen[at + 34 :]:
            assert rates.changes["t"][:3] == (
                kind,
                pytest.approx(EPOCH + at, abs=8),
                pytest.approx(before, rel=0.15),
            )
            assert (bool(rates.stopped), bool(rates.began)) == (kind == "stop", kind == "new")


@pytest.mark.slow
def test_stop_of_a_batch_job_is_marked_after_three_missing_batches() -> None:
    *_, rates = watch({"t": ([6_000] + [0] * 59) * 10 + [0] * 250})
    assert rates.changes["t"].kind == "stop"


def kinds(rates: RatesSnapshot) -> dict[str, str]:
    return {name: change.kind for name, change in rates.changes.items()}


@pytest.mark.slow
def test_stop_becomes_a_pause_when_the_traffic_returns_and_only_a_stop_outlasts_15_minutes() -> None:
    topics = {"pauses": [0] * 45 + [50] * 925, "stops": [0] * 970, "drops": [5] * 970}
    seen = list(watch({name: [50] * 100 + later for name, later in topics.items()}))
    assert [kinds(seen[at]) for at in (140, 160, 990, -1)] == [
        {"pauses": "stop", "stops": "stop", "drops": "drop"},
        {"pauses": "pause", "stops": "stop", "drops": "drop"},
        {"pauses": "pause", "stops": "stop", "drops": "drop"},
        {"stops": "stop"},
    ]
    assert seen[990].changes["pauses"].lasted_s == pytest.approx(45, abs=2)


@pytest.mark.slow
@pytest.mark.parametrize(("hours", "kept"), [(1, True), (23.9, True), (24.1, False)])
def test_stop_is_kept_for_a_day_although_the_history_has_lost_it(hours: float, kept: bool) -> None:
    *_, stopped = watch({"t": [50] * 100 + [0] * 60})
    *_, later = watch({"t": [1] + [0] * 120}, stopped.changes["t"].at + 3_600 * hours - 120)
    finder = ChangeFinder()
    for rates in (stopped, later):
        run_steps_sync(finder.check(rates, ["t"], is_new=True))
    assert finder.changes == (stopped.changes if kept else {})


@pytest.mark.slow
def test_check_applies_the_rule_to_at_most_100_topics_and_starves_none(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    *_, rates = watch({f"t{number}": [500 - number] * 100 + [0] * 40 for number in range(150)})
    calls = []
    monkeypatch.setattr(changes, "find_change", lambda *args: calls.append(args) or find_change(*args))
    finder = ChangeFinder()
    run_steps_sync(finder.check(rates, rates.topics.slots))
    assert len(calls) == 100
    assert finder.changes.keys() == {f"t{number}" for number in range(100)}
    run_steps_sync(finder.check(rates, rates.topics.slots))
    assert len(calls) == 150


@pytest.mark.slow
@pytest.mark.parametrize(
    ("counts", "expected"),
    [
        pytest.param(
            [0] * 100 + [40] * 100 + [40 - at // 16 for at in range(560)],
            ["new", "drop"],
            id="young, falling",
        ),
        pytest.param(
            [0] * 100 + [30] * 300 + [0] * 40 + [30] * 100, ["new", "stop", "pause"], id="young, pausing"
        ),
        *(
            pytest.param([40] * (200 + phase) + ([1] + [0] * 14) * 8, ["drop"], id=f"heartbeat-{phase}")
            for phase in (0, 4, 7)
        ),
    ],
)
def test_mark_does_not_return_to_an_earlier_kind(counts: list[int], expected: list[str]) -> None:
    shown = [kinds(rates).get("t") for rates in watch({"t": counts})]
    seen = [kind for kind, _ in groupby(filter(None, shown))]
    assert seen[-len(expected) :] == expected
    assert len(seen) == len(set(seen))


@pytest.mark.slow
def test_trickle_and_single_batch_are_not_new_traffic() -> None:
    topics = {"trickle": [0] * 100 + ([1] + [0] * 9) * 6, "batch": [0] * 100 + [500] + [0] * 59}
    assert not any(rates.changes for rates in watch(topics))


@pytest.mark.slow
def test_only_the_latest_change_is_marked() -> None:
    *_, rates = watch({"t": [0] * 100 + [50] * 200 + [0] * 60})
    assert rates.changes["t"][:5] == ("stop", pytest.approx(EPOCH + 300, abs=2), 50, 0, False)


@pytest.mark.slow
@pytest.mark.parametrize("is_measured", [True, False])
def test_failover_and_its_backlog_are_no_change(is_measured: bool) -> None:
    cluster = Cluster(topic("t", (1, 2)))
    for second in range(300):
        stalled = 100 < second < (115 if is_measured else 170)
        offset = 500 * second if not stalled else 50_000 if is_measured else None
        assert not cluster.tick({"t": [offset, second]}).changes


def test_deleted_topic_loses_its_mark() -> None:
    cluster = Cluster(topic())
    assert cluster.ticks("t", *(50 * min(second, 100) for second in range(140))).changes
    cluster.store.forget(["t"])
    assert not cluster.tick({}).changes


@pytest.mark.extended
def test_sixty_mixed_topics_get_under_one_false_mark_per_hour() -> None:
    marked = {
        (seed, name)
        for seed in range(2)
        for rates in watch(mixed_topics(seed, 3_600))
        for name in rates.changes
    }
    assert len(marked) < 2


@pytest.mark.slow
@pytest.mark.parametrize(
    ("earlier", "within_s"),
    [
        pytest.param([100] * 400 + [30] * 45, 40, id="drop"),
        pytest.param([100] * 400 + [500] * 45, 40, id="surge"),
        pytest.param([100] * 400 + [100 - at // 3 for at in range(300)], 40, id="ramp"),
        pytest.param([100] * 300 + [30_000] + [100] * 200, 40, id="spike"),
        pytest.param([100] * 300 + [0] * 45 + [100] * 200, 40, id="pause"),
        pytest.param([100] * 40, 80, id="short"),
    ],
)
def test_stop_is_dated_at_the_last_record_whatever_came_before(earlier: list[int], within_s: int) -> None:
    for rates in list(watch({"t": earlier + [0] * 400}))[len(earlier) + within_s :]:
        assert [stop.at - EPOCH for stop in rates.stopped] == [pytest.approx(len(earlier), abs=10)]


@pytest.mark.slow
@pytest.mark.parametrize("created_s", [20, 23, 26, 29])
def test_topic_that_starts_soon_after_its_creation_is_new(created_s: int) -> None:
    cluster = Cluster(topic("other"))
    cluster.ticks("other", *range(created_s))
    cluster.tracks["t"] = TopicRateTracker(topic("t"))
    rates = cluster.ticks("t", *(500 * max(0, second - 15) for second in range(145)))
    assert rates.changes["t"][:5] == ("new", pytest.approx(EPOCH + created_s + 15, abs=3), 0, 500, False)


@pytest.mark.slow
@pytest.mark.parametrize("between", [[400] * 200, [0] * 200, [400] * 500, [30] * 100 + [0] * 100])
def test_recovery_is_not_a_change(between: list[int]) -> None:
    seen = list(watch({"t": [100] * 300 + between + [100] * 300}))
    assert seen[-301].changes
    assert {kind for rates in seen[-285:] for kind in kinds(rates).values()} == (
        {"pause"} if 0 in between else set()
    )


@pytest.mark.parametrize(("step_s", "ago_s"), [(15, 840), (30, 720), (60, 720)])
def test_stop_near_the_start_of_the_past_is_marked(step_s: int, ago_s: int) -> None:
    periods = [Period(at, at + step_s, 20 * (at < 900 - ago_s)) for at in range(0, 900, step_s)]
    assert find_change(periods, 0)[:5] == ("stop", 900 - ago_s, 20, 0, False)


@pytest.mark.parametrize(("before", "after"), [(20, 0), (0, 20), (60, 20), (20, 60)])
@pytest.mark.parametrize(
    ("changed_s", "dated"), [(300, (300, False)), (660, (720, True)), (800, (800, False))]
)
def test_only_a_change_in_a_gap_is_undated(before: int, after: int, changed_s: int, dated: object) -> None:
    times = (*range(0, 600, 10), *range(720, 1_000, 10))
    change = find_change([Period(at, at + 10, before if at < changed_s else after) for at in times], after)
    assert (change.at, change.may_be_earlier) == dated


@pytest.mark.slow
@pytest.mark.parametrize("late", [3, 10, 100, 500])
@pytest.mark.parametrize("stall_s", [25, 45])
def test_records_held_back_by_a_failover_do_not_hide_a_stop(late: int, stall_s: int) -> None:
    for rates in list(watch({"t": [20] * 150 + [0] * stall_s + [late] + [0] * 400}))[-230:]:
        assert [stop.topic for stop in rates.stopped] == ["t"]
        assert rates.changes["t"].before == pytest.approx(20, rel=0.15)
        assert 140 <= rates.changes["t"].at - EPOCH <= 160 + stall_s


@pytest.mark.slow
@pytest.mark.parametrize("every_s", [25, 60, 110, 180])
def test_slow_topic_after_a_drop_has_not_stopped(every_s: int) -> None:
    seen = list(watch({"t": [20] * 300 + ([0] * (every_s - 1) + [5]) * (720 // every_s)}))
    assert not any(rates.stopped for rates in seen[320 + every_s :])


@pytest.mark.slow
@pytest.mark.parametrize("busy_s", [1, 30, 60, 90, 150])
def test_batch_job_with_a_late_last_write_has_not_stopped_between_runs(busy_s: int) -> None:
    job = [200] * busy_s + [0] * 25 + [100] + [0] * 180
    seen = list(watch({"t": job * 3}))
    for end in (2 * len(job), 3 * len(job)):
        assert not any(rates.stopped for rates in seen[end - 170 : end])


@pytest.mark.slow
@pytest.mark.parametrize("after_s", [12, 25, 45])
def test_early_pause_is_no_surge_and_no_start_when_it_leaves_the_history(after_s: int) -> None:
    seen = watch({"t": arrivals(Random(1), [20] * after_s + [0] * 65 + [20] * 950)})
    assert {kind for rates in seen for kind in kinds(rates).values()} <= {"stop", "pause"}


@pytest.mark.slow
@pytest.mark.parametrize("after_s", [55, 70])
def test_surge_soon_after_the_history_begins_is_marked_once_it_has_lasted(after_s: int) -> None:
    seen = list(watch({"t": arrivals(Random(1), [5] * after_s + [50] * 300)}))
    for rates in (seen[after_s + 185], seen[-1]):
        assert rates.changes["t"][:2] == ("surge", pytest.approx(EPOCH + after_s, abs=8))
