"""Presents the rate history of groups of topics as that of single topics, so that the same code draws both."""

from array import array
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from functools import cached_property
from itertools import pairwise
from math import nan
from typing import cast

from ktui.adapters.rates.frames import RateFrame, pack_lower_bound
from ktui.adapters.rates.keys import RateKey
from ktui.adapters.rates.past.model import PastTraffic, TrafficSeries
from ktui.adapters.rates.periods import Period
from ktui.adapters.rates.series import SeriesSnapshot
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.adapters.topics.prefixes.totals import TopicGroup
from ktui.lower_bound import LowerBound


class _SummedValues:
    """The values of a frame with one slot per group. Only those of the visible rows are ever summed."""

    def __init__(self, source: array[float], members: Sequence[Sequence[int]]) -> None:
        self._source = source
        self._members = members

    def __len__(self) -> int:
        return len(self._members)

    def __getitem__(self, slot: int) -> float:
        source = self._source
        size = len(self._source)
        # A later slot belongs to a topic that had no traffic at the time of the frame.
        values = [source[member] for member in self._members[slot] if member < size]
        total = sum(values)
        return total if total == total and min(values, default=0.0) >= 0 else nan


class GroupHistory:
    """The summed histories of fixed groups. It reuses its frames, because sparklines are cached by them."""

    def __init__(self, groups: Sequence[TopicGroup], topic_slots: Mapping[str, int]) -> None:
        self._groups = groups
        self.topic_slots = topic_slots
        self._frames: dict[int, tuple[RateFrame, RateFrame]] = {}
        """Each source frame with its sums, by its identity."""
        self._past: tuple[PastTraffic | None, PastTraffic | None] = (None, None)

    @cached_property
    def _members(self) -> dict[str, list[int]]:
        """Return the topics' slots for each group that has had traffic."""
        slots = self.topic_slots
        found = (
            (group.label, [slots[name] for name in group.names if name in slots]) for group in self._groups
        )
        return {label: members for label, members in found if members}

    def snapshot(self, rates: RatesSnapshot, current: Mapping[str, float | None]) -> RatesSnapshot:
        """Return rates whose keys are the groups' labels. `current` has each group's `total_rate`."""
        members = list(self._members.values())
        known = self._frames
        self._frames = {
            id(frame): known.get(id(frame))
            or (frame, frame._replace(values=cast("array[float]", _SummedValues(frame.values, members))))
            for tier in rates.topics.tiers
            for frame in tier
        }
        series = SeriesSnapshot(
            {label: slot for slot, label in enumerate(self._members)},
            tuple(tuple(self._frames[id(frame)][1] for frame in tier) for tier in rates.topics.tiers),
            array("f", [_packed(current[label]) for label in self._members]),
        )
        if rates.past is not self._past[0]:
            self._past = (rates.past, rates.past and _summed_past(self._groups, rates.past, self.topic_slots))
        return RatesSnapshot(
            rates.revision,
            rates.at,
            rates.clock,
            active_period_s=rates.active_period_s,
            topics=series,
            quiet={
                label: 0.0 for label, rate in current.items() if rate == 0.0 and label not in self._members
            },
            past=self._past[1],
        )


def _packed(rate: float | None) -> float:
    return nan if rate is None else pack_lower_bound(rate) if isinstance(rate, LowerBound) else rate


def _summed_past(groups: Sequence[TopicGroup], past: PastTraffic, active: Mapping[str, int]) -> PastTraffic:
    """Sum the past that has already been read. A group has none if that of one of its active topics is missing."""
    periods: dict[RateKey, Sequence[Period]] = {}
    missing = set()
    for group in groups:
        names = [
            name for name in group.names if name in active or name in past.periods or name in past.missing
        ]
        if names and (summed := sum_periods([past.periods.get(name, ()) for name in names])):
            periods[group.label] = summed
        elif names:
            missing.add(group.label)
    series = dict.fromkeys(periods, TrafficSeries())
    return PastTraffic(series, past.end_ms, past.progress, periods, missing=frozenset(missing))


def sum_periods(histories: Sequence[Sequence[Period]]) -> list[Period]:
    """Return the total rate for the times that every history covers."""
    if not all(histories):
        return []
    steps: defaultdict[float, float] = defaultdict(float)
    openings: Counter[float] = Counter()
    for start, end, rate in (period for history in histories for period in history):
        steps[start] += rate
        steps[end] -= rate
        openings[start] += 1
        openings[end] -= 1
    summed = []
    total = 0.0
    covering = 0
    for start, end in pairwise(sorted(steps)):
        total += steps[start]
        covering += openings[start]
        if covering == len(histories):
            summed.append(Period(start, end, max(0.0, round(total, 6))))
    return summed
