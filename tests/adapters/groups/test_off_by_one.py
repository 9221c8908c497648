"""A consumer that commits the offset of its last record, against one that is stuck on that record."""

from collections.abc import Sequence

import pytest

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.groups import lag, store
from ktui.adapters.groups.history.commit_patterns import CommitPattern, GroupCommitPatterns
from ktui.adapters.groups.model import Committed, GroupDescription, Member
from ktui.adapters.groups.problems import GroupProblems
from ktui.adapters.groups.reading import GroupReport
from ktui.adapters.groups.unread import FirstRecord
from ktui.adapters.groups.why.facts import OffsetMove
from ktui.adapters.groups.why.finding import LagCause
from ktui.adapters.groups.why.rules import diagnose_lag
from ktui.tui.views.groups.why.explanations import no_cause_message
from tests.adapters.groups.store_steps import offsets_to_fetch, take_ends, take_records
from tests.adapters.groups.watched_group import Clock
from tests.adapters.groups.why import fact_builders

NOTE = {("group-off-by-one", "note")}
STUCK = {("group-stuck", "red")}
MAYBE_STUCK = {("group-stuck", "amber")}


class Group:
    """A group with one member, read every five seconds on a fake clock."""

    def __init__(self, patch: pytest.MonkeyPatch) -> None:
        self.clock = Clock()
        patch.setattr(store, "time", self.clock)
        patch.setattr(lag, "time", self.clock)
        self.store = store.GroupStore()
        self._rules = GroupProblems()
        self._written: dict[tuple[int, int], float] = {}
        self.ever: set[tuple[str, str]] = set()

    def stay(self, seconds: int, offsets: Sequence[tuple[int, int]], start: int = 0) -> set[tuple[str, str]]:
        """Hold the committed and end offset of each partition, and return the problems afterwards."""
        store = self.store
        keys = [("t", index) for index in range(len(offsets))]
        seen = GroupDescription(
            "g", "Stable", (Member("m", None, "c", "h", {"t": tuple(range(len(keys)))}),), ""
        )
        for index, (_, end) in enumerate(offsets):
            for offset in range(end):
                self._written.setdefault((index, offset), self.clock.now)
        for _ in range(0, seconds, 5):
            self.clock.now += 5
            committed = {key: Committed(offsets[key[1]][0]) for key in keys}
            store.take_groups({"g": GroupReport(seen, committed)}, self.clock.now, shows=False)
            ends = {key: (offsets[key[1]][1], self.clock.now) for key in keys}
            take_ends(store, store.committed(["g"]), keys, ends, dict.fromkeys(keys, start))
            for place in offsets_to_fetch(store, ["g"]):
                written_ms = round(1000 * self._written[place.partition, place.offset])
                record = FirstRecord(place.offset, written_ms, offsets[place.partition][1])
                take_records(store, ["g"], {place: record})
            found = {
                (str(one.kind), str(one.severity))
                for one in self._rules.detect(store.view, ClusterSnapshot())
            }
            self.ever |= found
        return found

    def learn(self, partitions: int, offset: int, committed_at: float) -> None:
        """Provide the last commits from the log."""
        habits = GroupCommitPatterns(
            {("t", index): CommitPattern(offset, committed_at, 5.0) for index in range(partitions)}
        )
        run_steps_sync(self.store.commit_patterns_in_steps("g", habits))


@pytest.fixture
def group(monkeypatch: pytest.MonkeyPatch) -> Group:
    return Group(monkeypatch)


@pytest.mark.slow
def test_consumer_that_always_commits_one_offset_short_gets_only_a_notice(
    group: Group,
) -> None:
    group.stay(5, [(3, 4)] * 3)
    assert group.stay(600, [(4, 5)] * 3) == NOTE
    group.stay(10, [(4, 6), (4, 5), (4, 5)])
    group.stay(600, [(5, 6), (4, 5), (4, 5)])
    group.stay(600, [(5, 6), (4, 5), (4, 5)], start=5)
    assert group.ever == NOTE


@pytest.mark.slow
def test_consumer_with_off_by_one_commits_is_reported_as_stuck_once_it_stops_advancing(
    group: Group,
) -> None:
    group.stay(5, [(3, 4)] * 2)
    group.stay(600, [(4, 5)] * 2)
    assert group.stay(600, [(4, 6), (4, 5)]) == NOTE | STUCK


@pytest.mark.slow
@pytest.mark.parametrize(("committed_s", "expected"), [(1, NOTE), (-60, STUCK)])
def test_lag_of_one_is_only_a_notice_if_the_group_committed_after_the_last_record_was_written(
    group: Group, committed_s: int, expected: set[tuple[str, str]]
) -> None:
    written_at = group.clock.now
    group.stay(15, [(4, 5)] * 3)
    group.learn(3, 4, written_at + committed_s)
    assert group.stay(600, [(4, 5)] * 3) == expected
    # A stall from before the first poll is a note until the members have been observed for long enough.
    assert group.ever == expected | ({("group-behind", "note")} if expected == STUCK else set())


@pytest.mark.slow
@pytest.mark.parametrize(
    ("before", "after"),
    [([(4, 4)], [(4, 5)]), ([(4, 4)] * 3, [(4, 5)] * 3), ([(0, 5)] * 3, [(4, 5), (4, 5), (5, 5)])],
    ids=["was at the end", "all were at the end", "another partition is at the end"],
)
def test_a_group_that_is_stuck_on_its_last_record_is_critical(
    group: Group, before: list[tuple[int, int]], after: list[tuple[int, int]]
) -> None:
    group.stay(5, before)
    assert group.stay(600, after) == STUCK


@pytest.mark.slow
@pytest.mark.parametrize(("then", "expected"), [((5, 6), NOTE), ((4, 6), STUCK), ((5, 5), set())])
def test_lag_of_one_warning_is_cleared_or_reclassified_when_the_offsets_change(
    group: Group, then: tuple[int, int], expected: set[tuple[str, str]]
) -> None:
    assert group.stay(600, [(4, 5)]) == MAYBE_STUCK
    assert group.stay(600, [then]) == expected


@pytest.mark.slow
def test_stuck_group_that_skips_a_record_is_not_mistaken_for_an_off_by_one_committer(group: Group) -> None:
    group.stay(5, [(4, 4)])
    group.stay(300, [(4, 5)])
    group.stay(300, [(4, 6)])
    assert group.stay(900, [(5, 6)]) == STUCK


@pytest.mark.parametrize(("record_age_s", "is_stuck"), [(301, False), (200, True)])
def test_lag_of_one_is_diagnosed_as_stuck_only_if_the_record_is_newer_than_the_commit(
    record_age_s: int, is_stuck: bool
) -> None:
    moves = [OffsetMove(fact_builders.NOW - 300, 4)]
    record = fact_builders.unread(4, record_age_s)
    facts = fact_builders.group(
        *(fact_builders.part(index, end=5, moves=moves, unread=record) for index in range(3))
    )
    assert {one.cause for one in diagnose_lag(facts)} == ({LagCause.STUCK_RECORD} if is_stuck else set())
    assert ("instead of the next one" in no_cause_message(facts)) is not is_stuck
