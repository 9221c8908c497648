"""Formats one record in full: its metadata, key, headers and value. The value can be pretty-printed, text or hex."""

import re
from collections.abc import Iterator, Sequence
from enum import StrEnum
from itertools import groupby
from operator import itemgetter
from typing import Final

from ktui.adapters.common.decoded_text import DecodedText, RecordPart, TextForm
from ktui.adapters.common.formats import counted
from ktui.adapters.dlq.conventions import CONVENTIONS
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.json_text import indent_json, is_json
from ktui.adapters.records.decoding.plain import hex_lines, possible_forms, read_as
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_snapshot import TailSnapshot
from ktui.frozen import frozen
from ktui.tui.text.formats import age, size_with_unit
from ktui.tui.text.labels import ABSENT
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.records.tail.json_colours import highlight_json, unescape_unicode
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import cell_width, head, text_width, wrap_line

MAX_COPY_BYTES: Final = 64 << 10
"""The size of the largest value that can be copied. Terminals accept about this much through OSC 52."""
INITIAL_VALUE_BYTES: Final = 16 << 10
"""The number of bytes of a value that are shown at first."""
MAX_VALUE_BYTES: Final = 1 << 20
"""The maximum number of bytes of a value that are ever shown. An export contains the whole value."""
MATCH_TONE: Final = Tone.BADGE_YELLOW
_MAX_HEADERS: Final = 1_000
_MAX_HEADER_BYTES: Final = 4_096
_LABEL_WIDTH: Final = 11
_SCALAR_FORMS: Final = frozenset(
    {TextForm.INT32, TextForm.INT64, TextForm.FLOAT32, TextForm.FLOAT64, TextForm.UUID}
)
_MAX_PANE_HEADERS: Final = 4
"""The maximum number of headers in the pane next to the list."""
_MAX_BELOW_CHARS: Final = 2_000
"""The maximum number of characters of a value in the pane below the list."""
_MIN_SHOWN_AGE_S: Final = 60.0
"""The age from which a record's age is shown. For a younger record, the text would change every second."""
_MAX_SCALAR_BYTES: Final = 16
"""The size up to which data may be a binary number or a UUID."""
_INTEGER_HEADER_SIZES: Final = {
    convention.origin[0].removesuffix("topic") + name: size
    for convention in CONVENTIONS
    if convention.has_binary_numbers
    for name, size in (("partition", 4), ("offset", 8), ("timestamp", 8))
}
"""The sizes of the dead-letter headers that Spring writes as big-endian integers, by header name."""


class ValueMode(StrEnum):
    """The format in which a record's value is displayed."""

    PRETTY = "pretty"
    TEXT = "text"
    HEX = "hex"


@frozen
class RecordDisplayOptions:
    """The decoder and options for displaying one record. `most_bytes` limits how much of the value is shown."""

    decoder: Decoder
    times: TimeFormatter
    mode: ValueMode = ValueMode.PRETTY
    most_bytes: int = INITIAL_VALUE_BYTES
    width: int = 80
    is_tombstone: bool = False
    """Whether the record deletes its key from a compacted topic."""
    search: str = ""
    """The text to highlight on the record's page, in any case."""

    def decode_value(self, record: Record) -> DecodedText:
        """Decode the record's whole value."""
        return self.decoder.read_part(record, RecordPart.VALUE)

    def decode_value_prefix(self, record: Record) -> DecodedText:
        """Decode only as much of the value as is displayed, which is fast even for a large value."""
        return self.decoder.read_part(record, RecordPart.VALUE, self.most_bytes)

    def decode_key(self, record: Record) -> DecodedText:
        return self.decoder.read_part(record, RecordPart.KEY)


def record_title(record: Record) -> Line:
    """Format the record's topic, partition and offset as a title."""
    return (
        TextRun(safe(record.topic), Tone.TITLE),
        TextRun(f"  partition {record.partition}  offset {record.offset:,}"),
    )


