"""The rows of the Reassignments screen: source and target brokers, progress and copy rate."""

from collections import deque
from collections.abc import Collection, Hashable, Sequence
from typing import Final

from ktui.adapters.changes.reassignments.progress import ReassignmentProgress
from ktui.adapters.changes.reassignments.throttle import ThrottleStatus
from ktui.adapters.common.formats import counted, format_throughput
from ktui.tui.cells.columns import Column, Columns
from ktui.tui.cells.values import size_cell
from ktui.tui.text.formats import UNKNOWN, age, ids, rate
from ktui.tui.text.reassignment_progress import progress_text
from ktui.tui.text.sanitise import safe
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, Line, TextRun, Tone

RATE_WINDOW_S: Final = 30.0
"""The time over which copy rates are averaged. A throttled replica fetches in bursts, with long pauses between."""
type MovedPartition = tuple[str, int]


class CopyRateTracker:
    """A tracker of each reassignment's copy rate in bytes per second, averaged over `RATE_WINDOW_S`."""

    def __init__(self) -> None:
        self._samples: dict[MovedPartition, deque[tuple[float, int]]] = {}
        self._per_s: dict[MovedPartition, float] = {}

    def update(self, seen: Sequence[ReassignmentProgress], now: float) -> None:
        """Update the copy rates from a new poll.

        `now` is the monotonic time in seconds. It is used for reassignments that have no `read_at`.
        """
        earlier = self._samples
        self._samples = {}
        self._per_s = {}
        for move in seen:
            if move.copied_bytes is None:
                continue
            key = (move.topic, move.partition)
            at = now if move.read_at is None else move.read_at
            samples = self._samples[key] = earlier.get(key, deque())
            if samples and move.copied_bytes < samples[-1][1]:  # The replica was truncated, or started over.
                samples.clear()
            samples.append((at, move.copied_bytes))
            while len(samples) > 2 and samples[1][0] <= at - RATE_WINDOW_S:
                samples.popleft()
            first_at, first_bytes = samples[0]
            if at > first_at:
                self._per_s[key] = (move.copied_bytes - first_bytes) / (at - first_at)

    def rate_for(self, move: ReassignmentProgress) -> float | None:
        """Return the copy rate of a reassignment in bytes per second, or None if it is unknown."""
        return self._per_s.get((move.topic, move.partition))

    @property
    def total(self) -> float | None:
        """Return the sum of all known copy rates in bytes per second, or None if none is known."""
        return sum(self._per_s.values()) if self._per_s else None


def reassignment_rows(
    seen: Sequence[ReassignmentProgress], pace: CopyRateTracker, marks: Collection[Hashable]
) -> list[Row]:
    """Build a table row for each running reassignment."""
    return [_reassignment_row(move, pace.rate_for(move), marks) for move in seen]


def _reassignment_row(move: ReassignmentProgress, per_s: float | None, marks: Collection[Hashable]) -> Row:
    key = (move.topic, move.partition)
    return Row(key, TABLE.cells(move, per_s), marked=key in marks)


def _eta_cell(move: ReassignmentProgress, per_s: float | None) -> TextRun:
    """Format the estimated time until a reassignment has finished copying."""
    if move.copied_bytes is None or move.total_bytes is None or not per_s:
        return TextRun(UNKNOWN, Tone.MUTED)
    seconds = max(0, move.total_bytes - move.copied_bytes) / per_s
    return TextRun(age(seconds), Tone.MUTED, value=seconds)


TABLE: Final[Columns[ReassignmentProgress, float | None]] = Columns(
    Column(
        ColumnSpec("topic", "TOPIC", 24, grow=True, min_width=14, holds_names=True),
        lambda move, _: TextRun(safe(move.topic)),
    ),
    Column(ColumnSpec("partition", "PART", 5, Align.RIGHT), lambda move, _: TextRun(str(move.partition))),
    Column(
        ColumnSpec("removing", "REMOVING", 9, min_width=8),
        lambda move, _: TextRun(ids(move.removing) or "-", Tone.MUTED, value=move.removing),
        help="brokers that lose a replica",
    ),
    Column(
        ColumnSpec("adding", "ADDING", 9, min_width=6),
        lambda move, _: TextRun(ids(move.adding) or "-", value=move.adding),
        help="brokers that gain a replica",
    ),
    Column(
        ColumnSpec("done", "DONE", 5, Align.RIGHT, unit="ratio"),
        lambda move, _: TextRun(
            progress_text(move.share), Tone.WARN if move.share == 1 else Tone.ACCENT, value=move.share
        ),
        help="percentage copied; wait: a replica is not in sync yet",
    ),
    Column(
        ColumnSpec("copied", "COPIED", 8, Align.RIGHT, unit="bytes", yields_to_names=True),
        lambda move, _: size_cell(move.copied_bytes),
    ),
    Column(
        ColumnSpec("total", "TOTAL", 8, Align.RIGHT, rank=1, unit="bytes"),
        lambda move, _: size_cell(move.total_bytes, Tone.MUTED),
    ),
    Column(
        ColumnSpec("rate", "BYTES/S", 8, Align.RIGHT, yields_to_names=True),
        lambda _, per_s: TextRun(rate(per_s), value=per_s),
        help="copy rate, averaged over 30 seconds",
    ),
    Column(ColumnSpec("left", "ETA", 6, Align.RIGHT, unit="s"), _eta_cell),
)
"""The context is the reassignment's copy rate in bytes per second."""


def summary(seen: Sequence[ReassignmentProgress], pace: CopyRateTracker) -> str:
    """Summarize the reassignments for the title, as in `3 partitions, 12% done, 4.1 MB/s`."""
    if not seen:
        return "none"
    parts = [counted(len(seen), "partition")]
    copied = [move.copied_bytes for move in seen if move.copied_bytes is not None]
    total = [move.total_bytes for move in seen if move.total_bytes is not None]
    total_bytes = sum(total)
    if len(copied) == len(total) == len(seen) and total_bytes:
        share = sum(map(min, copied, total, strict=False)) / total_bytes
        parts.append(f"{progress_text(share)} done" if share < 1 else "waiting for the ISR")
    if pace.total is not None:
        parts.append(format_throughput(pace.total))
    return ", ".join(parts)


def throttle_note(throttled: ThrottleStatus) -> Line:
    """Format the lowest replication throttle, or return an empty line if no broker is throttled."""
    if not throttled.brokers:
        return ()
    known_rates = [per_s for per_s in throttled.brokers.values() if per_s is not None]
    limit = (
        f"to {format_throughput(min(known_rates), is_exact=True)}" if known_rates else "to an unknown rate"
    )
    return (TextRun(f"throttled {limit}", Tone.WARN),)
