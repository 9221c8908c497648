"""Each rule, on synthetic groups that have its cause and on healthy groups that look similar."""

from collections.abc import Sequence
from dataclasses import replace
from itertools import accumulate
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.common.failure_reason import FailureReason
from ktui.adapters.groups.model import GroupDetail, GroupPartition, LagStatus, Stall
from ktui.adapters.groups.problems import assess_group
from ktui.adapters.groups.why import inspection
from ktui.adapters.groups.why.facts import (
    BrokerIssue,
    GroupFacts,
    HotKey,
    OffsetMove,
    OpenTransaction,
    PartitionFacts,
    Roster,
)
from ktui.adapters.groups.why.finding import (
    Finding,
    LagCause,
    LostRecordsEvidence,
    MemberChurnEvidence,
    NoMembersEvidence,
    StuckRecordEvidence,
    ThroughputEvidence,
)
from ktui.adapters.groups.why.inconclusive import is_inconclusive, with_known_stalls
from ktui.adapters.groups.why.inspection import GroupInspection
from ktui.adapters.groups.why.rules import diagnose_lag
from ktui.adapters.groups.why.stalls import uses_manual_assignment
from ktui.tui.views.groups.why.explanations import explain_finding, no_cause_message
from tests.adapters.groups.why.fact_builders import (
    NOW,
    TOPIC,
    commits,
    end_offset_samples,
    group,
    member,
    part,
    unread,
)


def only(facts: GroupFacts) -> Finding:
    (found,) = diagnose_lag(facts)
    return found


# One record


def test_consumer_is_diagnosed_as_stuck_on_the_record_at_which_its_commits_stopped() -> None:
    stuck = part(1, end=50, moves=commits(1, 1, 7, NOW - 40), unread=unread(7, 60, b"poison"))
    read_up = part(0, end=20, moves=commits(1, 1, 20, NOW - 47), owner=stuck.owner)
    behind_it = part(2, end=20, committed=0, unread=unread(0, 60), owner=stuck.owner)
    found = only(group(read_up, stuck, behind_it))
    assert (found.cause, found.partition, found.offset, found.key) == (LagCause.STUCK_RECORD, 1, 7, b"poison")
    assert found.since == NOW - 40
    assert found.evidence == StuckRecordEvidence(43, "reader", ((TOPIC, 2),), at_once=1)


def test_consumer_retrying_a_record_is_diagnosed_as_stuck_while_other_partitions_progress() -> None:
    stuck = part(1, end=50, moves=commits(1, 1, 7, NOW - 40), unread=unread(7, 60))
    other = part(0, ends=end_offset_samples(1), moves=commits(1, 1.06), owner=stuck.owner)
    assert (only(group(other, stuck)).partition, only(group(other, stuck)).offset) == (1, 7)


def test_consumer_that_stops_committing_is_diagnosed_as_stuck_only_after_its_session_timeout() -> None:
    reader = member(session_s=None)
    silent = part(end=50, moves=commits(1, 1, 7, NOW - 40), unread=unread(7, 60), owner=reader)
    assert diagnose_lag(group(silent)) == ()
    assert is_inconclusive(group(silent))
    assert only(replace(group(silent), now=NOW + 8)).cause is LagCause.STUCK_RECORD


def test_dead_consumer_that_committed_often_is_not_stuck_while_its_session_expires_late() -> None:
    moves = commits(0.125, 8, 1, NOW - 22.5)
    silent = part(end=50, moves=moves, unread=unread(8, 60), owner=member(session_s=20))
    assert diagnose_lag(group(silent)) == ()
    assert is_inconclusive(group(silent))
    assert only(replace(group(silent), now=NOW + 1)).cause is LagCause.STUCK_RECORD


@pytest.mark.parametrize(("stalled_s", "open_session_s"), [(61, 300), (310, None)])
def test_stall_within_a_long_session_says_that_the_consumer_may_have_died(stalled_s, open_session_s) -> None:
    moves = commits(1, 1, 7, NOW - stalled_s)
    found = only(group(part(end=50, moves=moves, unread=unread(7, 400), owner=member(session_s=300))))
    assert found.evidence.open_session_s == open_session_s
    assert ("session timeout of 5m" in explain_finding(found, NOW)) == bool(open_session_s)


def test_partition_that_only_awaits_its_next_commit_does_not_excuse_a_stuck_one() -> None:
    stuck = part(1, end=500, moves=commits(40, 1, 80, NOW - 150), unread=unread(80, 150))
    other = part(0, ends=end_offset_samples(1), moves=commits(40, 1, 280, NOW - 40), owner=stuck.owner)
    assert only(group(other, stuck)).partition == 1


