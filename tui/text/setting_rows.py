"""Builds table rows for the configs of a topic or group, with its own overrides first."""

from collections.abc import Callable, Iterable
from typing import Final

from ktui.tui.text.formats import UNKNOWN, duration_ms, size_with_unit
from ktui.tui.text.sanitise import safe
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import ColumnSpec, Line, TextRun, Tone
lazy from ktui.adapters.client.requests.config_values import ConfigValue

COLUMNS: Final = (
    ColumnSpec("name", "NAME", 40, min_width=24),
    ColumnSpec("value", "VALUE", 24, grow=True, min_width=12),
    ColumnSpec("source", "SOURCE", 22, min_width=17),
)
TOPIC: Final = "topic"
_OVERRIDE_SOURCES: Final = frozenset({TOPIC, "group"})
HIDDEN: Final = "***"
EMPTY: Final = "(empty)"
NOT_SET: Final = "(not set)"
NO_LIMIT: Final = str(2**63 - 1)
_UNLIMITED_AT_MINUS_ONE: Final = frozenset({"retention.ms", "retention.bytes"})

SOURCE_LABELS: Final = {
    TOPIC: "this topic",
    "broker": "this broker",
    "broker-default": "cluster default",
    "static": "server.properties",
    "default": "default",
    "group": "this group",
    "unknown": UNKNOWN,
}
"""The label for each config source, which is the place where the value was set."""


def config_rows(values: Iterable[ConfigValue], matches: Callable[[str], bool]) -> list[Row]:
    """Return table rows for the configs whose names match, with overrides first and then sorted by name."""
    shown = (value for value in values if matches(value.name))
    ordered = sorted(shown, key=lambda value: (value.source not in _OVERRIDE_SOURCES, value.name))
    return [_config_row(value) for value in ordered]


def _config_row(value: ConfigValue) -> Row:
    """Build the row for one config, muted unless it is an override."""
    is_override = value.source in _OVERRIDE_SOURCES
    tone = Tone.NORMAL if is_override else Tone.MUTED
    source = SOURCE_LABELS.get(str(value.source), str(value.source))
    cells = (
        TextRun(safe(value.name), tone),
        value_cell(value, tone),
        TextRun(source, Tone.ACCENT if is_override else Tone.MUTED),
    )
    return Row(value.name, cells)


def value_cell(value: ConfigValue, tone: Tone) -> Line:
    """Format a config value with readable units followed by the raw value, as in `7d  604800000`."""
    readable = "" if value.is_sensitive else format_config_units(value.name, value.value or "")
    exact = HIDDEN if value.is_sensitive else value.value
    if not readable:
        return (TextRun(value_text(value), tone, value=exact),)
    return (TextRun(readable, tone, value=exact), TextRun(f"  {value_text(value)}", Tone.MUTED))


def format_config_units(name: str, value: str) -> str:
    """Return a duration or size config in readable units, such as `7d` or `64 MiB`, or "" if that would add nothing."""
    if value == NO_LIMIT or (value == "-1" and name in _UNLIMITED_AT_MINUS_ONE):
        return "no limit"
    if not value.isdecimal() or len(value) > len(NO_LIMIT) or int(value) < 1_000:
        return ""
    if name.endswith(".ms"):
        duration = duration_ms(int(value))
        return "" if duration.endswith("ms") else duration
    return size_with_unit(int(value)) if name.endswith(".bytes") else ""


def value_text(value: ConfigValue) -> str:
    """Return a config's raw value for display, or a placeholder if it is sensitive, unset, unknown or empty."""
    if value.is_sensitive:
        return HIDDEN
    if value.value is None:
        return UNKNOWN if value.source == "unknown" else NOT_SET
    return safe(value.value) or EMPTY
