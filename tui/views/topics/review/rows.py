"""The rows of the topic review, and the details of the selected finding."""

from collections.abc import Iterator
from typing import Final

from ktui.adapters.topics.review.model import Finding, FindingKind
from ktui.tui.cells.columns import Column, Columns
from ktui.tui.cells.values import size_cell, text_cell
from ktui.tui.text.console_commands import wrap_command
from ktui.tui.text.sanitise import safe
from ktui.tui.text.topic_review import Explanation
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, Line, TextRun, Tone
from ktui.widgets.text.fitting import wrap_line

type RowKey = tuple[str, FindingKind]

_TONES: Final = {
    FindingKind.FUTURE_TIMESTAMP: Tone.WARN,
    FindingKind.RETENTION_STOPPED: Tone.WARN,
    FindingKind.COMPACTION_BLOCKED: Tone.WARN,
    FindingKind.CLEANER_STALLED: Tone.WARN,
    FindingKind.OFFSETS_BLOATED: Tone.WARN,
    FindingKind.NO_SPARE_REPLICA: Tone.WARN,
    FindingKind.UNKNOWN: Tone.MUTED,
}
"""Faults that make a topic grow without limit or reject writes stand out."""
_LABEL_WIDTH: Final = 10


def row_key(finding: Finding) -> RowKey:
    return finding.topic, finding.kind


def _tone(finding: Finding) -> Tone:
    return _TONES.get(finding.kind, Tone.NORMAL)


def _summary_cell(finding: Finding, explanation: Explanation) -> TextRun:
    prefix = "unknown: " if finding.kind is FindingKind.UNKNOWN else ""  # A narrow table omits the kind.
    return TextRun(prefix + safe(explanation.summary), _tone(finding), value=explanation.summary)


TABLE: Final[Columns[Finding, Explanation]] = Columns(
    Column(
        ColumnSpec("topic", "TOPIC", 24, grow=True, min_width=16, holds_names=True),
        lambda finding, _: text_cell(finding.topic),
    ),
    Column(
        ColumnSpec("size", "AFFECTED", 9, Align.RIGHT, label="size", unit="bytes"),
        lambda finding, _: size_cell(
            finding.footprint.bytes, Tone.NORMAL if finding.is_reclaimable else Tone.MUTED
        ),
        help="bytes on all replicas; dim if the fix frees none",
    ),
    Column(
        ColumnSpec("kind", "FINDING", max(map(len, FindingKind)), rank=1, min_spare=36),
        lambda finding, _: TextRun(str(finding.kind), _tone(finding)),
        terms=(
            ("idle", "no record in 30 days; :review 7d sets another time"),
            ("no-consumer-seen", "no group reads it, but other consumers may"),
            ("unknown", "the topic could not be checked"),
        ),
    ),
    Column(ColumnSpec("summary", "SUMMARY", 50, grow=True, min_width=22), _summary_cell),
)


def finding_row(finding: Finding, explanation: Explanation) -> Row:
    return Row(row_key(finding), TABLE.cells(finding, explanation))


def detail_lines(explanation: Explanation, command: str | None, width: int) -> Iterator[Line]:
    """Yield a finding's evidence, fix, command and caveat, wrapped to the width."""
    for label, text, tone in (
        ("Evidence", explanation.evidence, Tone.NORMAL),
        ("Fix", explanation.fix, Tone.NORMAL),
        ("Command", command, Tone.ACCENT),
        ("Caveat", explanation.caveat, Tone.MUTED),
    ):
        if text is None:
            continue
        room = max(20, width - _LABEL_WIDTH - 1)
        indent = " " * (_LABEL_WIDTH + 1)
        if label == "Command":
            first, *rest = wrap_command(safe(text), room, indent)
            yield TextRun(f" {label:<{_LABEL_WIDTH}}", Tone.TITLE), TextRun(first.removeprefix(indent), tone)
            yield from ((TextRun(part, tone),) for part in rest)
            continue
        lines = wrap_line((TextRun(safe(text), tone),), room)
        for number, line in enumerate(lines):
            yield (TextRun(f" {'' if number else label:<{_LABEL_WIDTH}}", Tone.TITLE), *line)
