"""Draws the cells and the legend of the placement map. Every role has its own symbol, so color is optional.

If a topic's partitions fit in a column, each has the same position in every column. Otherwise, the symbols are
sorted by state. If the replicas do not fit either, they become a bar of leaders (`━`) and in-sync followers (`─`),
scaled to the row's fullest cell. A failed replica always gets a symbol, however small its share.
"""

from collections import Counter
from collections.abc import Collection, Iterable
from itertools import groupby
from typing import Final, NamedTuple

from ktui.adapters.common.formats import counted
from ktui.tui.cells.partition_cells import GONE, LAGS, SILENT
from ktui.tui.text.formats import number
from ktui.tui.views.brokers.placement.replicas import Role
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import cell_width


class Style(NamedTuple):
    """How a role is drawn: `symbol` is one replica, and `bar` is a share of many."""

    symbol: str
    bar: str
    tone: Tone
    label: str


STYLES: Final = {
    Role.LEADER: Style("●", "━", Tone.ACCENT, "leader"),
    Role.DISPLACED_LEADER: Style("■", "■", Tone.NUMBER, "non-preferred leader"),
    Role.IN_SYNC: Style("·", "─", Tone.MUTED, "in sync"),
    Role.MOVING: Style("→", "→", Tone.GOOD, "moving"),
    Role.UNKNOWN: Style(SILENT, SILENT, Tone.WARN, "unknown"),
    Role.OUT_OF_SYNC: Style(LAGS, LAGS, Tone.WARN, "out of sync"),
    Role.DOWN: Style(GONE, GONE, Tone.BAD, "down"),
}
_BY_IMPORTANCE: Final = (
    Role.DOWN, Role.OUT_OF_SYNC, Role.UNKNOWN, Role.MOVING, Role.DISPLACED_LEADER, Role.LEADER, Role.IN_SYNC,
)  # fmt: skip
_MIN_BAR_BESIDE_COUNT: Final = 8
_COUNT_WIDTH: Final = 6


def symbols(roles: Iterable[Role | None]) -> Line:
    """Draw a symbol for each replica. None leaves a gap."""
    runs = ((STYLES[role] if role is not None else None, len(list(run))) for role, run in groupby(roles))
    return tuple(
        TextRun(style.symbol * count, style.tone) if style else TextRun(" " * count) for style, count in runs
    )


def bar(counts: Counter[Role], most: int, width: int) -> Line:
    """Draw replicas as a stacked bar that `most` replicas would fill, followed by their number if it fits."""
    if not (total := counts.total()):
        return ()
    digits = max(_COUNT_WIDTH, len(number(most)) + 1)
    has_count = width - digits >= _MIN_BAR_BESIDE_COUNT
    room = width - digits if has_count else width
    lengths = bar_lengths(counts, min(room, max(len(+counts), round(room * total / most))))
    runs = [TextRun(STYLES[role].bar * lengths[role], STYLES[role].tone) for role in sorted(lengths)]
    if has_count:
        runs.append(TextRun(number(total).rjust(width - sum(lengths.values())), Tone.MUTED))
    return tuple(runs)


def bar_lengths(counts: Counter[Role], length: int) -> dict[Role, int]:
    """Divide a bar among the roles. Each gets a cell, worst first, so that rounding cannot hide a failed replica."""
    lengths = dict.fromkeys([role for role in _BY_IMPORTANCE if counts[role]][:length], 1)
    per_replica = length / counts.total()
    for _ in range(length - len(lengths)):
        lengths[max(lengths, key=lambda role: counts[role] * per_replica - lengths[role])] += 1
    return lengths


def legend(roles: Collection[Role], width: int) -> Line:
    """Explain the symbols of these roles. Those that do not fit are omitted, least important first."""
    shown = [role for role in _BY_IMPORTANCE if role in roles]
    while shown and cell_width(_explain(shown)) > width:
        shown.pop()
    return _explain(shown)


def _explain(roles: Iterable[Role]) -> Line:
    runs: list[TextRun] = []
    for role in sorted(roles):
        style = STYLES[role]
        sample = style.symbol + (style.bar if style.bar != style.symbol else "")
        runs += (
            TextRun(f"{'  ' if runs else ''}{sample}", style.tone),
            TextRun(f" {style.label}", Tone.MUTED),
        )
    return tuple(runs)


def describe_counts(counts: Counter[Role]) -> Line:
    """Spell out a cell's exact numbers, such as `● 2 leaders  · 4 in sync`."""
    runs: list[TextRun] = []
    for role in sorted(+counts):
        style = STYLES[role]
        count = counts[role]
        is_noun = role in (Role.LEADER, Role.DISPLACED_LEADER)
        text = counted(count, style.label) if is_noun else f"{number(count)} {style.label}"
        runs += (TextRun(f"  {style.symbol}", style.tone), TextRun(f" {text}"))
    return tuple(runs) or (TextRun("  no replicas", Tone.MUTED),)
