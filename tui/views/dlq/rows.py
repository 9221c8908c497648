"""Formats dead letters and their causes as table rows."""

from collections.abc import Mapping, Set
from typing import Final, NamedTuple

from ktui.adapters.common.formats import counted
from ktui.adapters.dlq.causes import CauseCount, CauseReport, DeadLetterSummary
from ktui.adapters.dlq.dead_letter import MAX_SEND_BACKS, RecordId, SourceLocation, valid_timestamp
from ktui.tui.cells.columns import Column, Columns
from ktui.tui.cells.values import text_cell, time_cell
from ktui.tui.text.dlq import NO_CAUSE_IN_HEADERS, cause_parts
from ktui.tui.text.formats import UNKNOWN, number
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import TimeFormatter
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, Line, TextRun, Tone


class _Clock(NamedTuple):
    times: TimeFormatter
    now: float


class _CauseWidths(NamedTuple):
    """The lengths of the longest count and the longest topic name."""

    count_digits: int = 0
    topic: int = 0


class _DeadLetter(NamedTuple):
    summary: DeadLetterSummary
    key: str
    sent: Set[RecordId]
    sent_to: Mapping[str | None, Set[RecordId]]


def _pending_cell(each: CauseCount, _: _Clock) -> TextRun:
    pending = each.count - each.sent_back
    return TextRun(number(pending), Tone.WARN if pending else Tone.MUTED)


def _short_time_cell(at_ms: int | None, clock: _Clock) -> TextRun:
    if at_ms is None:
        return TextRun(UNKNOWN)
    return time_cell(clock.times.short(at_ms / 1000, clock.now), at_ms / 1000, Tone.NORMAL)


def _cause_cell(entry: CauseCount, _: _Clock) -> Line:
    """Return the cell with a cause's exception name and message, or a placeholder if it has neither."""
    name, message = cause_parts(entry.cause)
    if not name:
        return (TextRun(message),) if message else (TextRun(NO_CAUSE_IN_HEADERS, Tone.MUTED),)
    return TextRun(name), TextRun(f"  {message}", Tone.MUTED)


def _record_time_cell(row: _DeadLetter, clock: _Clock) -> TextRun:
    _, _, at_ms = row.summary.id
    if valid_timestamp(at_ms) is None:
        return TextRun(UNKNOWN)
    return time_cell(clock.times.exact(at_ms / 1000, clock.now), at_ms / 1000, Tone.NORMAL)


def _state_cell(row: _DeadLetter, _: _Clock) -> TextRun:
    """Return a cell that shows whether a dead letter is pending, has been sent back or has failed again."""
    summary = row.summary
    if summary.id in row.sent:
        topics = [topic for topic, record_ids in row.sent_to.items() if topic and summary.id in record_ids]
        went_to_source = not topics or (summary.origin is not None and summary.origin.topic in topics)
        return TextRun("sent back" if went_to_source else f"sent to {safe(topics[-1])}", Tone.GOOD)
    if summary.returns >= MAX_SEND_BACKS:
        return TextRun("failed 3 times", Tone.BAD)
    return TextRun("failed again", Tone.WARN) if summary.returns else TextRun("pending")


CAUSES: Final[Columns[CauseCount, _Clock, _CauseWidths]] = Columns(
    Column(
        lambda widths: ColumnSpec("count", "COUNT", max(5, widths.count_digits), Align.RIGHT),
        lambda each, _: TextRun(number(each.count)),
    ),
    Column(
        lambda widths: ColumnSpec("waiting", "PENDING", max(7, widths.count_digits), Align.RIGHT),
        _pending_cell,
        help="dead letters not yet sent back from this machine",
    ),
    Column(
        lambda widths: ColumnSpec(
            "from", "SOURCE", min(32, max(6, widths.topic)), min_width=12, holds_names=True
        ),
        lambda each, _: TextRun(safe(each.cause.topic or UNKNOWN)),
        help="the source topic, which is also the default target",
    ),
    Column(
        ColumnSpec("cause", "CAUSE", 40, grow=True, min_width=22),
        _cause_cell,
        help="root exception and message; # replaces numbers and IDs",
    ),
    Column(
        ColumnSpec("first", "FIRST", 8, rank=1),
        lambda each, clock: _short_time_cell(each.first_ms, clock),
        terms=(("FIRST LAST", "record timestamps (Kafka Connect keeps the original one)"),),
    ),
    Column(ColumnSpec("last", "LAST", 8), lambda each, clock: _short_time_cell(each.last_ms, clock)),
    Column(
        ColumnSpec("id", "ID", 8, rank=2, min_spare=30), lambda each, _: TextRun(each.cause.id, Tone.MUTED)
    ),
    layout=_CauseWidths(),
)
DEAD_LETTERS: Final[Columns[_DeadLetter, _Clock]] = Columns(
    Column(ColumnSpec("time", "TIME", 12), _record_time_cell),
    Column(ColumnSpec("partition", "P", 3, Align.RIGHT), lambda row, _: TextRun(str(row.summary.id[0]))),
    Column(
        ColumnSpec("offset", "OFFSET", 10, Align.RIGHT, min_width=7),
        lambda row, _: TextRun(number(row.summary.id[1])),
    ),
    Column(
        ColumnSpec("key", "KEY", 10, grow=True, min_width=8, max_width=40), lambda row, _: text_cell(row.key)
    ),
    Column(
        ColumnSpec("from", "SOURCE", 30, grow=True, min_width=24, max_width=50),
        lambda row, _: TextRun(format_origin(row.summary.origin)),
    ),
    Column(
        ColumnSpec("state", "STATE", 15, grow=True, min_width=15, max_width=40, holds_status=True),
        _state_cell,
        terms=(
            ("failed again", "was sent back once and failed again"),
            ("failed 3 times", "was sent back twice and will not be sent again"),
        ),
    ),
)


def cause_columns(causes: CauseReport | None) -> tuple[ColumnSpec, ...]:
    """Return the columns of the cause table, sizing counts and topic names to fit and leaving the rest to CAUSE."""
    counts = () if causes is None else causes.causes
    digits = max((len(number(entry.count)) for entry in counts), default=0)
    longest = max((len(entry.cause.topic or "") for entry in counts), default=0)
    return CAUSES.specs(_CauseWidths(digits, longest))


def cause_row(each: CauseCount, times: TimeFormatter, now: float) -> Row:
    """Return the row for a failure cause and its dead-letter counts, keyed by the cause's ID."""
    return Row(each.cause.id, CAUSES.cells(each, _Clock(times, now)))


def dead_letter_row(
    summary: DeadLetterSummary,
    key: str,
    sent: Set[RecordId],
    times: TimeFormatter,
    now: float,
    sent_to: Mapping[str | None, Set[RecordId]] | None = None,
) -> Row:
    """Return the row for a dead letter, keyed by its ID. `key` is the decoded record key."""
    return Row(
        summary.id, DEAD_LETTERS.cells(_DeadLetter(summary, key, sent, sent_to or {}), _Clock(times, now))
    )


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
