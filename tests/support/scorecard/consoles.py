"""Drives shapes through the real store and drawing, with jitter, late responses and failed requests.

One console watches for 19 minutes. Another opens four minutes after the event, with a backfill in steps of 60 s
(even seeds) or 15 s (odd seeds).
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from itertools import pairwise
from math import inf
from random import Random
from typing import Final

from ktui.adapters.rates.past.model import PastTraffic, TrafficSeries, TrafficStep, step_boundaries
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.adapters.rates.store import RateStore, Tick
from ktui.adapters.rates.tracker import TopicRateTracker
from ktui.tui.cells.rates import RateRenderer
from ktui.tui.console.traffic_changes import DisplayedChanges
from ktui.tui.console.trusted_past import trusted_past
from ktui.tui.lists.slices import run_steps_sync
from tests.adapters.rates.samples import topic
from tests.support.scorecard.shapes import JUDGED, Shape
from tests.support.scorecard.traffic import at_random

FIRST = -840
LAST = 300
NEW_CONSOLE_FIRST = 240
NEW_CONSOLE_LAST = 390
WIDTH: Final = 13
_CLOCK: Final = 10_000


@dataclass
class Seen:
    """What one console showed of one shape."""

    figures: list[tuple[float, float | None]] = field(default_factory=list)
    marks: list[tuple[float, str | None, float]] = field(default_factory=list)
    """The time, the kind and the date."""
    drawing: list[tuple[float, str]] = field(default_factory=list)
    """The start and the character of each cell."""


@dataclass
class World:
    """The ticks of one seed, and each topic's end offset at each of them."""

    seed: int
    epoch: float
    ticks: list[float]
    stamps: list[float]
    offsets: dict[str, list[int]]


def simulate(shapes: Sequence[Shape], seed: int) -> World:
    rng = Random(seed)
    first = FIRST - rng.uniform(0, 10)
    ticks = [first + number + rng.uniform(0, 0.03) for number in range(int(NEW_CONSOLE_LAST - first))]
    stamps = [tick - rng.uniform(0.85, 0.95) for tick in ticks]
    read_at = [stamp - rng.expovariate(1 / 0.01) for stamp in stamps]  # The broker read its offset earlier.
    offsets = {}
    for shape in shapes:
        count = (shape.traffic or at_random(shape.truth))(Random(f"{seed} {shape.name}"))
        offsets[shape.name] = own = [0]
        for start, end in pairwise(read_at):
            own.append(own[-1] + count(start, end))
    return World(seed, 1_700_000_000 + rng.uniform(0, 900), ticks, stamps, offsets)


def backfill(world: World) -> PastTraffic | None:
    now_ms = int(1000 * (world.epoch + NEW_CONSOLE_FIRST))
    bounds = step_boundaries(now_ms - now_ms % 60_000 - 900_000, now_ms, 15_000 if world.seed % 2 else 60_000)
    places = [round(at_ms / 1000 - world.epoch - world.stamps[0]) for at_ms in bounds]
    series = {}
    for name, offsets in world.offsets.items():
        counts = [offsets[end] - offsets[start] for start, end in pairwise(places)]
        series[name] = TrafficSeries(tuple(map(TrafficStep, bounds, bounds[1:], counts, strict=False)))
    return trusted_past(PastTraffic(series, now_ms))


def snapshots(shapes: Sequence[Shape], world: World, first: float, last: float) -> Iterator[RatesSnapshot]:
    """Yield the rates after each tick. One response in a hundred is too late for its tick."""
    tracks = {shape.name: TopicRateTracker(topic(shape.name)) for shape in shapes}
    store = RateStore()
    rng = Random(world.seed)
    began = 0.0
    for number, (at, stamp) in enumerate(zip(world.ticks, world.stamps, strict=True)):
        if not first <= at <= last:
            continue
        for shape in shapes if rng.random() >= 0.01 else ():
            if shape.unmeasured[0] <= stamp < shape.unmeasured[1]:
                tracks[shape.name].fail([0])
            else:
                tracks[shape.name].record_offsets([0], [world.offsets[shape.name][number]], _CLOCK + stamp)
        clock = _CLOCK + at
        began = began or clock - 1
        tick = Tick(world.epoch + at, clock, began, clock - began, lambda _: 0, {1: True})
        run_steps_sync(store.record_tick(tick, tracks))
        began = clock
        yield store.snapshot(tick.at, clock, own=None, active_period_s=1.0)


def watch(shapes: Sequence[Shape], world: World, *, is_new: bool) -> dict[str, Seen]:
    """Return what one console showed, by shape."""
    displayed = DisplayedChanges()
    seen = {shape.name: Seen() for shape in shapes}
    past = backfill(world) if is_new else None
    first, last = (NEW_CONSOLE_FIRST, NEW_CONSOLE_LAST) if is_new else (-inf, LAST)
    for live in snapshots(shapes, world, first, last):
        rates = displayed.add_to(replace(live, past=past) if past else live)
        at = live.at - world.epoch
        for name, own in seen.items():
            mark = rates.changes.get(name)
            own.figures.append((at, rates.per_s(name)))
            own.marks.append((at, mark.kind, mark.at - world.epoch) if mark else (at, None, 0))
            if at >= JUDGED and not own.drawing:
                own.drawing = _drawing(rates, name, world.epoch)
    return seen


def _drawing(rates: RatesSnapshot, name: str, epoch: float) -> list[tuple[float, str]]:
    cell_s = 900 / WIDTH
    start = (rates.at // cell_s - WIDTH + 1) * cell_s - epoch
    _, *runs = RateRenderer(rates, WIDTH).cell(name)
    return [(start + cell_s * place, bar) for place, bar in enumerate("".join(run.text for run in runs))]
