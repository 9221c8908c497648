"""The table of all clusters: its columns, and the one or two lines for each cluster."""

from collections.abc import Mapping, Sequence
from typing import Final

from ktui.adapters.cluster.compatible import KAFKA_COMPATIBLE
from ktui.adapters.cluster.model import ClusterSnapshot, Mode
from ktui.adapters.cluster.problems.node_states import count_brokers_up
from ktui.adapters.cluster.problems.quorum_lag import lagging_voters
from ktui.adapters.problems.model import ProblemKind, Severity
from ktui.tui.cells.lag_cells import is_behind
from ktui.tui.cells.offline_lag import offline_in
from ktui.tui.clusters.day_bar import day_bar
from ktui.tui.clusters.status_text import HEALTH_SYMBOLS, status_detail, status_line
from ktui.tui.clusters.summary import GROUP_PROBLEM_KINDS, ClusterSummary
from ktui.tui.clusters.watched import HISTORY_MINUTES
from ktui.tui.problems.descriptions import SEVERITY_SIGN, SEVERITY_TONE
from ktui.tui.text.application_rate import split_produce_rate
from ktui.tui.text.formats import UNKNOWN, number, rate
from ktui.tui.text.labels import MODE_LABELS
from ktui.tui.text.names import short_name
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import TimeFormatter
from ktui.widgets.charts.sparklines import SparkShape, colour_sparkline, render_sparkline
from ktui.widgets.tables.columns import PlacedColumn, lay_out
from ktui.widgets.text.cells import Align, Cell, ColumnSpec, Line, TextRun, Tone
from ktui.widgets.text.fitting import cut_start, fit_line, text_width

GUTTER: Final = 3
"""The width of the left margin, which holds the selection mark, the health symbol and a space."""
DAY_CELLS: Final = 24
_SPARK_CELLS: Final = 15
_UNKNOWN_CELL: Final = TextRun(UNKNOWN, Tone.MUTED)


