import pytest

from ktui.adapters.rates.smoothing import SmoothedRate


def shown(*rates: float) -> SmoothedRate:
    made = SmoothedRate()
    for rate in rates:
        made.add(rate, 1.0)
    return made


def test_the_smoothed_rate_is_the_mean_of_the_last_minute() -> None:
    assert shown(100, 110, 90, 105, 95).value == 100
    assert shown(106, *[100] * 59).value == 100.1
    assert shown(106, *[100] * 60).value == 100


@pytest.mark.parametrize(
    ("before", "after"),
    [(10, 0), (1000, 0), (1000, 2000), (1000, 400), (0, 10), (0, 20_000), (20_000, 9_000)],
)
def test_smoothed_rate_jumps_to_the_new_rate_after_a_large_change(before: float, after: float) -> None:
    assert shown(*[before] * 9, *[after] * 4).value == after
    between = before + 0.6 * (after - before)
    assert shown(*[before] * 9, between, *[after] * 4).value == after


def test_one_unusual_sample_is_averaged_into_the_smoothed_rate() -> None:
    assert shown(*[1000] * 9, 1400).value == 1040


def test_smoothed_rate_stays_steady_if_samples_vary_by_a_record_or_two() -> None:
    value = shown(*[1, 1, 1, 0, 2, 1, 0, 2, 1, 1, 1]).value
    assert value is not None
    assert 0.5 < value < 1.5


@pytest.mark.parametrize("last", [0.5, 1, 3, 5, 8])
def test_smoothed_rate_drops_to_zero_after_four_full_seconds_without_records(last: float) -> None:
    assert shown(*[10] * 30, last, 0, 0, 0, 0).value == 0


def test_single_spike_counts_for_a_minute_and_hides_no_later_stop() -> None:
    spiked = (*[100] * 60, 6_100, *[100] * 10)
    assert shown(*spiked).value == 200
    assert shown(*spiked, *[100] * 50).value == 100
    assert shown(*spiked, 0, 0, 0, 0).value == 0


@pytest.mark.parametrize(("first", "before", "after"), [(24, 20, 0), (70, 60, 40), (11, 20, 40)])
def test_unusual_first_sample_does_not_hide_a_later_shift(first: float, before: float, after: float) -> None:
    assert shown(first, *[before] * 20, *[after] * 5).value == after


@pytest.mark.parametrize("after", [0, 40, 80])
def test_stalls_of_two_failovers_do_not_hide_a_shift_of_steady_traffic(after: float) -> None:
    failover = [0] * 5 + [360] + [60] * 20
    assert shown(*[60] * 20, *failover * 2, *[after] * 12).value == after


@pytest.mark.slow
@pytest.mark.parametrize("between", [0, 20])
def test_long_pauses_between_regular_batches_are_not_shifts(between: float) -> None:
    rates = ([between + 600] + [between] * 29) * 8
    assert {shown(*rates[:end]).value for end in range(180, len(rates))} == {between + 20}


@pytest.mark.slow
def test_batches_still_count_after_the_traffic_between_them_stops() -> None:
    rates = ([1_200] + [20] * 29) * 8 + ([1_200] + [0] * 29) * 3
    assert all(40 <= shown(*rates[:end]).value <= 60 for end in range(240, len(rates)))


@pytest.mark.parametrize("period_s", [30, 45, 60, 90, 120])
@pytest.mark.parametrize("length_s", [1, 2, 3, 4, 10])
def test_batches_average_to_their_true_rate(period_s: int, length_s: int) -> None:
    made = SmoothedRate()
    shares = [0.3, *[1] * (length_s - 1), 0.7, *[0] * period_s]  # A batch starts within a sample.
    figures = [made.add(1_000 * period_s / length_s * shares[at % period_s], 1.0) for at in range(720)]
    assert sum(figures[360:]) / 360 == pytest.approx(1_000, rel=0.05)


@pytest.mark.slow
def test_slow_intermittent_traffic_has_a_steady_rate() -> None:
    rates = ([3] * 5 + [0] * 15) * 17
    assert {shown(*rates[:end]).value for end in range(300, len(rates))} == {0.75}


@pytest.mark.parametrize(("before", "seconds", "after"), [(60, 5, 42), (100, 10, 120)])
def test_small_shift_is_followed_after_a_short_baseline(before: float, seconds: int, after: float) -> None:
    assert shown(*[before] * seconds, *[after] * 13).value == after


def test_brief_slow_traffic_does_not_linger() -> None:
    assert shown(*[0] * 70, *[2] * 10, *[0] * 12).value == 0


@pytest.mark.slow
def test_traffic_with_regular_dips_has_a_steady_rate() -> None:
    rates = ([20] * 30 + [10] * 5) * 22
    assert all(18 < shown(*rates[:end]).value < 20 for end in range(700, len(rates)))


def test_one_stalled_second_does_not_restart_the_mean() -> None:
    assert shown(*[100] * 58, 0, 200).value == 100


