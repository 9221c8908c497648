"""One partition as a running tail knows it; changed on the feed's loop only."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from ktui.adapters.client.requests.fetch_wire import NOTHING
from ktui.adapters.records.tail_view import PartitionPlace

SILENT_S: Final = 2.0
"""How long the records of other partitions wait for one that gives none, to come behind its older ones."""


@dataclass(slots=True, eq=False)
class PartitionCursor:
    """Offsets are None until a broker has said them. It is in one of five states:

    - not placed: `position` is None, until the start is looked up.
    - free: `holder` is None; a reader of `node()` may take it.
    - in hand: `holder` is set. `asked` starts the clock of `silent_since`, `answered` and `works` stop it. Only now can
      `pending_from` be set; `give_back` frees it, and sets `position` back to there.
    - troubled, in any of these: `failed` has set `trouble` and `not_before`, and `works` clears them.
    - done: `position` has reached `stop`. A tail that follows has none.
    """

    partition: int
    leader: int = NOTHING
    leader_epoch: int = NOTHING
    start: int | None = None
    position: int | None = None
    """Of the next record to fetch."""
    stop: int | None = None
    """A tail that does not follow reads up to here."""
    end: int | None = None
    """What can be read now: the high watermark, or the last stable offset when only committed records are read."""
    first_end: int | None = None
    """The high watermark when reading began. An open transaction can keep `end` below it."""
    high_watermark: int | None = None
    log_start: int | None = None
    last_epoch: int = NOTHING
    """The leader epoch of the last batch that was read."""
    is_added: bool = False
    """It was added while the tail was running, and is read from its first record."""
    is_read: bool = True
    is_out_of_range: bool = False
    reaches_back: bool = False
    """It begins a number of offsets before the end; whether as many records lie there is to be seen."""
    needs_leader: bool = False
    preferred: int | None = None
    """A follower that the leader wants us to read from…"""
    preferred_until: float = 0.0
    """…until then (loop time)."""
    not_before: float = 0.0
    """Loop time before which it is not asked again."""
    failures: int = 0
    """In a row."""
    pending_from: int | None = None
    """What was fetched from here up to `position` is not worked through yet; None: everything is."""
    holder: object | None = None
    """The reader that has it in hand: no other one may fetch it until that one has handed on what it got."""
    max_bytes: int = 0
    """More than usual, for a batch that did not fit; 0: as usual."""
    busy_until: float = 0.0
    """Loop time up to which more is likely to come: it has just given some."""
    trouble: str | None = None
    silent_since: float | None = None
    """Loop time since which nothing comes though something was asked for; None: it answers, or was not asked."""
    patience_s: float = SILENT_S

    def node(self, now: float) -> int:
        """Who is to be asked; negative: nobody."""
        if self.preferred is not None and now < self.preferred_until:
            return self.preferred
        return self.leader

    @property
    def is_done(self) -> bool:
        """Whether everything up to where it stops has been fetched."""
        return self.stop is not None and self.position is not None and self.position >= self.stop

    @property
    def is_read_through(self) -> bool:
        """Whether all that was there at the beginning has been worked through."""
        reached = self.position if self.pending_from is None else self.pending_from
        return reached is not None and self.first_end is not None and reached >= self.first_end

    @property
    def is_caught_up(self) -> bool:
        """Whether the initial records have been scanned, except for any behind an open transaction."""
        has_no_more = self.position is not None and self.pending_from is None and not self.behind
        return has_no_more or self.is_read_through

    @property
    def is_cut_short(self) -> bool:
        """Whether the log ends before the place where it is to stop, and all up to there has been read.

        A leader that was not in sync cuts it; a follower may only be late.
        """
        end, position = self.high_watermark, self.position
        if self.stop is None or end is None or position is None or self.preferred is not None:
            return False
        return end <= position < self.stop and self.pending_from is None

    @property
    def behind(self) -> int:
        """Offsets between here and what can be read."""
        if not self.is_read or self.position is None:
            return 0
        end = self.stop if self.stop is not None else self.end
        return max(0, (end or 0) - self.position)

    @property
    def held_back(self) -> int:
        """Offsets behind an open transaction."""
        if not self.is_read or self.end is None or self.high_watermark is None:
            return 0
        if self.stop is None or self.first_end is None:
            return max(0, self.high_watermark - self.end)
        return max(0, min(self.high_watermark, self.first_end) - self.end)

    def is_awaited(self, now: float) -> bool:
        """Whether records may come soon that are older than what other partitions gave."""
        is_busy = self.stop is None and now < self.busy_until
        is_at_work = self.is_read and (self.pending_from is not None or is_busy)
        return is_at_work or (self._has_more and not self._is_silent(now))

    def is_left_out(self, now: float) -> bool:
        """Whether the others go on without it."""
        return self.pending_from is None and self._has_more and self._is_silent(now)

    @property
    def _has_more(self) -> bool:
        return self.is_read and (self.position is None or self.behind > 0)

    def _is_silent(self, now: float) -> bool:
        return self.silent_since is not None and now - self.silent_since > self.patience_s

    def asked(self, now: float) -> None:
        """An answer for it is waited for, or it is known that none can come."""
        if self.silent_since is None:
            self.silent_since = now

    def answered(self) -> None:
        """Whoever was asked is there; what it says of this partition is to be seen."""
        if self.trouble is None:
            self.silent_since = None

    def failed(self, now: float, why: str, *, pause_s: float) -> None:
        """It cannot be read now; another try comes after a pause that grows up to two seconds."""
        self.asked(now)
        self.trouble = why
        self.failures += 1
        self.not_before = now + min(2.0, pause_s * 2 ** min(self.failures - 1, 5))

    def give_back(self) -> None:
        """The reader ends: who goes on from here has to fetch again what is pending."""
        if self.pending_from is not None:
            self.position = self.pending_from
        self.holder = self.pending_from = None

    def works(self) -> None:
        """An answer for it came."""
        self.trouble = self.silent_since = None
        self.failures = 0
        self.not_before = 0.0

    def place(self, now: float) -> PartitionPlace:
        """For the view."""
        node = self.node(now)
        end = self.stop if self.stop is not None else self.end
        return PartitionPlace(
            self.partition,
            self.start,
            self.position,
            end,
            self.is_read,
            node if node >= 0 else None,
            self.trouble,
        )


def named(partitions: Sequence[int]) -> str:
    """`Partition 3`, or `Partitions 0, 1, 2, 3, 4, 5 and 3 more`."""
    if len(partitions) == 1:
        return f"Partition {partitions[0]}"
    more = f" and {len(partitions) - 6} more" if len(partitions) > 6 else ""
    return f"Partitions {', '.join(map(str, partitions[:6]))}{more}"
