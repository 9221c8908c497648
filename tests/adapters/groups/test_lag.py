import pytest

from ktui.adapters.groups.lag import Sample, Samples, count_lost_records, evaluate_status, trend
from ktui.adapters.groups.model import Committed, LagStatus


def status_of(history: list[Sample], *, is_held: bool, behind_s: float | None = None) -> LagStatus | None:
    return evaluate_status(Samples.of(history), is_held=is_held, behind_s=behind_s, waits=False)


def sample(at: float, committed: int, end: int) -> Sample:
    return Sample(at, committed, end, Committed(committed).lag(end))


def samples(*pairs: tuple[int, int], step_s: float = 10.0) -> list[Sample]:
    """Return samples of (committed, end) pairs, `step_s` apart."""
    return [sample(number * step_s, committed, end) for number, (committed, end) in enumerate(pairs)]


STANDING = samples((5, 10), (5, 11), (5, 12), (5, 13))


@pytest.mark.parametrize(
    ("history", "is_held", "status"),
    [
        (samples((9, 9)), False, LagStatus.OK),
        (samples((5, 9)), True, None),
        (samples((5, 9), (5, 9), (5, 9), (5, 9), step_s=1), True, None),
        (STANDING, False, LagStatus.STOPPED),
        (STANDING, True, LagStatus.STALLED),
        (samples((5, 5), (5, 6), (5, 7), (5, 8)), True, LagStatus.OK),
        (samples((5, 5), (5, 6), (5, 7), (5, 8)), False, LagStatus.OK),
        # Committed for longer than it is silent now, then the other way round.
        (samples((5, 20), (6, 20), (7, 20), (7, 21), (7, 22)), False, LagStatus.OK),
        (samples((5, 20), (6, 20), (6, 21), (6, 22), (6, 23)), False, LagStatus.STOPPED),
        (samples((5, 10), (7, 12), (6, 12), (8, 12)), True, LagStatus.REWIND),
        (samples((5, 10), (6, 12), (7, 14), (8, 16)), True, LagStatus.WARNING),
        (samples((5, 10), (6, 11), (7, 12), (8, 13)), True, LagStatus.WARNING),
        (samples((5, 10), (6, 12), (9, 14), (9, 16)), True, LagStatus.OK),
    ],
)
def test_partition_status_is_derived_from_the_sequence_of_lag_samples(
    history: list[Sample], is_held: bool, status: LagStatus | None
) -> None:
    assert status_of(history, is_held=is_held) is status


def test_lag_trend_is_computed_from_the_first_and_last_samples() -> None:
    assert trend(Samples.of(samples((0, 0)))) is None
    assert trend(Samples.of(samples((0, 100), (0, 200)))) == 10.0
    assert trend(Samples.of(samples((0, 100), (90, 100)))) == -9.0


@pytest.mark.parametrize(
    ("behind_s", "is_held", "status"),
    [
        (29.0, False, LagStatus.OK),
        (31.0, False, LagStatus.STOPPED),
        (31.0, True, None),
        (None, False, None),
    ],
)
def test_unassigned_partition_counts_as_stopped_once_its_time_lag_exceeds_30_seconds(
    behind_s: float | None, is_held: bool, status: LagStatus | None
) -> None:
    assert status_of(samples((5, 9)), is_held=is_held, behind_s=behind_s) is status


@pytest.mark.parametrize("is_held", [True, False])
def test_commit_beyond_the_log_end_is_reported_immediately(is_held: bool) -> None:
    assert status_of([sample(0, 12, 10)], is_held=is_held) is LagStatus.BEYOND_END
    assert status_of(samples((12, 10), (12, 11), (12, 12)), is_held=is_held) is LagStatus.OK


def test_lag_excludes_records_below_the_log_start_offset() -> None:
    assert [Committed(3).lag(10, first) for first in (0, 3, 8)] == [7, 7, 2]


def test_share_group_is_not_stalled_if_its_lag_falls_while_its_start_offset_stays_the_same() -> None:
    working = [Sample(10.0 * number, 5, 100, 90 - number) for number in range(4)]
    hanging = [Sample(10.0 * number, 5, 100, 90) for number in range(4)]
    assert [status_of(reported, is_held=True) for reported in (working, hanging)] == [
        LagStatus.OK,
        LagStatus.STALLED,
    ]


def overtaken(committed: int, start: int, at: float) -> Sample:
    return Sample(at, committed, 100, Committed(committed).lag(100, start), start)


def test_records_count_as_lost_if_the_committed_offset_stays_below_the_log_start() -> None:
    assert count_lost_records(Samples.of([overtaken(5, 5, 0)])) == 0
    assert count_lost_records(Samples.of([overtaken(5, 20, 0)])) is None
    assert count_lost_records(Samples.of([overtaken(5, 20, 0), overtaken(5, 30, 5)])) == 25
    assert count_lost_records(Samples.of([overtaken(5, 20, 0), overtaken(20, 20, 5)])) == 0
    purges_what_it_has_read = [overtaken(5, 20, 0), overtaken(20, 35, 5), overtaken(35, 50, 10)]
    assert count_lost_records(Samples.of(purges_what_it_has_read)) is None


@pytest.mark.parametrize("phase", range(15))
@pytest.mark.parametrize(("rate", "status"), [(5, LagStatus.WARNING), (10, LagStatus.OK), (14, LagStatus.OK)])
def test_dip_at_each_commit_does_not_hide_growing_lag(rate: int, status: LagStatus, phase: int) -> None:
    history = [sample(at, rate * (at - at % 15), 12_000 + 10 * at) for at in range(phase, phase + 60, 4)]
    assert status_of(history, is_held=True, behind_s=1200.0) is status
