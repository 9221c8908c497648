"""Formats a broker's loggers as table rows."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final

from ktui.adapters.changes.log_level_timers import LevelTimer
from ktui.adapters.changes.loggers import matches_parent
from ktui.adapters.changes.operations.set_log_level import VERBOSE_LEVELS, describe_level
from ktui.tui.text.formats import age
from ktui.tui.text.sanitise import safe
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import ColumnSpec, TextRun, Tone

COLUMNS: Final = (
    ColumnSpec("logger", "LOGGER", 72, min_width=36, holds_names=True),
    ColumnSpec("level", "LEVEL", 6),
    ColumnSpec("restore", "RESTORE", 26, grow=True, min_width=20),
)


def logger_rows(levels: Mapping[str, str], timers: Mapping[str, LevelTimer], now: float) -> Iterator[Row]:
    """Yield a row per logger: first those with a timer, then those that differ from their parent, then the rest."""
    inherits = {name: matches_parent(levels, name) for name in levels}
    for name in sorted(levels, key=lambda name: (name not in timers, inherits[name])):
        level = levels[name]
        tone = Tone.MUTED if inherits[name] else Tone.NORMAL
        level_cell = TextRun(safe(level), Tone.WARN if level in VERBOSE_LEVELS else tone)
        yield Row(name, (TextRun(safe(name), tone), level_cell, _restore_cell(timers.get(name), now)))


def _restore_cell(timer: LevelTimer | None, now: float) -> TextRun:
    if timer is None:
        return TextRun("")
    if timer.failure is not None:
        return TextRun("✕ failed, retrying", Tone.BAD)
    return TextRun(
        f"in {age(timer.ends_at - now)}, to {describe_level(timer.change.undo.level)}", Tone.ACCENT
    )
