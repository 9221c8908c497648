"""Accumulates a group's commits, end offsets and membership across polls. Does no I/O."""

from bisect import bisect_left, insort
from collections.abc import Iterable, Mapping
from dataclasses import replace
from math import inf
from operator import attrgetter
from typing import Final, NamedTuple

from ktui.adapters.groups.activity.progress import Interruptions, Progress
from ktui.adapters.groups.activity.skips import JUMP_FACTOR, Jump
from ktui.adapters.groups.model import NORMAL_TIME_LAG_S, REBALANCING_STATES, GroupDescription, Member
from ktui.adapters.groups.stall_policy import DIAGNOSIS, RECENT_COMMITS
from ktui.adapters.groups.why.churn import WINDOW_S
from ktui.adapters.groups.why.facts import MIN_COMMITS, OffsetMove, PartitionFacts, Roster
from ktui.adapters.groups.why.offsets import LOOKBACK_S

HISTORY_WINDOW_S: Final = LOOKBACK_S[0]
"""The length of the history from which rates are computed. A large group makes thousands of commits in this time."""
_KEPT_ROSTERS: Final = 60
"""The number of rosters that are kept however old they are, to show who has come and gone during a stall."""
_MAX_JUMPS: Final = 20
_JUMP_WINDOW_S: Final = 3600.0
_CHANCE_RECORDS: Final = 10
"""With light traffic, this many records can arrive between two commits by chance."""


class RecentJump(NamedTuple):
    jump: Jump
    is_ordinary: bool


class GroupPartitionHistory:
    """One partition's `Progress`, with the recent commits and end offsets from which its rates are computed."""

    def __init__(self, seen_from: float, interruptions: Interruptions | None = None) -> None:
        self.seen_from = seen_from
        self.watched_from = 0.0
        """The start of continuous observation. It is reset if the offset changed during a gap between polls."""
        self.progress = Progress(interruptions or Interruptions())
        self.moves: list[OffsetMove] = []
        self.ends: list[OffsetMove] = []
        self.committed: int | None = None
        self.read_up_to = 0
        """An end offset before which only transaction markers and aborted records remained."""
        self._was_polled = False
        self._jumps: tuple[RecentJump, ...] = ()

    def _add_move(self, at: float, offset: int) -> None:
        if self.committed is not None and offset > self.committed:
            if jump := self.progress.jump(at, self.committed, offset):
                is_small = offset - self.committed <= JUMP_FACTOR * jump.step + _CHANCE_RECORDS
                is_ordinary = is_small and at - self.moves[-1].at <= NORMAL_TIME_LAG_S
                self._jumps = (*self._jumps, RecentJump(jump, is_ordinary))[-_MAX_JUMPS:]
            self.progress.note_step(offset - self.committed)
        self.moves.append(OffsetMove(at, offset))

    def take_past(self, commits: Iterable[OffsetMove]) -> None:
        """Add commits from the commit log, oldest first. The first may predate the complete part of the log."""
        for at, offset in commits:
            if offset != self.committed:
                self._add_move(at, offset)
            self.committed = offset
        if moved_at := [move.at for move in self.moves]:
            self.progress.learn(moved_at[-1], DIAGNOSIS.logged_pause_s(moved_at, self.seen_from))

    def take_committed(self, at: float, offset: int | None) -> None:
        """Record the committed offset observed at time `at`, and drop expired commits."""
        if offset is not None:
            if offset != self.committed and (self._was_polled or self.moves):
                self._add_move(at, offset)
            self.committed = offset
            had_work = bool(self.ends) and self.ends[-1].offset > max(offset, self.read_up_to)
            self.progress.observe(at, offset, had_work=had_work)
        self._was_polled = True
        old = bisect_left(self.moves, at - HISTORY_WINDOW_S, key=attrgetter("at"))
        del self.moves[: max(0, min(old, len(self.moves) - RECENT_COMMITS))]

    def take_start(self, start: int) -> None:
        """Drop the jumps whose records still exist after the commit, since a later deletion loses nothing."""
        while self._jumps and not self._jumps[-1].jump.deleted(start):
            self._jumps = self._jumps[:-1]

    def _jump_over(self, start: int, now: float) -> RecentJump | None:
        """Return the latest recent jump over records before `start`. An ordinary jump does not hide another one."""
        recent = (each for each in reversed(self._jumps) if now - each.jump.at < _JUMP_WINDOW_S)
        return min(
            (each for each in recent if each.jump.deleted(start)), key=attrgetter("is_ordinary"), default=None
        )

    def add_to(self, part: PartitionFacts, now: float) -> PartitionFacts:
        """Return a partition's current offsets with its history added."""
        jump, is_ordinary = self._jump_over(part.start or 0, now) or (None, False)
        pause_s = self.progress.pause_s
        is_tentative = len(self.moves) < MIN_COMMITS
        if is_tentative and not DIAGNOSIS.trusts_single_pause(pause_s or 0.0):
            pause_s = None
        return replace(
            part,
            moves=tuple(self.moves),
            seen_from=self.seen_from,
            ends=tuple(self.ends),
            jump=jump,
            is_jump_ordinary=is_ordinary,
            usual_pause_s=pause_s,
            is_pause_tentative=is_tentative,
            usual_step=round(self.progress.step),
            waiting_since=inf if self.progress.offset is None else self.progress.waiting_since,
        )

    def take_end(self, end: OffsetMove) -> None:
        """Record the current end offset, and drop expired samples."""
        ends = self.ends
        if ends and end.offset < ends[-1].offset:
            ends.clear()  # The topic was recreated.
            self.read_up_to = 0
        if len(ends) > 1 and ends[-2].offset == ends[-1].offset == end.offset:
            ends[-1] = end
        else:
            ends.append(end)
        oldest = end.at - HISTORY_WINDOW_S
        while len(ends) > 2 and ends[1].at <= oldest:
            del ends[0]
        if ends[0].at < oldest and ends[0].offset == ends[1].offset:
            ends[0] = OffsetMove(oldest, ends[0].offset)

    def take_past_ends(self, ends: Iterable[OffsetMove]) -> None:
        """Insert end offsets from before the first poll."""
        for end in ends:
            insort(self.ends, end)


