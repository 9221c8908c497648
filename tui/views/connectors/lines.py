"""Formats connector states and details for both the console and the command line."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Final

from ktui.adapters.connectors.causes import cause_of
from ktui.adapters.connectors.model import FAILED, RUNNING, STOPPED, Connector
from ktui.tui.text.connector_words import NO_CAUSE, tasks_text
from ktui.tui.text.formats import counted
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Line, Run, Tone

_TONES: Final = {RUNNING: Tone.GOOD, STOPPED: Tone.MUTED, FAILED: Tone.BAD}
_LABEL_WIDTH: Final = 9


def state_cell(connector: Connector) -> Run:
    """Return a connector's state cell.

    Failed tasks and lost workers take precedence, because a connector still reports RUNNING in those cases.
    """
    if connector.state != FAILED and connector.failed:
        return Run(f"{counted(len(connector.failed), 'task')} failed", Tone.BAD)
    if connector.gone and connector.state != FAILED:
        return Run("worker gone", Tone.BAD)
    return state_run(connector.state)


def state_run(state: str) -> Run:
    """Return a connector or task state as coloured, lower-case text."""
    return Run(safe(state.lower()), _TONES.get(state, Tone.WARN))


def tasks_cell(connector: Connector) -> Run:
    """Return a cell that counts a connector's running tasks, such as `3 of 4 running`."""
    total = len(connector.tasks)
    if not total:
        return Run("none", Tone.MUTED)
    return Run(
        f"{connector.running} of {total} running", Tone.NORMAL if connector.running == total else Tone.WARN
    )


def topics_text(connector: Connector) -> str:
    """Return a connector's topics as a comma-separated list, or `-` if it has none."""
    return safe(", ".join(connector.topics)) or "-"


def detail_lines(connector: Connector, moment: Callable[[float], str]) -> Iterator[Line]:
    """Yield a connector's failure causes, then its state, topics, group and tasks. `moment` formats timestamps."""

    def since_suffix(at: float | None) -> Run:
        """Return `since TIME` as muted text, or empty text if the time is unknown."""
        return Run("" if at is None else f"   since {moment(at)}", Tone.MUTED)

    for instances, trace in failures(connector):
        yield (Run(f"{instances} failed: ", Tone.BAD), Run(safe(cause_of(trace) or NO_CAUSE)))
    states = (state_cell(connector), Run("   "), tasks_cell(connector), since_suffix(connector.worst_since))
    yield _with_label("state", states)
    yield _with_label("topics", (Run(topics_text(connector)),))
    if connector.group is not None:
        yield _with_label("group", (Run(safe(connector.group)),))
    for task in connector.tasks:
        status = (state_run(task.state), Run(f"   {safe(task.worker)}", Tone.MUTED), since_suffix(task.since))
        yield _with_label(f"task {task.id}", status)


def trace_lines(connector: Connector) -> Iterator[Line]:
    """Yield one Java stack trace for each distinct failure cause of a connector."""
    for instances, trace in failures(connector):
        if trace and trace != connector.lost_worker_message:
            yield ()
            yield (Run(f"Stack trace of {instances}", Tone.TITLE),)
            yield from ((Run(f"  {safe(line.strip())}", Tone.MUTED),) for line in trace.splitlines())


def config_lines(connector: Connector) -> Iterator[Line]:
    """Yield a heading and a `name = value` line for each of a connector's configs."""
    yield ()
    yield (Run("Configuration", Tone.TITLE),)
    for name, value in sorted(connector.config.items()):
        yield (Run(f"  {safe(name)} = ", Tone.MUTED), Run(safe(str(value))))


def failures(connector: Connector) -> Sequence[tuple[str, str | None]]:
    """Return a label and a stack trace for each failure of a connector or its tasks.

    Tasks that failed with the same cause share one entry, which has the first task's trace.
    """
    by_cause: dict[str | None, tuple[str | None, list[int]]] = {}
    for task in connector.failed:
        by_cause.setdefault(cause_of(task.trace), (task.trace, []))[1].append(task.id)
    own = [("the connector", connector.trace)] if connector.state == FAILED else []
    lost = [] if connector.lost_worker_message is None else [("the connector", connector.lost_worker_message)]
    return [*own, *((tasks_text(task_ids), trace) for trace, task_ids in by_cause.values()), *lost]


def _with_label(label: str, line: Line) -> Line:
    """Prefix a line with a muted, fixed-width label."""
    return (Run(f"{label:<{_LABEL_WIDTH}}", Tone.MUTED), *line)
