from random import Random

import pytest

from ktui.adapters.groups import lag
from ktui.adapters.groups.lag import WINDOW_S, LagSeries, Sample
from ktui.adapters.groups.model import NO_THROUGHPUT, Committed, GroupPartition, GroupThroughput, LagStatus
from ktui.adapters.groups.ranges import END_HISTORY_S, EndTimes, OffsetRangeCache, WriteTimeEstimate
from ktui.adapters.groups.record_search import POSTPONED, FirstRecord


def shown(*samples: tuple[float, int, int]) -> GroupPartition:
    """Return the partition for samples of (time, committed, end)."""
    series = LagSeries()
    for at, committed, end in samples:
        series.add(Sample(at, committed, end, end - committed, 0))
    return series.part(("t", 0), None, OffsetRangeCache(), is_held=True)


def test_lag_trend_ignores_old_samples() -> None:
    late = [(WINDOW_S + 20 + 10 * number, 0, 1_000 + 100 * number) for number in range(7)]
    assert shown((0, 0, 10), *late).trend == 10.0


def test_lag_trend_reflects_recent_growth_after_a_long_period_of_constant_lag() -> None:
    quiet = [(60.0 * number, 0, 100) for number in range(10)]
    assert shown(*quiet).trend == 0.0
    assert shown(*quiet, (600, 0, 700)).trend == 10.0


def test_lag_trend_is_known_even_if_polls_are_minutes_apart() -> None:
    assert shown((0, 0, 100), (61, 0, 710)).trend == 10.0
    assert shown((0, 0, 100), (400, 0, 4_100)).trend == 10.0


def test_partition_that_caught_up_has_a_negative_lag_trend() -> None:
    assert shown((0, 0, 600), (60, 600, 600)).trend == -10.0


def test_consume_and_produce_rates_are_known_after_50_seconds_of_samples_but_not_after_10() -> None:
    assert shown((0, 0, 100), (10, 50, 200)).throughput is None
    assert shown((0, 0, 100), (50, 100, 600)).throughput == GroupThroughput(2.0, 10.0)
    assert shown((0, 0, 100), (50, 600, 600)).throughput == GroupThroughput(12.0, 10.0)
    assert shown((0, 600, 600), (50, 600, 600)).throughput is NO_THROUGHPUT
    assert shown((0, 100, 600), (50, 50, 600)).throughput is None


def test_lag_and_lag_trend_are_zero_if_only_a_transaction_marker_is_unread() -> None:
    series = LagSeries()
    for at in (0, 30, 60):
        series.add(Sample(at, 5, 6, 1, 0))
    assert series.next_fetch_offset(None) == 5
    series.set_first_record(FirstRecord(6, None, 6))
    part = series.part(("t", 0), None, OffsetRangeCache(), is_held=True)
    assert (part.lag, part.trend) == (0, 0.0)


