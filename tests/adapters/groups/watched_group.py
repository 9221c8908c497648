"""A group that the console monitors in the background, on a clock that the test advances."""

from array import array
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from math import inf
from typing import Final

import pytest

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.groups import lag as lag_module
from ktui.adapters.groups import store as book_module
from ktui.adapters.groups.health import may_be_stuck, needs_record_timestamps
from ktui.adapters.groups.history.commit_patterns import (
    CommitPatternQueue,
    GroupCommitPatterns,
    commit_patterns_by_partition,
)
from ktui.adapters.groups.history.commits import Commits
from ktui.adapters.groups.history.model import GroupLog
from ktui.adapters.groups.model import (
    Committed,
    GroupDescription,
    GroupDetail,
    GroupListing,
    GroupType,
    Member,
)
from ktui.adapters.groups.problems import GroupProblems
from ktui.adapters.groups.reading import GroupReport
from ktui.adapters.groups.schedule import MIN_CYCLE_S, PRIORITY_CYCLE_S
from ktui.adapters.groups.store import GroupStore
from ktui.adapters.groups.unread import FirstRecord
from ktui.adapters.problems.model import Problem
from tests.adapters.groups.store_steps import offsets_to_fetch, take_ends, take_list, take_records

PER_S: Final = 10
"""The records produced per second."""
KEY: Final = ("orders", 0)
OLD_KEY: Final = ("old", 0)

Reads = Callable[[float], int]
"""Returns the committed offset at a given time."""
Members = Callable[[float], Sequence[str]]


class Clock:
    """A stand-in for the `time` module."""

    def __init__(self) -> None:
        self.now = 100_000.0

    def monotonic(self) -> float:
        return self.now

    def time(self) -> float:
        return self.now


class WatchedGroup:
    """A simulated group. `reads` and `members` are called with the seconds since the start."""

    def __init__(
        self,
        patch: pytest.MonkeyPatch,
        reads: Reads,
        members: Members = lambda at: ("m",),
        *,
        has_log: bool = False,
        log_s: int = 3_600,
        ahead_s: float = 0.0,
        rebalances_from: float = inf,
        has_old_topic: bool = False,
        starts: Reads = lambda at: 0,
    ) -> None:
        """Set up the group.

        `has_log` selects whether its commit log is readable, and `log_s` is how far back that goes. `ahead_s` is how
        far the producer's clock is ahead. `has_old_topic` adds an offset on a busy topic that no member reads.
        """
        self._rebalances_from = rebalances_from
        self._old_offsets = {OLD_KEY: Committed(0)} if has_old_topic else {}
        self._ahead_s = ahead_s
        self._has_log = has_log
        self._log_s = log_s
        self._turns = CommitPatternQueue()
        self.logs_read = 0
        self.clock = Clock()
        patch.setattr(book_module, "time", self.clock)
        patch.setattr(lag_module, "time", self.clock)
        self._begins = self.clock.now
        self._reads = reads
        self._members = members
        self._starts = starts
        self._book = GroupStore()
        self._rules = GroupProblems()

    def watch(self, until: float, first: float = 0.0) -> Iterator[tuple[float, list[Problem]]]:
        """Yield the problems after each poll."""
        at = first
        is_late = False
        while at <= until:
            yield at, self._poll(at, is_close=is_late)
            is_late = may_be_stuck(self.detail)
            at += PRIORITY_CYCLE_S if is_late else MIN_CYCLE_S

    def status(self, at: float, watched_s: float = 30.0) -> tuple[list[Problem], bool]:
        """Return the problems that a command finds in `watched_s` seconds, and whether it knows the group's state."""
        for passed in range(0, round(watched_s) + 1, 5):
            self._poll(at + passed, is_close=True)
        rules = GroupProblems()
        problems = rules.detect(replace(self._book.view, watched_s=watched_s), ClusterSnapshot())
        return problems, rules.is_known

    @property
    def detail(self) -> GroupDetail:
        return self._book.view.details["g"]

    def _poll(self, at: float, *, is_close: bool) -> list[Problem]:
        self.clock.now = now = self._begins + at
        members = tuple(Member(name, None, "c", "h", {KEY[0]: (KEY[1],)}) for name in self._members(at))
        state = "Stable" if members else "Empty"
        if members and at >= self._rebalances_from:
            state = "PreparingRebalance"
            members = tuple(replace(each, assigned={}) for each in members)
        book = self._book
        take_list(book, 1, (GroupListing("g", 1, GroupType.CLASSIC, "consumer", state),), [1])
        seen = GroupDescription("g", state, members, "range") if is_close else None
        offsets = {KEY: Committed(self._reads(at)), **self._old_offsets}
        report = GroupReport(seen, offsets)
        book.take_groups({"g": report}, now, shows=False)
        end = round(PER_S * (at + 10_000))
        asked = run_steps_sync(book.unchanged_offsets_in_steps(["g"]))["g"]
        take_ends(
            book,
            book.committed(["g"]),
            offsets,
            dict.fromkeys(offsets, (end, now)),
            dict.fromkeys(asked, self._starts(at)),
        )
        for place in (
            offsets_to_fetch(book, ["g"])
            if is_close or needs_record_timestamps(book.view.details["g"])
            else ()
        ):
            written_ms = round(1000 * (self._begins + place.offset / PER_S - 10_000 + self._ahead_s))
            take_records(book, ["g"], {place: FirstRecord(place.offset, written_ms, end)})
        self._turns.offer(book.view.details.values())
        if self._has_log and self._turns.next():
            run_steps_sync(
                book.commit_patterns_in_steps(
                    "g", GroupCommitPatterns(commit_patterns_by_partition(self._log(at)))
                )
            )
            take_records(book, (), {})
        return self._rules.detect(book.view, ClusterSnapshot())

    def _log(self, now: float) -> GroupLog:
        """Return a log with a commit every second, even if the offset is unchanged."""
        self.logs_read += 1
        seconds = range(round(now) - self._log_s, int(now) + 1)
        times = array("q", (round(1000 * (self._begins + at)) for at in seconds))
        commits = Commits(times, array("q", map(self._reads, seconds)))
        return GroupLog("g", {KEY: commits}, whole_from=times[0], read_at=times[-1])


def end_at(at: float) -> int:
    """Return the committed offset of a group without lag."""
    return round(PER_S * (at + 10_000))
