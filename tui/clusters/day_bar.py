"""A bar that shows a cluster's health over the last 24 hours.

Each cell shows the worst state that was observed. It shows healthy only if its whole period was observed.
"""

from collections.abc import Iterator
from itertools import groupby
from typing import Final

from ktui.adapters.problems.model import Severity
from ktui.adapters.watch.day import DAY_S, MAX_GAP_S, HealthState
from ktui.tui.clusters.summary import ClusterSummary
from ktui.tui.text.times import TimeFormatter
from ktui.widgets.text.cells import Line, TextRun, Tone

_CELLS: Final = {
    None: TextRun("·", Tone.RULE),
    HealthState.PARTLY_KNOWN: TextRun("╌", Tone.MUTED),
    HealthState.HEALTHY: TextRun("─", Tone.GOOD),
    HealthState.BLIND: TextRun("·", Tone.NORMAL),
    HealthState.AMBER: TextRun("━", Tone.WARN),
    HealthState.RED: TextRun("━", Tone.BAD),
}
"""The cell for each state. If several states share a cell, the one listed last wins. None means not observed."""
_WEIGHT: Final = {state: weight for weight, state in enumerate(_CELLS)}
LEGEND: Final[Line] = (
    _CELLS[HealthState.RED], TextRun(" problem   ", Tone.MUTED), _CELLS[HealthState.HEALTHY],
    TextRun(" healthy   ╌ partial data   · unknown", Tone.MUTED),
)  # fmt: skip
_LABEL_CELLS: Final = 9


def day_bar(summary: ClusterSummary, now: float, width: int) -> Line:
    """Render the last 24 hours of a cluster's health as a bar of `width` cells.

    Cells start at fixed times, so the bar moves by a whole cell or not at all.
    """
    step_s = DAY_S / width
    first = int(now // step_s) - width + 1
    states: list[HealthState | None] = [None] * width
    healthy_s = [0.0] * width
    healthy_until = 0.0
    for since, until, state in sorted(_health_intervals(summary, now)):
        begin = max(since, now - DAY_S)
        end = min(until, now)
        for cell in range(max(0, int(begin // step_s) - first), int(end // step_s) - first + 1):
            states[cell] = max(states[cell], state, key=_WEIGHT.__getitem__)
            if state is HealthState.HEALTHY:  # Count time that both histories cover only once.
                cell_start = (first + cell) * step_s
                healthy_s[cell] += max(
                    0.0, min(end, cell_start + step_s) - max(begin, cell_start, healthy_until)
                )
        healthy_until = max(healthy_until, end) if state is HealthState.HEALTHY else healthy_until
    for cell, observed_s in enumerate(healthy_s):
        if (
            states[cell] is HealthState.HEALTHY
            and min(step_s, now - (first + cell) * step_s) - observed_s > MAX_GAP_S
        ):
            states[cell] = HealthState.PARTLY_KNOWN
    return tuple(
        TextRun(_CELLS[state].text * len(list(same)), _CELLS[state].tone) for state, same in groupby(states)
    )


def _health_intervals(summary: ClusterSummary, now: float) -> Iterator[tuple[float, float, HealthState]]:
    """Yield `(start, end, state)` for the histories of `ktui watch` and of this list, and for the current worst
    problem.
    """
    for day in (summary.watcher, summary.day):
        current = day.current(now)
        yield from (
            (period.since, now if period is current else period.until, period.state) for period in day.periods
        )
    # The cluster may report that a problem began before either history did.
    worst = summary.worst
    if worst is not None and worst.since is not None:
        yield worst.since, now, HealthState.RED if worst.severity is Severity.RED else HealthState.AMBER


def hour_labels(times: TimeFormatter, now: float, width: int) -> str:
    """Return the line of time labels that goes below a day bar of this width."""
    step_s = DAY_S / width
    first = int(now // step_s) - width + 1
    label_interval_h = next(
        count for count in (3, 6, 12, 24) if count * 3600 / step_s >= _LABEL_CELLS or count == 24
    )
    text = ""
    for cell in range(width - len("00:00") + 1):
        before, after = (times.to_datetime((first + edge) * step_s - 0.001).hour for edge in (cell, cell + 1))
        if before // label_interval_h != after // label_interval_h:
            text = f"{text:<{cell}}{after // label_interval_h * label_interval_h:02}:00"
    return text