def _beside_late_partition(stuck: PartitionFacts, behind_s: float, committed_s: float) -> GroupFacts:
    """Add a partition of the same member that was `behind_s` behind at its last commit, `committed_s` ago."""
    moves = commits(5, 1, 300 - behind_s, NOW - committed_s)
    ends = end_offset_samples(1, 300 + committed_s)
    record = unread(moves[-1].offset, behind_s + committed_s)
    return group(part(0, ends=ends, moves=moves, unread=record, owner=stuck.owner), stuck)


@pytest.mark.parametrize(
    ("stalled_s", "behind_s", "committed_s", "is_stuck"),
    [(900, 15, 0, True), (900, 0, 10, True), (900, 40, 0, False), (900, 25, 10, False), (40, 15, 0, False)],
)
def test_lag_of_seconds_elsewhere_excuses_only_a_short_stall(
    stalled_s, behind_s, committed_s, is_stuck
) -> None:
    stuck = part(1, end=500, moves=commits(5, 1, 20, NOW - stalled_s), unread=unread(20, stalled_s))
    found = diagnose_lag(_beside_late_partition(stuck, behind_s, committed_s))
    assert [each.partition for each in found if each.cause is LagCause.STUCK_RECORD] == [1] * is_stuck


def test_lag_of_seconds_elsewhere_does_not_end_the_observation_of_an_old_record() -> None:
    stuck = part(1, ends=end_offset_samples(1), committed=1, unread=unread(1, 900), seen_from=NOW - 10)
    assert is_inconclusive(_beside_late_partition(stuck, 15, 0))


def test_diagnosis_reports_the_stall_that_the_problem_list_does_and_since_the_same_time() -> None:
    just_opened = part(1, end=500, committed=1, unread=unread(1, 1080), seen_from=NOW - 8)
    facts = _beside_late_partition(just_opened, 40, 0)
    seen = GroupPartition(TOPIC, 1, 1, 500, None, status=LagStatus.STALLED, behind_s=1080, stall=Stall(400))
    watched = GroupDetail("billing", None, (seen,), read_at=NOW, last_member_at=NOW)
    (problem,) = assess_group(watched).problems

    found = only(with_known_stalls(facts, watched))

    assert (found.cause, found.partition, found.since) == (LagCause.STUCK_RECORD, 1, problem.since)


@pytest.mark.parametrize("waited_s", [90, 280, 1_200])
def test_listed_stall_is_no_stuck_record_while_the_member_works_on_records_of_that_age(waited_s) -> None:
    waiting = part(1, end=500, moves=commits(5, 1, 20, NOW - waited_s), unread=unread(20, waited_s))
    facts = _beside_late_partition(waiting, min(waited_s, 280), 0)
    seen = GroupPartition(TOPIC, 1, 20, 500, None, status=LagStatus.STALLED, stall=Stall(waited_s, 5.0))
    watched = GroupDetail("billing", None, (seen,), read_at=NOW, last_member_at=NOW, steady_since=NOW - 3_600)
    assert assess_group(watched).problems

    found = diagnose_lag(with_known_stalls(facts, watched))

    assert LagCause.STUCK_RECORD not in [each.cause for each in found]


@pytest.mark.parametrize("is_member", [True, False])
def test_long_stall_does_not_put_the_blame_on_a_partition_that_only_awaits_its_turn(is_member) -> None:
    stuck = part(1, end=500, moves=commits(5, 1, 20, NOW - 900), unread=unread(20, 900))
    waiting = part(2, end=50, moves=commits(5, 1, 20, NOW - 20), unread=unread(20, 20))
    parts = (*_beside_late_partition(stuck, 25, 0).partitions, waiting)
    owned = (replace(each, owner=stuck.owner if is_member else None) for each in parts)

    found = diagnose_lag(group(*owned, commits_without_members=not is_member))

    assert [each.partition for each in found if each.cause is LagCause.STUCK_RECORD] == [1]


@pytest.mark.parametrize(("commit_s", "committed_s"), [(30, 2), (30, 28), (60, 2), (60, 58)])
def test_long_commit_interval_is_no_outage_that_excuses_a_stall(commit_s, committed_s) -> None:
    stuck = part(1, end=500, moves=commits(commit_s, 1, 240, NOW - 1_800), unread=unread(240, 1_800))
    moves = commits(commit_s, 1, 300, NOW - committed_s)
    ends = end_offset_samples(1, 315 + committed_s)
    late = part(0, ends=ends, moves=moves, unread=unread(300, 15 + committed_s), owner=stuck.owner)

    found = only(group(late, stuck))

    assert (found.cause, found.partition) == (LagCause.STUCK_RECORD, 1)