def record_lines(record: Record, options: RecordDisplayOptions, why: str) -> tuple[Line, ...]:
    """Return all the lines of a record's page, truncated and wrapped to the width.

    `why` explains why the record is in its partition.
    """
    lines = _page_lines(record, options, why)
    if options.search:
        pattern = re.compile(re.escape(options.search), re.IGNORECASE)
        lines = (_highlight(line, pattern) for line in lines)
    return tuple(piece for line in lines for piece in _hard_wrap(line, options.width))


def _highlight(line: Line, pattern: re.Pattern[str]) -> Line:
    """Give the matches in a line `MATCH_TONE`. A match can span several runs."""
    text = "".join(run.text for run in line)
    marked = {index for match in pattern.finditer(text) for index in range(*match.span())}
    if not marked:
        return line
    tones = (run.tone for run in line for _ in run.text)
    cells = ((MATCH_TONE if index in marked else tone, text[index]) for index, tone in enumerate(tones))
    return tuple(
        TextRun("".join(character for _, character in group), tone)
        for tone, group in groupby(cells, key=itemgetter(0))
    )


def lines_beside(record: Record, options: RecordDisplayOptions, now: float) -> tuple[Line, ...]:
    """Return the lines for the pane beside the list: time, partition, offset, size, the first headers and the value."""
    headers = options.decoder.masked_headers(record)[:_MAX_PANE_HEADERS]
    lines = [
        (_label("time"), *_timestamp_and_age(record, options, now)),
        (_label("partition"), TextRun(str(record.partition)), *_offset_and_size(record)),
        *(
            (_label(name), TextRun(_header_text(name, content or b"", options.decoder)))
            for name, content in headers
        ),
        (),
        *_value_lines(record, options.decode_value_prefix(record), options),
    ]
    if record.value is None:
        lines.append(_null_value_line(options))
    return tuple(piece for line in lines for piece in _hard_wrap(line, options.width))


def lines_below(record: Record, options: RecordDisplayOptions, now: float, height: int) -> tuple[Line, ...]:
    """Return the lines for the short pane below the list: the value, then one line of metadata.

    JSON gets one line per field only if that fits in `height`.
    """
    text = _truncate(options.decode_value_prefix(record).text, _MAX_BELOW_CHARS)
    parts = indent_json(text) if is_json(text) else [" ".join(text.split())]
    if len(parts) >= height:
        parts = [" ".join(part.strip() for part in parts)]
    values = [_json_line(part) for part in parts] if is_json(text) else [(TextRun(safe(parts[0])),)]
    if record.value is None:
        values = [_null_value_line(options)]
    metadata = (
        TextRun("partition ", Tone.MUTED),
        TextRun(str(record.partition)),
        *_offset_and_size(record),
        TextRun("   "),
    )
    shown = (piece for value in values for piece in wrap_line(value, options.width))
    return (*shown, (*metadata, *_timestamp_and_age(record, options, now)))


def _null_value_line(options: RecordDisplayOptions) -> Line:
    return (
        TextRun("tombstone (null value): deletes this key" if options.is_tombstone else ABSENT, Tone.MUTED),
    )


def _json_line(text: str) -> Line:
    """Format one line of pretty-printed JSON."""
    return highlight_json(unescape_unicode(text))


def _label(text: str) -> TextRun:
    """Format `text` as a muted label, padded to the width of the label column."""
    return TextRun(f"{safe(text):<{_LABEL_WIDTH - 1}} ", Tone.MUTED)


def _offset_and_size(record: Record) -> Line:
    """Format the record's offset and size with their labels."""
    return (
        TextRun("   offset ", Tone.MUTED), TextRun(f"{record.offset:,}"),
        TextRun("   size ", Tone.MUTED), TextRun(size_with_unit(record.size)),
    )  # fmt: skip


