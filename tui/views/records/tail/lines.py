"""Formats the text of the Records screen: one line per record, the title above and the counts below."""

import json
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from typing import Final

from ktui.adapters.common.decoded_text import DecodedText, RecordPart, TextForm
from ktui.adapters.common.formats import counted, plural
from ktui.adapters.records.account import START_GAPS, GapKind
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.plain import decode_prefix
from ktui.adapters.records.filters.hints import syntax_hint
from ktui.adapters.records.filters.wider import suggest_wider
from ktui.adapters.records.matching.example_key import EXAMPLE
from ktui.adapters.records.query_spec import RecordField
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_snapshot import RecordWindow, TailCounts, TailSnapshot, TailState
from ktui.adapters.records.tail_start import (
    Earliest,
    LastRecords,
    Latest,
    Offset,
    Since,
    Start,
    StartOffsets,
)
from ktui.tui.lists.search_messages import describe_backlog, describe_search_progress
from ktui.tui.text.formats import UNKNOWN, number, rate
from ktui.tui.text.labels import ABSENT, EMPTY
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.records.tail.binary_keys import LEADING_ZEROS, SharedKeyParts
from ktui.tui.views.records.tail.column_choice import choose_columns, chosen_columns
from ktui.tui.views.records.tail.formats import console_hint
from ktui.tui.views.records.tail.json_columns import JsonColumns, Row, format_json_value, parse_json_object
from ktui.tui.views.records.tail.row_fields import read_fields, value_object
from ktui.widgets.lines.segments import StatusSegment
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import fit, text_width

TIME_WIDTH: Final = 12
_GAP: Final = "  "
_HEADINGS: Final = ("TIME", "P", "OFFSET", "KEY", "VALUE")
_MIN_KEY_WIDTH: Final = 6
_MAX_PARSED_KEY_LENGTH: Final = 256
_LINE_BREAKS: Final = re.compile(r"\s*[\r\n]\s*")
_DECODE_WARNING: Final = TextRun("▲ ", Tone.WARN)
"""The symbol in front of a value that was not fully decoded. The record's page gives the reason."""
_ABBREVIATE_FROM: Final = 10_000
_MAX_CACHED_LINES: Final = 400
_MAX_NUMBER_BYTES: Final = 8
"""The size up to which a value may be a binary number."""
_FOLLOWING_LABEL: Final = "following"
_GAPS_SHOWN_ELSEWHERE: Final = frozenset({GapKind.INFERRED_PARTITION, GapKind.STOPPED, GapKind.UNDECODED})
"""The gaps that the title or the filter's hints explain."""
_RAISE_LIMIT: Final = "Raise it with :rate-limit."
_MIN_SHOWN_RATE: Final = 50_000
"""The read rate from which the status line shows the rate, in bytes per second."""

ABOUT: Final = HelpPage(
    "Tail and search the records of a topic.",
    (
        ("order", "by timestamp; each partition keeps its offset order"),
        ("38 of 1,204", "38 records matched the filter, out of 1,204 read"),
        ("to read", "records that remain to be read"),
        ("MB/s", "the current read rate and its limit"),
    ),
    (
        ("filter", "filter by key, value, header, partition or time"),
        ("from", "choose where to start reading"),
        ("fields", "choose the columns"),
        ("open", "show the full record"),
        ("trace", "search other topics for this key or trace ID"),
    ),
)