@pytest.mark.parametrize(("joined_s", "is_stuck"), [(35, False), (100, True)])
def test_restarted_consumer_is_stuck_only_once_its_first_commit_is_overdue(joined_s, is_stuck) -> None:
    waiting = part(end=900, moves=commits(60, 1, 240, NOW - 600), unread=unread(240, 600))
    rosters = (Roster(NOW - 550, {}), Roster(NOW - joined_s, {waiting.owner.id: "reader"}))

    found = diagnose_lag(group(waiting, rosters=rosters))

    assert [each.cause for each in found] == [LagCause.STUCK_RECORD] * is_stuck


def test_second_restart_does_not_excuse_a_stall_again() -> None:
    stuck = part(end=900, moves=commits(60, 1, 240, NOW - 700), unread=unread(240, 700))
    first_return = (Roster(NOW - 650, {}), Roster(NOW - 400, {"crashed-id": "reader"}))
    second_return = (Roster(NOW - 320, {}), Roster(NOW - 20, {stuck.owner.id: "reader"}))

    assert only(group(stuck, rosters=first_return + second_return)).cause is LagCause.STUCK_RECORD


def test_restart_does_not_move_the_blame_from_a_quiet_partition_to_a_busy_one() -> None:
    known = {"owner": member("reader", 0, 1), "seen_from": NOW - 4_000}
    quiet = part(0, end=12, moves=commits(60, 1 / 60, 600, NOW - 430), unread=unread(10, 371), **known)
    busy = part(1, end=900, moves=commits(5, 1, 240, NOW - 370), unread=unread(240, 369), **known)
    rosters = (Roster(NOW - 70, {}), Roster(NOW - 60, {quiet.owner.id: "reader"}))

    assert only(group(quiet, busy, rosters=rosters)).partition == 0


def test_outage_that_was_observed_still_excuses_the_partition_that_is_read_second() -> None:
    waiting = part(1, end=900, moves=commits(5, 1, 240, NOW - 620), unread=unread(240, 620))
    moves = (*commits(5, 1, 240, NOW - 620), OffsetMove(NOW - 2, 840))
    first = part(0, ends=end_offset_samples(1, 860), moves=moves, unread=unread(840, 20), owner=waiting.owner)

    found = diagnose_lag(group(replace(first, usual_pause_s=618), waiting))

    assert LagCause.STUCK_RECORD not in [each.cause for each in found]


async def _settle(monkeypatch: pytest.MonkeyPatch, *polls: GroupFacts) -> GroupFacts:
    """Observe a group whose polls are 10 s apart. The last one repeats."""
    watching = GroupInspection(Mock(), Mock(), "billing", timeout_s=5)
    timed = [replace(polls[min(step, len(polls) - 1)], watched_s=10.0 * step) for step in range(7)]
    monkeypatch.setattr(watching, "poll", AsyncMock(side_effect=timed))
    monkeypatch.setattr(inspection, "PERIOD_S", 0)
    return await watching.until_settled()


async def test_stall_without_a_cause_is_observed_until_it_ends_or_the_time_is_up(monkeypatch) -> None:
    stopped = part(1, end=500, moves=commits(5, 1, 20, NOW - 120), unread=unread(20, 120))
    excused = _beside_late_partition(stopped, 40, 0)
    stuck = _beside_late_partition(stopped, 0, 0)
    resumed = group(part(1, end=500, committed=500))
    assert diagnose_lag(excused) == ()

    assert only(await _settle(monkeypatch, excused, excused, stuck)).cause is LagCause.STUCK_RECORD
    assert (await _settle(monkeypatch, excused)).watched_s == 60
    assert (await _settle(monkeypatch, stuck)).watched_s == 0
    # A consumer that turns from one partition to the next looks stuck until it commits there.
    turned = await _settle(monkeypatch, excused, stuck, resumed)
    assert (diagnose_lag(turned), turned.watched_s) == ((), 20)


@pytest.mark.parametrize(
    ("moves", "age_s", "duration"),
    [((), 600, "for at least 52s,"), ((), 40, "for 40s,"), (commits(1, 1, 7, NOW - 40), 600, "for 40s,")],
)
def test_stall_that_began_before_the_observation_has_lasted_at_least_that_long(
    moves, age_s, duration
) -> None:
    stuck = part(end=50, committed=7, moves=moves, unread=unread(7, age_s), seen_from=NOW - 52)
    assert duration in explain_finding(only(group(stuck)), NOW)


