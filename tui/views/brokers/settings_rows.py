"""Formats a broker's configs as table rows and its log directories as lines."""

from collections.abc import Callable, Iterable
from typing import Final

from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue, effective_variant
from ktui.adapters.cluster.model import ClusterSnapshot, LogDirUsage
from ktui.tui.text.formats import UNKNOWN, percent, size_with_unit
from ktui.tui.text.sanitise import safe
from ktui.tui.text.setting_rows import SOURCE_LABELS, value_cell
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import ColumnSpec, Line, TextRun, Tone, line

COLUMNS: Final = (
    ColumnSpec("name", "NAME", 40, min_width=24),
    ColumnSpec("value", "VALUE", 24, grow=True, min_width=12),
    ColumnSpec("source", "SOURCE", 17),
    ColumnSpec("dynamic", "UPDATE", 10, rank=1),
)
DYNAMIC_SOURCES: Final = frozenset({ConfigSource.BROKER, ConfigSource.BROKER_DEFAULT})
_SOURCE_ORDER: Final = (ConfigSource.BROKER, ConfigSource.BROKER_DEFAULT, ConfigSource.STATIC)


def rows(values: Iterable[ConfigValue], matches: Callable[[str], bool]) -> list[Row]:
    """Return a row for each config whose name matches: dynamic configs first, then static configs, then defaults."""
    configs = {value.name: value for value in values}
    shown = [value for value in configs.values() if matches(value.name)]
    return [
        _config_row(value, effective_variant(value, configs))
        for value in sorted(shown, key=lambda value: (_source_rank(value), value.name))
    ]


def _source_rank(value: ConfigValue) -> int:
    """Return the sort rank of a config's source. Dynamic sources rank first and defaults last."""
    return _SOURCE_ORDER.index(value.source) if value.source in _SOURCE_ORDER else len(_SOURCE_ORDER)


def _config_row(value: ConfigValue, effective: ConfigValue) -> Row:
    """Build the row for a config. `effective` is the variant of it that the broker uses."""
    is_set = value.source in _SOURCE_ORDER
    tone = Tone.NORMAL if is_set else Tone.MUTED
    source = SOURCE_LABELS.get(str(value.source), str(value.source))
    if effective.name != value.name:
        tone = Tone.MUTED
        unit = effective.name.rpartition(".")[2]
        source = f"uses .{unit}" if value.value is None else f"overridden by .{unit}"
    cells = (
        TextRun(safe(value.name), tone),
        value_cell(value, tone),
        TextRun(source, Tone.ACCENT if value.source in DYNAMIC_SOURCES else Tone.MUTED),
        TextRun("restart" if value.is_read_only else "dynamic", Tone.MUTED),
    )
    return Row(value.name, cells)


def directory_lines(snapshot: ClusterSnapshot, broker: int) -> tuple[Line, ...]:
    """Return a line for each of a broker's log directories, or no lines if the broker has not reported them."""
    return tuple(_directory_line(directory) for directory in snapshot.sizes.directories.get(broker, ()))


def _directory_line(directory: LogDirUsage) -> Line:
    """Format a log directory's path with its disk usage or its error."""
    path = TextRun(f"log dir {safe(directory.path)}  ")
    if directory.error is not None:
        return (path, TextRun(f"✕ {safe(directory.error)}", Tone.BAD))
    if directory.total_bytes is None or directory.usable_bytes is None:
        return (path, TextRun(f"size {UNKNOWN}", Tone.MUTED))
    used = directory.total_bytes - directory.usable_bytes
    text = f"{percent(used, directory.total_bytes)} of {size_with_unit(directory.total_bytes)} used, "
    cordoned = (TextRun("  cordoned: accepts no new partitions", Tone.WARN),) if directory.is_cordoned else ()
    return line(path, TextRun(f"{text}{size_with_unit(directory.usable_bytes)} free", Tone.MUTED), *cordoned)
