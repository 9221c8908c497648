"""The history of a group that is kept between polls."""

import pytest

from ktui.adapters.groups.model import GroupDescription, Member
from ktui.adapters.groups.why.churn import WINDOW_S, flapping_members
from ktui.adapters.groups.why.facts import OffsetMove, PartitionFacts
from ktui.adapters.groups.why.history import HISTORY_WINDOW_S, GroupPartitionHistory, MemberHistory
from ktui.adapters.groups.why.throughput import written_per_s


def test_first_commit_of_a_group_counts_as_progress() -> None:
    part = GroupPartitionHistory(0.0)
    for at, offset in ((10.0, None), (11.0, 3), (12.0, None), (13.0, 3), (14.0, 5)):
        part.take_committed(at, offset)
    assert part.moves == [OffsetMove(11.0, 3), OffsetMove(14.0, 5)]


def test_committed_offset_seen_at_the_first_poll_does_not_count_as_progress() -> None:
    part = GroupPartitionHistory(0.0)
    part.take_committed(10.0, 3)
    part.take_committed(11.0, 4)
    assert part.moves == [OffsetMove(11.0, 4)]


def test_commit_history_combines_the_offsets_log_with_polled_commits_and_omits_repeats() -> None:
    part = GroupPartitionHistory(0.0)
    part.take_past([OffsetMove(1.0, 3), OffsetMove(2.0, 3), OffsetMove(3.0, 4)])
    part.take_committed(10.0, 4)
    part.take_committed(11.0, 6)
    assert part.moves == [OffsetMove(1.0, 3), OffsetMove(3.0, 4), OffsetMove(11.0, 6)]


@pytest.mark.slow
def test_old_commits_and_end_offsets_are_discarded_during_a_day_of_polling() -> None:
    part = GroupPartitionHistory(0.0)
    for at in range(0, 86_400, 2):
        part.take_end(OffsetMove(float(at), 100 * min(at, 80_000)))
        part.take_committed(float(at), at)
    assert len(part.moves) <= HISTORY_WINDOW_S / 2 + 2
    assert (part.ends[0].at, part.ends[-1].at) == (86_398 - HISTORY_WINDOW_S, 86_398)
    assert len(part.ends) == 2
    assert written_per_s(PartitionFacts("t", 0, ends=tuple(part.ends))) == 0


def test_produce_rate_ignores_earlier_end_offsets_after_the_topic_is_recreated() -> None:
    part = GroupPartitionHistory(0.0)
    part.take_end(OffsetMove(10.0, 5_000_000))
    part.take_past_ends([OffsetMove(5.0, 4_000_000)])
    assert written_per_s(PartitionFacts("t", 0, ends=tuple(part.ends))) == 200_000
    for at, end in ((20.0, 0), (30.0, 500)):
        part.take_end(OffsetMove(at, end))
    assert written_per_s(PartitionFacts("t", 0, ends=tuple(part.ends))) == 50


def test_observed_commits_every_quarter_of_an_hour_do_not_count_as_stalls() -> None:
    history = GroupPartitionHistory(0.0)
    history.take_end(OffsetMove(0.0, 1_000))
    for at in range(0, 3_600, 10):
        history.take_committed(at, at // 900)
    assert history.add_to(PartitionFacts("t", 0), 3_600).stall_timeout_s > 900


@pytest.mark.parametrize("markers", [0, 1])
def test_time_without_records_is_no_pause(markers: int) -> None:
    part = GroupPartitionHistory(0.0)
    for at in range(400):
        end = 10 * (at // 100)
        committed = 10 * (max(0, at - 5) // 100)
        part.take_committed(at, committed)
        part.take_end(OffsetMove(at, end + markers))
        if committed == end:
            part.read_up_to = end + markers
    assert part.add_to(PartitionFacts("t", 0), 400).usual_pause_s == pytest.approx(5, abs=1)


def test_time_without_members_is_no_pause() -> None:
    members = MemberHistory()
    part = GroupPartitionHistory(0.0, members.interruptions)
    one = Member("m", None, "reader", "10.0.0.1", {})
    for at in range(206):
        is_away = 100 < at < 200
        members.take(at, GroupDescription("g", "Stable", () if is_away else (one,), "range"))
        part.take_committed(at, 20 if 100 < at < 205 else at // 5)
        part.take_end(OffsetMove(at, 1_000))
    assert part.add_to(PartitionFacts("t", 0), 206).usual_pause_s == pytest.approx(5, abs=1)


def test_last_20_commits_of_a_group_are_kept_however_old_they_are() -> None:
    part = GroupPartitionHistory(0.0)
    for number in range(100):
        part.take_committed(600.0 * number, number)
    assert [move.offset for move in part.moves] == list(range(80, 100))


@pytest.mark.slow
def test_group_member_history_stays_bounded_while_members_flap() -> None:
    members = MemberHistory()
    found = set()
    for number in range(5_000):
        one = Member(f"m-{number}", None, "reader", "10.0.0.1", {})
        members.take(10.0 * number, GroupDescription("g", "Stable", (one,), "range"))
        found.add(len(members.rosters))
    assert max(found) <= WINDOW_S / 10 + 2
    assert flapping_members(members.rosters, 50_000)