def test_unknown_cause_still_names_the_partition_whose_offset_has_stopped() -> None:
    stopped = part(4, end=419, committed=1, unread=unread(1, 900), seen_from=NOW - 12)
    facts = group(stopped, unknown={"group history": FailureReason("timed out")})
    assert no_cause_message(facts) == (
        "It is unknown why 418 records are waiting. The offset of orders-4 has not moved for at least 12s."
    )


def test_observed_stall_counts_although_the_clock_of_the_broker_is_ahead() -> None:
    ends = [OffsetMove(NOW - 60, 50), OffsetMove(NOW, 50)]
    stuck = part(ends=ends, moves=commits(1, 1, 7, NOW + 400), unread=unread(7, 60), waiting_since=NOW - 60)
    assert only(group(stuck)).since == NOW - 60


def test_diagnosis_adopts_the_usual_pause_with_which_the_console_found_a_stall() -> None:
    quiet = group(part(end=6, moves=commits(200, 0.005, 800, NOW - 300), unread=unread(4, 70)))
    seen = GroupPartition(TOPIC, 0, 4, 6, None, status=LagStatus.STALLED, stall=Stall(70, 5.0))
    assert diagnose_lag(quiet) == ()
    assert (
        only(with_known_stalls(quiet, GroupDetail("billing", None, (seen,)))).cause is LagCause.STUCK_RECORD
    )


def test_diagnosis_of_a_stuck_consumer_names_the_partition_with_the_oldest_unread_record() -> None:
    last_read = part(0, end=30, moves=commits(1, 1, 20, NOW - 60), unread=unread(20, 40))
    stuck = part(1, end=9, moves=commits(1, 1, 8, NOW - 80), unread=unread(8, 50), owner=last_read.owner)
    found = only(group(last_read, stuck))
    assert (found.partition, found.offset) == (1, 8)


def test_consumer_that_never_committed_is_diagnosed_as_stuck_on_its_first_record() -> None:
    new = part(end=20, unread=unread(0, 60, b"poison"), begins_at=0)
    found = only(group(new))
    assert (found.cause, found.offset, found.key) == (LagCause.STUCK_RECORD, 0, b"poison")
    assert found.evidence == StuckRecordEvidence(20, "reader", has_begun=False, is_pause_known=False)
    younger = part(end=20, start=5, unread=unread(12, 60), begins_at=12, may_have_begun_before=True)
    found = only(group(younger))
    assert (found.partition, found.offset, found.key) == (0, None, None)
    assert diagnose_lag(group(part(end=20))) == ()


def test_group_is_not_stuck_if_it_has_paused_for_less_than_its_last_commit_interval() -> None:
    """One observed interval gives the group time. An unknown interval is reported."""
    twice = commits(240, 1, 240, NOW - 70)
    new = part(end=400, moves=twice, unread=unread(240, 200))
    assert diagnose_lag(group(new)) == ()
    once = only(group(part(end=400, moves=twice[1:], unread=unread(240, 200))))
    assert once.evidence == StuckRecordEvidence(160, "reader", is_pause_known=False, may_be_older=True)


@pytest.mark.parametrize("age_s", [2, 25])
def test_consumer_that_reads_in_batches_is_not_stuck(age_s: float) -> None:
    batches = commits(10, 1, until=NOW - age_s)
    facts = group(part(end=400, moves=batches, unread=unread(300, age_s)))
    assert diagnose_lag(facts) == ()


@pytest.mark.parametrize(("age_s", "is_stuck"), [(85, False), (100, False), (150, True)])
def test_consumer_with_uneven_batches_is_stuck_only_well_beyond_its_long_ones(age_s, is_stuck) -> None:
    ages = accumulate([10, 90, 30, 70, 50, 20, 80, 40, 60] * 2, initial=age_s)
    batches = [OffsetMove(NOW - age, 10_000 - 500 * number) for number, age in enumerate(ages)][::-1]
    facts = group(part(end=20_000, moves=batches, unread=unread(10_000, 900)))
    assert [found.cause for found in diagnose_lag(facts)] == [LagCause.STUCK_RECORD] * is_stuck


