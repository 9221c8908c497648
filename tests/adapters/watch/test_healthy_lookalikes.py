"""Healthy groups whose offsets resemble a stall raise no problem."""

import time
from dataclasses import replace
from math import inf
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.groups.model import (
    GroupDescription,
    GroupDetail,
    GroupPartition,
    LagStatus,
    Member,
    PartitionOffset,
)
from ktui.adapters.groups.poller import GroupPoller
from ktui.adapters.groups.problems import assess_group
from ktui.adapters.groups.snapshot import GroupInterest
from ktui.adapters.groups.unread import FirstRecord
from ktui.adapters.problems.limits import NO_LIMITS, ProblemLimits
from tests.support.pager import simulation
from tests.support.pager.recording import RecordedCluster
from tests.support.pager.simulation import replay
from tests.support.pager.world import EPOCH, WatcherRun

END: Final = 1_100
QUIET_AT: Final = 200
BUSY: Final = [(at, at) for at in range(0, END + 60, 10)]
"""Pairs of a time and an offset, at one record per second."""
QUIET: Final = [(at, offset) for at, offset in BUSY if at <= QUIET_AT]
RUN: Final = WatcherRun(0, END, 10, False)


class OffScreenPoller(GroupPoller):
    """Polls like a console that shows no group, and therefore fetches few records."""

    def set_interest(self, interest: GroupInterest) -> None:
        self.cycle_s = None
        super().set_interest(GroupInterest(has_list=True))


class ScriptedCluster(RecordedCluster):
    """The group `g`. With `has_marker`, a partition that has gone quiet ends in a transaction marker."""

    def __init__(self, commits, ends, members, *, has_marker: bool = False) -> None:
        self.names = ("g",)
        self._keys = {"g": list(commits)}
        self._snapshots = {}
        self._series = {
            "groups": {"g": [(0, ("CLASSIC", "STABLE" if members else "EMPTY", members))]},
            "commits": commits,
            "ends": ends,
            "starts": {key: [(0, 0)] for key in ends},
        }
        self._has_marker = has_marker
        self.fetched_at = []

    def first_record(self, at: PartitionOffset) -> FirstRecord:
        self.fetched_at.append(time.monotonic())
        end = self._latest("ends", at[:2])
        if self._has_marker and at.offset == end - 1:
            return FirstRecord(end, None, end)
        _, first_end = self._series["ends"][at[:2]][0]
        return FirstRecord(at.offset, 1000 * (EPOCH + at.offset - first_end), end)


@pytest.mark.slow
@pytest.mark.parametrize("has_marker", [True, False])
@pytest.mark.parametrize(
    ("sibling", "key"), [(BUSY, "group-stuck:g"), (QUIET, "group-behind:g")], ids=["busy", "quiet"]
)
def test_consumer_without_membership_need_not_commit_a_marker(
    tmp_path, monkeypatch, sibling, key, has_marker
) -> None:
    monkeypatch.setattr(simulation, "GroupPoller", OffScreenPoller)
    commits = {("t", 0): sibling, ("t", 1): QUIET}
    ends = {("t", 0): sibling, ("t", 1): [*QUIET, (QUIET_AT + 1, QUIET_AT + 1)]}
    source = ScriptedCluster(commits, ends, {}, has_marker=has_marker)

    pages, state = replay(source, ProblemLimits(always_running=("g",)), tmp_path, RUN)

    expected = [] if has_marker else [key]
    assert [page.key for page in pages] == [each.key for each in state.problems.problems] == expected
    assert len(source.fetched_at) == 1


@pytest.mark.slow
def test_offset_on_a_dropped_topic_does_not_show_that_a_group_commits(tmp_path: Path) -> None:
    source = ScriptedCluster({("old", 0): [(0, 0)]}, {("old", 0): BUSY, ("t", 0): BUSY}, {"m": ["t/0"]})

    assert replay(source, NO_LIMITS, tmp_path, RUN)[0] == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("members", "keys"), [({"m": ["t/0", "t/1"]}, []), ({"m": ["t/0"], "n": ["t/1"]}, ["group-stuck:g"])]
)
def test_new_member_may_work_through_one_backlog_after_another(tmp_path, members, keys) -> None:
    commits = {("t", 0): [(at, 3 * at) for at, _ in BUSY]}
    ends = {("t", index): [(at, 5_000 + at) for at, _ in BUSY] for index in (0, 1)}

    pages, _ = replay(ScriptedCluster(commits, ends, members), NO_LIMITS, tmp_path, RUN)

    assert [page.key for page in pages] == keys


