"""One record, whole: its key, its value in one of three ways, its headers, and what is known beside them."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from enum import StrEnum
from typing import Final

from ktui.adapters.common.decoded_text import Reading, RecordPart, TextForm
from ktui.adapters.dead_letters.conventions import CONVENTIONS
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.json_text import is_json, laid_out
from ktui.adapters.records.decoding.plain import hex_lines, possible_forms, read_as
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_view import TailSnapshot
from ktui.frozen import frozen
from ktui.tui.text.formats import age, counted, size_in_words
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import Times
from ktui.tui.views.tail.json_colours import coloured
from ktui.widgets.text.cells import Line, Run, Tone
from ktui.widgets.text.fitting import cell_width, head, text_width, wrap_line

MOST_COPIED: Final = 64 << 10
"""Bytes of a value; terminals take no more than about that by OSC 52."""
FIRST_BYTES: Final = 16 << 10
"""Of a value that are shown at once."""
MOST_BYTES: Final = 1 << 20
"""Of a value that are shown at all; an export has all of it."""
_HEADERS: Final = 1_000
_HEADER_BYTES: Final = 4_096
_LABEL: Final = 11
_NAMED: Final = frozenset({TextForm.INT32, TextForm.INT64, TextForm.FLOAT32, TextForm.FLOAT64, TextForm.UUID})
_FEW: Final = 4
"""Headers that stand beside the list."""
_SHOWN_BELOW: Final = 2_000
"""Characters of a value."""
_FRESH_S: Final = 60.0
"""Younger records are not said to be old: that would be another text every second."""
_SHORT: Final = 16
"""Bytes that may be a number or an identity."""
_NUMBER_BYTES: Final = {
    convention.origin[0].removesuffix("topic") + name: size
    for convention in CONVENTIONS
    if convention.has_binary_numbers
    for name, size in (("partition", 4), ("offset", 8), ("timestamp", 8))
}
"""The headers of dead letters that Spring writes as big-endian integers."""


class ValueMode(StrEnum):
    """How the value is written."""

    PRETTY = "pretty"
    TEXT = "text"
    HEX = "hex"


@frozen
class RecordLook:
    """How one record is written."""

    decoder: Decoder
    times: Times
    mode: ValueMode = ValueMode.PRETTY
    most_bytes: int = FIRST_BYTES
    width: int = 80

    def value_of(self, record: Record) -> Reading:
        """Whole."""
        return self.decoder.part_of(record, RecordPart.VALUE)

    def beginning_of(self, record: Record) -> Reading:
        """As much of the value as is shown at most, which of a large one is read quickly."""
        return self.decoder.part_of(record, RecordPart.VALUE, self.most_bytes)

    def key_of(self, record: Record) -> Reading:
        return self.decoder.part_of(record, RecordPart.KEY)


def record_title(record: Record) -> Line:
    return (
        Run(safe(record.topic), Tone.TITLE),
        Run(f"  partition {record.partition}  offset {record.offset:,}"),
    )


def record_lines(record: Record, look: RecordLook, why: str) -> tuple[Line, ...]:
    """All of it, already cut and wrapped to the width."""
    return tuple(piece for whole in _sections(record, look, why) for piece in _wrapped(whole, look.width))


def lines_beside(record: Record, look: RecordLook, now: float) -> tuple[Line, ...]:
    """What stands beside the list: all but what only a closer look needs."""
    headers = look.decoder.headers_of(record)[:_FEW]
    wholes = [
        (_label("time"), *_when(record, look, now)),
        (_label("partition"), Run(str(record.partition)), *_place(record)),
        *((_label(name), Run(_header_text(name, content or b""))) for name, content in headers),
        (),
        *_value_lines(record, look.beginning_of(record), look),
    ]
    return tuple(piece for whole in wholes for piece in _wrapped(whole, look.width))


def lines_below(record: Record, look: RecordLook, now: float, height: int) -> tuple[Line, ...]:
    """The same in few lines: the value first, its JSON with a line for each field only where that fits."""
    text = _cut_text(look.beginning_of(record).text, _SHOWN_BELOW)
    parts = laid_out(text) if is_json(text) else [" ".join(text.split())]
    if len(parts) >= height:
        parts = [" ".join(part.strip() for part in parts)]
    values = [coloured(part) for part in parts] if is_json(text) else [(Run(safe(parts[0])),)]
    facts = (Run("partition ", Tone.MUTED), Run(str(record.partition)), *_place(record), Run("   "))
    shown = (piece for value in values for piece in wrap_line(value, look.width))
    return (*shown, (*facts, *_when(record, look, now)))


def _label(text: str) -> Run:
    return Run(f"{safe(text):<{_LABEL - 1}} ", Tone.MUTED)


def _place(record: Record) -> Line:
    return (
        Run("   offset ", Tone.MUTED), Run(f"{record.offset:,}"),
        Run("   size ", Tone.MUTED), Run(size_in_words(record.size)),
    )  # fmt: skip


def _when(record: Record, look: RecordLook, now: float) -> Line:
    return Run(safe(_moment(record, look.times))), Run(_ago(record, now), Tone.MUTED)


def _ago(record: Record, now: float) -> str:
    seconds = now - record.timestamp / 1000
    return f"  {age(seconds)} ago" if record.timestamp >= 0 and seconds >= _FRESH_S else ""


def _sections(record: Record, look: RecordLook, why: str) -> Iterator[Line]:
    yield _labelled("time", time_words(record, look.times))
    yield _labelled("size", f"{size_in_words(record.size)} (key, value and headers)")
    yield _labelled("partition", why)
    yield ()
    key = look.key_of(record)
    yield _heading("key", key, record.key)
    yield from _lines(_cut_text(key.text, look.most_bytes), key)
    yield from _alternatives(record.key, key)
    yield ()
    yield from _headers(look.decoder.headers_of(record))
    value = look.beginning_of(record)
    yield (*_heading("value", value, record.value), *_modes(look, value))
    yield from _value_lines(record, value, look)


def _value_lines(record: Record, value: Reading, look: RecordLook) -> Iterator[Line]:
    size = len(record.value or b"") + record.cut
    if look.mode is ValueMode.HEX and value.shows_bytes and record.value is not None:
        shown = record.value[: look.most_bytes]
        yield from ((Run(text),) for text in hex_lines(shown))
        left = size - len(shown)
    else:
        text = _cut_text(value.text, look.most_bytes)
        left = _left(record, value, text)
        whole = left == 0 and look.mode is ValueMode.PRETTY and (value.is_json or is_json(text))
        yield from map(coloured, laid_out(text)) if whole else _lines(text, value)
    yield from _alternatives(record.value, value)
    if left > 0:
        more = (
            f"… {left:,} more (press a to show all)"
            if look.most_bytes < MOST_BYTES
            else f"… {left:,} more (press ^e to export all)"
        )
        yield (Run(more, Tone.WARN),)


def _left(record: Record, value: Reading, text: str) -> int:
    """Characters that are not shown, or bytes where not all of them were read."""
    size = len(record.value or b"")
    if value.is_by_schema or value.is_masked or len(value.text) > len(text):
        return max(0, len(value.text) - len(text)) + record.cut
    if value.form is TextForm.TEXT and len(text) < size:
        return max(0, size - len(text.encode("utf-8", "surrogateescape"))) + record.cut
    return record.cut


def time_words(record: Record, times: Times) -> str:
    """`2026-11-23 14:02:11.481 UTC, CreateTime (1763906531481)`."""
    if record.timestamp < 0:
        return "none"
    return f"{_moment(record, times)}, {record.timestamp_type} ({record.timestamp})"


def _moment(record: Record, times: Times) -> str:
    if record.timestamp < 0:
        return "none"
    try:
        moment = times.moment(record.timestamp // 1000)
    except (ValueError, OverflowError, OSError):
        return f"{record.timestamp:,} ms since 1970"
    return f"{moment:%Y-%m-%d %H:%M:%S}.{record.timestamp % 1000:03d} {moment:%Z}"


def why_partition(record: Record, view: TailSnapshot | None) -> str:
    """Why the record is in this partition, as far as the evidence says."""
    if record.key is None:
        return f"{record.partition}: chosen by the producer (the record has no key)"
    if view is not None:
        view = next((one for one in view.topics if one.spec.topic == record.topic), view)
    evidence = view.evidence if view is not None else None
    if evidence is None or evidence.partitioner is None:
        seen = (
            f" (no known partitioner matches the {counted(evidence.samples, 'sample')})"
            if evidence and evidence.samples
            else ""
        )
        return f"{record.partition}: chosen by the producer{seen}"
    return (
        f"{record.partition}: probably the {evidence.partitioner} hash of the key "
        f"(based on {counted(evidence.samples, 'sample')})"
    )


def _heading(word: str, reading: Reading, data: bytes | None) -> Line:
    form = "null" if data is None else "empty" if not data else str(reading.form)
    runs = [Run(f"{word:<{_LABEL}}", Tone.TITLE), Run("masked" if reading.is_masked else form, Tone.MUTED)]
    runs += [Run(f"  {safe(text)}", Tone.MUTED) for text in (reading.schema, reading.type_name) if text]
    if reading.note:
        runs.append(Run(f"  {safe(reading.note)}", Tone.WARN))
    return tuple(runs)


def _modes(look: RecordLook, value: Reading) -> Line:
    runs = [Run("   ")]
    for mode in ValueMode:
        if mode is ValueMode.HEX and not value.shows_bytes:
            continue
        is_here = mode is look.mode
        runs.append(Run(f"[{mode}]" if is_here else f" {mode} ", Tone.ACCENT if is_here else Tone.MUTED))
    return tuple(runs)


def _headers(headers: Sequence[tuple[str, bytes | None]]) -> Iterator[Line]:
    if not headers:
        return
    yield (Run(f"{'headers':<{_LABEL}}", Tone.TITLE), Run(f"{len(headers):,}", Tone.MUTED))
    names = [safe(name) for name, _ in headers[:_HEADERS]]
    wide = min(24, max(map(text_width, names)))
    for name, (_, value) in zip(names, headers, strict=False):
        shown = Run("null", Tone.MUTED) if value is None else Run(_header_text(name, value))
        yield (Run(f"  {name}{' ' * max(0, wide - text_width(name))}  ", Tone.ACCENT), shown)
    if len(headers) > _HEADERS:
        yield (Run(f"  … {len(headers) - _HEADERS:,} more", Tone.WARN),)
    yield ()


def _header_text(name: str, value: bytes) -> str:
    if _NUMBER_BYTES.get(name) == len(value) and not value.isdigit():
        return f"{int.from_bytes(value, signed=True)} (int{8 * len(value)})"
    text = safe(value[:_HEADER_BYTES].decode("utf-8", "backslashreplace"))
    left = len(value) - _HEADER_BYTES
    return f"{text}… {left:,} more bytes" if left > 0 else text


def _alternatives(data: bytes | None, shown: Reading) -> Iterator[Line]:
    """What short bytes that are not text may be besides."""
    if data is None or len(data) > _SHORT or not shown.shows_bytes or shown.is_json:
        return
    if shown.form is TextForm.TEXT and shown.text.isprintable() and "\\x" not in shown.text:
        return
    others = [
        read_as(data, form) for form in possible_forms(data) if form in _NAMED and form is not shown.form
    ]
    others.append(read_as(data, TextForm.HEX))
    yield (Run("or " + "  ".join(f"{other.form} {other.text}" for other in others), Tone.MUTED),)


def _lines(text: str, reading: Reading) -> Iterator[Line]:
    if reading.form is TextForm.NULL or not text:
        return
    for part in text.split("\n"):
        yield (Run(safe(part)),)


def _labelled(word: str, text: str) -> Line:
    return (Run(f"{word:<{_LABEL}}", Tone.MUTED), Run(safe(text)))


def _cut_text(text: str, most: int) -> str:
    return text if len(text) <= most else text[:most]


def _wrapped(whole: Line, width: int) -> Sequence[Line]:
    """Broken at the width, not at words: what is copied from the screen is what is there."""
    if cell_width(whole) <= width or width < 1:
        return (whole,)
    if len(whole) > 1:
        return _wrapped_runs(whole, width)
    rest, tone = whole[0].text, whole[0].tone
    pieces: list[Line] = []
    if rest.isascii():
        return [(Run(rest[at : at + width], tone),) for at in range(0, len(rest), width)]
    while rest:
        piece = head(rest[: width + 1], width) or rest[0]
        pieces.append((Run(piece, tone),))
        rest = rest[len(piece) :]
    return pieces


def _wrapped_runs(whole: Line, width: int) -> Sequence[Line]:
    pieces: list[list[Run]] = [[]]
    left = width
    for run in whole:
        rest = run.text
        while text_width(rest) > left:
            piece = head(rest, left) or rest[: int(left == width)]
            pieces[-1].append(Run(piece, run.tone))
            pieces.append([])
            rest, left = rest[len(piece) :], width
        pieces[-1].append(Run(rest, run.tone))
        left -= text_width(rest)
    return [tuple(piece) for piece in pieces]


def copied_value(record: Record, look: RecordLook) -> str:
    """The value as it stands in the mode that is shown, whole."""
    value = look.value_of(record)
    if look.mode is ValueMode.HEX and value.shows_bytes:
        return (record.value or b"").hex(" ")
    if look.mode is ValueMode.PRETTY and (value.is_json or is_json(value.text)):
        return "\n".join(laid_out(value.text))
    return value.text


def for_clipboard(text: str) -> str:
    """Line breaks and tabs stay."""
    return "\n".join("\t".join(map(safe, line.split("\t"))) for line in text.split("\n"))