def test_consumer_that_processes_its_partitions_one_at_a_time_is_not_stuck() -> None:
    waits = part(
        0, ends=end_offset_samples(10), moves=commits(0.1, 10, 20, NOW - 30), unread=unread(200, 200)
    )
    read = part(1, ends=end_offset_samples(10), moves=commits(0.1, 10, 30), owner=waits.owner)
    assert LagCause.STUCK_RECORD not in {one.cause for one in diagnose_lag(group(waits, read))}


def test_consumer_is_not_reported_as_stuck_if_its_next_record_has_just_arrived() -> None:
    idle = part(end=8, moves=commits(1, 1, 7, NOW - 500), unread=unread(7, 1))
    assert diagnose_lag(group(idle)) == ()
    assert not is_inconclusive(group(idle))


# Transactions


def test_lag_is_blamed_on_an_open_transaction_if_the_group_waits_at_the_last_stable_offset() -> None:
    held_by = OpenTransaction(2001, 6, NOW - 40, "billing-tx", 60.0)
    found = only(group(part(2, committed=6, end=10, stable=6, transaction=held_by)))
    assert (found.cause, found.partition, found.offset) == (LagCause.OPEN_TRANSACTION, 2, 6)
    assert (found.producer_id, found.since) == (2001, NOW - 40)


def test_group_diagnosis_is_inconclusive_for_a_newly_opened_transaction() -> None:
    facts = group(part(committed=6, end=10, stable=6, transaction=OpenTransaction(2001, 6, NOW - 2)))
    assert diagnose_lag(facts) == ()
    assert is_inconclusive(facts)


def test_a_trailing_transaction_marker_is_not_lag() -> None:
    assert diagnose_lag(group(part(committed=5, end=6, is_read_up=True, seen_from=NOW - 600))) == ()


# Members


def rosters(*names: Sequence[str], every_s: float = 5.0) -> tuple[Roster, ...]:
    """Build rosters from member IDs such as `a1`, whose first letter is the client name."""
    first = NOW - every_s * len(names)
    return tuple(
        Roster(first + every_s * step, {name: name[0] for name in some}) for step, some in enumerate(names)
    )


def test_member_that_rejoins_three_times_is_diagnosed_as_flapping() -> None:
    seen = rosters(["a1", "b1"], ["b1"], ["a2", "b1"], ["b1"], ["a3", "b1"], ["b1"], ["a4", "b1"])
    found = only(group(part(end=5, committed=5), rosters=seen))
    assert (found.cause, found.evidence) == (LagCause.MEMBERS_COME_AND_GO, MemberChurnEvidence("a", 3, 30.0))


def test_flapping_consumer_is_not_also_diagnosed_as_slow() -> None:
    seen = rosters(["a1"], [], ["a2"], [], ["a3"], [], ["a4"], [], ["a5"])
    assert only(group(slow(0, "a"), slow(1, "a"), rosters=seen)).cause is LagCause.MEMBERS_COME_AND_GO


def test_rolling_deployment_of_consumers_is_not_diagnosed_as_flapping() -> None:
    seen = rosters(["a1", "a2", "a3"], ["a2", "a3"], ["a2", "a3", "a4"], ["a3", "a4"], ["a3", "a4", "a5"],
                   ["a4", "a5"], ["a4", "a5", "a6"])  # fmt: skip
    assert diagnose_lag(group(part(end=5, committed=5), rosters=seen)) == ()


def test_rebalance_is_reported_as_a_cause_of_lag_after_20_seconds_but_not_after_3() -> None:
    facts = group(members=(member(),), state="PreparingRebalance", moving_since=NOW - 20)
    assert only(facts).cause is LagCause.REBALANCING
    young = group(members=(member(),), state="PreparingRebalance", moving_since=NOW - 3)
    assert diagnose_lag(young) == ()
    assert is_inconclusive(young)


def test_empty_group_is_diagnosed_as_having_no_members_only_if_it_has_lag() -> None:
    left = part(end=9, moves=commits(1, 1, 5, NOW - 100), unread=unread(5, 60), owner=None)
    seen = (Roster(NOW - 200, {"a": "a"}), Roster(NOW - 99, {}))
    found = only(group(left, rosters=seen))
    assert (found.cause, found.evidence, found.since) == (LagCause.NO_MEMBERS, NoMembersEvidence(4), NOW - 99)
    assert diagnose_lag(group(part(end=5, committed=5, owner=None))) == ()


def test_lag_on_an_unassigned_topic_is_attributed_to_a_lack_of_consumers() -> None:
    read = part(0, end=20, committed=20)
    old = [
        replace(part(n, end=50, committed=10, unread=unread(10, 900), owner=None), topic="old")
        for n in (0, 1)
    ]
    found = only(group(read, *old))
    assert (found.cause, found.topic, found.partition) == (LagCause.NO_MEMBERS, "old", None)
    assert found.evidence == NoMembersEvidence(80, has_others=True)


