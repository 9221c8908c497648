"""Exports all matches of a tail, and reads them again if the list does not hold them in full."""

import asyncio
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TextIO

from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.formats import counted
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.queries.field_reader import FieldReader
from ktui.adapters.records.queries.field_syntax import DEFAULT_FIELDS
from ktui.adapters.records.queries.runner import QueryRunner
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_snapshot import StopReason, TailSnapshot
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import LastRecords, Latest
from ktui.tui.console.settings import ConsoleSettings
from ktui.tui.console.state import ConsoleState
from ktui.tui.exports.csv_table import csv_line
from ktui.tui.exports.field_lines import field_csv_lines
from ktui.tui.exports.new_files import new_export
from ktui.tui.exports.record_json import json_lines
from ktui.tui.exports.record_lines import LineFormat, format_records
from ktui.tui.text.chart_data import file_stem
from ktui.tui.text.sanitise import safe
from ktui.tui.views.records.tail.queries import fixed_start
from ktui.tui.views.records.tail.read_options import create_decoder
lazy from ktui.adapters.records.reading.start import TailedCluster


class _RecordWriter:
    """A writer of records as CSV or JSON Lines."""

    def __init__(self, file: TextIO, decoder: Decoder, *, as_csv: bool) -> None:
        self.decoder = decoder
        self.count = 0
        self.older = 0
        """The number of written records that are older than the start time."""
        self._file = file
        self._format_lines: LineFormat = partial(json_lines, decoder=decoder)
        if as_csv:
            self._format_lines = partial(field_csv_lines, reader=FieldReader(DEFAULT_FIELDS, decoder))
            file.write(csv_line(field.name for field in DEFAULT_FIELDS) + "\n")

    async def write(self, records: Sequence[Record]) -> None:
        async for lines in format_records(records, self._format_lines, self.decoder):
            await asyncio.to_thread(self._file.write, lines.text)
            self.count += lines.records


async def export_matches(state: ConsoleState, spec: TailSpec, view: TailSnapshot, *, as_csv: bool) -> str:
    """Write the matches to a new file, and return a success or error message."""
    path = Path(f"{file_stem(spec.topic, state.now())}.{'csv' if as_csv else 'jsonl'}")
    export = partial(_export, path, state.settings, spec, view)
    try:
        if _lists_all_matches(view):
            return safe(await export(None))
        return safe(await asyncio.wrap_future(state.records.submit(export)))
    except OSError as error:
        return safe(f"Cannot write {path}: {error.strerror or error}.")
    except AdapterError as error:
        return safe(f"Cannot export: {error}")


async def _export(
    path: Path, settings: ConsoleSettings, spec: TailSpec, view: TailSnapshot, cluster: TailedCluster | None
) -> str:
    decoder = create_decoder(settings, lambda: None, spec.formats, samples=view.samples).for_whole_records()
    with new_export(path) as file:
        writer = _RecordWriter(file, decoder, as_csv=path.suffix == ".csv")
        reason = await _write_matches(writer, cluster, spec, view)
    warning = f" The export may be incomplete, because {reason}." if reason else ""
    if writer.older:
        warning += f" {counted(writer.older, 'record is', 'records are')} older than the start time."
    return f"Written to {Path.cwd()}: {counted(writer.count, 'record')} in {path.name}.{warning}"


def _lists_all_matches(view: TailSnapshot) -> bool:
    """Return whether the list holds every match whole, so that an export needs no connection."""
    # A change of filter resets the number of dropped records. A stopped search keeps its results.
    is_final = view.stopped is StopReason.INTERRUPT or not (
        view.filter_revision or view.why_incomplete or view.counts.behind
    )
    return is_final and not view.counts.dropped and not any(record.cut for record in view.window)


async def _write_matches(
    writer: _RecordWriter, cluster: TailedCluster | None, spec: TailSpec, view: TailSnapshot
) -> str | None:
    """Write the matches, which are read again if there is a `cluster`, and return why some may be missing."""
    listed = list(view.window)
    is_cut = any(record.cut for record in listed)
    if cluster is None:
        await writer.write(listed)
        writer.older = view.account.older_than_start
        return view.why_incomplete
    reason = (
        view.why_incomplete
        if view.stopped is StopReason.DELETED
        else await _read_again(writer, cluster, spec, view)
    )
    if reason and listed and not writer.count:
        await writer.write(listed)  # The list may be all that is left of these records.
        writer.older = view.account.older_than_start
        return f"{reason}. It has only the listed records{', and long values are truncated' * is_cut}"
    return reason


async def _read_again(
    writer: _RecordWriter, cluster: TailedCluster, spec: TailSpec, view: TailSnapshot
) -> str | None:
    # Start offsets apply to one topic, so a search that began relative to the end is read topic by topic.
    parts = view.topics if view.topics and isinstance(spec.start, Latest | LastRecords) else (view,)
    reason = None
    for part in parts:
        again = replace(spec, topic=part.spec.topic, start=fixed_start(part), follows=False)
        runner = QueryRunner(cluster, again, writer.decoder, writer.write)
        await runner.run()
        account = runner.view.account
        reason = reason or account.why_incomplete
        writer.older += account.older_than_start
    if reason is None and writer.count < view.counts.matched:
        return "some of the matches no longer exist"
    return reason