def _timestamp_and_age(record: Record, options: RecordDisplayOptions, now: float) -> Line:
    """Format the record's timestamp, followed by its age."""
    return TextRun(safe(_format_timestamp(record, options.times))), TextRun(
        _format_age(record, now), Tone.MUTED
    )


def _format_age(record: Record, now: float) -> str:
    """Format the record's age, or return an empty string if it is under a minute old or has no timestamp."""
    seconds = now - record.timestamp / 1000
    return f"  {age(seconds)} ago" if record.timestamp >= 0 and seconds >= _MIN_SHOWN_AGE_S else ""


def _page_lines(record: Record, options: RecordDisplayOptions, partition_reason: str) -> Iterator[Line]:
    """Yield the unwrapped lines of a record's page. The headers come last, so that the value starts in view."""
    headers = options.decoder.masked_headers(record)
    parts = f"key, value and {counted(len(headers), 'header')} below" if headers else "key and value"
    yield _labelled_line("time", describe_timestamp(record, options.times))
    yield _labelled_line("size", f"{size_with_unit(record.size)} ({parts})")
    yield _labelled_line("partition", partition_reason)
    yield from _key_lines(record, options)
    value = options.decode_value_prefix(record)
    is_truncated = _omitted_in_mode(record, value, options) > 0
    truncation = (TextRun(f"  truncated ({_more_hint(options)})", Tone.WARN),) if is_truncated else ()
    yield (*_section_heading("value", value, record.value), *_mode_selector(options, value), *truncation)
    yield from _value_lines(record, value, options)
    yield from _header_lines(headers, options.decoder)


def _key_lines(record: Record, options: RecordDisplayOptions) -> Iterator[Line]:
    """Yield the key's section, which is one line if the key fits beside its heading."""
    key = options.decode_key(record)
    label, *details = _section_heading("key", key, record.key)
    lines = list(_plain_text_lines(_truncate(key.text, options.most_bytes), key))
    if len(lines) == 1 and cell_width(joined := (label, *lines[0], TextRun("  "), *details)) <= options.width:
        yield joined
    else:
        yield (label, *details)
        yield from lines
    yield from _alternative_decodings(record.key, key)


def _value_lines(record: Record, value: DecodedText, options: RecordDisplayOptions) -> Iterator[Line]:
    """Yield the record's value in the selected display mode, with a note if part of it is not shown."""
    omitted = _omitted_in_mode(record, value, options)
    if options.mode is ValueMode.HEX and value.shows_bytes and record.value is not None:
        yield from ((TextRun(text),) for text in hex_lines(record.value[: options.most_bytes]))
    else:
        text = _truncate(value.text, options.most_bytes)
        is_pretty_json = (
            omitted == 0 and options.mode is ValueMode.PRETTY and (value.is_json or is_json(text))
        )
        yield from (map(_json_line, indent_json(text)) if is_pretty_json else _plain_text_lines(text, value))
    yield from _alternative_decodings(record.value, value)
    if omitted > 0:
        yield (TextRun(f"… {omitted:,} more ({_more_hint(options)})", Tone.WARN),)


def _more_hint(options: RecordDisplayOptions) -> str:
    return "press a to show all" if options.most_bytes < MAX_VALUE_BYTES else "press ^e to export all"


def _omitted_in_mode(record: Record, value: DecodedText, options: RecordDisplayOptions) -> int:
    """Return how much of the value the selected display mode leaves out."""
    if options.mode is ValueMode.HEX and value.shows_bytes and record.value is not None:
        return max(0, len(record.value) - options.most_bytes) + record.cut
    return _omitted_length(record, value, _truncate(value.text, options.most_bytes))


def _omitted_length(record: Record, value: DecodedText, text: str) -> int:
    """Return how much of the value is not shown: in characters, or in bytes for the part that was not read."""
    size = len(record.value or b"")
    if value.is_by_schema or value.is_masked or value.compression or len(value.text) > len(text):
        return max(0, len(value.text) - len(text)) + record.cut
    if value.form is TextForm.TEXT and len(text) < size:
        return max(0, size - len(text.encode("utf-8", "surrogateescape"))) + record.cut
    return record.cut


