from dataclasses import replace

from ktui.adapters.changes.reassignments.progress import ReassignmentProgress
from ktui.adapters.changes.reassignments.throttle import ThrottleStatus
from ktui.tui.views.partitions.reassignments.rows import (
    TABLE,
    CopyRateTracker,
    reassignment_rows,
    summary,
    throttle_note,
)
from ktui.widgets.text.cells import plain


def move(copied: int | None, total: int | None = 1000, index: int = 0) -> ReassignmentProgress:
    return ReassignmentProgress("orders", index, 1, (3,), (2,), (1, 2, 3), copied, total)


def cells(one: ReassignmentProgress, pace: CopyRateTracker) -> list[str]:
    (row,) = reassignment_rows([one], pace, frozenset())
    assert len(row.cells) == len(TABLE.specs())
    return [plain(cell) for cell in row.cells]


def test_reassignment_rate_and_eta_are_unknown_until_progress_is_sampled_twice() -> None:
    pace = CopyRateTracker()
    pace.update([move(100)], 10.0)
    assert cells(move(100), pace)[2:] == ["2", "3", "10%", "100", "1000", "?", "?"]
    pace.update([move(300)], 12.0)
    assert cells(move(300), pace)[4:] == ["30%", "300", "1000", "100", "7s"]
    assert summary([move(300)], pace) == "1 partition, 30% done, 100 B/s"


def test_unreported_reassignment_progress_is_unknown_rather_than_zero() -> None:
    pace = CopyRateTracker()
    pace.update([move(None)], 10.0)
    assert cells(move(None), pace)[4:] == ["?", "?", "1000", "?", "?"]
    assert summary([move(None)], pace) == "1 partition"
    assert summary([], pace) == "none"


def test_reassignment_rate_is_unknown_if_the_new_replica_shrinks() -> None:
    pace = CopyRateTracker()
    pace.update([move(500)], 10.0)
    pace.update([move(5)], 12.0)
    assert pace.rate_for(move(5)) is None


def test_reassignment_with_nothing_left_to_copy_is_waiting() -> None:
    assert cells(move(0, 0), CopyRateTracker())[4] == "wait"


def test_reassignment_throttle_is_shown_as_the_lowest_rate_set_on_any_broker() -> None:
    assert plain(throttle_note(ThrottleStatus({1: 5000, 2: 1000}, ()))) == "throttled to 1 kB/s"
    assert plain(throttle_note(ThrottleStatus({1: None}, ()))) == "throttled to an unknown rate"
    assert throttle_note(ThrottleStatus({}, ("orders",))) == ()


def test_reassignment_row_is_marked_if_the_user_selected_its_partition() -> None:
    (row,) = reassignment_rows([move(1)], CopyRateTracker(), frozenset({("orders", 0)}))
    assert row.marked


def test_reassignment_rate_is_not_distorted_by_a_delayed_screen_update() -> None:
    pace = CopyRateTracker()
    pace.update([replace(move(100), read_at=10.0)], 10.1)
    pace.update([replace(move(300), read_at=12.0)], 14.0)
    assert pace.rate_for(move(300)) == 100


def test_reassignment_rate_is_steady_across_bursts_and_drops_to_zero_when_copying_stops() -> None:
    pace = CopyRateTracker()
    rates = []
    for second in range(0, 122, 2):
        pace.update([move(min(second, 80) // 10 * 1_000)], float(second))
        rates.append(pace.rate_for(move(0)))
    assert set(rates[15:41]) == {100.0}
    assert rates[-1] == 0


def test_running_reassignment_is_never_100_percent_done() -> None:
    pace = CopyRateTracker()
    assert cells(move(999), pace)[4] == "99%"
    assert summary([move(999)], pace) == "1 partition, 99% done"
    assert "%" not in summary([move(1000)], pace)
