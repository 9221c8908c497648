"""Measures the progress of a run: bytes copied, the rate, the time left, and whether the throttle is too low."""

import math
from collections import Counter, deque
from collections.abc import Collection, Iterable, Mapping
from typing import Final, NamedTuple

from ktui.adapters.changes.reassignments.batched.disks import DiskReadings
from ktui.adapters.changes.reassignments.batched.journal import RESUME_COMMAND, MoveJournal
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.formats import counted, format_size, format_throughput
from ktui.adapters.partitions.model import Move

WINDOW_S: Final = 60.0
"""The time over which rates are averaged. Throttled brokers send in bursts, with up to 11 seconds between them."""
MIN_EVIDENCE_S: Final = 12.0
_MIN_STALL_S: Final = 30.0
"""How long a backlog must grow before a warning. It also grows between the bursts of a throttled broker."""
_MINUTE_S: Final = 60


class _Copy(NamedTuple):
    """The size of a moving partition, and the bytes that its new replicas hold together."""

    size: int
    copied: int


class _Sample(NamedTuple):
    """The progress at one time."""

    at: float
    copied: int
    missing: int
    copies: Mapping[TopicPartition, _Copy]


class _Stall(NamedTuple):
    """The moves to or from a broker, with the bytes per second that they lose, that are written and that they need."""

    route: str
    lost: int
    written: int
    needed: int