def test_a_manually_assigned_consumer_is_active_while_it_commits() -> None:
    alone = part(end=310, moves=commits(5, 1, until=NOW - 4), unread=unread(300, 4), owner=None)
    assert diagnose_lag(group(alone, commits_without_members=True)) == ()
    gone = part(end=310, moves=commits(5, 1, until=NOW - 60), unread=unread(300, 59), owner=None)
    found = only(group(gone, commits_without_members=True))
    assert (found.cause, found.since) == (LagCause.NO_MEMBERS, NOW - 60)


def test_diagnosis_of_crash_looping_consumers_names_the_offset_of_the_poison_record() -> None:
    seen = rosters(["a1"], ["a2"], ["a3"], ["a4"], ["a5"])
    poison = part(1, end=50, moves=commits(1, 1, 7, NOW - 60), unread=unread(7, 70, b"poison"))
    found = only(group(part(0, end=5, committed=5), poison, rosters=seen))
    assert (found.cause, found.partition, found.offset) == (LagCause.MEMBERS_COME_AND_GO, 1, 7)


def test_group_diagnosis_is_inconclusive_for_a_member_that_rejoined_once() -> None:
    facts = group(part(end=5, committed=5), rosters=rosters(["a1"], [], ["a2"]))
    assert diagnose_lag(facts) == ()
    assert is_inconclusive(facts)


def test_group_whose_consumer_has_rejoined_before_is_not_immediately_diagnosed_as_empty() -> None:
    left = part(end=9, committed=5, unread=unread(5, 60), owner=None)
    facts = group(left, rosters=rosters(["a1"], [], ["a2"], []))
    assert diagnose_lag(facts) == ()
    assert is_inconclusive(facts)
    later = replace(facts, now=NOW + 20)
    assert only(later).cause is LagCause.NO_MEMBERS


def test_group_whose_flapping_member_stays_away_is_diagnosed_as_having_no_members() -> None:
    left = part(end=9, committed=5, unread=unread(5, 60), owner=None)
    facts = group(left, rosters=rosters(["a1"], [], ["a2"], [], ["a3"], []))
    assert only(facts).cause is LagCause.MEMBERS_COME_AND_GO
    assert only(replace(facts, now=NOW + 70)).cause is LagCause.NO_MEMBERS
    seldom = group(left, rosters=rosters(["a1"], [], ["a2"], [], ["a3"], [], every_s=60))
    assert only(replace(seldom, now=NOW + 70)).cause is LagCause.MEMBERS_COME_AND_GO


# Pace


def slow(index: int, name: str, written_per_s: float = 50, read_per_s: float = 5) -> PartitionFacts:
    moves = commits(1, read_per_s)
    return part(index, ends=end_offset_samples(written_per_s), moves=moves, owner=member(name))


def test_consumers_that_lag_with_one_partition_each_are_diagnosed_as_too_slow() -> None:
    found = only(group(slow(0, "a"), slow(1, "b")))
    assert (found.cause, found.topic, found.partition) == (LagCause.TOO_SLOW, TOPIC, None)
    assert isinstance(found.evidence, ThroughputEvidence)
    assert (round(found.evidence.written), round(found.evidence.read)) == (100, 10)


def test_member_count_advised_for_a_slow_share_group_can_exceed_its_partition_count() -> None:
    found = only(group(slow(0, "a"), slow(1, "b"), is_share_group=True))
    assert isinstance(found.evidence, ThroughputEvidence)
    assert (found.cause, found.is_share_group) == (LagCause.TOO_FEW_MEMBERS, True)
    assert found.evidence.needed in (20, 21)


@pytest.mark.parametrize(("lag", "causes"), [(0, []), (40, [LagCause.RECORDS_LOST])])
def test_deleted_records_are_reported_as_lost_for_a_share_group_only_if_it_has_lag(
    lag: int, causes: list[LagCause]
) -> None:
    facts = group(part(committed=0, start=40, end=40, reported_lag=lag), is_share_group=True)
    assert [found.cause for found in diagnose_lag(facts)] == causes


def test_missing_streams_source_topic_takes_precedence_over_other_causes_of_lag() -> None:
    waiting = part(committed=5, end=50, unread=unread(5, 300), owner=None)
    facts = group(waiting, members=(member("app"),), state="NotReady", knows_past=False)
    assert only(facts).cause is LagCause.NO_MEMBERS
    facts = replace(facts, missing_sources=("words",))
    assert (only(facts).cause, only(facts).topic) == (LagCause.MISSING_SOURCE_TOPIC, "words")
    assert not is_inconclusive(facts)


