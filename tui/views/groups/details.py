"""Builds the detail panel of the group list: the selected group's warnings, partitions and lag chart."""

from collections.abc import Mapping, Sequence
from itertools import zip_longest
from typing import Final, NamedTuple

from ktui.adapters.common.formats import counted
from ktui.adapters.groups.model import GroupDetail, GroupPartition, GroupType
from ktui.tui.cells.lag_cells import committed_cell, is_behind, time_lag_cell
from ktui.tui.cells.offline_lag import (
    NONE_OFFLINE,
    OFFLINE_CELL,
    Offline,
    end_and_lag,
)
from ktui.tui.text.formats import number
from ktui.tui.text.names import short_partition
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.detailed_table import heading
from ktui.tui.views.groups.history.lag_chart import LagChartSize, observed_lag_chart
from ktui.tui.views.groups.notes import RetentionLookup, lag_advice, offset_warnings
from ktui.widgets.charts.sparklines import Glyphs
from ktui.widgets.text.cells import Align, Line, TextRun, Tone
from ktui.widgets.text.fitting import cell_width, fit, fit_line, wrap_line

_MAX_NAME_WIDTH: Final = 30
_BESIDE_NAME_WIDTH: Final = 110
"""The cells for the numbers, the consumer and a chart. Names may exceed their usual limit to use the rest."""
_MIN_NAME_WIDTH: Final = 14
_NUMBER_WIDTH: Final = 11
_INDENT_WIDTH: Final = 3
_INDENT: Final = TextRun(" " * _INDENT_WIDTH)
_GAP: Final = 4
_MIN_CHART_WIDTH: Final = 40
_MIN_CHART_HEIGHT: Final = 6
_MAX_CHART_HEIGHT: Final = 16
_UNITS_S: Final = (86_400, 3_600, 60)


class GroupDetailOptions(NamedTuple):
    """The display settings and the retention lookup used to render a group's detail panel."""

    times: TimeFormatter
    kept_for: RetentionLookup = lambda topic: None
    """A function that returns a topic's retention time in seconds."""
    keymap: Mapping[str, str] | None = {}
    """The key bindings used in advice, or None in a replay, where no advice is given."""
    glyphs: Glyphs = Glyphs.BLOCKS
    group_type: GroupType | None = None


def group_lines(
    detail: GroupDetail, options: GroupDetailOptions, width: int, height: int, offline: Offline = NONE_OFFLINE
) -> Sequence[Line]:
    """Return a group's heading, warnings and partitions, plus a lag chart if it is lagging and there is space.

    Returns no lines while the group's offsets are unknown.
    """
    if not detail.partitions:
        return ()
    members = "" if detail.description is None else f", {counted(len(detail.description.members), 'member')}"
    counts = f"  {counted(len(detail.partitions), 'partition')}{members}"
    title = heading((TextRun(safe(detail.name), Tone.TITLE), TextRun(counts, Tone.MUTED)), width)
    messages = (
        *lag_advice(detail, options.keymap, offline),
        *offset_warnings(
            detail.partitions, options.kept_for, group_type=options.group_type, uncommitted=detail.uncommitted
        ),
    )
    wrapped = [(_INDENT, *line) for message in messages for line in wrap_line(message, width - _INDENT_WIDTH)]
    available_height = max(1, height - 1 - len(wrapped))
    table = _partition_table(
        detail.partitions, available_height, offline, max(_MAX_NAME_WIDTH, width - _BESIDE_NAME_WIDTH)
    )
    table_width = max(map(cell_width, table)) + _GAP
    size = LagChartSize(width - table_width, min(available_height - 1, _MAX_CHART_HEIGHT), options.glyphs)
    chart: Sequence[Line] = ()
    if size.width >= _MIN_CHART_WIDTH and size.height >= _MIN_CHART_HEIGHT and is_behind(detail):
        chart = observed_lag_chart(detail.lag_history, options.times, size)
    return (title, *wrapped, *join_side_by_side(table, chart, table_width))


def _partition_table(
    parts: Sequence[GroupPartition], available_height: int, offline: Offline, max_name_width: int
) -> Sequence[Line]:
    """Return a table of as many partitions as fit: the offline ones, then by highest displayed time lag and lag."""
    worst = sorted(
        parts,
        key=lambda part: (
            (part.topic, part.index) not in offline,
            -_rounded_time_lag(part),
            -(part.lag or 0),
            part.topic,
            part.index,
        ),
    )
    shown = worst if len(worst) < available_height else worst[: max(1, available_height - 2)]
    longest = max(cell_width((TextRun(_partition_name(part)),)) for part in shown)
    name_width = min(max_name_width, max(_MIN_NAME_WIDTH, longest + 1))
    topics = tuple(sorted({part.topic for part in parts}))
    lines = (
        _header_line(name_width),
        *(_partition_line(part, topics, name_width, offline) for part in shown),
    )
    remaining = len(worst) - len(shown)
    return (*lines, (_INDENT, TextRun(f"and {number(remaining)} more", Tone.MUTED))) if remaining else lines


def _rounded_time_lag(part: GroupPartition) -> int:
    """Round a partition's time lag down to its display unit, so that lags that look equal sort as equal."""
    seconds = int(part.behind_s or 0)
    return next((seconds - seconds % unit for unit in _UNITS_S if seconds >= unit), seconds)


def join_side_by_side(lines: Sequence[Line], others: Sequence[Line], left: int) -> Sequence[Line]:
    """Place `others` to the right of `lines`, which are fitted to `left` cells."""
    pairs = zip_longest(lines, others, fillvalue=())
    return tuple((*fit_line(line, left), *other) if other else line for line, other in pairs)


def _partition_name(part: GroupPartition) -> str:
    return f"{safe(part.topic)}-{part.index}"


def _partition_line(part: GroupPartition, topics: tuple[str, ...], name_width: int, offline: Offline) -> Line:
    """Format a partition's name, committed offset, end offset, lag, time lag and consumer."""
    member = part.member
    is_offline = (part.topic, part.index) in offline
    end, lag = end_and_lag(part, is_offline=is_offline)
    cells = (
        TextRun(committed_cell(part).text),
        OFFLINE_CELL if is_offline else TextRun(end),
        lag,
        time_lag_cell(part),
    )
    fitted = (run for cell in cells for run in fit_line(cell, _NUMBER_WIDTH, Align.RIGHT))
    client = "" if member is None else f"  {safe(member.client_id)}"
    name = short_partition(part.topic, part.index, topics, name_width)
    return (TextRun("   " + fit(name, name_width)), *fitted, TextRun(client, Tone.MUTED))


def _header_line(name_width: int) -> Line:
    """Return the column titles of the partition table."""
    numbers = "".join(
        fit(title, _NUMBER_WIDTH, Align.RIGHT) for title in ("COMMITTED", "END", "LAG", "TIME LAG")
    )
    return (TextRun(f"   {fit('PARTITION', name_width)}{numbers}  CONSUMER", Tone.MUTED),)
