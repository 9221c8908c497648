from array import array
from math import nan

from ktui.adapters.rates.frames import TIERS, FrameHistory, HistoryTier, RateFrame, tier_limits

FULL = tuple(tier.count for tier in TIERS)
EMPTY = array("f")


def pushed(frames: FrameHistory, clock: float, values: list[float], limits: tuple[int, ...] = FULL) -> None:
    for _ in frames.push(RateFrame(1e9 + clock, clock, array("f", values)), limits):
        pass


def tier(frames: FrameHistory, number: int, slot: int = 0) -> list[float | None]:
    return [frame.value(slot) for frame in frames.snapshot()[number]]


def test_rate_history_is_downsampled_by_averaging() -> None:
    frames = FrameHistory()
    for second in range(601):
        pushed(frames, second, [second, 7.0])
    fine, medium, coarse = (tier(frames, number) for number in range(3))
    assert len(fine) == 300
    assert len(medium) == 60
    assert medium[0] == 5.5
    assert medium[-1] == 595.5
    assert len(coarse) == 2
    assert coarse == [155.5 - 5, 450.5]
    assert tier(frames, 2, slot=1) == [7.0, 7.0]
    assert frames.snapshot()[1][-1].at == 1e9 + 600


def test_rate_history_keeps_a_limited_number_of_points_per_resolution() -> None:
    frames = FrameHistory((HistoryTier(1, 3), HistoryTier(10, 4), HistoryTier(30, 5)))
    for second in range(2000):
        pushed(frames, second, [1.0], (3, 4, 5))
    assert [len(kept) for kept in frames.snapshot()] == [3, 4, 5]


def test_downsampled_rate_is_unknown_if_more_than_half_of_its_samples_are_missing() -> None:
    frames = FrameHistory()
    for second in range(21):
        pushed(frames, second, [8.0 if second % 10 < 5 else nan, 8.0 if second % 10 < 4 else nan])
    assert tier(frames, 1, slot=0) == [8.0, 8.0]
    assert tier(frames, 1, slot=1) == [None, None]


def test_rate_history_is_unknown_before_the_first_sample_of_a_series() -> None:
    frames = FrameHistory()
    for second in range(11):
        pushed(frames, second, [1.0] if second < 4 else [1.0, 6.0])
    assert tier(frames, 0, slot=1)[:5] == [None, None, None, None, 6.0]
    assert tier(frames, 1, slot=1) == [6.0]


def test_backfilling_rate_history_changes_only_the_points_in_the_given_range() -> None:
    frames = FrameHistory()
    for second in range(6):
        pushed(frames, second, [1.0] if second < 2 else [nan])
    frames.fill(0, after=1, until=4, value=9.0)
    assert tier(frames, 0) == [1.0, 1.0, 9.0, 9.0, 9.0, None]
    frames.fill(3, after=4, until=5, value=2.0)
    assert tier(frames, 0, slot=3) == [None] * 5 + [2.0]


def test_clearing_a_rate_series_clears_its_history_at_every_resolution() -> None:
    frames = FrameHistory()
    for second in range(12):
        pushed(frames, second, [1.0, 2.0])
    frames.wipe(0)
    assert set(tier(frames, 0) + tier(frames, 1)) == {None}
    assert set(tier(frames, 0, slot=1)) == {2.0}


def test_coarsest_rate_history_is_shortened_first_when_memory_is_low() -> None:
    a_slot = 4
    assert tier_limits(TIERS, 1000, 32_000_000) == (300, 360, 288)
    assert tier_limits(TIERS, 1000, 1000 * a_slot * 700) == (300, 360, 40)
    assert tier_limits(TIERS, 1000, 1000 * a_slot * 400) == (300, 100, 0)
    assert tier_limits(TIERS, 1000, 1000 * a_slot * 20) == (20, 0, 0)
    assert tier_limits(TIERS, 10**9, 0) == (1, 0, 0)


def test_rate_history_respects_a_custom_point_limit_for_each_resolution() -> None:
    frames = FrameHistory()
    for second in range(40):
        pushed(frames, second, [1.0], (20, 2, 0))
    assert [len(kept) for kept in frames.snapshot()] == [20, 2, 0]
    assert frames.bytes == 22 * 4
