"""Times the commits and stalls of a group's partitions. Times are `time.monotonic()` values."""

from __future__ import annotations

from dataclasses import dataclass
from math import inf
from typing import Final

from ktui.adapters.groups.health import FAR_BEHIND_S, MIN_STALL_TIMEOUT_S, usual_pause_s
from ktui.adapters.groups.model import Stall

CRASH_LOOP_RETURNS: Final = 3
"""The number of returns without a commit that makes a crash loop. Two can be a failed deployment and its rollback."""
_MAX_RESUMPTIONS: Final = 4
"""A group that resumes more often without ever catching up is judged across its interruptions."""


@dataclass(slots=True)
class Interruptions:
    """When a group's members returned, and when its commits resumed. All its partitions share one instance."""

    is_empty: bool = False
    returns: tuple[float, ...] = ()
    """The latest times at which a member joined the empty group, oldest first."""
    resumed_at: float = -inf
    resumptions: int = 0
    """How often commits have resumed since the group last caught up."""

    def note_return(self, at: float) -> None:
        self.returns = (*self.returns, at)[-CRASH_LOOP_RETURNS:]

    def note_resumption(self, at: float) -> None:
        """Record a commit that ends an interruption. Partitions that resume together count once."""
        if at - self.resumed_at > MIN_STALL_TIMEOUT_S:
            self.resumed_at, self.resumptions = at, self.resumptions + 1

    def returns_after(self, at: float) -> int:
        return sum(each > at for each in self.returns) if self.returns else 0

    @property
    def trend_start(self) -> float:
        """Return the time before which the lag says nothing about the current consumers' speed."""
        return max((self.resumed_at, *self.returns)) if self.resumptions <= _MAX_RESUMPTIONS else -inf


@dataclass(slots=True)
class Progress:
    """The commit timing of one partition of one group."""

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

    def observe(self, at: float, offset: int, *, had_work: bool) -> None:
        """Record a sample. `had_work` says whether records have been waiting since the previous one."""
        if self.offset is None:
            self.waiting_since, self.is_whole, self.pause_s, self.committed_at = at, False, None, None
        elif offset != self.offset:
            self._end_pause(at, is_rewind=offset < self.offset)
            self.restart(at)
        elif not had_work:
            self.waiting_since, self.is_whole = at, True
        self.offset, self.sampled_at = offset, at

    def bridge_gap(self, at: float, offset: int) -> None:
        """Prepare for the first sample after an eviction or a restart. Only a stall continues across a long gap."""
        is_same_stall = offset == self.offset and self.waiting_since < self.sampled_at
        if at - self.sampled_at >= FAR_BEHIND_S and not is_same_stall:
            self.offset = None

    def restart(self, at: float) -> None:
        """Start a new pause, because the consumer has committed or could not have done so earlier."""
        self.waiting_since, self.is_whole, self.committed_at = at, True, None

    def _end_pause(self, at: float, *, is_rewind: bool) -> None:
        # Time without members is no commit interval, or every run of a scheduled job would raise its stall timeout.
        began_at = max((self.waiting_since, *self.interruptions.returns))
        paused_s = max(0.0, self.sampled_at - began_at)
        was_stalled = paused_s > max(MIN_STALL_TIMEOUT_S, 2 * (self.pause_s or 0.0))
        if is_rewind or was_stalled or began_at > self.waiting_since:
            self.interruptions.note_resumption(at)
        if self.is_whole:
            self.pause_s = usual_pause_s(self.pause_s, paused_s)

    def learn(self, committed_at: float, pause_s: float | None) -> None:
        """Adopt the time of the last commit from the commit log, and the usual pause if none was observed."""
        self.committed_at = committed_at
        if self.pause_s is None and pause_s is not None:
            self.pause_s, self.is_whole = pause_s, True

    def stalled_since(self, behind_s: float | None) -> float:
        """Return the time of the last commit or of the first unread record, whichever is later."""
        if self.committed_at is None or behind_s is None:
            return self.waiting_since
        return min(self.waiting_since, max(self.committed_at, self.sampled_at - behind_s))

    def stall(self, behind_s: float | None) -> Stall | None:
        """Return the current stall. It starts again when members return, unless they keep crashing."""
        since, group = self.stalled_since(behind_s), self.interruptions
        if not group.is_empty and 0 < group.returns_after(since) < CRASH_LOOP_RETURNS:
            return Stall(max(0.0, self.sampled_at - group.returns[-1]), self.pause_s, is_whole=True)
        if since >= self.sampled_at:
            return None
        return Stall(self.sampled_at - since, self.pause_s, self.is_whole or self.committed_at is not None)
