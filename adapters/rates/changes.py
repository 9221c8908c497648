"""Keeps the traffic changes of all topics up to date, without applying the rule to each topic every time."""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from heapq import nlargest, nsmallest
from math import inf, sqrt
from typing import Final

from ktui.adapters.common.steps import Steps
from ktui.adapters.rates.activity import MAX_CHANGES
from ktui.adapters.rates.chance import are_apart, surprise
from ktui.adapters.rates.change_rule import BEYOND_CHANCE_RECORDS, BLOCK_S, TrafficChange, find_change
from ktui.adapters.rates.periods import FRAME_S, Period
from ktui.adapters.rates.snapshot import RatesSnapshot

SHOWN_S: Final = 900
STOP_SHOWN_S: Final = 86_400
CHECK_INTERVAL_S: Final = 4.5
_TURNS: Final = 4
"""Unless its rate has just jumped, a topic is looked at in one of this many checks."""
_SUSPECT_FACTOR: Final = 1.4
_RECENT_FRAMES: Final = (3, 12, 48)
"""The numbers of latest frames that are compared with the earlier levels. Slow topics need many."""
_BLOCK_FRAMES: Final = BLOCK_S // FRAME_S
_TOPICS_PER_STEP: Final = 100

type Changes = Mapping[str, TrafficChange]


def is_recent(change: TrafficChange, now: float) -> bool:
    """Return whether a change happened, or a pause ended, in the last 15 minutes. Only a stop is kept longer."""
    return now - change.at - change.lasted_s < SHOWN_S


class ChangeFinder:
    """The changes of a cluster's topics. Each check applies the rule to at most `MAX_CHANGES` topics."""

    def __init__(self) -> None:
        self.changes: Changes = {}
        self._known: dict[str, TrafficChange | None] = {}
        """The changes with the results of the check that is running."""
        self._checks = 0
        self._unseen: set[str] = set()
        """The topics that need a look at their whole history as soon as their rate is known."""
        self._waiting: dict[str, float] = {}
        """The suspects that have yet to get their turn, with their rank. The lowest is next."""

    def check(
        self,
        rates: RatesSnapshot,
        names: Collection[str],
        *,
        is_new: bool = False,
        record_size: Callable[[str], float | None] = lambda name: None,
    ) -> Steps[None]:
        """Update the changes of these topics. `is_new` says that none has been looked at in this history.

        Byte rates need `record_size`, because the rule judges chance by the number of records.
        """
        self._checks += 1
        unseen = set(names) if is_new else self._unseen
        self._unseen = {name for name in unseen if rates.per_s(name) is None}
        frames = [frame.values for frame in rates.topics.tiers[1][-SHOWN_S // FRAME_S :]]
        for number, name in enumerate(names):
            is_due = (name in unseen and name not in self._unseen) or (number + self._checks) % _TURNS == 0
            if (rank := self._rank(rates, frames, name, is_due=is_due)) is not None:
                self._waiting[name] = min(rank, self._waiting.get(name, inf))
            if not number % _TOPICS_PER_STEP:
                yield
        for name in nsmallest(MAX_CHANGES, self._waiting, key=self._waiting.__getitem__):
            if self._waiting.pop(name, None) is not None and (current := rates.per_s(name)) is not None:
                periods = rates.periods(name, 2 * SHOWN_S)
                if size := record_size(name):
                    self._known[name] = _find_byte_change(periods, current, self._known.get(name), size)
                else:
                    self._known[name] = find_change(periods, current, self._known.get(name))
            yield
        self.changes = _worth_showing(self._known, rates.at)
        self._known = dict(self.changes)

    def forget(self, names: Collection[str]) -> None:
        """Discard the changes of deleted or recreated topics."""
        self.changes = {name: change for name, change in self.changes.items() if name not in names}
        for name in names:
            self._known.pop(name, None)
            self._waiting.pop(name, None)

    def _rank(
        self, rates: RatesSnapshot, frames: Sequence[Sequence[float]], name: str, *, is_due: bool
    ) -> float | None:
        """Return a suspect's place in the queue: the largest jumps first, and then the others in turn."""
        slot = rates.topics.slots.get(name)
        known = self.changes.get(name)
        if known:
            current = rates.per_s(name)
            if current is None or (known.kind == "stop" and current == 0):
                return None
            if not known.holds_at(current):
                return -inf
        if jump := _jump(_known_rates(frames[-7:], slot)):
            return -jump
        if is_due and (known or _may_have_changed(rates, name, _known_rates(frames, slot))):
            return self._checks
        return None


def _find_byte_change(
    periods: Sequence[Period], current: float, known: TrafficChange | None, record_size: float
) -> TrafficChange | None:
    """Apply the rule to byte rates, expressed in records of the given size."""

    def scaled(change: TrafficChange | None, factor: float) -> TrafficChange | None:
        return change and change._replace(before=factor * change.before, after=factor * change.after)

    records = [Period(start, end, rate / record_size) for start, end, rate in periods]
    return scaled(find_change(records, current / record_size, scaled(known, 1 / record_size)), record_size)


def _known_rates(frames: Iterable[Sequence[float]], slot: int | None) -> list[float]:
    return (
        []
        if slot is None
        else [rate for values in frames if slot < len(values) and (rate := values[slot]) >= 0]
    )


def _jump(rates: Sequence[float]) -> float:
    """Return how far the last two frames are from all those shortly before, or 0 if they are not clearly apart."""
    earlier = rates[:-4]
    latest = rates[-2:]
    if earlier:
        for low, high in ((max(earlier), min(latest)), (max(latest), min(earlier))):
            if high > low and sqrt(FRAME_S * high) > 1.1 * sqrt(FRAME_S * low) + 0.5:
                return high - low
    return 0.0


def _may_have_changed(rates: RatesSnapshot, name: str, live: Sequence[float]) -> bool:
    """Return whether the latest traffic differs from some earlier level, which any change implies."""
    if rates.past and (periods := rates.past.periods.get(name)):
        past = [rate for start, end, rate in periods for _ in range(round((end - start) / FRAME_S))]
        live = [*past, *live]
    if not any(live):
        return False
    levels = [live[0], *_means(live, _BLOCK_FRAMES)]
    for frames in _RECENT_FRAMES:
        latest = live[-frames:]
        records = FRAME_S * sum(latest)
        seconds = FRAME_S * len(latest)
        for expected in (seconds * min(levels), seconds * max(levels)):
            is_far = are_apart(records, expected, _SUSPECT_FACTOR)
            if is_far and surprise(records, expected) > BEYOND_CHANCE_RECORDS / 2:
                return True
    return False


def _means(rates: Sequence[float], size: int) -> Iterator[float]:
    for start in range(0, len(rates), size):
        part = rates[start : start + size]
        yield sum(part) / len(part)


def _worth_showing(changes: Mapping[str, TrafficChange | None], now: float) -> Changes:
    """Return the largest changes that have not expired. Pauses and old stops do not displace recent changes."""
    recent: dict[str, TrafficChange] = {}
    notes: dict[str, TrafficChange] = {}
    for name, change in changes.items():
        if change is None or change.at > now:
            continue
        if is_recent(change, now):
            (notes if change.kind == "pause" else recent)[name] = change
        elif change.kind == "stop" and now - change.at < STOP_SHOWN_S:
            notes[name] = change
    largest = nlargest(MAX_CHANGES, recent.items(), key=lambda item: abs(item[1].after - item[1].before))
    largest += nlargest(MAX_CHANGES, notes.items(), key=lambda item: (item[1].kind == "stop", item[1].before))
    return dict(sorted(largest))
