"""Formats dead letters and their causes as table rows."""

from __future__ import annotations

from collections.abc import Mapping, Set
from typing import Final

from ktui.adapters.common.formats import counted
from ktui.adapters.dlq.causes import CauseCount, CauseReport, DeadLetterSummary
from ktui.adapters.dlq.dead_letter import MAX_SEND_BACKS, RecordId, SourceLocation, valid_timestamp
from ktui.tui.cells.values import text_cell, time_cell
from ktui.tui.text.dlq import NO_CAUSE_IN_HEADERS, cause_parts
from ktui.tui.text.formats import UNKNOWN, number
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import TimeFormatter
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, Cell, ColumnSpec, Line, TextRun, Tone

DEAD_LETTER_COLUMNS: Final = (
    ColumnSpec("time", "TIME", 12),
    ColumnSpec("partition", "P", 3, Align.RIGHT),
    ColumnSpec("offset", "OFFSET", 10, Align.RIGHT, min_width=7),
    ColumnSpec("key", "KEY", 10, grow=True, min_width=8, max_width=40),
    ColumnSpec("from", "SOURCE", 30, grow=True, min_width=24, max_width=50),
    ColumnSpec("state", "STATE", 15, grow=True, min_width=15, max_width=40, holds_status=True),
)


def cause_columns(causes: CauseReport | None) -> tuple[ColumnSpec, ...]:
    """Return the columns of the cause table, sizing counts and topic names to fit and leaving the rest to CAUSE."""
    counts = () if causes is None else causes.causes
    digits = max((len(number(entry.count)) for entry in counts), default=0)
    longest = max((len(entry.cause.topic or "") for entry in counts), default=0)
    return (
        ColumnSpec("count", "COUNT", max(5, digits), Align.RIGHT),
        ColumnSpec("waiting", "PENDING", max(7, digits), Align.RIGHT),
        ColumnSpec("from", "SOURCE", min(32, max(6, longest)), min_width=12, holds_names=True),
        ColumnSpec("cause", "CAUSE", 40, grow=True, min_width=22),
        ColumnSpec("first", "FIRST", 8, rank=1),
        ColumnSpec("last", "LAST", 8),
        ColumnSpec("id", "ID", 8, rank=2, leaves=30),
    )


def cause_row(each: CauseCount, times: TimeFormatter, now: float) -> Row:
    """Return the row for a failure cause and its dead-letter counts, keyed by the cause's ID."""
    pending = each.count - each.sent_back
    cells: tuple[Cell, ...] = (
        TextRun(number(each.count)),
        TextRun(number(pending), Tone.WARN if pending else Tone.MUTED),
        TextRun(safe(each.cause.topic or UNKNOWN)),
        _cause_cell(each),
        *(
            TextRun(UNKNOWN) if at is None else time_cell(times.short(at / 1000, now), at / 1000, Tone.NORMAL)
            for at in (each.first_ms, each.last_ms)
        ),
        TextRun(each.cause.id, Tone.MUTED),
    )
    return Row(each.cause.id, cells)


def _cause_cell(entry: CauseCount) -> Line:
    """Return the cell with a cause's exception name and message, or a placeholder if it has neither."""
    name, message = cause_parts(entry.cause)
    if not name:
        return (TextRun(message),) if message else (TextRun(NO_CAUSE_IN_HEADERS, Tone.MUTED),)
    return TextRun(name), TextRun(f"  {message}", Tone.MUTED)


def dead_letter_row(
    summary: DeadLetterSummary,
    key: str,
    sent: Set[RecordId],
    times: TimeFormatter,
    now: float,
    sent_to: Mapping[str | None, Set[RecordId]] | None = None,
) -> Row:
    """Return the row for a dead letter, keyed by its ID. `key` is the decoded record key."""
    partition, offset, at = summary.id
    cells = (
        TextRun(UNKNOWN)
        if valid_timestamp(at) is None
        else time_cell(times.exact(at / 1000, now), at / 1000, Tone.NORMAL),
        TextRun(str(partition)),
        TextRun(number(offset)),
        text_cell(key),
        TextRun(format_origin(summary.origin)),
        _state_cell(summary, sent, sent_to or {}),
    )
    return Row(summary.id, cells)


def _state_cell(
    summary: DeadLetterSummary, sent: Set[RecordId], sent_to: Mapping[str | None, Set[RecordId]]
) -> TextRun:
    """Return a cell that shows whether a dead letter is pending, has been sent back or has failed again."""
    if summary.id in sent:
        topics = [topic for topic, record_ids in sent_to.items() if topic and summary.id in record_ids]
        went_to_source = not topics or (summary.origin is not None and summary.origin.topic in topics)
        return TextRun("sent back" if went_to_source else f"sent to {safe(topics[-1])}", Tone.GOOD)
    if summary.returns >= MAX_SEND_BACKS:
        return TextRun("failed 3 times", Tone.BAD)
    return TextRun("failed again", Tone.WARN) if summary.returns else TextRun("pending")


def format_origin(origin: SourceLocation | None) -> str:
    """Format the position of an original record, such as `orders-3 at 12,345`."""
    if origin is None:
        return UNKNOWN
    partition = "" if origin.partition is None else f"-{origin.partition}"
    return safe(origin.topic) + partition + ("" if origin.offset is None else f" at {origin.offset:,}")


def summary(causes: CauseReport) -> str:
    """Summarise a dead-letter topic, such as `812 dead letters, 3 causes, 12 sent back`."""
    sent = sum(entry.sent_back for entry in causes.causes)
    text = f"{counted(causes.records, 'dead letter')}, {counted(len(causes.causes), 'cause')}"
    text += f", {sent:,} sent back" if sent else ""
    return text + (f" (reading, {causes.unread:,} left)" if causes.unread else "")