class MemberHistory:
    """The recent membership of a group, and the start time of its current rebalance."""

    def __init__(self) -> None:
        self.rosters: list[Roster] = []
        self.interruptions = Interruptions()
        self.moving_since: float | None = None
        self._sessions: Mapping[str, float] = {}

    def take_past(self, rosters: Iterable[Roster], sessions: Mapping[str, float]) -> None:
        """Replace the history with the rosters and session timeouts from the commit log."""
        self.rosters = list(rosters)
        self._sessions = sessions

    @property
    def changed_at(self) -> float | None:
        """Return when the membership last changed, or None if none has been recorded."""
        return self.rosters[-1].at if self.rosters else None

    def with_sessions(self, seen: GroupDescription) -> GroupDescription:
        """Return the description with the members' session timeouts added, since coordinators do not report them."""
        members = (replace(member, session_s=self._sessions.get(member.id)) for member in seen.members)
        return replace(seen, members=tuple(members))

    def take(self, at: float, seen: GroupDescription) -> None:
        """Record the members and rebalance state that the coordinator reported at time `at`."""
        if seen.members and self.rosters and not self.rosters[-1].members:
            self.interruptions.note_return(at)
        self._add_roster(Roster(at, member_identities(seen.members)))
        if seen.state not in REBALANCING_STATES:
            self.moving_since = None
        elif self.moving_since is None:
            self.moving_since = at

    def _add_roster(self, roster: Roster) -> None:
        """Append the roster if the membership changed, and drop expired rosters."""
        if not self.rosters or self.rosters[-1].members.keys() != roster.members.keys():
            self.rosters.append(roster)
        while len(self.rosters) > _KEPT_ROSTERS and self.rosters[1].at < roster.at - WINDOW_S:
            del self.rosters[0]


def member_identities(members: Iterable[Member]) -> Mapping[str, str]:
    """Map each member ID, which changes on every join, to a stable identity: the instance ID, or the client ID
    and host.
    """
    return {member.id: member.instance_id or f"{member.client_id} ({member.host})" for member in members}