def test_diagnosis_of_too_few_consumers_says_how_many_are_needed() -> None:
    found = only(group(*(slow(index, "a", 10, 4) for index in range(6))))
    assert found.cause is LagCause.TOO_FEW_MEMBERS
    assert isinstance(found.evidence, ThroughputEvidence)
    assert (found.evidence.members, found.evidence.partitions, found.evidence.needed) == (1, 6, 3)


def test_backlog_on_partitions_without_commits_is_attributed_to_too_few_consumers() -> None:
    read = slow(0, "a", 10, 4)
    waits = [
        part(n, ends=end_offset_samples(10), unread=unread(100, 300), begins_at=100, owner=read.owner)
        for n in (1, 2)
    ]
    assert only(group(read, *waits)).cause is LagCause.TOO_FEW_MEMBERS
    not_yet = group(read, *(replace(one, begins_at=3_180) for one in waits))
    assert diagnose_lag(not_yet) == ()
    assert is_inconclusive(not_yet)


def test_lag_on_only_one_partition_is_not_diagnosed_as_too_few_consumers() -> None:
    late = part(0, ends=end_offset_samples(2), moves=commits(1, 1.2), owner=member("a"))
    read = part(1, ends=end_offset_samples(2), moves=commits(1, 2.13), owner=late.owner)
    assert LagCause.TOO_FEW_MEMBERS not in {one.cause for one in diagnose_lag(group(late, read))}


def test_diagnosis_of_a_hot_partition_names_the_most_frequent_key() -> None:
    hot = part(
        1,
        ends=end_offset_samples(90),
        moves=commits(1, 9),
        owner=member("b"),
        busy_key=HotKey(b"customer-1", 0.8),
    )
    calm = [part(i, ends=end_offset_samples(2), moves=commits(1, 2.13), owner=member(str(i))) for i in (0, 2)]
    found = only(group(calm[0], hot, calm[1]))
    assert (found.cause, found.partition, found.key) == (LagCause.HOT_PARTITION, 1, b"customer-1")


@pytest.mark.parametrize("every_s", [0.1, 5, 30])
def test_diagnosis_finds_no_problem_if_the_group_keeps_up(every_s: float) -> None:
    """Its lag is what is produced between two commits and while that is consumed."""
    moves = tuple(
        OffsetMove(at, max(0, offset - 100)) for at, offset in commits(every_s, 50, until=NOW - every_s / 2)
    )
    assert diagnose_lag(group(part(ends=end_offset_samples(50), moves=moves))) == ()


def test_diagnosis_finds_no_problem_if_the_group_is_catching_up() -> None:
    moves = tuple(OffsetMove(NOW - 30 + step, 200 * step) for step in range(30))
    assert diagnose_lag(group(part(ends=end_offset_samples(50), moves=moves))) == ()


def test_diagnosis_finds_no_problem_while_the_group_works_through_a_burst() -> None:
    ends = (
        OffsetMove(NOW - 320, 0),
        OffsetMove(NOW - 21, 0),
        OffsetMove(NOW - 20, 2_000),
        OffsetMove(NOW, 2_000),
    )
    moves = tuple(OffsetMove(NOW - 19 + step, 40 * step) for step in range(19))
    assert diagnose_lag(group(part(ends=ends, moves=moves))) == ()


# Logs and brokers


def test_group_diagnosis_is_inconclusive_after_one_unanswered_broker_request() -> None:
    facts = group(part(end=5, committed=5), is_awaited=True)
    assert diagnose_lag(facts) == ()
    assert is_inconclusive(facts)


def test_diagnosis_reports_unread_records_that_retention_has_deleted_or_will_soon_delete() -> None:
    lost = only(group(part(start=40, end=90, committed=10)))
    assert (lost.cause, lost.offset, lost.evidence) == (LagCause.RECORDS_LOST, 10, LostRecordsEvidence(30))
    soon = part(end=90, moves=commits(1, 0.01), unread=unread(3, 550), retention_s=600)
    found = next(one for one in diagnose_lag(group(soon)) if one.cause is LagCause.RECORDS_LOST)
    assert found.evidence == LostRecordsEvidence(0, NOW + 50)