def test_first_unread_record_of_a_stalled_partition_is_fetched_even_if_its_age_is_known(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The offset that was added while watching may be a transaction marker."""
    monkeypatch.setattr(lag.time, "monotonic", lambda: 40.0)
    series = LagSeries()
    requested = []
    for at in (0, 10, 40):
        series.add(Sample(at, 5, 6, 1, 0))
        requested.append(series.next_fetch_offset(WriteTimeEstimate(0.0, 5.0)))
    assert requested == [None, None, 5]


@pytest.mark.parametrize("stamp_s", [-86_400, 3_600], ids=["of yesterday", "in the future"])
def test_producer_timestamps_do_not_change_the_observed_age_of_an_unread_record(
    monkeypatch: pytest.MonkeyPatch, stamp_s: int
) -> None:
    monkeypatch.setattr(lag.time, "monotonic", lambda: 40.0)
    series = LagSeries()
    for at in (0, 10, 40):
        series.add(Sample(at, 5, 9, 4, 0))
    assert series.next_fetch_offset(WriteTimeEstimate(0.0, 5.0)) == 5
    series.set_first_record(FirstRecord(5, round(1000 * (lag.time.time() + stamp_s)), 9))
    assert series.part(("t", 0), None, OffsetRangeCache(), is_held=True).behind_s == 40


@pytest.mark.parametrize(
    ("first_end", "end", "status"),
    [(6, 6, LagStatus.OK), (5, 6, LagStatus.STALLED), (7, 7, LagStatus.STALLED)],
    ids=["maybe a marker", "it once reached the end", "more than a marker"],
)
@pytest.mark.parametrize("record", [FirstRecord(5, None, None), POSTPONED], ids=["denied", "postponed"])
def test_unreadable_last_offset_is_not_reported_as_a_stall_if_it_may_be_a_transaction_marker(
    first_end: int, end: int, status: LagStatus, record: FirstRecord
) -> None:
    series = LagSeries()
    series.add(Sample(0, 5, first_end, first_end - 5, 0))
    for at in range(20, 600, 20):
        series.add(Sample(at, 5, end, end - 5, 0))
    assert series.next_fetch_offset(None) == 5
    series.set_first_record(record)
    part = series.part(("t", 0), None, OffsetRangeCache(), is_held=True)
    assert (part.status, part.lag) == (status, end - 5)


def time_lag(series: LagSeries) -> tuple[int, bool]:
    part = series.part(("t", 0), None, OffsetRangeCache(), is_held=True)
    return round(part.behind_s), part.is_behind_at_least


@pytest.mark.parametrize(
    ("committed", "elapsed_s", "expected"),
    [(5, 200, (3_800, False)), (7, 40, (3_640, False)), (7, 200, (200, True))],
    ids=["same record", "recent record", "outdated record"],
)
def test_postponed_fetch_stays_due_and_turns_an_outdated_time_lag_into_a_lower_bound(
    monkeypatch: pytest.MonkeyPatch, committed: int, elapsed_s: int, expected: tuple[int, bool]
) -> None:
    now = 10_000.0
    series = LagSeries()
    monkeypatch.setattr(lag.time, "monotonic", lambda: now)
    series.add(Sample(now, 5, 9, 4, 0))
    assert series.next_fetch_offset(None) == 5
    series.set_first_record(FirstRecord(5, round(1000 * (lag.time.time() - 3_600)), 9))
    now += elapsed_s
    series.add(Sample(now, committed, 9, 9 - committed, 0))
    due = series.next_fetch_offset(None)
    series.set_first_record(POSTPONED)
    assert time_lag(series) == expected
    assert series.next_fetch_offset(None) == due == (None if committed == 5 else committed)


def test_timestamp_of_a_later_record_gives_a_lower_bound(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(lag.time, "monotonic", lambda: 10_000.0)
    series = LagSeries()
    series.add(Sample(10_000.0, 5, 9, 4, 0))
    assert series.next_fetch_offset(None) == 5
    series.set_first_record(FirstRecord(5, round(1000 * (lag.time.time() - 3_600)), None))
    assert time_lag(series) == (3_600, True)
    assert series.next_fetch_offset(None) is None


@pytest.mark.parametrize("place", [6, 7])
def test_search_for_the_first_unread_record_resumes_after_known_transaction_markers(
    monkeypatch: pytest.MonkeyPatch, place: int
) -> None:
    """A marker at 5 is followed by an open transaction at 6, or by partly read aborted ones."""
    now = 1_000.0
    monkeypatch.setattr(lag.time, "monotonic", lambda: now)
    series = LagSeries()
    series.add(Sample(now, 5, 9, 4, 0))
    for requested, found in ((5, 6), (6, place)):
        assert series.next_fetch_offset(None) == requested
        series.set_first_record(FirstRecord(found, None, 6))
        assert (series.first_unread, series.is_blocked_by_transaction) == (found, True)
        now += lag.REFETCH_INTERVAL_S


def test_recreated_topic_resets_the_lag_trend() -> None:
    assert shown((0, 50, 100), (60, 0, 3)).trend is None


def test_record_write_times_are_interpolated_from_observed_end_offsets() -> None:
    times = EndTimes()
    for at, end in ((0, 100), (30, 100), (40, 200), (50, 300)):
        times.add(end, at)
    assert times.written(99) is None
    assert times.written(150) == (35, 10)
    assert times.written(200) == (40, 10)
    assert times.written(300) is None
    times.add(900, END_HISTORY_S + 45)
    assert times.written(150) is None
    assert times.written(250) == (45, 10)
    times.add(5, END_HISTORY_S + 50)
    assert times.written(250) is None


@pytest.mark.parametrize(("acknowledged", "moves"), [(0, 0), (100, 59)])
def test_records_written_between_the_lag_and_the_end_offset_are_no_progress(
    acknowledged: int, moves: int
) -> None:
    series = LagSeries()
    positions = []
    jitter = Random(1)
    for poll in range(60):
        lag = 500 + (100 - acknowledged) * poll
        end = 1_000 + 100 * poll + jitter.randrange(20)
        positions.append(series.share_position(Committed(400, lag), end))
        series.add(Sample(5.0 * poll, positions[-1], end, lag))

    assert len(set(positions)) - 1 == moves
