"""The commit history of a partition, from which its usual pause, its stalls and its jumps are derived.

Times are on the owner's clock: `time.monotonic()` in the ledger, and `time.time()` in `group why`.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from math import inf
from typing import Final

from ktui.adapters.groups.activity.skips import JUMP_FACTOR, Jump
from ktui.adapters.groups.health import CHURN_STALL_TIMEOUT_S, FAR_BEHIND_S
from ktui.adapters.groups.model import Member, Stall
from ktui.adapters.groups.stall_policy import ALERTS, MAX_ASSUMED_PAUSE_S, stall_start

REPEATS: Final = 3
"""The number of returns or commits that makes a pattern. Two can be a deployment or a reset, and its rollback."""
COMMIT_GRACE_S: Final = 90.0
"""The delay of a commit that a restart explains: a killed member's session of 45 s, and as long again."""
_PAUSE_DECAY: Final = 0.8
"""The factor by which a long usual pause decays after each shorter one."""


@dataclass(slots=True)
class Interruptions:
    """When a group's members returned, and when its commits resumed. All its partitions share one instance."""

    is_empty: bool = False
    returns: tuple[float, ...] = ()
    """The latest times at which a member joined the empty group, oldest first."""
    restarts: tuple[float, ...] = ()
    """Like `returns`, but including the restarts that overlap the session of a killed member."""
    cohort: frozenset[str] = frozenset()
    """The IDs of the members after the latest restart."""
    resumed_at: float = -inf
    resumptions: int = 0
    """How often commits have resumed since the group last caught up or ran long enough to show a trend."""

    def note_return(self, at: float) -> None:
        self.returns = (*self.returns, at)[-REPEATS:]
        self.restarts = (*self.restarts, at)[-REPEATS:]
        self.cohort = frozenset()

    def note_members(self, members: Sequence[Member], at: float) -> None:
        """Count a restart once all the members from the previous one have been replaced."""
        if members and self.cohort.isdisjoint(member.id for member in members):
            self.restarts = (*self.restarts, at)[-REPEATS:] if self.cohort else self.restarts
            self.cohort = frozenset(member.id for member in members)

    def learn_returns(self, logged: Sequence[float]) -> None:
        """Adopt the returns in the commit log. It also has the members that came and went between two polls."""
        self.returns, self.restarts = (
            _denser(each, tuple(logged[-REPEATS:])) for each in (self.returns, self.restarts)
        )

    def note_resumption(self, at: float) -> None:
        """Record a commit that ends an interruption. Partitions that resume together count once."""
        if at - self.resumed_at > ALERTS.min_timeout_s:
            self.resumed_at = at
            self.resumptions += 1

    def returns_after(self, at: float) -> int:
        return sum(each > at for each in self.returns) if self.returns else 0

    def keeps_restarting(self, since: float) -> bool:
        return len(self.restarts) == REPEATS and self.restarts[0] > since

    @property
    def trend_start(self) -> float:
        """Return the time before which the lag says nothing about the speed, unless interruptions are the norm."""
        return max((self.resumed_at, *self.returns)) if self.resumptions < REPEATS else -inf


