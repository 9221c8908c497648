"""Formats connector states and details for both the console and the command line."""

from collections.abc import Callable, Iterator, Sequence
from typing import Final

from ktui.adapters.common.formats import counted
from ktui.adapters.connectors.causes import summarize_trace
from ktui.adapters.connectors.model import FAILED, RUNNING, STOPPED, Connector
from ktui.tui.text.connector_events import NO_CAUSE, format_tasks
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Line, TextRun, Tone

_TONES: Final = {RUNNING: Tone.GOOD, STOPPED: Tone.MUTED, FAILED: Tone.BAD}
_LABEL_WIDTH: Final = 9


def state_cell(connector: Connector) -> TextRun:
    """Return a connector's state cell.

    Failed tasks and lost workers take precedence, because a connector still reports RUNNING in those cases.
    """
    if connector.state != FAILED and connector.failed:
        return TextRun(f"{counted(len(connector.failed), 'task')} failed", Tone.BAD)
    if connector.departed_workers and connector.state != FAILED:
        return TextRun("worker gone", Tone.BAD)
    return state_run(connector.state)


def state_run(state: str) -> TextRun:
    """Return a connector or task state as coloured, lower-case text."""
    return TextRun(safe(state.lower()), _TONES.get(state, Tone.WARN))


def tasks_cell(connector: Connector) -> TextRun:
    """Return a cell that counts a connector's running tasks, such as `3 of 4 running`."""
    total = len(connector.tasks)
    if not total:
        return TextRun("none", Tone.MUTED)
    return TextRun(
        f"{connector.running} of {total} running", Tone.NORMAL if connector.running == total else Tone.WARN
    )


def topics_text(connector: Connector) -> str:
    """Return a connector's topics as a comma-separated list, or `-` if it has none."""
    return safe(", ".join(connector.topics)) or "-"


def detail_lines(connector: Connector, format_time: Callable[[float], str]) -> Iterator[Line]:
    """Yield a connector's failure causes, then its state, topics, group and tasks. `format_time` formats timestamps."""

    def since_suffix(at: float | None) -> TextRun:
        """Return `since TIME` as muted text, or empty text if the time is unknown."""
        return TextRun("" if at is None else f"   since {format_time(at)}", Tone.MUTED)

    for instances, trace in connector_failures(connector):
        yield (TextRun(f"{instances} failed: ", Tone.BAD), TextRun(safe(summarize_trace(trace) or NO_CAUSE)))
    states = (
        state_cell(connector),
        TextRun("   "),
        tasks_cell(connector),
        since_suffix(connector.worst_since),
    )
    yield _with_label("state", states)
    yield _with_label("topics", (TextRun(topics_text(connector)),))
    if connector.group is not None:
        yield _with_label("group", (TextRun(safe(connector.group)),))
    for task in connector.tasks:
        status = (
            state_run(task.state),
            TextRun(f"   {safe(task.worker)}", Tone.MUTED),
            since_suffix(task.since),
        )
        yield _with_label(f"task {task.id}", status)


def trace_lines(connector: Connector) -> Iterator[Line]:
    """Yield one Java stack trace for each distinct failure cause of a connector."""
    for instances, trace in connector_failures(connector):
        if trace and trace != connector.lost_worker_message:
            yield ()
            yield (TextRun(f"Stack trace of {instances}", Tone.TITLE),)
            yield from ((TextRun(f"  {safe(line.strip())}", Tone.MUTED),) for line in trace.splitlines())


def config_lines(connector: Connector) -> Iterator[Line]:
    """Yield a heading and a `name = value` line for each of a connector's configs."""
    yield ()
    yield (TextRun("Configuration", Tone.TITLE),)
    for name, value in sorted(connector.config.items()):
        yield (TextRun(f"  {safe(name)} = ", Tone.MUTED), TextRun(safe(str(value))))


def connector_failures(connector: Connector) -> Sequence[tuple[str, str | None]]:
    """Return a label and a stack trace for each failure of a connector or its tasks.

    Tasks that failed with the same cause share one entry, which has the first task's trace.
    """
    by_cause: dict[str | None, tuple[str | None, list[int]]] = {}
    for task in connector.failed:
        by_cause.setdefault(summarize_trace(task.trace), (task.trace, []))[1].append(task.id)
    own = [("the connector", connector.trace)] if connector.state == FAILED else []
    lost = [] if connector.lost_worker_message is None else [("the connector", connector.lost_worker_message)]
    return [*own, *((format_tasks(task_ids), trace) for trace, task_ids in by_cause.values()), *lost]


def _with_label(label: str, line: Line) -> Line:
    """Prefix a line with a muted, fixed-width label."""
    return (TextRun(f"{label:<{_LABEL_WIDTH}}", Tone.MUTED), *line)
