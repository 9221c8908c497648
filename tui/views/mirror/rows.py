"""The rows of the Mirror screen, and the details of the selected topic or group."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final, NamedTuple

from ktui.adapters.mirror.model import Flow, MirroredTopic, MirrorReport, StandbyGroup
from ktui.tui.cells.values import text_cell
from ktui.tui.text import mirror as words
from ktui.tui.text.sanitise import safe
from ktui.widgets.tables.rows import Row, cells_in_order
from ktui.widgets.text.cells import Align, ColumnSpec, Line, TextRun, Tone
from ktui.widgets.text.fitting import wrap_line

COLUMNS: Final = (
    ColumnSpec("name", "NAME", 24, grow=True, min_width=14, holds_names=True),
    ColumnSpec("type", "TYPE", 5),
    ColumnSpec("flow", "FLOW", 16, rank=3, leaves=30),
    ColumnSpec("lag", "LAG", 9, Align.RIGHT),
    ColumnSpec("time-lag", "TIME LAG", 8, Align.RIGHT, rank=2, label="time lag", unit="s"),
    ColumnSpec("lost", "LOST", 7, Align.RIGHT, rank=1),
    ColumnSpec("duplicates", "DUPLICATES", 10, Align.RIGHT, yields_to_names=True),
    ColumnSpec("missed", "MISSED", 8, Align.RIGHT),
    ColumnSpec("state", "STATE", 40, grow=True, min_width=19, holds_status=True),
)
_BLANK: Final = TextRun("")
_URGENCY: Final = {Tone.BAD: 0, Tone.WARN: 1, Tone.MUTED: 2}


class Entry(NamedTuple):
    """A topic or group of one flow."""

    flow: Flow
    item: MirroredTopic | StandbyGroup

    @property
    def kind(self) -> str:
        return "topic" if isinstance(self.item, MirroredTopic) else "group"

    @property
    def key(self) -> tuple[str, ...]:
        return self.flow.source, self.flow.target, self.kind, self.item.name

    @property
    def tone(self) -> Tone:
        item = self.item
        return words.topic_tone(item) if isinstance(item, MirroredTopic) else words.group_tone(item)


def columns(flow_count: int) -> tuple[ColumnSpec, ...]:
    """Return the columns. Several flows can have the same topics and groups, so FLOW then stays instead of TYPE."""
    if flow_count < 2:
        return COLUMNS
    name, kind, flow, *rest = COLUMNS
    return name, replace(kind, rank=4), replace(flow, rank=0, leaves=0, min_width=11), *rest


def entries(report: MirrorReport) -> list[Entry]:
    """Return the topics and groups of all flows, those with problems first."""
    found = [
        Entry(flow, item) for flow in report.flows for items in (flow.topics, flow.groups) for item in items
    ]
    return sorted(found, key=lambda entry: _URGENCY.get(entry.tone, len(_URGENCY)))


def entry_row(entry: Entry) -> Row:
    flow, item = entry
    if isinstance(item, MirroredTopic):
        lag, lag_s, lost = words.topic_figures(item)
        state = words.topic_state(item)
        figures = {
            "lag": TextRun(lag, value=item.lag),
            "time-lag": TextRun(lag_s, value=item.lag_s),
            "lost": TextRun(lost, value=item.lost),
        }
    else:
        duplicates, missed = words.group_figures(flow, item)
        state = words.group_state(item)
        figures = {
            "duplicates": TextRun(duplicates, value=item.duplicates),
            "missed": TextRun(missed, value=item.missed),
        }
    cells = {
        "name": text_cell(item.name),
        "type": TextRun(entry.kind, Tone.MUTED),
        "flow": text_cell(f"{flow.source} → {flow.target}", Tone.MUTED),
        **figures,
        "state": text_cell(state, entry.tone),
    }
    return Row(entry.key, cells_in_order(COLUMNS, cells, default=_BLANK))


def detail_lines(entry: Entry, width: int) -> Iterator[Line]:
    """Yield everything about a topic or group, including what a narrow table omits."""
    flow, item = entry
    if isinstance(item, MirroredTopic):
        lag, lag_s, lost = words.topic_figures(item)
        texts = [
            f"Copied from {flow.source} to {item.target_name} on {flow.target}: {words.topic_state(item)}.",
            f"Lag: {lag}. Time lag: {lag_s}. Lost records: {lost}.",
        ]
    else:
        texts = [words.group_advice(item)]
        texts += [f"Topics: {', '.join(item.topics)}"] if item.topics else []
    for text in texts:
        yield from wrapped(text, Tone.NORMAL, width)


def wrapped(text: str, tone: Tone, width: int) -> list[Line]:
    return list(wrap_line((TextRun(safe(text), tone),), max(20, width)))
