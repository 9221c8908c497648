"""How a group committed before it was watched, and which groups have their log read."""

from array import array
from dataclasses import replace

import pytest

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.errors import AuthorizationError, NoResponseError
from ktui.adapters.groups.history import commit_patterns as habits_module
from ktui.adapters.groups.history import log_reader
from ktui.adapters.groups.history.commit_patterns import (
    CommitPattern,
    CommitPatternQueue,
    CommitPatternReader,
    GroupCommitPatterns,
    commit_patterns_by_partition,
)
from ktui.adapters.groups.history.commits import Commits
from ktui.adapters.groups.history.model import GroupLog
from ktui.adapters.groups.model import (
    GroupDescription,
    GroupDetail,
    GroupPartition,
    LagStatus,
    LastActive,
    Member,
    Stall,
)
from ktui.adapters.groups.problems import assess_group
from tests.adapters.groups.coordinators import pool_of

KEY = ("orders", 0)
NOW = 10_000.0


def pattern_of(*commits: tuple[int, int], whole_from: int = 0) -> CommitPattern | None:
    """Return the pattern of (seconds, offset) commits. Offset -1 is a deletion."""
    times, offsets = (array("q", column) for column in zip(*commits, strict=True))
    logged = Commits(array("q", (1_000 * at for at in times)), offsets)
    return commit_patterns_by_partition(GroupLog("g", {KEY: logged}, whole_from=1_000 * whole_from)).get(KEY)


def test_repeated_commits_of_the_same_offset_are_not_progress() -> None:
    assert pattern_of((10, 1), (310, 2), (315, 2), (320, 2)) == CommitPattern(2, 310.0, 300.0)


def test_commit_interval_estimate_ignores_the_compacted_part_of_the_offsets_log() -> None:
    assert pattern_of((10, 1), (100, 2), (105, 3), (111, 4), whole_from=50) == CommitPattern(4, 111.0, 6.0)
    assert pattern_of((10, 1), whole_from=50) == CommitPattern(1, 10.0, None)


def test_commit_interval_is_unknown_after_only_one_short_gap_between_commits() -> None:
    """The first commit in the log may repeat an earlier one."""
    assert pattern_of((10, 1), (15, 1), (20, 2)) == CommitPattern(2, 20.0, None)


def test_estimated_commit_interval_is_capped_at_five_minutes() -> None:
    assert pattern_of((10, 1), (9_000, 2)) == CommitPattern(2, 9_000.0, 300.0)


def test_commit_timing_is_unknown_if_the_offset_was_deleted_or_the_offsets_topic_is_unreadable() -> None:
    assert pattern_of((10, 1), (20, -1)) is None
    assert commit_patterns_by_partition(GroupLog("g", reason="needs Read on topic __consumer_offsets")) == {}


async def test_denied_read_of_the_offsets_topic_is_not_a_failure_to_retry(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    requested: list[str] = []

    async def find(_: object, group: str, read_extent: None) -> None:
        requested.append(group)
        raise AuthorizationError(29, "TOPIC_AUTHORIZATION_FAILED", "needs Read on topic __consumer_offsets")

    monkeypatch.setattr(log_reader, "_locate_group_log", find)
    read = CommitPatternReader(pool_of({}), ClusterSnapshot)
    assert [await read(group) for group in ("a", "b", "c")] == [GroupCommitPatterns({})] * 3
    assert requested == ["a", "b", "c"]


def detail(status: LagStatus | None, behind_s: float, stall: Stall | None) -> GroupDetail:
    member = Member("m", None, "c", "h", {"orders": (0,)})
    part = GroupPartition("orders", 0, 5, 9, member, status=status, lag=4, behind_s=behind_s, stall=stall)
    return GroupDetail(
        "g", GroupDescription("g", "Stable", (member,), ""), (part,), None, NOW, last_member_at=NOW
    )


def test_commit_history_is_read_at_most_twice_per_consumer_stall() -> None:
    turns = CommitPatternQueue()
    stands = detail(None, 40.0, Stall(20.0))

    def next_to_read(one: GroupDetail) -> str | None:
        turns.offer([one])
        return turns.next()

    assert next_to_read(detail(LagStatus.OK, 5.0, None)) is None
    assert [next_to_read(stands), next_to_read(stands)] == ["g", None]
    late = replace(stands, partitions=(replace((stands.partitions or ())[0], behind_s=400.0),))
    assert [next_to_read(late), next_to_read(late), next_to_read(stands)] == ["g", None, None]
    assert next_to_read(detail(LagStatus.OK, 5.0, None)) is None
    assert next_to_read(stands) == "g"


async def test_failed_read_of_the_offsets_topic_is_retried_after_a_delay(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """All groups stall when the broker is down, and one that commits rarely would be called stuck."""
    now = NOW
    monkeypatch.setattr(habits_module.time, "monotonic", lambda: now)

    async def find(_: object, group: str, read_extent: None) -> None:
        raise NoResponseError("partition 3 of __consumer_offsets has no leader now")

    monkeypatch.setattr(log_reader, "_locate_group_log", find)
    read = CommitPatternReader(pool_of({}), ClusterSnapshot)
    turns = CommitPatternQueue()
    stands = detail(None, 40.0, Stall(20.0))
    reported = []
    for _ in range(4):
        turns.offer([stands])
        reported.append(turns.next())
        if reported[-1] is not None:
            assert (await turns.read("g", read)).of == {}
        now += 0.6 * habits_module.RETRY_INTERVAL_S
    assert reported == ["g", None, "g", None]


@pytest.mark.parametrize(("stood_s", "notes"), [(900, ["group-behind:g:no-commits"]), (20, [])])
def test_one_sample_notes_a_stuck_partition_of_a_consumer_that_commits_elsewhere(stood_s, notes) -> None:
    stuck = GroupPartition(*KEY, 5, 905, None, status=LagStatus.STOPPED, lag=900, behind_s=900.0)
    detail = GroupDetail("g", GroupDescription("g", "Empty", (), ""), (stuck,), read_at=NOW)
    patterns = {KEY: CommitPattern(5, NOW - stood_s, 5.0), ("orders", 1): CommitPattern(900, NOW - 2, 5.0)}

    dated = GroupCommitPatterns(patterns, last_active=LastActive(NOW - 2, ("orders",))).date(detail)

    assert [problem.key for problem in assess_group(dated, watched_s=30).problems] == notes
