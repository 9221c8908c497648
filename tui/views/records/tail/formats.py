"""The key and value formats of the Records screen: choosing them, and saying which are in use."""

import re
from collections import Counter
from dataclasses import replace
from typing import Final

from ktui.adapters.common.data_formats import DataFormat, RecordFormats
from ktui.adapters.common.decoded_text import RecordPart, TextForm
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.tail_snapshot import RecordWindow
from ktui.tui.actions.command import CommandError
from ktui.widgets.text.cells import Line, TextRun, Tone

FORMAT_COMMANDS: Final = {f"{part}-format": part for part in RecordPart}
_SAMPLED_RECORDS: Final = 5
_FORMAT_OPTION: Final = re.compile(r"--(?=(?:key|value)-format)")


def with_format(formats: RecordFormats, part: RecordPart, name: str) -> RecordFormats:
    """Return the formats with one part changed. Raises `CommandError` if the name is unknown."""
    try:
        form = DataFormat(name.strip().lower())
    except ValueError:
        raise CommandError(f"Choose a format: {', '.join(DataFormat)}.") from None
    return replace(formats, key=form) if part is RecordPart.KEY else replace(formats, value=form)


def format_labels(window: RecordWindow, decoder: Decoder) -> Line:
    """Name the formats for the status line, as in `key: windowed  value: int64`. Plain text needs no label."""
    runs = []
    for part in RecordPart:
        chosen = decoder.formats.of(part)
        if chosen is not DataFormat.AUTO:
            runs.append(TextRun(f"  {part}: {chosen}", Tone.ACCENT))
        elif detected := _detected_format(window, decoder, part):
            runs.append(TextRun(f"  {part}: {detected}", Tone.MUTED))
    return tuple(runs)


def _detected_format(window: RecordWindow, decoder: Decoder, part: RecordPart) -> str | None:
    """Return the most common format of the newest records, or None if they are shown as they are."""
    records = window.between(window.end - _SAMPLED_RECORDS, window.end)
    readings = (decoder.read_part(record, part, 1) for record in records if decoder.has_format(record, part))
    names = Counter(reading.format_name for reading in readings if reading.format_name != TextForm.TEXT)
    return max(names, key=names.__getitem__, default=None)


def console_hint(hint: str) -> str:
    """Replace the format options in a hint with the console's commands."""
    return _FORMAT_OPTION.sub(":", hint)
