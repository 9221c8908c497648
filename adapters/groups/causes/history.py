"""Accumulates a group's commits, end offsets and membership across polls. Does no I/O."""

from __future__ import annotations

from bisect import bisect_left, insort
from collections.abc import Iterable, Mapping
from dataclasses import replace
from operator import attrgetter
from typing import Final

from ktui.adapters.groups.causes.churn import WINDOW_S
from ktui.adapters.groups.causes.facts import RECENT_COMMITS, OffsetMove, Roster
from ktui.adapters.groups.causes.jumps import Jumps
from ktui.adapters.groups.causes.offsets import LOOKBACK_S
from ktui.adapters.groups.model import REBALANCING_STATES, GroupDescription, Member

HISTORY_WINDOW_S: Final = LOOKBACK_S[0]
"""The length of the history from which rates are computed. A large group makes thousands of commits in this time."""
_KEPT_ROSTERS: Final = 60
"""The number of rosters that are kept however old they are, to show who has come and gone during a stall."""


class GroupPartitionHistory:
    """The recent commits and end offsets of one partition."""

    def __init__(self, seen_from: float) -> None:
        self.seen_from = seen_from
        self.watched_from = 0.0
        """The start of continuous observation. It is reset if the offset changed during a gap between polls."""
        self.moves: list[OffsetMove] = []
        self.ends: list[OffsetMove] = []
        self.committed: int | None = None
        self._was_polled = False
        self.jumps = Jumps()

    def _add_move(self, at: float, offset: int) -> None:
        if self.committed is not None:
            self.jumps.take(at, self.committed, offset)
        self.moves.append(OffsetMove(at, offset))

    def take_past(self, commits: Iterable[OffsetMove]) -> None:
        """Add commits from the commit log, oldest first. The first may predate the complete part of the log."""
        for at, offset in commits:
            if offset != self.committed:
                self._add_move(at, offset)
            self.committed = offset

    def take_committed(self, at: float, offset: int | None) -> None:
        """Record the committed offset observed at time `at`, and drop expired commits."""
        if offset is not None:
            if offset != self.committed and (self._was_polled or self.moves):
                self._add_move(at, offset)
            self.committed = offset
        self._was_polled = True
        old = bisect_left(self.moves, at - HISTORY_WINDOW_S, key=attrgetter("at"))
        del self.moves[: max(0, min(old, len(self.moves) - RECENT_COMMITS))]

    def take_end(self, end: OffsetMove) -> None:
        """Record the current end offset, and drop expired samples."""
        ends = self.ends
        if ends and end.offset < ends[-1].offset:
            ends.clear()  # The topic was recreated.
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