@pytest.mark.slow
def test_bursts_that_last_several_seconds_are_learnt() -> None:
    rates = ([0] * 12 + [500] * 3) * 10
    assert all(70 <= shown(*rates[:end]).value <= 130 for end in range(60, len(rates)))


def test_old_bursts_are_forgotten() -> None:
    assert shown(*([100] * 9 + [5_000]) * 5, *[100] * 220, 0, 0, 0, 0).value == 0


def test_smoothed_rate_weights_samples_by_duration() -> None:
    made = SmoothedRate()
    made.add(100, 4.0)
    assert made.add(60, 1.0) == 92


def test_reset_clears_the_smoothed_rate() -> None:
    made = shown(5, 5)
    made.reset()
    assert made.value is None
    assert made.add(7, 1.0) == 7


def test_earlier_burst_does_not_delay_a_stop() -> None:
    assert shown(*[100] * 100, *[300] * 10, *[100] * 60, *[0] * 5).value == 0


@pytest.mark.parametrize("catch_up_s", [1, 2, 3, 6])
@pytest.mark.parametrize("step_s", [1, 3])
def test_catching_up_after_a_stall_does_not_delay_a_later_stop(catch_up_s: int, step_s: int) -> None:
    rates = [500] * 60 + [0] * 45 + [500 + 22_500 / catch_up_s] * catch_up_s + [500] * (60 - catch_up_s)
    made = SmoothedRate()
    for at in range(0, len(rates), step_s):
        made.add(sum(rates[at : at + step_s]) / step_s, step_s)
    assert [made.add(0, step_s) for _ in range(4)][-1] == 0


def test_rate_returns_to_its_level_after_catching_up_twice() -> None:
    incident = [0] * 20 + [2_500] * 5 + [500] * 10
    assert {shown(*[500] * 60, *incident * 2, *[500] * later).value for later in range(20, 60)} == {500}


@pytest.mark.slow
def test_steady_traffic_after_a_single_batch_shows_once_it_has_outlasted_a_batch() -> None:
    rates = [50] * 60 + [0] * 20 + [400] * 5 + [0] * 60
    assert {shown(*rates, *[200] * seconds).value for seconds in range(16, 55)} == {200}
    assert shown(*rates, *[200] * 55, 0, 0, 0, 0).value == 0


def test_batches_with_a_slow_end_are_not_mistaken_for_a_new_level() -> None:
    made = SmoothedRate()
    figures = [made.add(rate, 1.0) for rate in ([5_000] * 12 + [500] * 6 + [0] * 42) * 12]
    assert sum(figures[360:]) / 360 == pytest.approx(1_050, rel=0.05)


def test_batches_still_count_if_some_of_them_take_long() -> None:
    made = SmoothedRate()
    rates = [0] * 60 + ([1_000] * 12 + [0] * 48 + [1_000] * 17 + [0] * 43) * 6
    figures = [made.add(rate, 1.0) for rate in rates][300:]
    assert min(figures) > 0
    assert sum(figures) == pytest.approx(sum(rates[300:]), rel=0.1)


def test_traffic_that_stopped_long_ago_does_not_affect_later_batches() -> None:
    batches = ([5_000] * 5 + [300] * 10 + [0] * 45) * 4 + [5_000] * 5
    assert shown(*[500] * 60, *[0] * 100, *batches).value == shown(*[0] * 100, *batches).value


def test_long_runs_after_a_single_batch_average_to_their_true_rate() -> None:
    made = SmoothedRate()
    rates = [0] * 30 + [9_000] * 5 + [0] * 25 + ([1_000] * 30 + [0] * 60) * 8
    assert sum([made.add(rate, 1.0) for rate in rates][330:]) == pytest.approx(sum(rates[330:]), rel=0.1)


def test_idle_topic_forgets_a_burst() -> None:
    rates = [0] * 70 + [1_000] * 6 + [0] * 300
    assert shown(*rates, *[200] * 4).value == 200
    assert shown(*rates, *[200] * 20, *[0] * 4).value == 0


def test_reset_forgets_a_burst() -> None:
    made = shown(*[0] * 70, *[1_000] * 6, *[0] * 10)
    made.reset()
    assert [made.add(rate, 1.0) for rate in [200] * 10 + [0] * 4][-1] == 0


@pytest.mark.parametrize(
    ("before", "batch"),
    [
        ([500] * 70 + [0] * 20 + [500] * 20, [5_000] * 6 + [500] * 24),
        ([0] * 70, [5_000] * 5 + [300] * 10 + [0] * 45),
    ],
    ids=["after a stall", "with a slow end"],
)
def test_batches_are_not_mistaken_for_catching_up(before: list[int], batch: list[int]) -> None:
    made = shown(*before, *batch * 6)
    figures = [made.add(rate, 1.0) for rate in batch * 2]
    assert figures == pytest.approx([sum(batch) / len(batch)] * len(figures), rel=0.05)
