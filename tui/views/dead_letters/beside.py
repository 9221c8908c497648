"""Shows why a dead letter failed, and compares it side by side with its original record."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import zip_longest
from typing import Final, NamedTuple

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.masking import Masks
from ktui.adapters.dead_letters.differences import differing_parts
from ktui.adapters.dead_letters.letter import Letter, LetterId, known_time, letter_of, own_headers
from ktui.adapters.dead_letters.originals import Originals
from ktui.adapters.dead_letters.topic_log import Brokers, TopicLog
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.json_text import is_json, laid_out
from ktui.adapters.records.record import Headers, Record
from ktui.frozen import frozen
from ktui.tui.text.formats import counted
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import Times
from ktui.tui.views.dead_letters.rows import place_text
from ktui.tui.views.detailed_table import heading
from ktui.tui.views.tail.json_colours import coloured
from ktui.widgets.text.cells import Line, Run, Tone
from ktui.widgets.text.fitting import cut, cut_line, fit_line, wrap_line

_SHOWN: Final = 4_000
"""The maximum length of a displayed key, value or message."""
_HEADERS: Final = 20
_GAP: Final = 2
_ROOMY: Final = 14
"""The height in lines from which more than the error message and the two records is shown."""
_LEAST_TRACE: Final = 5
_CAUSED_BY: Final = "Caused by:"


class Pair(NamedTuple):
    """A dead letter with its original record, or with the reason why the original is unavailable."""

    letter: Letter
    original: Record | str


async def read_pair(brokers: Brokers, topic: str, letter_id: LetterId) -> Pair | None:
    """Fetch a dead letter and its original record, or return None if the dead letter no longer exists.

    Raises AdapterError if the dead-letter topic cannot be read.
    """
    partition, offset, _ = letter_id
    block = await (await TopicLog.of(brokers, topic)).block(partition, range(offset, offset + 1))
    if not block.records:
        return None
    letter = letter_of(block.records[0])
    try:
        return Pair(letter, await Originals(brokers).of(letter))
    except AdapterError as error:
        return Pair(letter, f"the original record could not be read ({error})")


@frozen
class LetterTexts:
    """A decoder for the keys and values of dead letters.

    A dead letter holds a record from another topic, so it is decoded with the source topic's schemas and masked
    by the rules of both topics.
    """

    decoder: Decoder
    masks: Masks
    topic: str
    """The name of the dead-letter topic."""

    def of(self, data: bytes | None, origin: str | None, part: RecordPart, headers: Headers = ()) -> str:
        """Return a key or value as masked, truncated text. `origin` is the source topic, if it is known."""
        most = None if self.masks.rules_of(self.topic, part) else _SHOWN
        reading = self.decoder.read(data, origin or self.topic, part, most, headers)
        return self.masks.applied(reading, self.topic, part).text[:_SHOWN]


def pair_lines(pair: Pair, texts: LetterTexts, times: Times, width: int, height: int) -> Sequence[Line]:
    """Lay out the failure, the dead letter next to its original, and the stack trace within the given size.

    The record values get the height that the failure and the headings leave, and the trace gets any remainder.
    """
    letter, original = pair
    why = list(_why(letter, width, is_roomy=height >= _ROOMY))
    half = (width - _GAP) // 2
    room, origin = height - len(why) - 1, letter.cause.topic
    left = [heading((Run("Dead letter", Tone.TITLE), _muted(f"  {letter.id[0]}:{letter.id[1]}")), half)]
    right = [heading((Run("Original", Tone.TITLE), _muted(f"  {place_text(letter.origin)}")), half)]
    if letter.is_partial:
        left += wrap_line(
            (_muted("The key or value is missing, so the original record is sent instead."),), half
        )
    else:
        left += _record(letter.record, origin, texts, times, half, room)
    if isinstance(original, str):
        right += wrap_line((Run(f"{safe(original[:1].upper() + original[1:])}.", Tone.WARN),), half)
    else:
        if not letter.is_partial and (parts := differing_parts(letter, original)):
            right.append((Run(f"▲ Differences: {', '.join(parts)}", Tone.WARN),))
        right += _record(original, origin, texts, times, half, room + 1 - len(right))
    both = zip_longest(left, right, fillvalue=())
    lines = [*why, *((*fit_line(one, half), Run(" " * _GAP), *cut_line(other, half)) for one, other in both)]
    return (*lines, *_trace(letter, width, height - len(lines)))


def _trace(letter: Letter, width: int, height: int) -> Sequence[Line]:
    """Return the start of a dead letter's stack trace, or no lines if it has none or `height` is too small."""
    trace = (letter.trace or "").splitlines()
    if not trace or height < _LEAST_TRACE:
        return ()
    title = heading((Run("Stack trace", Tone.TITLE), _muted(f"  {counted(len(trace), 'line')}")), width)
    return (
        (),
        title,
        *((_muted(cut(safe(line[:_SHOWN].expandtabs(4)), width)),) for line in trace[: height - 2]),
    )


def _why(letter: Letter, width: int, *, is_roomy: bool) -> Iterator[Line]:
    """Yield a dead letter's exception and root cause, plus its writer and consumer group if `is_tall` is set."""
    if letter.convention is None:
        yield (_muted("No header identifies the cause or the source topic."),)
        return
    exception = letter.cause.exception or ""
    name = exception if is_roomy else exception.rpartition(".")[2]
    message = " ".join((letter.message or "")[:_SHOWN].split())
    told = (Run(safe(name), Tone.BAD), Run(f"{': ' if name and message else ''}{safe(message)}"))
    yield from wrap_line(told, width)[: 3 if is_roomy else 2]
    trace = (letter.trace or "").splitlines()
    deepest = next((line for line in reversed(trace) if line.startswith(_CAUSED_BY)), None)
    if deepest is not None:
        yield (Run(cut(safe(deepest[:_SHOWN]), width)),)
    if len(topics := letter.source_topics) > 1:
        names = safe(", ".join(topics)[:_SHOWN])
        yield (Run(cut(f"▲ The headers name several source topics: {names}", width), Tone.WARN),)
    if is_roomy:
        failed = "" if letter.group is None else f" Failed in consumer group {safe(letter.group)}."
        yield (_muted(cut(f"Written by {letter.writer}.{failed}", width)),)
        yield ()


def _record(
    record: Record, origin: str | None, texts: LetterTexts, times: Times, width: int, height: int
) -> list[Line]:
    """Format a record's key, timestamp, headers and value within the given size. JSON is indented if it fits."""
    key = texts.of(record.key, origin, RecordPart.KEY, record.headers)
    at = "unknown" if known_time(record.timestamp) is None else times.full(record.timestamp / 1000)
    facts: list[Line] = [(_muted("key  "), Run(safe(key))), (_muted("time "), Run(at))]
    for name, content in own_headers(record.headers)[:_HEADERS]:
        shown = "null" if content is None else content[:width].decode("utf-8", "backslashreplace")
        facts.append((_muted(f"{safe(name)} "), Run(safe(shown))))
    text = texts.of(record.value, origin, RecordPart.VALUE, record.headers)
    if not is_json(text):
        value = list(wrap_line((Run(safe(" ".join(text.split()))),), width))
    elif len(parts := laid_out(text)) + len(facts) <= height:
        value = [piece for part in parts for piece in wrap_line(coloured(part), width)]
    else:
        value = list(wrap_line(coloured(" ".join(part.strip() for part in parts)), width))
    return [*facts[: max(1, height - len(value), height // 3)], *value][: max(0, height)]


def _muted(text: str) -> Run:
    """Return text in the muted tone."""
    return Run(text, Tone.MUTED)
