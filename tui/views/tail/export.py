"""Exports records to a JSON Lines file in the current directory."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from pathlib import Path
from typing import Final

from ktui.adapters.common.formats import counted
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.record import Record
from ktui.tui.exports.new_files import new_export
from ktui.tui.text.chart_data import file_stem
from ktui.tui.text.sanitise import safe
from ktui.tui.tty import terminal

_BATCH_SIZE: Final = 100
"""The number of records to write before yielding to the event loop."""


async def export_records(records: Iterable[Record], topic: str, decoder: Decoder, now: float) -> str:
    """Write records to a new JSON Lines file in the current directory, and return a success or error message.

    An existing file is never overwritten.
    """
    # Imported lazily: its digests need msgspec, which the tail screen does not.
    from ktui.tui.exports.record_json import record_line

    if terminal.is_served():
        return "Export is not available in the web view."
    path = Path(f"{file_stem(topic, now)}.jsonl")
    count = truncated = 0
    decoder = decoder.for_whole_records()
    try:
        with new_export(path) as file:
            for record in records:
                await decoder.prepare([record])
                file.write(record_line(record, decoder))
                count += 1
                truncated += bool(record.cut)
                if count % _BATCH_SIZE == 0:
                    await asyncio.sleep(0)
    except OSError as error:
        return f"Cannot write {safe(str(path))}: {safe(error.strerror or str(error))}."
    truncation_note = (
        f" {counted(truncated, 'long value')} truncated. Open a record to export it in full, or use ktui tail --json."
        if truncated
        else ""
    )
    return f"Written to {safe(str(Path.cwd()))}: {counted(count, 'record')} in {path.name}.{truncation_note}"