@pytest.mark.slow
@pytest.mark.parametrize(("ignored", "notes"), [("group-behind:g", 0), ("group-behind:h", 1)])
def test_ignoring_the_lag_of_a_group_covers_its_dropped_topics(tmp_path, ignored, notes) -> None:
    commits = {("old", 0): [(0, 0)], ("t", 0): BUSY}
    source = ScriptedCluster(commits, dict.fromkeys(commits, BUSY), {"m": ["t/0"]})

    _, state = replay(source, ProblemLimits(ignore=(ignored,)), tmp_path, WatcherRun(500, 600, 10, False))

    assert len(state.problems.problems) == notes


@pytest.mark.slow
@pytest.mark.parametrize(
    ("stable", "keys"), [(0, []), (10_000, ["group-stuck:g"]), (None, ["group-stuck:g"])]
)
def test_partition_without_an_offset_is_not_stuck_behind_an_open_transaction(
    tmp_path, monkeypatch, stable, keys
) -> None:
    """Without a last stable offset, the record could not be read, and so cannot be ruled out."""
    source = ScriptedCluster({("t", 0): BUSY}, {("t", 0): BUSY, ("t", 1): BUSY}, {"m": ["t/0", "t/1"]})
    monkeypatch.setattr(
        source, "first_record", lambda at: FirstRecord(at.offset, 1000 * (EPOCH + at.offset), stable)
    )

    assert [page.key for page in replay(source, NO_LIMITS, tmp_path, RUN)[0]] == keys


@pytest.mark.slow
@pytest.mark.parametrize(("resumes_at", "alerts"), [(420, 0), (inf, 1)])
def test_pending_period_pauses_while_the_offsets_cannot_be_read(
    tmp_path, monkeypatch, resumes_at, alerts
) -> None:
    commits = [(at, offset) for at, offset in BUSY if not QUIET_AT < at < resumes_at]
    source = ScriptedCluster({("t", 0): commits}, {("t", 0): BUSY}, {"m": ["t/0"]})
    report = source.report

    def fail_for_a_while(broker: int, name: str):
        if 400 <= time.monotonic() < 800:
            raise NoResponseError("timed out")
        return report(broker, name)

    monkeypatch.setattr(source, "report", fail_for_a_while)

    blind, *others = replay(source, NO_LIMITS, tmp_path, RUN)[0]

    assert blind.key == "watcher-blind:groups"
    assert [(page.key, page.fired_at > 800) for page in others] == [("group-stuck:g", True)] * alerts


@pytest.mark.slow
@pytest.mark.parametrize("ending", ["commit", "offsets deleted", "records expired"])
def test_stall_ends_without_any_change_of_members(tmp_path, monkeypatch, ending) -> None:
    ends = BUSY if ending == "commit" else [each for each in BUSY if each[0] <= 400]
    commits = [each for each in BUSY if each[0] <= QUIET_AT or (ending == "commit" and each[0] >= 600)]
    source = ScriptedCluster({("t", 0): commits}, {("t", 0): ends}, {"m": ["t/0"]})
    report = source.report

    def without_offsets(broker: int, name: str):
        return replace(report(broker, name), offsets={}) if time.monotonic() >= 600 else report(broker, name)

    if ending == "offsets deleted":
        monkeypatch.setattr(source, "report", without_offsets)
    elif ending == "records expired":
        source._series["starts"]["t", 0].append((600, 400))

    stuck, *_ = replay(source, NO_LIMITS, tmp_path, RUN)[0]

    assert stuck.key == "group-stuck:g"
    assert 600 < stuck.resolved_at < 720


@pytest.mark.parametrize(("topic", "lost"), [("app-counts-repartition", []), ("orders", [10])])
def test_purge_between_the_reads_of_the_commit_and_the_log_start_is_no_loss(topic, lost) -> None:
    member = Member("m", None, "client", "host", {topic: (0,)})
    part = GroupPartition(topic, 0, 100, 120, member, status=LagStatus.OK, lag=10, start=110, lost=10)
    detail = GroupDetail("g", GroupDescription("g", "Stable", (member,), ""), (part,), read_at=EPOCH)

    assert [problem.impact.lost for problem in assess_group(detail).problems] == lost
