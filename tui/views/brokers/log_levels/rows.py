"""Formats a broker's loggers as table rows."""

from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from ktui.adapters.changes.log_level_timers import LevelTimer
from ktui.adapters.changes.loggers import matches_parent
from ktui.adapters.changes.operations.set_log_level import VERBOSE_LEVELS, describe_level
from ktui.tui.cells.columns import Column, Columns
from ktui.tui.text.formats import age
from ktui.tui.text.sanitise import safe
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import ColumnSpec, TextRun, Tone


class _Logger(NamedTuple):
    name: str
    level: str
    tone: Tone
    timer: LevelTimer | None


def _restore_cell(logger: _Logger, now: float) -> TextRun:
    timer = logger.timer
    if timer is None:
        return TextRun("")
    if timer.failure is not None:
        return TextRun("✕ failed, retrying", Tone.BAD)
    return TextRun(
        f"in {age(timer.ends_at - now)}, to {describe_level(timer.change.undo.level)}", Tone.ACCENT
    )


TABLE: Final[Columns[_Logger, float]] = Columns(
    Column(
        ColumnSpec("logger", "LOGGER", 72, min_width=36, holds_names=True),
        lambda logger, _: TextRun(safe(logger.name), logger.tone),
    ),
    Column(
        ColumnSpec("level", "LEVEL", 6),
        lambda logger, _: TextRun(
            safe(logger.level), Tone.WARN if logger.level in VERBOSE_LEVELS else logger.tone
        ),
        help="the effective level, dimmed if the parent has the same",
    ),
    Column(
        ColumnSpec("restore", "RESTORE", 26, grow=True, min_width=20),
        _restore_cell,
        help="when this console ends a temporary level",
    ),
)
"""The context is the current time."""


def logger_rows(levels: Mapping[str, str], timers: Mapping[str, LevelTimer], now: float) -> Iterator[Row]:
    """Yield a row per logger: first those with a timer, then those that differ from their parent, then the rest."""
    inherits = {name: matches_parent(levels, name) for name in levels}
    for name in sorted(levels, key=lambda name: (name not in timers, inherits[name])):
        tone = Tone.MUTED if inherits[name] else Tone.NORMAL
        yield Row(name, TABLE.cells(_Logger(name, levels[name], tone, timers.get(name)), now))
