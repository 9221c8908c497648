"""Shows why a dead letter failed, and compares it side by side with its original record."""

from collections.abc import Iterator, Sequence
from itertools import zip_longest
from typing import Final, NamedTuple

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.formats import counted
from ktui.adapters.common.masking import Masks
from ktui.adapters.dlq.dead_letter import (
    DeadLetter,
    RecordId,
    application_headers,
    parse_dead_letter,
    valid_timestamp,
)
from ktui.adapters.dlq.differences import differing_parts
from ktui.adapters.dlq.originals import OriginalFetcher
from ktui.adapters.dlq.topic_log import TopicAccess, TopicLog
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.json_text import indent_json, is_json
from ktui.adapters.records.record import Headers, Record
from ktui.adapters.records.visitors import is_withheld
from ktui.frozen import frozen
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.detailed_table import heading
from ktui.tui.views.dlq.rows import format_origin
from ktui.tui.views.records.tail.json_colours import highlight_json, unescape_unicode
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import cut, cut_line, fit_line, wrap_line

_MAX_TEXT_LENGTH: Final = 4_000
"""The maximum length of a displayed key, value or message."""
_MAX_HEADERS: Final = 20
_GAP: Final = 2
_MIN_FULL_LAYOUT_HEIGHT: Final = 14
"""The height in lines from which more than the error message and the two records is shown."""
_MIN_TRACE_HEIGHT: Final = 5
_CAUSED_BY: Final = "Caused by:"


class DeadLetterPair(NamedTuple):
    """A dead letter with its original record, or with the reason why the original is unavailable."""

    dead_letter: DeadLetter
    original: Record | str


async def read_pair(brokers: TopicAccess, topic: str, record_id: RecordId) -> DeadLetterPair | None:
    """Fetch a dead letter and its original record, or return None if the dead letter no longer exists.

    Raises AdapterError if the dead-letter topic cannot be read.
    """
    partition, offset, _ = record_id
    block = await (await TopicLog.open(brokers, topic)).read_block(partition, range(offset, offset + 1))
    if not block.records:
        return None
    dead_letter = parse_dead_letter(block.records[0])
    try:
        return DeadLetterPair(dead_letter, await OriginalFetcher(brokers).fetch(dead_letter))
    except AdapterError as error:
        return DeadLetterPair(dead_letter, f"the original record could not be read ({error})")


@frozen
class DeadLetterDecoder:
    """A decoder for the keys and values of dead letters.

    A dead letter holds a record from another topic, so it is decoded with the source topic's schemas and masked
    by the rules of both topics.
    """

    decoder: Decoder
    masks: Masks
    topic: str
    """The name of the dead-letter topic."""

    def decode(self, data: bytes | None, origin: str | None, part: RecordPart, headers: Headers = ()) -> str:
        """Return a key or value as masked, truncated text. `origin` is the source topic, if it is known."""
        limit = None if self.masks.rules_for(self.topic, part) else _MAX_TEXT_LENGTH
        decoded = self.decoder.read(data, origin or self.topic, part, limit, headers)
        return self.masks.apply(decoded, self.topic, part).text[:_MAX_TEXT_LENGTH]


def pair_lines(
    pair: DeadLetterPair, texts: DeadLetterDecoder, times: TimeFormatter, width: int, height: int
) -> Sequence[Line]:
    """Lay out the failure, the dead letter next to its original, and the stack trace within the given size.

    The record values get the height that the failure and the headings leave, and the trace gets any remainder.
    """
    dead_letter, original = pair
    shown = parse_dead_letter(
        dead_letter.record._replace(headers=tuple(texts.decoder.masked_headers(dead_letter.record)))
    )
    failure = list(_failure_lines(shown, width, is_tall=height >= _MIN_FULL_LAYOUT_HEIGHT))
    half = (width - _GAP) // 2
    record_height = height - len(failure) - 1
    origin = dead_letter.cause.topic
    left = [
        heading(
            (TextRun("Dead letter", Tone.TITLE), _muted(f"  {dead_letter.id[0]}:{dead_letter.id[1]}")), half
        )
    ]
    right = [
        heading((TextRun("Original", Tone.TITLE), _muted(f"  {format_origin(dead_letter.origin)}")), half)
    ]
    if dead_letter.is_partial:
        left += wrap_line(
            (_muted("The key or value is missing, so the original record is sent instead."),), half
        )
    else:
        left += _record_lines(dead_letter.record, origin, texts, times, half, record_height)
    if isinstance(original, str):
        right += wrap_line((TextRun(f"{safe(original[:1].upper() + original[1:])}.", Tone.WARN),), half)
    else:
        if not dead_letter.is_partial and (
            parts := _visible_differences(dead_letter, original, texts.decoder)
        ):
            right.append((TextRun(f"▲ Differences: {', '.join(parts)}", Tone.WARN),))
        right += _record_lines(original, origin, texts, times, half, record_height + 1 - len(right))
    pairs = zip_longest(left, right, fillvalue=())
    lines = [
        *failure,
        *(
            (*fit_line(left_line, half), TextRun(" " * _GAP), *cut_line(right_line, half))
            for left_line, right_line in pairs
        ),
    ]
    return (*lines, *_stack_trace_lines(shown, width, height - len(lines)))