def describe_timestamp(record: Record, times: TimeFormatter) -> str:
    """Describe the record's timestamp, as in `2026-11-23 14:02:11.481 UTC, CreateTime (1763906531481)`."""
    if record.timestamp < 0:
        return "none"
    return f"{_format_timestamp(record, times)}, {record.timestamp_type} ({record.timestamp})"


def _format_timestamp(record: Record, times: TimeFormatter) -> str:
    """Format the record's timestamp with its date, milliseconds and time zone, or return `none` if it has none."""
    if record.timestamp < 0:
        return "none"
    try:
        record_time = times.to_datetime(record.timestamp // 1000)
    except ValueError, OverflowError, OSError:
        return f"{record.timestamp:,} ms since 1970"
    return f"{record_time:%Y-%m-%d %H:%M:%S}.{record.timestamp % 1000:03d} {record_time:%Z}"


def explain_partition(record: Record, view: TailSnapshot | None) -> str:
    """Explain why the record is in its partition, based on the partitioner that was detected from samples."""
    if record.key is None:
        return f"{record.partition}: chosen by the producer (the record has no key)"
    if view is not None:
        view = next((topic_tail for topic_tail in view.topics if topic_tail.spec.topic == record.topic), view)
    evidence = view.evidence if view is not None else None
    if evidence is None or evidence.partitioner is None:
        return f"{record.partition}: chosen by the producer"
    return (
        f"{record.partition}: probably the {evidence.partitioner} hash of the key "
        f"(based on {counted(evidence.keys, 'sampled key')})"
    )


def _section_heading(label: str, decoded: DecodedText, data: bytes | None) -> Line:
    """Format the heading of the key or value section, with its format, its schema and any decoding warning."""
    form = "null" if data is None else "empty" if not data else decoded.format_name
    runs = [
        TextRun(f"{label:<{_LABEL_WIDTH}}", Tone.TITLE),
        TextRun("masked" if decoded.is_masked else form, Tone.MUTED),
    ]
    runs += [TextRun(f"  {safe(text)}", Tone.MUTED) for text in (decoded.schema, decoded.type_name) if text]
    if decoded.note:
        runs.append(TextRun(f"  {safe(decoded.note)}", Tone.WARN))
    return tuple(runs)


def _mode_selector(options: RecordDisplayOptions, value: DecodedText) -> Line:
    """Format the display modes that are available for a value, with the active one in brackets."""
    runs = [TextRun("   ")]
    for mode in ValueMode:
        if mode is ValueMode.HEX and not value.shows_bytes:
            continue
        is_active = mode is options.mode
        runs.append(
            TextRun(f"[{mode}]" if is_active else f" {mode} ", Tone.ACCENT if is_active else Tone.MUTED)
        )
    return tuple(runs)


def _header_lines(headers: Sequence[tuple[str, bytes | None]], decoder: Decoder) -> Iterator[Line]:
    """Yield the headers section, with one aligned line per header, or nothing if there are no headers."""
    if not headers:
        return
    yield ()
    yield (TextRun(f"{'headers':<{_LABEL_WIDTH}}", Tone.TITLE), TextRun(f"{len(headers):,}", Tone.MUTED))
    names = [safe(name) for name, _ in headers[:_MAX_HEADERS]]
    name_width = min(24, max(map(text_width, names)))
    for name, (_, value) in zip(names, headers, strict=False):
        shown = TextRun("null", Tone.MUTED) if value is None else TextRun(_header_text(name, value, decoder))
        yield (TextRun(f"  {name}{' ' * max(0, name_width - text_width(name))}  ", Tone.ACCENT), shown)
    if len(headers) > _MAX_HEADERS:
        yield (TextRun(f"  … {len(headers) - _MAX_HEADERS:,} more", Tone.WARN),)


def _header_text(name: str, value: bytes, decoder: Decoder) -> str:
    """Format a header value as truncated text, or as a binary number or UUID."""
    if _INTEGER_HEADER_SIZES.get(name) == len(value) and not value.isdigit():
        return f"{int.from_bytes(value, signed=True)} (int{8 * len(value)})"
    if (reading := decoder.read_header(value)) is not None:
        return f"{reading.text} ({reading.form})"
    text = safe(value[:_MAX_HEADER_BYTES].decode("utf-8", "backslashreplace"))
    omitted = len(value) - _MAX_HEADER_BYTES
    return f"{text}… {omitted:,} more bytes" if omitted > 0 else text


def _alternative_decodings(data: bytes | None, shown: DecodedText) -> Iterator[Line]:
    """Yield a line with other interpretations of short binary data, such as an integer, a UUID or hex."""
    if data is None or len(data) > _MAX_SCALAR_BYTES or not shown.shows_bytes or shown.is_json:
        return
    if shown.form is TextForm.TEXT and shown.text.isprintable() and "\\x" not in shown.text:
        return
    others = [
        read_as(data, form)
        for form in possible_forms(data)
        if form in _SCALAR_FORMS and form is not shown.form
    ]
    others.append(read_as(data, TextForm.HEX))
    yield (TextRun("or " + "  ".join(f"{other.form} {other.text}" for other in others), Tone.MUTED),)


def _plain_text_lines(text: str, decoded: DecodedText) -> Iterator[Line]:
    """Yield each line of `text`, sanitised for the terminal, or nothing if the data is null or empty."""
    if decoded.form is TextForm.NULL or not text:
        return
    for part in text.split("\n"):
        yield (TextRun(safe(part)),)


def _labelled_line(label: str, text: str) -> Line:
    """Format `text` as a line with a muted label in front."""
    return (TextRun(f"{label:<{_LABEL_WIDTH}}", Tone.MUTED), TextRun(safe(text)))


def _truncate(text: str, max_length: int) -> str:
    return text if len(text) <= max_length else text[:max_length]


def _hard_wrap(line: Line, width: int) -> Sequence[Line]:
    """Split a line at exactly `width` cells instead of between words, so that text copied from the screen is intact."""
    if cell_width(line) <= width or width < 1:
        return (line,)
    if len(line) > 1:
        return _hard_wrap_runs(line, width)
    rest = line[0].text
    tone = line[0].tone
    pieces: list[Line] = []
    if rest.isascii():
        return [(TextRun(rest[start : start + width], tone),) for start in range(0, len(rest), width)]
    while rest:
        piece = head(rest[: width + 1], width) or rest[0]
        pieces.append((TextRun(piece, tone),))
        rest = rest[len(piece) :]
    return pieces


def _hard_wrap_runs(line: Line, width: int) -> Sequence[Line]:
    """Split a line of several runs at exactly `width` cells, keeping the tone of each run."""
    pieces: list[list[TextRun]] = [[]]
    remaining = width
    for run in line:
        rest = run.text
        while text_width(rest) > remaining:
            piece = head(rest, remaining) or rest[: int(remaining == width)]
            pieces[-1].append(TextRun(piece, run.tone))
            pieces.append([])
            rest = rest[len(piece) :]
            remaining = width
        pieces[-1].append(TextRun(rest, run.tone))
        remaining -= text_width(rest)
    return [tuple(piece) for piece in pieces]


def value_to_copy(record: Record, options: RecordDisplayOptions) -> str:
    """Return the record's whole value as it was produced, without added indentation, or as hex in hex mode."""
    value = options.decode_value(record)
    if options.mode is ValueMode.HEX and value.shows_bytes:
        return (record.value or b"").hex(" ")
    return value.text


def sanitise_for_clipboard(text: str) -> str:
    """Replace the control characters in `text`, except for line breaks and tabs."""
    return "\n".join("\t".join(map(safe, line.split("\t"))) for line in text.split("\n"))
