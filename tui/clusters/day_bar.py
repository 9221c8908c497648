"""The last day of a cluster as a bar: in each cell the worst that anybody saw in its time."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import groupby
from typing import Final

from ktui.adapters.problems.model import Severity
from ktui.adapters.watching.day import DAY_S, State
from ktui.tui.clusters.glance import Glance
from ktui.tui.text.times import Times
from ktui.widgets.text.cells import Line, Run, Tone

_CELLS: Final = (
    Run("·", Tone.RULE),
    Run("─", Tone.GOOD),
    Run("·", Tone.NORMAL),
    Run("━", Tone.WARN),
    Run("━", Tone.BAD),
)
_WEIGHT: Final = {State.WELL: 1, State.BLIND: 2, State.AMBER: 3, State.RED: 4}
"""Places in `_CELLS`; at 0 nobody looked."""
LEGEND: Final[Line] = (
    Run("━", Tone.BAD), Run(" wrong   ", Tone.MUTED), Run("─", Tone.GOOD), Run(" well   · not known", Tone.MUTED),
)  # fmt: skip
_LABEL_CELLS: Final = 9


def day_bar(glance: Glance, now: float, width: int) -> Line:
    """Cells begin at fixed times, so that the bar moves by a whole one or not at all."""
    step_s = DAY_S / width
    first = int(now // step_s) - width + 1
    weights = [0] * width
    for since, until, state in _stretches(glance, now):
        begin, end = max(since, now - DAY_S), min(until, now)
        for cell in range(max(0, int(begin // step_s) - first), int(end // step_s) - first + 1):
            weights[cell] = max(weights[cell], _WEIGHT[state])
    return tuple(
        Run(_CELLS[weight].text * len(list(same)), _CELLS[weight].tone) for weight, same in groupby(weights)
    )


def _stretches(glance: Glance, now: float) -> Iterator[tuple[float, float, State]]:
    for day in (glance.watcher, glance.day):
        current = day.current(now)
        yield from ((one.since, now if one is current else one.until, one.state) for one in day.stretches)
    # The cluster itself may know that it began before anybody looked.
    worst = glance.worst
    if worst is not None and worst.since is not None:
        yield worst.since, now, State.RED if worst.severity is Severity.RED else State.AMBER


def hours(times: Times, now: float, width: int) -> str:
    """The time of day below such a bar."""
    step_s = DAY_S / width
    first = int(now // step_s) - width + 1
    every = next(count for count in (3, 6, 12, 24) if count * 3600 / step_s >= _LABEL_CELLS or count == 24)
    text = ""
    for cell in range(width - len("00:00") + 1):
        before, after = (times.moment((first + at) * step_s - 0.001).hour for at in (cell, cell + 1))
        if before // every != after // every:
            text = f"{text:<{cell}}{after // every * every:02}:00"
    return text