def _visible_differences(dead_letter: DeadLetter, original: Record, decoder: Decoder) -> list[str]:
    """Return the parts that differ, except those that are masked for a web visitor."""
    record = dead_letter.record
    withheld = {
        str(part) for part in RecordPart if is_withheld(decoder.masks, record.topic, part, record.headers)
    }
    return [part for part in differing_parts(dead_letter, original) if part not in withheld]


def _stack_trace_lines(dead_letter: DeadLetter, width: int, height: int) -> Sequence[Line]:
    """Return the start of a dead letter's stack trace, or no lines if it has none or `height` is too small."""
    trace = (dead_letter.trace or "").splitlines()
    if not trace or height < _MIN_TRACE_HEIGHT:
        return ()
    title = heading((TextRun("Stack trace", Tone.TITLE), _muted(f"  {counted(len(trace), 'line')}")), width)
    return (
        (),
        title,
        *((_muted(cut(safe(line[:_MAX_TEXT_LENGTH].expandtabs(4)), width)),) for line in trace[: height - 2]),
    )


def _failure_lines(dead_letter: DeadLetter, width: int, *, is_tall: bool) -> Iterator[Line]:
    """Yield a dead letter's exception and root cause, plus its writer and consumer group if `is_tall` is set."""
    if dead_letter.convention is None:
        yield (_muted("No header identifies the cause or the source topic."),)
        return
    exception = dead_letter.cause.exception or ""
    name = exception if is_tall else exception.rpartition(".")[2]
    message = " ".join((dead_letter.message or "")[:_MAX_TEXT_LENGTH].split())
    summary = (TextRun(safe(name), Tone.BAD), TextRun(f"{': ' if name and message else ''}{safe(message)}"))
    yield from wrap_line(summary, width)[: 3 if is_tall else 2]
    trace = (dead_letter.trace or "").splitlines()
    root_cause = next((line for line in reversed(trace) if line.startswith(_CAUSED_BY)), None)
    if root_cause is not None:
        yield (TextRun(cut(safe(root_cause[:_MAX_TEXT_LENGTH]), width)),)
    if len(topics := dead_letter.source_topics) > 1:
        names = safe(", ".join(topics)[:_MAX_TEXT_LENGTH])
        yield (TextRun(cut(f"▲ The headers name several source topics: {names}", width), Tone.WARN),)
    if is_tall:
        failed = "" if dead_letter.group is None else f" Failed in consumer group {safe(dead_letter.group)}."
        yield (_muted(cut(f"Written by {dead_letter.writer}.{failed}", width)),)
        yield ()


def _record_lines(
    record: Record,
    origin: str | None,
    decoder: DeadLetterDecoder,
    times: TimeFormatter,
    width: int,
    height: int,
) -> list[Line]:
    """Format a record's key, timestamp, headers and value within the given size. JSON is indented if it fits."""
    key = decoder.decode(record.key, origin, RecordPart.KEY, record.headers)
    timestamp = (
        "unknown" if valid_timestamp(record.timestamp) is None else times.full(record.timestamp / 1000)
    )
    metadata: list[Line] = [(_muted("key  "), TextRun(safe(key))), (_muted("time "), TextRun(timestamp))]
    for name, content in application_headers(tuple(decoder.decoder.masked_headers(record)))[:_MAX_HEADERS]:
        shown = "null" if content is None else content[:width].decode("utf-8", "backslashreplace")
        metadata.append((_muted(f"{safe(name)} "), TextRun(safe(shown))))
    text = decoder.decode(record.value, origin, RecordPart.VALUE, record.headers)
    if not is_json(text):
        value = list(wrap_line((TextRun(safe(" ".join(text.split()))),), width))
    elif len(parts := indent_json(text)) + len(metadata) <= height:
        value = [
            piece for part in parts for piece in wrap_line(highlight_json(unescape_unicode(part)), width)
        ]
    else:
        value = list(
            wrap_line(highlight_json(unescape_unicode(" ".join(part.strip() for part in parts))), width)
        )
    return [*metadata[: max(1, height - len(value), height // 3)], *value][: max(0, height)]


def _muted(text: str) -> TextRun:
    """Return text in the muted tone."""
    return TextRun(text, Tone.MUTED)