@dataclass
class TailLineFormatter:
    """A formatter that turns records into the aligned lines of the record list.

    `key_width` and the other column widths grow to fit the records seen so far, and never shrink.
    """

    decoder: Decoder
    times: TimeFormatter
    width: int
    now: float
    key_width: int = _MIN_KEY_WIDTH
    offset_width: int = len(_HEADINGS[2])
    partition_width: int = 1
    columns: JsonColumns = field(default_factory=JsonColumns)
    chosen_fields: tuple[RecordField, ...] = ()
    """The columns that the user has chosen, if any."""
    filter_fields: tuple[RecordField, ...] = ()
    are_columns_frozen: bool = False
    """Whether the choice of columns is final, so that they do not change while being read."""
    _shared_parts: SharedKeyParts = field(
        default_factory=SharedKeyParts, init=False, repr=False, compare=False
    )

    def is_valid_for(self, times: TimeFormatter, width: int, now: float) -> bool:
        """Return whether the lines formatted so far are still correct for these time settings, width and time.

        The date matters because today's records are shown without one.
        """
        is_same_day = times.to_datetime(self.now).date() == times.to_datetime(now).date()
        return is_same_day and (self.times, self.width) == (times, width)

    @property
    def layout(self) -> tuple[object, ...]:
        """Return the current column layout. Lines must be formatted again when it changes."""
        return (
            self.key_width,
            self.offset_width,
            self.partition_width,
            self.columns,
            self._shared_parts.layout,
        )

    @property
    def max_key_width(self) -> int:
        return max(_MIN_KEY_WIDTH, min(36, self.width // 5))

    def widen(self, records: Sequence[Record]) -> None:
        """Widen the columns to fit the given records."""
        for record in records:
            self.offset_width = max(self.offset_width, len(f"{record.offset:,}"))
            self.partition_width = max(self.partition_width, len(str(record.partition)))
            may_grow = self.key_width < self.max_key_width or self.decoder.has_format(record, RecordPart.KEY)
            if record.key is not None and (may_grow or record.key[:2] == b"\0\0"):
                key = self.decode_key(record)
                if key.text.startswith(LEADING_ZEROS):
                    self._shared_parts.add(key.text)
                # Windowed keys often differ only at their end.
                limit = self.width // 2 if key.form is TextForm.WINDOWED else self.max_key_width
                self.key_width = max(self.key_width, min(limit, text_width(safe(key.text))))
        self._fit_columns(records)

    def _fit_columns(self, records: Sequence[Record]) -> None:
        """Choose the columns from the records, or only widen them once the choice is final."""
        room = self.width - self._value_column_start
        if self.columns and self.are_columns_frozen:
            self.columns = self.columns.widened(self._rows(records, self.columns.named_fields), room)
        elif self.chosen_fields:
            self.columns = chosen_columns(self._rows(records, self.chosen_fields), room, self.chosen_fields)
        else:
            with_values = [record for record in records if record.value is not None]
            self.columns = choose_columns(
                self._rows(with_values, self.filter_fields), room, self.filter_fields
            )

    def _rows(self, records: Sequence[Record], fields: Sequence[RecordField]) -> list[Row]:
        """Read the named fields of the records, and all fields of their values if the columns are automatic."""
        named = read_fields(records, fields, self.decoder)
        if self.chosen_fields:
            return [Row("", "", None, values) for values in named]
        return [
            Row.of(record.topic, self.decode_key(record).text, value_object(record, self.decoder), values)
            for record, values in zip(records, named, strict=True)
        ]

    @property
    def _value_column_start(self) -> int:
        """Return the number of cells to the left of the value column."""
        widths = (TIME_WIDTH, self.partition_width, self.offset_width, self.key_width)
        return sum(widths) + len(widths) * len(_GAP)

    def heading(self) -> Line:
        """Return the line of column headings."""
        time, partition, offset, key, value = _HEADINGS
        titles = (
            f"{time:<{TIME_WIDTH}}", f"{partition:<{self.partition_width}}", f"{offset:>{self.offset_width}}",
            f"{key:<{self.key_width}}", self.columns.heading() or value,
        )  # fmt: skip
        return (TextRun(_GAP.join(titles), Tone.MUTED),)

    def decode_key(self, record: Record) -> DecodedText:
        """Decode the record's key. Keys of Kafka's internal records show only their field values, to save space."""
        decoded = self.decoder.read_part(record, RecordPart.KEY)
        if decoded.form is not TextForm.KAFKA:
            return decoded
        return replace(decoded, text=" ".join(map(str, json.loads(decoded.text).values())))

    def line(self, record: Record, before: Record | None = None) -> Line:
        """Format a record as one line, such as `14:02:11.481  4  182,711  c42  {"id": 91422, …`.

        JSON fields are shown in columns if any were chosen.
        """
        return (
            TextRun(
                f"{self.format_time(record):<{TIME_WIDTH}}  {record.partition:<{self.partition_width}}"
                f"  {record.offset:>{self.offset_width},}  ",
                Tone.MUTED,
            ),
            self._key_cell(record),
            TextRun(_GAP),
            *self._value_cell(record),
        )

    def format_time(self, record: Record) -> str:
        """Format the record's timestamp for the time column: to the millisecond if it is from today, otherwise
        with the date.
        """
        if record.timestamp < 0:
            return UNKNOWN
        seconds = record.timestamp / 1000
        try:
            record_time = self.times.to_datetime(seconds)
            today = self.times.to_datetime(self.now)
        except ValueError, OverflowError, OSError:
            return UNKNOWN
        if record_time.date() == today.date():
            return f"{record_time:%H:%M:%S}.{record.timestamp % 1000:03d}"
        if (today.date() - record_time.date()).days == 1:  # Just after midnight, the seconds still matter.
            return f"{record_time:%a %H:%M:%S}"
        return f"{record_time:%b %d %H:%M}" if record_time.year == today.year else f"{record_time:%Y-%m-%d}"

    def _key_cell(self, record: Record) -> TextRun:
        """Format the record's key to the width of the key column."""
        decoded = self.decode_key(record)
        if decoded.form is TextForm.NULL:
            return TextRun(fit(ABSENT, self.key_width), Tone.MUTED)
        text = decoded.text
        most = max(self.key_width, self.max_key_width)
        if text.startswith(LEADING_ZEROS):
            return TextRun(fit(self._shared_parts.shorten(text, self.key_width), self.key_width), Tone.ACCENT)
        # Field names are the same in every row, so the values get the space.
        if most < len(text) <= _MAX_PARSED_KEY_LENGTH and (fields := parse_json_object(text)):
            text = "{" + ",".join(f"…{format_json_value(value)}" for value in fields.values()) + "}"
        return TextRun(fit(one_line(text, most), self.key_width), Tone.ACCENT)

    def _value_cell(self, record: Record) -> Line:
        """Format the record's value as JSON columns or as one line of text, or as a placeholder if it is null
        or empty.
        """
        if self.columns:
            (row,) = self._rows([record], self.columns.named_fields)
            if row.content is not None or self.columns.is_chosen:
                return self.columns.cells(row)
        if record.value is None:
            return (TextRun(ABSENT, Tone.MUTED),)
        if not record.value and not record.cut:
            return (TextRun(EMPTY, Tone.MUTED),)
        is_plain = (
            self.decoder.is_plain(record.topic, record.headers) and len(record.value) > _MAX_NUMBER_BYTES
        )
        if is_plain and not self.decoder.has_format(record, RecordPart.VALUE):
            return (TextRun(one_line(decode_prefix(record.value, self.width), self.width)),)
        decoded = self.decoder.read_part(record, RecordPart.VALUE)
        mark = (_DECODE_WARNING,) if decoded.note and not decoded.is_json else ()
        type_label = (TextRun(f"{safe(decoded.short_type)} ", Tone.MUTED),) if decoded.type_name else ()
        return (*mark, *type_label, TextRun(one_line(decoded.text, self.width)))


def one_line(text: str, most: int) -> str:
    """Return the start of `text` as a single line without control characters.

    The result is cut to twice `most` characters, which is enough to fill `most` cells.
    """
    return safe(_LINE_BREAKS.sub(" ", text[: 2 * most]).strip())[: 2 * most]


@dataclass
class RecordLines:
    """The line source of the record list, which formats a window of records on demand and caches the lines."""

    window: RecordWindow
    formatter: TailLineFormatter
    _made: dict[int, Line] = field(default_factory=dict)

    @property
    def first(self) -> int:
        """Return the number of the first line in the window."""
        return self.window.first

    @property
    def end(self) -> int:
        """Return the number after the last line in the window."""
        return self.window.end

    def line(self, number: int) -> Line:
        """Return the line with the given number, or an empty line if it is outside the window."""
        formatted = self._made.get(number)
        if formatted is None:
            record = self.window.get(number)
            if record is None:
                return ()
            if len(self._made) >= _MAX_CACHED_LINES:
                self._made.clear()
            formatted = self._made[number] = self.formatter.line(record, self.window.get(number - 1))
        return formatted

    def with_window(self, window: RecordWindow) -> RecordLines:
        """Return a source for a later window of the same list that shares the cached lines."""
        return RecordLines(window, self.formatter, self._made)


def title(topic: str, view: TailSnapshot | None, filter_text: str, *, is_masked: bool) -> Line:
    """Format the screen title, such as `orders  key = c42   all 6 partitions, 4 first`."""
    runs = [TextRun(safe(topic), Tone.TITLE)]
    if filter_text:
        runs += [TextRun("  "), TextRun(safe(format_filter(view, filter_text)), Tone.ACCENT)]
    if view is not None:
        runs += [TextRun("   "), *_describe_partitions(view)]
    if is_masked:
        runs += [TextRun("  masked", Tone.MUTED)]
    return tuple(runs)


def format_filter(snapshot: TailSnapshot | None, text: str) -> str:
    """Format the filter for the title, writing a lone exact-key condition as `key = value`."""
    key = text.removeprefix("key=")
    is_key_only = (
        snapshot is not None
        and snapshot.spec.filter.exact_key is not None
        and len(snapshot.spec.filter.conditions) == 1
    )
    return f"key = {key}" if is_key_only and key != text else text


def _describe_partitions(snapshot: TailSnapshot) -> Sequence[TextRun]:
    """Describe which of the topic's partitions are being read, and why."""
    total = len(snapshot.places)
    read = snapshot.partitions_read
    evidence = snapshot.evidence
    if not total:
        return ()
    if snapshot.only_partition is not None:
        basis = f"({evidence.partitioner}, {counted(evidence.keys, 'key')})"
        return (TextRun(f"1 of {total} partitions: {evidence.partition} {basis}", Tone.NORMAL),)
    if len(read) < total:
        listed = ",".join(map(str, read[:6])) + ("…" if len(read) > 6 else "")
        return (TextRun(f"{len(read)} of {total} partitions: {listed}"),)
    count = counted(total, "partition")
    if evidence.partition is not None:
        return (TextRun(f"all {count}"), TextRun(f", {evidence.partition} first", Tone.MUTED, is_spare=True))
    if evidence.why_all:
        return (TextRun(f"all {count}"), TextRun(f": {safe(evidence.why_all)}", Tone.MUTED, is_spare=True))
    return (TextRun(count, Tone.MUTED),)


def state_note(view: TailSnapshot | None, *, is_following: bool, newer: int, key: str) -> Line:
    """Format the tail's current state, which is shown to the right of the title.

    `key` is the keyboard key that resumes following.
    """
    if view is None:
        return (TextRun("starting", Tone.MUTED),)
    if view.state is TailState.ENDED:
        return (TextRun("ended", Tone.WARN),)
    if not is_following:
        return (
            TextRun(
                f"Paused, {newer:,} newer ({key} to follow)" if newer else f"Paused ({key} to follow)",
                Tone.ACCENT,
            ),
        )
    if view.account.of_kind(GapKind.UNAVAILABLE):
        return (TextRun("retrying", Tone.WARN),)
    if view.state is TailState.SAMPLING:
        return (TextRun("detecting the partitioner", Tone.MUTED),)
    if view.state is TailState.STARTING:
        return (TextRun("starting", Tone.MUTED),)
    if (progress := describe_search_progress(view)) is not None:
        return (TextRun(progress, Tone.ACCENT),)
    return (TextRun(_FOLLOWING_LABEL, Tone.GOOD),)


def counts_line(view: TailSnapshot, *, width: int, key: str) -> tuple[StatusSegment, ...]:
    """Return the status line segments with exact counts if they fit in `width`, and abbreviated counts otherwise.

    In a narrow terminal the last segments are dropped first. `key` is the keyboard key that searches further
    back.
    """
    exact = _count_segments(view, number, key)
    needed = sum(sum(text_width(run.text) for run in part.runs) + 2 for part in exact)
    return exact if needed <= width else _count_segments(view, _abbreviate_count, key)


def _abbreviate_count(value: int) -> str:
    """Format a count exactly if it is small, and with a suffix such as `k` otherwise."""
    return number(value) if value < _ABBREVIATE_FROM else rate(float(value))


def _count_segments(
    snapshot: TailSnapshot, format_count: Callable[[int], str], key: str
) -> tuple[StatusSegment, ...]:
    """Build the status line segments: a summary such as `97 records: last 20 per partition, then live`, and any
    warnings.
    """
    counts = snapshot.counts
    is_filtered = not snapshot.spec.filter.matches_all
    summary = f"{format_count(counts.seen)} {plural(counts.seen, 'record')}"
    if is_filtered:
        summary = f"{format_count(counts.matched)} of {summary}"
    live_suffix = ", then live" if snapshot.spec.follows and snapshot.state is not TailState.ENDED else ""
    parts = [
        StatusSegment(
            (
                TextRun(summary),
                TextRun(f": {safe(describe_start(snapshot.spec.start))}{live_suffix}", Tone.MUTED),
            )
        )
    ]
    has_older = isinstance(snapshot.spec.start, LastRecords) and not snapshot.account.starts_at_beginning
    if is_filtered and counts.matched and has_older:
        parts.append(StatusSegment((TextRun(f"{key} to search further back", Tone.WARN),), rank=4))
    if older := snapshot.account.older_than_start:
        parts.append(
            StatusSegment((TextRun(f"{format_count(older)} older than the start", Tone.WARN),), rank=2)
        )
    if counts.dropped:
        parts.append(
            StatusSegment((TextRun(f"keeping the newest {format_count(counts.shown)}", Tone.MUTED),), rank=1)
        )
    if counts.behind:
        parts.append(StatusSegment((TextRun(f"{format_count(counts.behind)} to read", Tone.ACCENT),)))
    if counts.lost:
        parts.append(
            StatusSegment((TextRun(f"{format_count(counts.lost)} deleted before being read", Tone.BAD),))
        )
    if counts.damaged:
        parts.append(StatusSegment((TextRun(counted(counts.damaged, "unreadable range"), Tone.BAD),)))
    if counts.held_back:
        text = f"{format_count(counts.held_back)} blocked by an open transaction"
        parts.append(StatusSegment((TextRun(text, Tone.WARN),), rank=2))
    if counts.bytes_per_s >= _MIN_SHOWN_RATE:
        parts.append(
            StatusSegment((TextRun(format_read_rate(counts, snapshot.spec.bytes_per_s), Tone.MUTED),), rank=3)
        )
    return tuple(parts)


def describe_start(start: Start) -> str:
    """Describe a start position, as in `from the beginning`."""
    match start:
        case Latest():
            return "from now on"
        case Earliest():
            return "from the beginning"
        case LastRecords(count=1):
            return "last record per partition"
        case LastRecords(count):
            return f"last {count:,} per partition"
        case Offset(offset):
            return f"from offset {offset:,}"
        case StartOffsets():
            return "from where reading stopped"
        case Since():
            return f"since {start}"


def format_read_rate(counts: TailCounts, budget: int | None) -> str:
    """Format the read rate and its limit, as in `2.1 MB/s (limit 10)`."""
    current = f"{counts.bytes_per_s / 1e6:.1f} MB/s"
    return f"{current}, no limit" if budget is None else f"{current} (limit {megabytes(budget)})"


def megabytes(value: int) -> str:
    """Format a number of bytes as megabytes, with four significant digits and no unit."""
    return f"{value / 1e6:.4g}"


def rate_limit_message(budget: int | None) -> str:
    """Return the message that confirms a new rate limit, given in bytes per second or as None for no limit."""
    return "Rate limit removed." if budget is None else f"Rate limit: {megabytes(budget)} MB/s."


def footnote_lines(view: TailSnapshot | None, failure: str | None) -> tuple[Line, ...]:
    """Return up to two lines for below the list: why the tail ended, then warnings, then its newest notes."""
    lines: list[Line] = []
    if failure is not None:
        lines.append((TextRun(f"▲ {safe(failure)}", Tone.WARN),))
    if view is None:
        return tuple(lines)
    if view.state is TailState.ENDED and view.message and failure is None:
        lines.append((TextRun(f"▲ {safe(view.message)}", Tone.WARN),))
    # The status line counts the other gaps.
    gaps = view.account.of_kind(*START_GAPS, *(() if view.stopped else (GapKind.UNAVAILABLE,)))
    unmentioned = [gap for gap in gaps if gap.clause not in (view.message or "")]
    lines += [(TextRun(safe(gap.message), Tone.WARN),) for gap in unmentioned[:2]]
    if view.counts.bottleneck is not None and (backlog := describe_backlog(view, _RAISE_LIMIT)):
        lines.append((TextRun(backlog, Tone.WARN),))
    is_idle = view.state in (TailState.ENDED, TailState.WAITING) and not view.counts.behind
    has_no_matches = is_idle and view.counts.seen and not view.counts.matched
    filter_hint = syntax_hint(view.spec.filter) if has_no_matches else None
    if filter_hint is not None:
        lines.append((TextRun(safe(filter_hint), Tone.WARN),))
    warnings = [hint for hint in view.hints if not hint.startswith(EXAMPLE)]
    if is_idle:
        lines += [(TextRun(safe(console_hint(hint)), Tone.WARN),) for hint in warnings]
    if view.account.older_note:
        lines.append((TextRun(view.account.older_note, Tone.MUTED),))
    lines += [(TextRun(safe(note), Tone.MUTED),) for note in reversed(view.notes)]
    is_unexplained = has_no_matches and not (filter_hint or warnings or view.has_undecoded or gaps)
    if is_unexplained and (suggestion := suggest_wider(view.spec.filter)):
        lines.append((TextRun(safe(str(suggestion)), Tone.ACCENT),))
    if is_idle:
        lines += [(TextRun(safe(hint), Tone.MUTED),) for hint in view.hints if hint not in warnings]
    return tuple(lines[:2])


def too_large_to_copy(is_for_visitor: bool) -> str:
    """Return the message for a value that the clipboard cannot take. A web visitor cannot export."""
    advice = (
        "Select a part with the mouse" if is_for_visitor else "Press ctrl+e in the open record to export it"
    )
    return f"The value is too large to copy. {advice}."


def empty_list_message(view: TailSnapshot, key: str) -> str:
    """Return the text to show while the list has no records. `key` is the keyboard key that searches further back."""
    if view.state is TailState.ENDED:
        return ""
    account = view.account
    if unavailable := account.of_kind(GapKind.UNAVAILABLE):
        return safe(unavailable[0].message)
    if view.state is not TailState.WAITING or view.counts.behind or account.of_kind(GapKind.UNREAD):
        return "Reading…"
    if gaps := [gap for gap in account.gaps if gap.kind not in _GAPS_SHOWN_ELSEWHERE]:
        return safe(gaps[0].message)
    start = view.spec.start
    if view.spec.filter.matches_all:
        is_empty = isinstance(start, LastRecords | Earliest)
        return f"{'This topic is empty' if is_empty else 'No records yet'}. New records will appear here."
    no_matches = f"No matches in {counted(view.counts.seen, 'record')}"
    if view.has_suspect:
        return f"{no_matches}, but a stored key resembles the search key."
    is_object = view.spec.filter.text.startswith("{")
    hint = " An object is compared with the keys. To search values, write value*='{…}'." if is_object else ""
    if account.of_kind(GapKind.UNDECODED):
        return f"{no_matches}, but some could not be compared with the filter.{hint}"
    if isinstance(start, Earliest) or account.starts_at_beginning:
        return f"{no_matches} (searched from the beginning). Waiting for more.{hint}"
    advice = f"Press {key} to search further back, or wait for new records."
    return f"{no_matches} ({safe(describe_start(start))}). {advice}{hint}"
