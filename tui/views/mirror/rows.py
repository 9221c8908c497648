"""The rows of the Mirror screen, and the details of the selected topic or group."""

from collections.abc import Iterator
from typing import Final, NamedTuple

from ktui.adapters.mirror.model import Flow, MirroredTopic, MirrorReport, StandbyGroup
from ktui.tui.cells.columns import Column, Columns
from ktui.tui.cells.values import text_cell
from ktui.tui.text import mirror as words
from ktui.tui.text.sanitise import safe
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, Line, TextRun, Tone
from ktui.widgets.text.fitting import wrap_line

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


def entries(report: MirrorReport) -> list[Entry]:
    """Return the topics and groups of all flows, those with problems first."""
    found = [
        Entry(flow, item) for flow in report.flows for items in (flow.topics, flow.groups) for item in items
    ]
    return sorted(found, key=lambda entry: _URGENCY.get(entry.tone, len(_URGENCY)))


class _Figures(NamedTuple):
    """The cells that only a topic or only a group has."""

    lag: TextRun = _BLANK
    time_lag: TextRun = _BLANK
    lost: TextRun = _BLANK
    duplicates: TextRun = _BLANK
    missed: TextRun = _BLANK

    @staticmethod
    def of(entry: Entry) -> _Figures:
        flow, item = entry
        if isinstance(item, MirroredTopic):
            lag, lag_s, lost = words.topic_figures(item)
            return _Figures(
                TextRun(lag, value=item.lag), TextRun(lag_s, value=item.lag_s), TextRun(lost, value=item.lost)
            )
        duplicates, missed = words.group_figures(flow, item)
        return _Figures(
            duplicates=TextRun(duplicates, value=item.duplicates), missed=TextRun(missed, value=item.missed)
        )


def _flow_spec(flow_count: int) -> ColumnSpec:
    """Return FLOW. Several flows can have the same topics and groups, so it then stays instead of TYPE."""
    if flow_count > 1:
        return ColumnSpec("flow", "FLOW", 16, min_width=11)
    return ColumnSpec("flow", "FLOW", 16, rank=3, min_spare=30)


def _state_cell(entry: Entry, _: _Figures) -> TextRun:
    item = entry.item
    state = words.topic_state(item) if isinstance(item, MirroredTopic) else words.group_state(item)
    return text_cell(state, entry.tone)


TABLE: Final[Columns[Entry, _Figures, int]] = Columns(
    Column(
        ColumnSpec("name", "NAME", 24, grow=True, min_width=14, holds_names=True),
        lambda entry, _: text_cell(entry.item.name),
    ),
    Column(
        lambda flow_count: ColumnSpec("type", "TYPE", 5, rank=4 if flow_count > 1 else 0),
        lambda entry, _: TextRun(entry.kind, Tone.MUTED),
    ),
    Column(_flow_spec, lambda entry, _: text_cell(f"{entry.flow.source} → {entry.flow.target}", Tone.MUTED)),
    Column(
        ColumnSpec("lag", "LAG", 9, Align.RIGHT),
        lambda _, figures: figures.lag,
        help="records that are not copied yet, at most",
    ),
    Column(
        ColumnSpec("time-lag", "TIME LAG", 8, Align.RIGHT, rank=2, label="time lag", unit="s"),
        lambda _, figures: figures.time_lag,
    ),
    Column(
        ColumnSpec("lost", "LOST", 7, Align.RIGHT, rank=1),
        lambda _, figures: figures.lost,
        help="records that were deleted before they were copied",
    ),
    Column(
        ColumnSpec("duplicates", "DUPLICATES", 10, Align.RIGHT, yields_to_names=True),
        lambda _, figures: figures.duplicates,
        help="records that a group would read again on the target",
    ),
    Column(
        ColumnSpec("missed", "MISSED", 8, Align.RIGHT),
        lambda _, figures: figures.missed,
        help="records that it would never read",
    ),
    Column(ColumnSpec("state", "STATE", 40, grow=True, min_width=19, holds_status=True), _state_cell),
    layout=1,
)
"""The layout is the number of flows."""


def entry_row(entry: Entry) -> Row:
    return Row(entry.key, TABLE.cells(entry, _Figures.of(entry)))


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
