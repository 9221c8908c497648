"""Exports records to a JSON Lines file in the current directory."""

import asyncio
from collections.abc import Iterable
from pathlib import Path

from ktui.adapters.common.formats import counted
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.lazy_records import in_batches
from ktui.adapters.records.record import Record
from ktui.tui.exports.new_files import new_export
from ktui.tui.text.chart_data import file_stem
from ktui.tui.text.sanitise import safe
from ktui.tui.tty import terminal
lazy from ktui.tui.exports.record_json import json_lines


async def export_records(records: Iterable[Record], topic: str, decoder: Decoder, now: float) -> str:
    """Write records to a new JSON Lines file in the current directory, and return a success or error message.

    An existing file is never overwritten.
    """
    if terminal.is_served():
        return "Export is not available in the web view."
    path = Path(f"{file_stem(topic, now)}.jsonl")
    listed = list(records)
    truncated = sum(bool(record.cut) for record in listed)
    decoder = decoder.for_whole_records()
    try:
        with new_export(path) as file:
            for batch in in_batches(listed):
                await decoder.prepare(batch)  # If a decoder command fails, the lines say so.
                file.writelines(lines.text for lines in json_lines(batch, decoder))
                await asyncio.sleep(0)
    except OSError as error:
        return f"Cannot write {safe(str(path))}: {safe(error.strerror or str(error))}."
    truncation_note = (
        f" {counted(truncated, 'long value')} truncated. Open a record to export it in full, or use ktui tail --json."
        if truncated
        else ""
    )
    return f"Written to {safe(str(Path.cwd()))}: {counted(len(listed), 'record')} in {path.name}.{truncation_note}"
