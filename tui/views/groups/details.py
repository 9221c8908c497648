"""Builds the detail panel of the group list: the selected group's warnings, partitions and lag chart."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import zip_longest
from typing import Final, NamedTuple

from ktui.adapters.groups.model import GroupDetail, GroupPart
from ktui.tui.cells.lag_cells import behind_cell, committed_cell, is_behind, part_lag_cell
from ktui.tui.text.formats import counted, number
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import Times
from ktui.tui.views.detailed_table import heading
from ktui.tui.views.group_history.rows import CurveSize, watched_curve
from ktui.tui.views.groups.notes import KeptFor, next_step, notes
from ktui.widgets.charts.sparklines import Glyphs
from ktui.widgets.text.cells import Align, Line, Run, Tone
from ktui.widgets.text.fitting import cell_width, fit, fit_line, wrap_line

_NAME: Final = 30
_LEAST_NAME: Final = 14
_NUMBER: Final = 11
_INDENT_WIDTH: Final = 3
_INDENT: Final = Run(" " * _INDENT_WIDTH)
_GAP: Final = 4
_LEAST_CURVE: Final = 40
_LEAST_HEIGHT: Final = 6
_CURVE_HEIGHT: Final = 16
_UNITS_S: Final = (86_400, 3_600, 60)


class GroupLook(NamedTuple):
    """The display settings and the retention lookup used to render a group's detail panel."""

    times: Times
    kept_for: KeptFor = lambda topic: None
    """A function that returns a topic's retention time in seconds."""
    keymap: Mapping[str, str] | None = {}
    """The key bindings used in advice, or None in a replay, where no advice is given."""
    glyphs: Glyphs = Glyphs.BLOCKS


def group_lines(detail: GroupDetail, look: GroupLook, width: int, height: int) -> Sequence[Line]:
    """Return a group's heading, warnings and partitions, plus a lag chart if it is lagging and there is space.

    Returns no lines while the group's offsets are unknown.
    """
    if not detail.parts:
        return ()
    members = "" if detail.seen is None else f", {counted(len(detail.seen.members), 'member')}"
    counts = f"  {counted(len(detail.parts), 'partition')}{members}"
    title = heading((Run(safe(detail.name), Tone.TITLE), Run(counts, Tone.MUTED)), width)
    sentences = (*next_step(detail, look.keymap), *notes(detail.parts, look.kept_for))
    said = [(_INDENT, *line) for each in sentences for line in wrap_line(each, width - _INDENT_WIDTH)]
    room = max(1, height - 1 - len(said))
    parts = _partitions(detail.parts, room)
    left = max(map(cell_width, parts)) + _GAP
    size = CurveSize(width - left, min(room - 1, _CURVE_HEIGHT), look.glyphs)
    curve: Sequence[Line] = ()
    if size.width >= _LEAST_CURVE and size.height >= _LEAST_HEIGHT and is_behind(detail):
        curve = watched_curve(detail.past, look.times, size)
    return (title, *said, *beside(parts, curve, left))


def _partitions(parts: Sequence[GroupPart], room: int) -> Sequence[Line]:
    """Return a table of as many partitions as fit, sorted by displayed time lag and then by lag, highest first."""
    worst = sorted(parts, key=lambda part: (-_shown_age(part), -(part.lag or 0), part.topic, part.index))
    shown = worst if len(worst) < room else worst[: max(1, room - 2)]
    longest = max(cell_width((Run(_name(part)),)) for part in shown)
    room_for_names = min(_NAME, max(_LEAST_NAME, longest + 1))
    lines = (_header(room_for_names), *(_line(part, room_for_names) for part in shown))
    left = len(worst) - len(shown)
    return (*lines, (_INDENT, Run(f"and {number(left)} more", Tone.MUTED))) if left else lines


def _shown_age(part: GroupPart) -> int:
    """Round a partition's time lag down to its display unit, so that lags that look equal sort as equal."""
    seconds = int(part.behind_s or 0)
    return next((seconds - seconds % unit for unit in _UNITS_S if seconds >= unit), seconds)


def beside(lines: Sequence[Line], others: Sequence[Line], left: int) -> Sequence[Line]:
    """Place `others` to the right of `lines`, which are fitted to `left` cells."""
    pairs = zip_longest(lines, others, fillvalue=())
    return tuple((*fit_line(line, left), *other) if other else line for line, other in pairs)


def _name(part: GroupPart) -> str:
    return f"{safe(part.topic)}-{part.index}"


def _line(part: GroupPart, room_for_names: int) -> Line:
    """Format a partition's name, committed offset, end offset, lag, time lag and consumer."""
    member = part.member
    cells = (
        Run(committed_cell(part).text),
        Run(number(part.end)),
        part_lag_cell(part),
        behind_cell(part),
    )
    fitted = (run for cell in cells for run in fit_line(cell, _NUMBER, Align.RIGHT))
    client = "" if member is None else f"  {safe(member.client_id)}"
    return (Run("   " + fit(_name(part), room_for_names)), *fitted, Run(client, Tone.MUTED))


def _header(room_for_names: int) -> Line:
    """Return the column titles of the partition table."""
    numbers = "".join(fit(title, _NUMBER, Align.RIGHT) for title in ("COMMITTED", "END", "LAG", "TIME LAG"))
    return (Run(f"   {fit('PARTITION', room_for_names)}{numbers}  CONSUMER", Tone.MUTED),)