class ProgressMeter:
    """The progress of a run in bytes. A move counts with its planned size until it has been measured."""

    def __init__(self, journal: MoveJournal, moves: Mapping[TopicPartition, Move]) -> None:
        self._journal = journal
        self._moves = moves
        self._bytes = {key: move.moved_bytes if move.added else 0 for key, move in moves.items()}
        """The bytes that each move copies, for the moves that were not skipped."""
        for key in journal.skipped:
            del self._bytes[key]
        self._total = sum(filter(None, self._bytes.values()))
        self._unknown = sum(size is None for size in self._bytes.values())
        self._done = sum(self._bytes[key] or 0 for key in journal.done)
        self._copies: dict[TopicPartition, _Copy] = {}
        self._samples: deque[_Sample] = deque()
        self.leaders: Mapping[TopicPartition, int] = {}
        """The current leaders of the moves in flight. The preferred leader is assumed for any other."""

    def end(self, move: Move, *, is_done: bool) -> None:
        """Account for a move that has completed or was skipped."""
        self._copies.pop(move.partition, None)
        if is_done:
            self._done += self._bytes[move.partition] or 0
            return
        self._resize(move.partition, 0)
        self.restart()

    def discard(self, move: Move) -> None:
        """Account for a move that has to start again from nothing."""
        if self._copies.pop(move.partition, None) is not None:
            self.restart()

    def mark_copied(self, move: Move) -> None:
        """Account for a move that is no longer measured, because its new replicas are in sync."""
        if total := self._bytes[move.partition]:
            self._copies[move.partition] = _Copy(total // len(move.added), total)

    def restart(self) -> None:
        """Discard the rate, because a pause or a skipped move makes the earlier samples misleading."""
        self._samples.clear()

    def measure(self, disks: DiskReadings, in_flight: Iterable[Move], now: float) -> None:
        """Record the sizes of the moves in flight. The rate becomes unknown if one of them stays unreadable."""
        is_complete = True
        for move in in_flight:
            size = disks.size_of(move)
            copied = [disks.copied_to(broker, move) for broker in move.added]
            if size is None or None in copied:
                is_complete = is_complete and not move.added
                continue
            self._resize(move.partition, size * len(copied))
            self._copies[move.partition] = _Copy(size, sum(min(part or 0, size) for part in copied))
        if not is_complete:
            if self._samples and now - self._samples[-1].at > MIN_EVIDENCE_S:
                self.restart()
            return
        self._samples.append(_Sample(now, self._copied, self._total - self._copied, dict(self._copies)))
        while len(self._samples) > 1 and self._samples[1].at <= now - WINDOW_S:
            self._samples.popleft()

    def summary(self) -> str:
        """Return the partitions and bytes so far, such as `3 of 12 partitions done, 1.2 GiB of 4.0 GiB`."""
        journal = self._journal
        parts = [f"{len(journal.done):,} of {counted(len(journal.moves), 'partition')} done"]
        if journal.skipped:
            parts.append(f"{len(journal.skipped):,} skipped")
        if self._total:
            total = "copied" if self._unknown else f"of {format_size(self._total)}"
            parts.append(f"{format_size(self._copied)} {total}")
        return ", ".join(parts)

    def forecast(self, *, is_blocked: bool = False) -> str:
        """Return the rate and the time left, such as `20 MB/s, about 3 min left`.

        With `is_blocked`, some move waits for something other than its bytes, so the time left is unknown.
        """
        if not self._samples or self._samples[-1].at - self._samples[0].at < MIN_EVIDENCE_S:
            return "time left unknown"
        first = self._samples[0]
        last = self._samples[-1]
        span_s = last.at - first.at
        rate = format_throughput(max(last.copied - first.copied, 0) / span_s)
        # Producers keep adding to what is missing, so the time left depends on how fast that shrinks.
        gained = first.missing - last.missing
        if is_blocked or self._unknown or gained <= 0 or self.stall_warning():
            return f"{rate}, time left unknown"
        return f"{rate}, about {format_estimate(last.missing * span_s / gained)} left"

    def stall_warning(self) -> str | None:
        """Return a warning if the moves to or from some broker are not catching up with the producers."""
        if not self._samples:
            return None
        last = self._samples[-1]
        # The longest span is the best evidence, because a short one may fall between two bursts.
        first = next((one for one in self._samples if not one.copies.keys().isdisjoint(last.copies)), last)
        if last.at - first.at < _MIN_STALL_S:
            return None
        stalls = self._stalls(first, last, first.copies.keys() & last.copies.keys())
        throttle = self._journal.settings.throttle
        worst = max(stalls, key=lambda stall: stall.needed, default=None)
        if worst is not None and throttle is not None and worst.needed >= throttle:
            return (
                f"The throttle is too low for the moves {worst.route} ever to finish: producers write "
                f"{format_throughput(worst.written)} to those partitions. Stop ktui and run {RESUME_COMMAND} with a "
                f"--throttle well above {math.ceil(worst.needed / 1_000):d}k."
            )
        for stall in stalls:
            if stall.lost > 0 and stall.written > 0:
                return (
                    f"The backlog of the moves {stall.route} is growing by {format_throughput(stall.lost)}: producers "
                    f"write {format_throughput(stall.written)} to those partitions. Check the brokers' throttle rates, "
                    "network and disks, or resume with a lower --max-moves."
                )
        return None

    def _stalls(self, first: _Sample, last: _Sample, keys: Collection[TopicPartition]) -> list[_Stall]:
        """Return the destinations, and then the leaders, whose moves have not gained on the producers.

        A leader shares its throttle among all its destinations, and counts its in-sync followers against it too.
        """
        lost = Counter[str]()
        written = Counter[str]()
        needed = Counter[str]()
        for key in keys:
            move = self._moves[key]
            before = first.copies[key]
            after = last.copies[key]
            if not move.added:
                continue
            growth = after.size - before.size
            leader = self.leaders.get(key, move.before[0])
            for route in (*(f"to broker {broker}" for broker in move.added), f"from broker {leader}"):
                lost[route] += growth - (after.copied - before.copied) // len(move.added)
                written[route] += growth
                needed[route] += growth * (len(move.before) - 1 + len(move.added))
        span_s = last.at - first.at
        return [
            _Stall(route, *(round(total[route] / span_s) for total in (lost, written, needed)))
            for route in sorted(lost, reverse=True)
            if lost[route] >= 0
        ]

    @property
    def _copied(self) -> int:
        return self._done + sum(copy.copied for copy in self._copies.values())

    def _resize(self, key: TopicPartition, size: int) -> None:
        """Replace the bytes that a move is expected to copy."""
        old = self._bytes[key]
        self._bytes[key] = size
        self._total += size - (old or 0)
        self._unknown -= old is None


def format_estimate(seconds: float) -> str:
    """Format an estimate, such as `40 s`, `3 min` or `2 h 5 min`."""
    if seconds < _MINUTE_S:
        return f"{max(round(seconds), 1)} s"
    hours, minutes = divmod(round(seconds / _MINUTE_S), _MINUTE_S)
    return f"{hours:,} h {minutes} min" if hours else f"{minutes} min"
