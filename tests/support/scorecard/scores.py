"""Turns what the consoles showed into a score for each shape."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from math import inf
from statistics import fmean, median
from typing import Final

from tests.support.scorecard.consoles import FIRST, Seen, simulate, watch
from tests.support.scorecard.shapes import JUDGED, Shape

BARS: Final = "▁▂▃▄▅▆▇█"
Score = Mapping[str, float]
"""The values by column. Those of the console that has just opened start with `new`.

`figure` is the mean error in percent, or the seconds to follow a change. `drawn` and `marked` are the percentages
of seeds that were right. `delay` and `dating` are seconds, and `false` is the number of false marks per hour.
"""
_MEDIAN_COLUMNS: Final = ("figure", "delay", "dating")


def score(shapes: Sequence[Shape], seeds: Iterable[int]) -> dict[str, Score]:
    """Return the score of each shape."""
    results = {shape.name: defaultdict(list) for shape in shapes}
    for seed in seeds:
        world = simulate(shapes, seed)
        old, new = (watch(shapes, world, is_new=is_new) for is_new in (False, True))
        for shape in shapes:
            own = results[shape.name]
            seen = old[shape.name]
            own["figure"].append((figure_error if shape.follows is None else seconds_to_follow)(shape, seen))
            for column, value in (*_verdicts(shape, seen), *_timing(shape, seen)):
                own[column].append(value)
            for column, value in _verdicts(shape, new[shape.name]):
                own[f"new {column}"].append(value)
    return {
        name: {column: (median if column in _MEDIAN_COLUMNS else fmean)(each) for column, each in own.items()}
        for name, own in results.items()
    }


def _verdicts(shape: Shape, seen: Seen) -> Iterator[tuple[str, float]]:
    if shape.looks:
        yield "drawn", 100 * is_drawn_well(shape, seen.drawing)
    yield "marked", 100 * (judged_mark(seen)[0] == shape.mark)
    yield "false", false_marks(shape, seen) * 3600 / len(seen.marks)


def _timing(shape: Shape, seen: Seen) -> Iterator[tuple[str, float]]:
    kind, date = judged_mark(seen)
    if kind and (kind == shape.mark or shape.accepts_any_mark):
        earliest, latest = shape.began
        yield "dating", max(0, earliest - date, date - latest)
        kinds = {kind, *shape.tolerated} if shape.accepts_any_mark else {kind}
        shown_at = next(at for at, shown, _ in seen.marks if shown in kinds and at > earliest)
        yield "delay", shown_at - (0 if shape.follows == 0 else earliest)


def figure_error(shape: Shape, seen: Seen) -> float:
    """Return the mean error as a percentage of the mean rate, once the console has been open for three minutes."""
    pairs = [
        (shown, shape.truth(at - 1)) for at, shown in seen.figures if at > FIRST + 180 and shown is not None
    ]
    return 100 * sum(abs(shown - true) for shown, true in pairs) / sum(true for _, true in pairs)


def seconds_to_follow(shape: Shape, seen: Seen) -> float:
    """Return when the figure was close for ten seconds. If it is later off by twice as much, the wait goes on."""
    followed_at = inf
    close = 0
    for at, shown in seen.figures:
        if shape.follows < at <= shape.follows + 150:
            true = shape.truth(at)
            error = inf if shown is None else abs(shown - true)
            allowed = shape.within * true or 0.05
            close = close + 1 if error <= allowed else 0
            if error > 2 * allowed:
                followed_at = inf
            elif close == 10:
                followed_at = min(followed_at, at - 9)
    return min(150, followed_at - shape.follows)


def is_drawn_well(shape: Shape, cells: Sequence[tuple[float, str]]) -> bool:
    cell_s = cells[1][0] - cells[0][0]

    def heights(since: float, until: float) -> list[int]:
        """Return the heights of the cells that lie between two times. A gap is -1."""
        return [BARS.find(bar) for start, bar in cells if since <= start <= until - cell_s]

    everything = heights(-inf, inf)
    usual = median(heights(*shape.usual))

    def holds(look: str, since: float, until: float) -> bool:
        inside = heights(since, until + cell_s)
        touching = heights(since - cell_s - 10, until + cell_s + 10)
        return {
            "flat": lambda: len(set(everything)) == 1,
            "calm": lambda: all(abs(height - median(everything)) <= 1 for height in everything),
            "lower": lambda: 0 < median(inside) < usual,
            "low": lambda: median(inside) < usual,
            "higher": lambda: median(inside) > usual,
            "zero": lambda: usual > 0 and inside[-2:] == [0, 0],
            "dip": lambda: min(touching) < usual,
            "peak": lambda: max(touching) > usual,
        }[look]()

    return all(holds(*look) for look in shape.looks)


def judged_mark(seen: Seen) -> tuple[str | None, float]:
    return next((kind, date) for at, kind, date in seen.marks if at >= JUDGED)


def false_marks(shape: Shape, seen: Seen) -> int:
    """Count the marks that had no cause. One that returns within a minute counts once."""
    count = 0
    last_shown = defaultdict(lambda: -inf)
    for at, kind, _ in seen.marks:
        is_due = kind == shape.mark and at > shape.began[0]
        if kind and not is_due and kind not in shape.tolerated:
            count += at - last_shown[kind] > 60
            last_shown[kind] = at
    return count
