"""Builds the title, the summary and the rows of each tab for the connector screen."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Final

from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.formats import counted
from ktui.adapters.common.secret import Secret
from ktui.adapters.connectors.causes import summarize_trace
from ktui.adapters.connectors.model import FAILED, SINK, Connector, ConnectorTask
from ktui.adapters.connectors.offsets import SourceOffset
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.tui.cells.lag_cells import NONE
from ktui.tui.cells.values import text_cell, time_cell
from ktui.tui.lists.name_filter import matches_fields
from ktui.tui.text.connector_events import NO_CAUSE
from ktui.tui.text.formats import UNKNOWN, number
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.connectors.lines import connector_failures, state_cell, state_run, tasks_cell
from ktui.tui.views.connectors.rows import lag_cells
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, Line, TextRun, Tone
from ktui.widgets.text.fitting import wrap_line

TASK_COLUMNS: Final = (
    ColumnSpec("task", "TASK", 9),
    ColumnSpec("state", "STATE", 10, holds_status=True),
    ColumnSpec("since", "SINCE", 8),
    ColumnSpec("worker", "WORKER", 24, min_width=14),
    ColumnSpec("cause", "ERROR", 30, grow=True, min_width=10),
)
TRACE_COLUMNS: Final = (ColumnSpec("line", "TRACE", 60, grow=True, min_width=20, is_sortable=False),)
TOPIC_COLUMNS: Final = (
    ColumnSpec("topic", "TOPIC", 36, grow=True, min_width=20, holds_names=True),
    ColumnSpec("use", "USE", 14),
    ColumnSpec("partitions", "PARTITIONS", 10, Align.RIGHT),
)
SETTING_COLUMNS: Final = (
    ColumnSpec("name", "CONFIG", 40, min_width=24),
    ColumnSpec("value", "VALUE", 40, grow=True, min_width=20),
)
OFFSET_COLUMNS: Final = (
    ColumnSpec("partition", "SOURCE PARTITION", 40, grow=True, min_width=20),
    ColumnSpec("offset", "OFFSET", 30, grow=True, min_width=16),
)
CONNECTOR_ROW_KEY: Final = -1
"""The key of the connector's own row in the task table."""
_MAX_CAUSES: Final = 3
type TextPredicate = Callable[[str], bool]


def title(name: str, connector: Connector | None) -> Line:
    """Return the screen title: the connector's name, type and class."""
    kind = "" if connector is None else f"  {safe(connector.kind)}  {safe(connector.class_name)}"
    return (TextRun(safe(name), Tone.TITLE), TextRun(kind.rstrip(), Tone.MUTED))


def summary_lines(connector: Connector, groups: GroupsSnapshot) -> Iterator[Line]:
    """Yield a connector's first few failure causes, then a line with its state, task count and lag."""
    causes = connector_failures(connector)
    for instances, trace in causes[:_MAX_CAUSES]:
        yield (TextRun(f"{instances} failed: ", Tone.BAD), TextRun(safe(summarize_trace(trace) or NO_CAUSE)))
    if len(causes) > _MAX_CAUSES:
        yield (TextRun(f"and {counted(len(causes) - _MAX_CAUSES, 'other cause')}", Tone.MUTED),)
    state: Line = (state_cell(connector), TextRun("   "), tasks_cell(connector))
    if connector.group is not None:
        time_lag, lag = lag_cells(connector, groups)
        time_lag_runs = (
            (TextRun("   time lag ", Tone.MUTED), time_lag) if time_lag.text not in ("", NONE) else ()
        )
        group = TextRun(f"   group {safe(connector.group)}", Tone.MUTED)
        state = (*state, *time_lag_runs, TextRun("   lag ", Tone.MUTED), lag, group)
    yield state


def task_rows(connector: Connector, times: TimeFormatter, now: float, matches: TextPredicate) -> list[Row]:
    """Return rows for the connector and its tasks, with failed ones first, filtered by state or worker."""
    connector_entry = ConnectorTask(
        CONNECTOR_ROW_KEY, connector.state, connector.worker, connector.trace, connector.since
    )
    ordered = sorted((connector_entry, *connector.tasks), key=lambda task: (task.state != FAILED, task.id))
    return [
        _task_row(task, times, now) for task in ordered if matches_fields(matches, task.state, task.worker)
    ]


def _task_row(task: ConnectorTask, times: TimeFormatter, now: float) -> Row:
    cells = (
        TextRun("connector" if task.id == CONNECTOR_ROW_KEY else str(task.id)),
        state_run(task.state),
        time_cell(UNKNOWN if task.since is None else times.short(task.since, now), task.since),
        TextRun(safe(task.worker), Tone.MUTED),
        TextRun(safe(summarize_trace(task.trace) or "")),
    )
    return Row(task.id, cells)


def trace_rows(connector: Connector, width: int, matches: TextPredicate) -> list[Row]:
    """Return rows with the Java stack trace of each failure cause, filtered by line and wrapped to `width`."""
    lines: list[Line] = []
    for instances, trace in connector_failures(connector):
        if trace is not None and trace == connector.lost_worker_message:
            continue
        lines.append((TextRun(instances, Tone.TITLE),))
        trace_lines = (safe(line.strip()) for line in (trace or NO_CAUSE).splitlines())
        lines += (
            piece
            for line in trace_lines
            if matches(line)
            for piece in wrap_line((TextRun(f"  {line}"),), width)
        )
    return [Row(index, (line,)) for index, line in enumerate(lines)]


def topic_rows(
    connector: Connector, active: Iterable[str], topics: TopicMap, matches: TextPredicate
) -> list[Row]:
    """Return a row for each matching topic that the connector's config names or the worker reports as active."""
    use = "reads" if connector.kind == SINK else "writes"
    configured = () if connector.pattern is not None else connector.topics
    uses = dict.fromkeys(sorted({*configured, *active}), use)
    if connector.dead_letters is not None:
        uses[connector.dead_letters] = "dead letters"
    return [
        Row(name, (TextRun(safe(name)), TextRun(usage, Tone.MUTED), _partition_count_cell(topics, name)))
        for name, usage in uses.items()
        if matches(name)
    ]


def _partition_count_cell(topics: TopicMap, name: str) -> TextRun:
    """Return a cell with a topic's partition count, or `missing` if the topic does not exist."""
    topic = topics.get(name)
    return (
        TextRun("missing", Tone.WARN, value=None)
        if topic is None
        else TextRun(number(topic.partition_count), Tone.MUTED)
    )


def setting_rows(config: Mapping[str, str | Secret], matches: TextPredicate) -> list[Row]:
    """Return a row for each matching config, sorted by name. Secrets are shown as `***`."""
    return [
        Row(
            name,
            (
                TextRun(safe(name)),
                text_cell(str(value), Tone.MUTED if isinstance(value, Secret) else Tone.NORMAL),
            ),
        )
        for name, value in sorted(config.items())
        if matches(name)
    ]


def offset_rows(offsets: Sequence[SourceOffset], matches: TextPredicate) -> list[Row]:
    """Return a row for each source partition that matches, with its offset."""
    return [
        Row(index, (text_cell(offset.partition_text), text_cell(offset.offset_text)))
        for index, offset in enumerate(offsets)
        if matches(offset.partition_text)
    ]