def name_width(summaries: Sequence[ClusterSummary], width: int) -> int:
    """Return the width of the longest cluster name, capped at a fifth of the screen width."""
    return min(max((text_width(safe(summary.name)) for summary in summaries), default=0), width // 5)


def columns(names: int, width: int, *, with_day: bool) -> tuple[PlacedColumn, ...]:
    """Lay out the table's columns for a screen width. `names` is the width of the cluster names.

    `with_day` adds a column for the 24-hour bar, for screens that have no space for the bars below the table.
    """
    specs = (
        ColumnSpec("name", "", names + 1),
        ColumnSpec("verdict", "", 40, grow=True, min_width=32, max_width=64),
        ColumnSpec("brokers", "BROKERS", 7, Align.RIGHT, rank=1),
        ColumnSpec("quorum", " QUORUM", 7, rank=4),
        ColumnSpec("partitions", " PARTITIONS", 17, rank=6, min_spare=4),
        ColumnSpec("groups", " GROUPS", 14, min_width=11, rank=2),
        ColumnSpec("hour", "LAST HOUR", _SPARK_CELLS, Align.RIGHT, rank=7),
        ColumnSpec("rate", "MSG/S", 5, Align.RIGHT, rank=3),
        ColumnSpec("disk", "DISK", 5, Align.RIGHT, rank=8),
        ColumnSpec("kafka", " KAFKA", 15, rank=9),
        *((ColumnSpec("day", "LAST 24 HOURS", DAY_CELLS + 1, Align.RIGHT, rank=5),) if with_day else ()),
    )
    return lay_out(specs, width - GUTTER)


def header(placed: Sequence[PlacedColumn]) -> Line:
    """Return the line of column headings."""
    return TextRun(" " * GUTTER), *_join_cells(
        placed, {column.spec.key: TextRun(column.spec.title, Tone.MUTED) for column in placed}
    )


def cluster_lines(
    summary: ClusterSummary,
    placed: Sequence[PlacedColumn],
    times: TimeFormatter,
    now: float,
    names: tuple[str, ...] = (),
) -> list[Line]:
    """Return a cluster's table row, and a second line with an explanation if there is one.

    The first cell of each line is reserved for the selection mark. `names` holds the names of all clusters.
    """
    widths = {column.spec.key: column.width for column in placed}
    cells: dict[str, Cell] = {
        **figures(summary),
        "name": TextRun(short_name(summary.name, names, widths["name"] - 1, cut_start), Tone.TITLE),
        "verdict": status_line(summary, times, now, widths["verdict"]),
    }
    if "hour" in widths:
        shape = SparkShape(per_cell=HISTORY_MINUTES // _SPARK_CELLS, newest=int(now // 60))
        cells["hour"] = colour_sparkline(render_sparkline(summary.hour, _SPARK_CELLS, shape=shape))
    if "day" in widths:
        cells["day"] = day_bar(summary, now, DAY_CELLS)
    lines = [(TextRun(" "), HEALTH_SYMBOLS[summary.health], TextRun(" "), *_join_cells(placed, cells))]
    if explanation := status_detail(summary):
        lines.append(
            (TextRun(" "), TextRun(" " * (GUTTER + widths["name"])), TextRun(explanation, Tone.MUTED))
        )
    return lines


def _join_cells(placed: Sequence[PlacedColumn], cells: Mapping[str, Cell]) -> Line:
    """Fit each cell to its column and join the cells into one line."""
    runs: list[TextRun] = []
    for column in placed:
        cell = cells[column.spec.key]
        if column.spec.title.startswith(" ") and isinstance(cell, TextRun) and cell.text != column.spec.title:
            cell = TextRun(f" {cell.text}", cell.tone)  # Separate text from the number before it.
        runs += (*fit_line(cell, column.width, column.spec.align), TextRun(" "))
    return tuple(runs[:-1])


def figures(summary: ClusterSummary) -> Mapping[str, TextRun]:
    """Return a cluster's statistics cells by column key. If it is not responding, only its Kafka version and
    mode are shown.
    """
    snapshot = summary.state.snapshot
    if not summary.is_responding:
        unknown = dict.fromkeys(("brokers", "quorum", "partitions", "groups", "rate", "disk"), _UNKNOWN_CELL)
        return {**unknown, "kafka": _version_cell(snapshot)}
    up = count_brokers_up(snapshot, summary.state.problems.problems)
    return {
        "brokers": TextRun(
            f"{up}/{len(snapshot.brokers)}", Tone.NORMAL if up == len(snapshot.brokers) else Tone.WARN
        ),
        "quorum": _quorum_cell(snapshot),
        "partitions": _partitions_cell(snapshot),
        "groups": _groups_cell(summary),
        "rate": TextRun(rate(split_produce_rate(summary.state.rates).by_applications)),
        "disk": _disk_cell(summary),
        "kafka": _version_cell(snapshot),
    }


def _quorum_cell(snapshot: ClusterSnapshot) -> TextRun:
    """Return the cell that shows how many KRaft voters are caught up, or "lost" if there is no controller."""
    if snapshot.has_no_controller:
        has_majority = 2 * sum(1 for probe in snapshot.controllers if probe.responds) > len(
            snapshot.controllers
        )
        return TextRun("voting" if has_majority else "lost", Tone.BAD)
    if snapshot.mode is Mode.ZOOKEEPER:
        return TextRun("-", Tone.MUTED)
    if snapshot.quorum is None or snapshot.controller is None:
        return _UNKNOWN_CELL
    voters = len(snapshot.quorum.voters)
    lagging = len(lagging_voters(snapshot))
    return TextRun(f"{voters - lagging} of {voters}", Tone.WARN if lagging else Tone.NORMAL)


def _partitions_cell(snapshot: ClusterSnapshot) -> TextRun:
    """Return the cell with the partition count, and with the number of unhealthy partitions if there are any."""
    if not snapshot.knows_topics:
        return _UNKNOWN_CELL
    health = snapshot.topics.health
    count = number(snapshot.topics.partition_count)
    if stopped := health.offline + health.under_min_isr:
        return _affected_count_cell(stopped, Severity.RED, count)
    if health.unhealthy:
        return _affected_count_cell(health.unhealthy, Severity.AMBER, count)
    if not (snapshot.knows_min_isr_counts and snapshot.knows_replicas):
        return TextRun(f"{UNKNOWN} of {count}", Tone.MUTED)
    return _UNKNOWN_CELL if health.not_loaded else TextRun(f"{count} ok", Tone.MUTED)


def _groups_cell(summary: ClusterSummary) -> TextRun:
    """Return the cell with the consumer group count, and with the number of groups that have problems."""
    groups = summary.state.groups
    problems = summary.problems.of(*GROUP_PROBLEM_KINDS)
    count = number(len(groups.by_name))
    topics = summary.state.snapshot.topics
    if blocked := {name for name, detail in groups.details.items() if offline_in(detail, topics)}:
        return _affected_count_cell(
            len(blocked | {each.subject.group for each in problems}), Severity.RED, count
        )
    if problems:
        severity = (
            Severity.RED if any(problem.severity is Severity.RED for problem in problems) else Severity.AMBER
        )
        return _affected_count_cell(len({problem.subject.group for problem in problems}), severity, count)
    if not groups.is_listed:
        return _UNKNOWN_CELL
    if "groups" in summary.problems.not_known:
        return TextRun(f"{UNKNOWN} of {count}", Tone.MUTED) if groups.by_name else _UNKNOWN_CELL
    if any(map(is_behind, groups.details.values())):  # Not a problem yet, but not evidence for "ok" either.
        return TextRun(count, Tone.MUTED)
    return TextRun(f"{count} ok" if groups.by_name else "none", Tone.MUTED)


def _affected_count_cell(affected: int, severity: Severity, count: str) -> TextRun:
    """Return a cell such as "3 ▲ of 120", in the color of the severity."""
    return TextRun(f"{number(affected)} {SEVERITY_SIGN[severity]} of {count}", SEVERITY_TONE[severity])


def _disk_cell(summary: ClusterSummary) -> TextRun:
    """Return the cell with the usage of the cluster's fullest log directory as a percentage."""
    used = [
        1 - directory.usable_bytes / directory.total_bytes
        for directories in summary.state.snapshot.sizes.directories.values()
        for directory in directories
        if directory.total_bytes and directory.usable_bytes is not None
    ]
    full = summary.problems.of(ProblemKind.DISK_FULL)
    return (
        TextRun(f"{max(used):.0%}", SEVERITY_TONE[full[0].severity] if full else Tone.MUTED)
        if used
        else _UNKNOWN_CELL
    )


def _version_cell(snapshot: ClusterSnapshot) -> TextRun:
    """Return the cell with the brokers' Kafka version and the metadata mode."""
    if snapshot.is_compatible_server:
        return TextRun(KAFKA_COMPATIBLE, Tone.MUTED)
    if snapshot.mode is Mode.UNKNOWN:
        return _UNKNOWN_CELL
    versions = {broker.version for broker in snapshot.brokers if broker.version}
    version = (
        "mixed " if len(versions) > 1 else "".join(f"{safe(broker_version)} " for broker_version in versions)
    )
    return TextRun(f"{version}{MODE_LABELS[snapshot.mode]}", Tone.MUTED)