@pytest.mark.parametrize(
    ("committed", "fullness", "age_s", "is_warned"),
    [
        (105, 0.9, 60, True),
        (105, 0.5, 60, False),
        (105, None, 60, False),
        (150, 0.9, 60, False),
        (105, 0.9, 2, False),
    ],
)
def test_diagnosis_warns_if_retention_bytes_is_about_to_delete_unread_records(
    committed: int, fullness: float | None, age_s: float, is_warned: bool
) -> None:
    moves = commits(1, 1, 5, NOW - 1)
    late = part(
        start=100,
        end=200,
        committed=committed,
        moves=moves,
        unread=unread(committed, age_s),
        fullness=fullness,
    )
    assert [one.evidence for one in diagnose_lag(group(late))] == (
        [LostRecordsEvidence(0)] if is_warned else []
    )


def test_diagnosis_reports_a_committed_offset_beyond_the_log_end() -> None:
    found = only(group(part(end=5, committed=50)))
    assert (found.cause, found.partition, found.offset) == (LagCause.BEYOND_END, 0, 50)


def test_unreachable_broker_is_diagnosed_as_a_cause_of_group_lag() -> None:
    trouble = BrokerIssue(3, "connection refused", NOW - 9, (TOPIC, 4))
    found = only(group(part(4), broker_issues=(trouble,)))
    assert (found.cause, found.topic, found.partition, found.since) == (
        LagCause.BROKER_PROBLEM,
        TOPIC,
        4,
        NOW - 9,
    )


@pytest.mark.parametrize("ahead_s", [0, 30, 60, 300])
def test_local_clock_skew_does_not_make_a_healthy_group_stuck(ahead_s: float) -> None:
    """The group commits every 5 s, and its newest commits are known only from the log."""
    reads = part(
        ends=end_offset_samples(100),
        moves=commits(5, 100, until=NOW - 2),
        unread=unread(30_000, 2),
        watched_s=0.0,
    )
    seen = replace(group(reads), now=NOW + ahead_s)
    assert diagnose_lag(seen) == ()
    assert is_inconclusive(seen) is (ahead_s > 0)
    alone = replace(reads, owner=None)
    assert diagnose_lag(replace(group(alone, commits_without_members=True), now=NOW + ahead_s)) == ()


def test_group_is_diagnosed_as_stuck_only_after_being_watched_for_over_a_commit_interval() -> None:
    stands = part(
        ends=end_offset_samples(100), moves=commits(5, 100, until=NOW - 90), unread=unread(30_000, 90)
    )
    diagnoses = [diagnose_lag(group(replace(stands, watched_s=watched_s))) for watched_s in (0.0, 7.0, 8.0)]
    assert [[str(one.cause) for one in found] for found in diagnoses] == [[], [], ["stuck-record"]]


def test_lag_is_blamed_on_a_transaction_only_after_it_is_seen_to_stay_open() -> None:
    open_one = OpenTransaction(7, 50, NOW - 60, "billing-tx", 90.0)
    waits = part(end=90, committed=50, transaction=open_one, held_s=1.0)
    assert (diagnose_lag(group(waits)), is_inconclusive(group(waits))) == ((), True)
    assert [str(one.cause) for one in diagnose_lag(group(replace(waits, held_s=5.0)))] == ["open-transaction"]


@pytest.mark.parametrize(
    ("offsets", "is_manual"),
    [
        pytest.param((295,), False, id="rewound"),
        pytest.param((301,), False, id="one record skipped"),
        pytest.param((305, 300), False, id="reset and undone"),
        pytest.param((302, 305), True, id="consumed"),
    ],
)
def test_offset_reset_is_not_taken_for_a_consumer_without_membership(offsets, is_manual) -> None:
    left = rosters(["a1"], [])
    later = (OffsetMove(left[-1].at + 3 * number, offset) for number, offset in enumerate(offsets, 1))
    moves = (OffsetMove(left[0].at, 300), *later)
    waiting = part(end=310, moves=moves, unread=unread(offsets[-1], 600), owner=None)
    assert uses_manual_assignment(group(waiting, rosters=left)) is is_manual


def test_consumer_without_membership_can_get_stuck_after_one_commit_on_the_partition() -> None:
    left = rosters(["a1"], [])
    moves = (OffsetMove(left[0].at, 300), OffsetMove(left[-1].at + 3, 302))
    stuck = part(end=310, moves=moves, unread=unread(302, 600), owner=None)
    advancing = commits(1, 10, for_s=NOW - left[-1].at - 2)
    caught_up = part(1, end=advancing[-1].offset, moves=advancing, owner=None)
    assert uses_manual_assignment(group(stuck, caught_up, rosters=left))