@dataclass(slots=True)
class Progress:
    """The commit history of one partition of one group, summarized so that its size is constant."""

    interruptions: Interruptions
    offset: int | None = None
    waiting_since: float = 0.0
    """The time of the first sample with this offset and records that could be read."""
    sampled_at: float = 0.0
    is_whole: bool = False
    """Whether the start of the current pause was observed."""
    pause_s: float | None = None
    """The usual pause between commits."""
    committed_at: float | None = None
    """The time of the latest commit, which only `__consumer_offsets` can provide."""
    stuck_since: float | None = None
    """The start of the current stall, once no deployment can explain it."""
    moves: tuple[float, ...] = ()
    """The latest times at which the offset moved between two polls, oldest first."""
    is_inherited: bool = False
    """Whether the current pause began before the first sample."""
    step: float = 0.0
    """The number of records by which a commit usually advances, or 0 if unknown."""

    def observe(self, at: float, offset: int, *, had_work: bool) -> None:
        """Record a sample. `had_work` says whether records have been waiting since the previous one."""
        if self.offset is None:
            self.waiting_since = at
            self.is_whole = False
            self.committed_at = None
            self.stuck_since = None
            self.is_inherited = True
        elif offset != self.offset:
            self._end_pause(at, is_rewind=offset < self.offset)
            self.restart(at)
        elif not had_work:
            self.waiting_since = at
            self.is_whole = True
            self.stuck_since = None
            self.is_inherited = False
        self.offset = offset
        self.sampled_at = at

    def bridge_gap(self, at: float, offset: int) -> None:
        """Prepare for the first sample after an eviction or a restart. Only a stall continues across a long gap."""
        self.moves = ()
        self.step = 0.0
        is_same_stall = offset == self.offset and self.waiting_since < self.sampled_at
        if at - self.sampled_at >= FAR_BEHIND_S and not is_same_stall:
            self.offset = self.pause_s = None

    def restart(self, at: float) -> None:
        """Start a new pause, because the consumer has committed or could not have done so earlier."""
        self.waiting_since = at
        self.is_whole = True
        self.committed_at = None
        self.stuck_since = None
        self.is_inherited = False

    def note_move(self, at: float) -> None:
        self.moves = (*self.moves, at)[-REPEATS:] if self.interruptions.is_empty else (at,)

    def note_step(self, records: int) -> None:
        """Update the usual step with a commit that advanced by this many records."""
        self.step = max(records, (self.step + records) / 2)

    def jump(self, at: float, before: int, after: int) -> Jump | None:
        """Return a commit as a jump if it advanced by far more than usual. Call this before `note_step`."""
        is_jump = self.step and after - before > JUMP_FACTOR * self.step
        return Jump(at, before, after, self.step) if is_jump else None

    @property
    def observed_pause_s(self) -> float:
        """Return the current pause, without the time before the members returned, which is no commit interval."""
        return max(0.0, self.sampled_at - max((self.waiting_since, *self.interruptions.returns)))

    @property
    def is_interrupted(self) -> bool:
        """Return whether the current pause is a stall or includes a restart."""
        is_stall = self.observed_pause_s > ALERTS.timeout_s(self.pause_s or 0.0)
        return is_stall or self.interruptions.returns_after(self.waiting_since) > 0

    @property
    def outlasts_restart(self) -> bool:
        """Return whether the current pause is too long for a killed member whose session has yet to expire."""
        return self.observed_pause_s >= COMMIT_GRACE_S + (
            ALERTS.min_timeout_s if self.pause_s is None else self.pause_s
        )

    def _end_pause(self, at: float, *, is_rewind: bool) -> None:
        if is_rewind or self.is_interrupted:
            self.interruptions.note_resumption(at)
        elif at - self.interruptions.resumed_at >= CHURN_STALL_TIMEOUT_S:
            self.interruptions.resumptions = 0
        # A pause whose start was missed is still a lower bound.
        if self.is_whole or (self.pause_s is not None and self.observed_pause_s > self.pause_s):
            self.pause_s = _usual_pause_s(self.pause_s, self.observed_pause_s)

    def learn(self, committed_at: float, pause_s: float | None) -> None:
        """Adopt the time of the last commit from the commit log, and the usual pause if none was observed."""
        self.committed_at = committed_at
        if self.pause_s is None and pause_s is not None:
            self.pause_s = pause_s
            self.is_whole = True

    def stalled_since(self, time_lag_s: float | None) -> float:
        """Return the time of the last commit or of the first unread record, whichever is later."""
        if self.committed_at is None or time_lag_s is None:
            return self.waiting_since
        return stall_start(self.waiting_since, self.committed_at, self.sampled_at - time_lag_s)

    def stall(self, time_lag_s: float | None) -> Stall | None:
        """Return the current stall. It restarts once when members return, unless they are stuck or crashing."""
        since = self.stalled_since(time_lag_s)
        group = self.interruptions
        returns = group.returns_after(since)
        if (
            returns
            and not group.keeps_restarting(since)
            and not (group.is_empty and self.stuck_since is None)
        ):
            since = group.returns[-returns] if self.stuck_since is None else self.stuck_since
            return Stall(max(0.0, self.sampled_at - since), self.pause_s, is_whole=True)
        if since >= self.sampled_at:
            return None
        return Stall(self.sampled_at - since, self.pause_s, self.is_whole or self.committed_at is not None)


def _usual_pause_s(usual_s: float | None, paused_s: float) -> float:
    """Return the usual pause, updated with one more observed pause.

    Growth is capped, so that a group that was stuck once is not given that much time again.
    """
    if usual_s is None:
        return min(paused_s, MAX_ASSUMED_PAUSE_S)
    return max(min(paused_s, ALERTS.timeout_s(usual_s)), _PAUSE_DECAY * usual_s)


def _denser(observed: tuple[float, ...], logged: tuple[float, ...]) -> tuple[float, ...]:
    """Choose between two accounts of the latest events. They cannot be merged, because their clocks differ."""
    return max(observed, logged, key=lambda times: (len(times), times[:1]))
