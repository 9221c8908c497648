"""Runs `ktui tail`, writing records to standard output as fast as it accepts them and a summary to standard error.

A long search reports its progress: first an estimate of its size, then how much has been read.
"""

import asyncio
import json
import re
import shutil
import sys
import time
from collections.abc import AsyncIterator, Collection, Iterator, Sequence
from contextlib import AbstractAsyncContextManager, asynccontextmanager, contextmanager, suppress
from dataclasses import replace
from datetime import UTC
from functools import partial
from itertools import islice
from typing import Final, Protocol

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.mirror_topics import is_mirror_topic
from ktui.adapters.cluster.topic_names import is_internal_name
from ktui.adapters.common.data_formats import TEXT_FORMATS, DataFormat, RecordFormats
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.formats import counted
from ktui.adapters.common.parsing.duration_text import format_exact_duration
from ktui.adapters.common.parsing.timestamps import format_timestamp_ms, iso_utc
from ktui.adapters.live.broker_lookup import BrokerLookup, create_broker_lookup
from ktui.adapters.records.account import GapKind
from ktui.adapters.records.filters.hints import syntax_hint
from ktui.adapters.records.keys import KeyFormat
from ktui.adapters.records.query_spec import RecordField
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.engine import UnreadablePartitionsError
from ktui.adapters.records.reading.record_buffer import RecordQueue
from ktui.adapters.records.reading.start import TailedCluster, stream_tail
from ktui.adapters.records.record import Record
from ktui.adapters.records.search.topics import is_multi_topic, split_topic_list
from ktui.adapters.records.tail_snapshot import StopReason, TailSnapshot
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import Since
from ktui.tui.cli.exits import ExitCode, exit_code_for, print_error, print_note, write_error
from ktui.tui.cli.guarded_clusters import settle_masks
from ktui.tui.cli.output import AsyncStdout
from ktui.tui.cli.progress_line import ProgressLine
from ktui.tui.cli.records import tail_json, tail_text
from ktui.tui.cli.records.tail_notes import LiveNotes
from ktui.tui.cli.reports.gaps import RETRY, WAIT_FOR_TRANSACTION, completeness_exit_code, report_completeness
from ktui.tui.exports import record_json
from ktui.tui.exports.csv_table import csv_line
from ktui.tui.exports.record_lines import LineFormat, format_records
from ktui.tui.lists.search_messages import (
    describe_other_partitions,
    describe_search_estimate,
    describe_search_progress,
    describe_topic_matches,
)
from ktui.tui.text.sanitise import safe
lazy from ktui.adapters.records.decoding.decoder import Decoder
lazy from ktui.adapters.records.queries.runner import QueryRunner
lazy from ktui.adapters.records.search.start import open_search
lazy from ktui.tui.cli.records.decoding import create_decoder
lazy from ktui.tui.cli.records.tail_counts import count_output
lazy from ktui.tui.cli.records.tail_fields import field_formatter

_INTERNAL_PATTERN: Final = re.compile(r"^(_|mm2)|heartbeat|checkpoint|internal|(^|\.)\*$")
_POLL_INTERVAL_S: Final = 0.5
_ROWS_PER_WRITE: Final = 500
"""The number of rows of a count to format and write before yielding to the event loop."""
_FLUSH_TIMEOUT_S: Final = 1.0
_MAX_GAP_LINES: Final = 20
_SUMMARIZED_GAPS: Final = frozenset({GapKind.STOPPED, GapKind.UNREAD, GapKind.INFERRED_PARTITION})
"""The gaps that the last line of a plain tail already explains."""


class ActiveTail(Protocol):
    """A running tail or multi-topic search."""

    @property
    def state(self) -> TailContext:
        """Return the tail's mutable state."""

    @property
    def view(self) -> TailSnapshot:
        """Return the tail's latest snapshot."""


class SearchProgress:
    """A progress display for long searches on standard error. The line that updates in place appears only on a
    terminal.
    """

    def __init__(self, *, is_wanted: bool, as_json: bool = False) -> None:
        """Create the display. With `as_json`, the notes of a running tail are JSON lines."""
        self._is_enabled = is_wanted
        self._as_json = as_json
        self._is_long = False
        self._is_hidden = False
        self._line = ProgressLine()
        self.printed: set[str] = set()
        """The messages that were printed as text while reading, which the summary does not repeat."""

    @asynccontextmanager
    async def track(self, reading: ActiveTail) -> AsyncIterator[None]:
        """Show the progress of the tail while the block runs."""
        poll_task = asyncio.create_task(self._poll(reading))
        try:
            yield
        finally:
            poll_task.cancel()
            self._line.show("")

    @contextmanager
    def hidden(self) -> Iterator[None]:
        """Hide the progress line while the block prints records, which may go to the same terminal."""
        self._line.show("")
        self._is_hidden = True
        try:
            yield
        finally:
            self._is_hidden = False

    async def _poll(self, reading: ActiveTail) -> None:
        """Update the display periodically, if it is enabled, and report problems as they happen."""
        notes = LiveNotes()
        has_reported_size = False
        while self._is_enabled or self._as_json:
            await asyncio.sleep(_POLL_INTERVAL_S)
            # Without -f, programs parse standard error as one summary, and nobody watches it meanwhile.
            if reading.state.spec.follows or not self._as_json:
                for message in notes.take(reading.view, asyncio.get_running_loop().time()):
                    self.report(message)
            if not has_reported_size and (size_note := describe_other_partitions(reading.view)):
                has_reported_size = True
                self.report(size_note)
            if self._is_enabled:
                self.update(reading.view)

    def report(self, message: str) -> None:
        if self._as_json:
            write_error(json.dumps({"note": message, "time": iso_utc(time.time_ns() // 1_000_000)}) + "\n")
        else:
            self._line.show("")
            self.printed.add(message)
            print_error(message)

    def update(self, view: TailSnapshot) -> None:
        """Update the display from a snapshot. Without a filter nothing is shown, because the records themselves
        show progress.
        """
        is_blocked = view.counts.held_back and not (view.counts.behind or view.spec.follows)
        if is_blocked and not self._is_hidden and sys.stderr.isatty():
            self._line.show("Checking records behind an open transaction")
            return
        if self._is_hidden or (view.spec.filter.matches_all and view.spec.query.is_plain):
            return
        if not self._is_long and (estimate_text := describe_search_estimate(view)) is not None:
            self._is_long = True
            print_note(f"{estimate_text}; press ctrl+c to stop")
        if self._is_long and sys.stderr.isatty():
            progress_text = describe_search_progress(view)
            self._line.show(
                "" if progress_text is None else f"{progress_text}, {view.counts.matched:,} found"
            )


async def tail_topic(
    target: ConnectionConfig,
    spec: TailSpec,
    *,
    as_json: bool,
    fields: Sequence[RecordField] = (),
    as_csv: bool = False,
) -> int:
    """Print records until the tail ends, is interrupted or standard output is closed, and return the exit code."""
    brokers = _begin(target, spec, as_json=as_json)
    is_search = is_multi_topic(spec.topic)
    engine: ActiveTail | None = None
    output = AsyncStdout()
    columns = tail_text.MultiTopicColumns() if is_search else None
    progress = SearchProgress(is_wanted=not as_json, as_json=as_json)
    target = await settle_masks(brokers)
    decoder = _create_decoder(target, spec.topic, _output_formats(spec, fields, as_json=as_json))
    line = _record_formatter(decoder, columns, as_json=as_json)
    printer = _RecordPrinter(output, line, decoder).with_fields(fields, as_json=as_json, as_csv=as_csv)
    try:
        await brokers.find_once()
        async with _open_tail(brokers, spec) as (engine, records), progress.track(engine):
            printer.use_samples(engine.state)
            _stop_when_due(engine.state)
            stdout_closed = asyncio.create_task(output.wait_closed())  # also detected while no records arrive
            stdout_closed.add_done_callback(lambda _: records.close())
            async for batch in records:
                _set_topic_width(columns, engine)
                with progress.hidden():
                    await printer.print(batch)
            if stdout_closed.done() and engine.view.stopped is None and engine.state.error is None:
                return ExitCode.DONE
            stdout_closed.cancel()
            await printer.finish(engine.view)
    except asyncio.CancelledError:
        if engine is not None:
            if is_search:
                _set_topic_width(columns, engine)
                await printer.print_remaining(records)
            records.dropped = engine.state.matched - printer.begun
            _print_summary(
                engine.state.view(), StopReason.INTERRUPT, as_json=as_json, printed=progress.printed
            )
        raise
    finally:
        await brokers.close()
        _print_schema_hints(decoder, as_json=as_json)
    if not as_json and printer.first is not None and not engine.view.hints:
        for hint in tail_text.format_hints(printer.first, decoder):
            print_error(f"note: {hint}")
    return _finish(engine, as_json=as_json, printed=progress.printed)


async def query_topic(
    target: ConnectionConfig,
    spec: TailSpec,
    *,
    as_json: bool,
    fields: Sequence[RecordField] = (),
    as_csv: bool = False,
) -> int:
    """Print a count or the latest record of each key, and return the exit code."""
    brokers = _begin(target, spec, as_json=as_json)
    progress = SearchProgress(is_wanted=not as_json)
    target = await settle_masks(brokers)
    decoder = create_decoder(target, _output_formats(spec, fields, as_json=as_json))
    columns = tail_text.MultiTopicColumns() if is_multi_topic(spec.topic) else None
    line = _record_formatter(decoder, columns, as_json=as_json)
    printer = _RecordPrinter(AsyncStdout(), line, decoder).with_fields(fields, as_json=as_json, as_csv=as_csv)

    async def print_records(records: Sequence[Record]) -> None:
        _set_topic_width(columns, runner)
        with progress.hidden():
            await printer.print(records)

    runner = QueryRunner(brokers, spec, decoder, print_records)
    try:
        await brokers.find_once()
        async with progress.track(runner):
            await runner.run()
    except asyncio.CancelledError:
        with suppress(TimeoutError, BrokenPipeError):
            await asyncio.wait_for(_print_counts(runner, as_json=as_json, as_csv=as_csv), _FLUSH_TIMEOUT_S)
        _print_summary(runner.view, StopReason.INTERRUPT, as_json=as_json, printed=progress.printed)
        raise
    finally:
        await brokers.close()
    _print_schema_hints(decoder, as_json=as_json)
    if spec.query.count_by is None:
        await printer.finish(runner.view)
    await _print_counts(runner, as_json=as_json, as_csv=as_csv)
    return _finish(runner, as_json=as_json, printed=progress.printed)


async def _print_counts(runner: QueryRunner, *, as_json: bool, as_csv: bool) -> None:
    """Print the result if the query is a count, unless it stopped before counting anything."""
    view = runner.view
    has_counted = view.counts.matched or view.stopped is StopReason.END
    error = runner.state.error
    if view.spec.query.count_by is not None and (has_counted or (error and _has_partial_result(view, error))):
        pieces = count_output(runner.counts(), view, as_json=as_json, as_csv=as_csv)
        while text := "".join(islice(pieces, _ROWS_PER_WRITE)):
            await AsyncStdout().write_bytes(text.encode("utf-8", "backslashreplace"))


def _begin(target: ConnectionConfig, spec: TailSpec, *, as_json: bool) -> BrokerLookup:
    """Print how the times in the options were interpreted, and return the brokers to read from."""
    if not as_json:
        for note in time_range_notes(spec):
            print_error(f"note: {note}")
    brokers = create_broker_lookup(target)
    brokers.pool.shares_connections = True
    return brokers


def _open_tail(
    cluster: TailedCluster, spec: TailSpec
) -> AbstractAsyncContextManager[tuple[ActiveTail, RecordQueue]]:
    """Return a context manager that runs a tail of one topic, or a search of several, and provides its record queue."""
    if not is_multi_topic(spec.topic):
        return stream_tail(cluster, spec)

    return open_search(cluster, spec)


def _stop_when_due(read: TailContext) -> None:
    """End the tail after its duration, if it has one. The matches that it holds by then are still printed."""
    if (seconds := read.spec.duration_s) is not None:
        message = f"Stopped after {format_exact_duration(round(seconds * 1000))}."
        asyncio.get_running_loop().call_later(seconds, read.finish, StopReason.TIME, message)


def _set_topic_width(columns: tail_text.MultiTopicColumns | None, engine: ActiveTail) -> None:
    """Size the topic column to the longest topic name, once. The topics are known before the first record arrives."""
    if columns is not None and not columns.topic_width:
        columns.topic_width = max((len(topic.spec.topic) for topic in engine.state.view().topics), default=0)


def time_range_notes(spec: TailSpec) -> Iterator[str]:
    """Yield a note for each time in the options, showing how it was interpreted and in which time zone."""
    if isinstance(spec.start, Since):
        yield f"reading from {spec.start}"
    if spec.filter.since is not None:
        yield f"showing records at or after {format_timestamp_ms(spec.filter.since, UTC)}"
    if spec.filter.until is not None:
        yield f"showing records before {format_timestamp_ms(spec.filter.until, UTC)}"


def _finish(engine: ActiveTail, *, as_json: bool, printed: Collection[str]) -> int:
    """Print the summary and return the exit code. Raises the tail's error if it failed before it found any partition to
    report on.
    """
    error = engine.state.error
    stopped = engine.view.stopped or StopReason.END
    view = engine.state.view() if engine.view.spec.query.is_plain else engine.view
    if error is not None and not (
        view.counts.seen or view.topics or view.account.of_kind(GapKind.UNAVAILABLE)
    ):
        raise error
    if error is not None and as_json:
        print_error(str(error))
    _print_summary(view, stopped, as_json=as_json, printed=printed)
    if error is not None and not _has_partial_result(view, error):
        return exit_code_for(error)
    if stopped is StopReason.DELETED:
        return ExitCode.REFUSED
    is_complete = error is None and view.account.is_as_requested
    wanted = view.spec.max_records or 0
    is_short = stopped is StopReason.TIME and view.counts.matched < wanted
    if as_json:
        code = completeness_exit_code(is_complete=is_complete)
    else:
        if is_short:
            print_error(f"Expected {counted(wanted, 'record')} (--max), but got {view.counts.matched:,}.")
        code = report_completeness(is_complete=is_complete, remedy=RETRY if error else _remedy(view))
    return ExitCode.UNHEALTHY if is_short and code is ExitCode.DONE else code


def _remedy(view: TailSnapshot) -> str | None:
    """Return the advice for an incomplete result. A second run decodes no more, and finds the same damage."""
    kinds = {gap.kind for gap in view.account.missed if not gap.is_expected}
    if GapKind.OPEN_TRANSACTION in kinds:
        return f"{WAIT_FOR_TRANSACTION}, read past it with --isolation-level read_uncommitted"
    if kinds - {GapKind.UNDECODED, GapKind.CORRUPT}:
        return RETRY
    if any(topic.has_suspect for topic in view.topics or (view,)):
        return "Search for the stored key instead"
    return "Set up a format or schema that decodes the records" if GapKind.UNDECODED in kinds else None


def _has_partial_result(view: TailSnapshot, error: AdapterError) -> bool:
    """Return whether the only failure is that of some partitions, and the records of the others were printed."""
    has_failed = view.account.of_kind(GapKind.FAILED, GapKind.TOPIC_DELETED) or view.spec.query.latest_per_key
    return isinstance(error, UnreadablePartitionsError) and not has_failed


def _record_formatter(
    decoder: Decoder | None, columns: tail_text.MultiTopicColumns | None, *, as_json: bool
) -> LineFormat:
    """Return the function that formats records as lines of text or JSON."""
    if as_json:
        return partial(record_json.json_lines, decoder=decoder)
    width = shutil.get_terminal_size().columns if sys.stdout.isatty() else None
    return partial(tail_text.text_lines, width=width, decoder=decoder, between=columns)


def _output_formats(spec: TailSpec, fields: Sequence[RecordField], *, as_json: bool) -> RecordFormats:
    """Return the formats to print in. Scripts rely on a key format such as hex not to change a record's JSON."""
    if spec.detects_keys and not as_json and sys.stdout.isatty():
        return replace(spec.formats, key=DataFormat.AUTO)
    is_record_json = as_json and not fields and spec.query.count_by is None
    is_key_only = spec.formats.key.name in KeyFormat.__members__ and spec.formats.value is DataFormat.TEXT
    return TEXT_FORMATS if is_record_json and is_key_only else spec.formats


def _create_decoder(
    target: ConnectionConfig, topic: str, formats: RecordFormats = TEXT_FORMATS
) -> Decoder | None:
    """Create the record decoder, or return None if there are no formats, schemas, masks or internal topics."""
    has_schemas = bool(target.schema_registry or target.schema_files or target.decoder_commands)
    if formats == TEXT_FORMATS and not (target.mask_rules or has_schemas or _may_be_internal(topic)):
        return None

    return create_decoder(target, formats)


def _may_be_internal(topics: str) -> bool:
    """Return whether the topic names or patterns are likely to select an internal topic of Kafka or MirrorMaker."""
    if is_multi_topic(topics):
        return any(map(_INTERNAL_PATTERN.search, split_topic_list(topics)))
    return is_internal_name(topics) or is_mirror_topic(topics)


class _RecordPrinter:
    """A printer that writes records to standard output. A slow reader delays the records, but not an interrupt."""

    def __init__(self, output: AsyncStdout, line: LineFormat, decoder: Decoder | None) -> None:
        self._output = output
        self._format_lines = line
        self._decoder = decoder
        self._is_printing = False
        self.first: Record | None = None
        self._header = ""
        self.begun = 0
        """The number of records passed to standard output. After an interrupt, any later matches count as dropped."""

    def with_fields(self, fields: Sequence[RecordField], *, as_json: bool, as_csv: bool) -> _RecordPrinter:
        """Print only these fields, if there are any. Return the printer."""
        if fields:
            self._format_lines = field_formatter(fields, self._decoder, as_json=as_json, as_csv=as_csv)
            self._header = safe(csv_line(field.name for field in fields)) + "\n" if as_csv else ""
        return self

    def use_samples(self, read: TailContext) -> None:
        """Decode records with the samples that the filter uses."""
        if self._decoder is not None:
            self._decoder.samples = read.sampler.samples

    async def finish(self, view: TailSnapshot) -> None:
        """Print the CSV header of an empty result."""
        if self._header and view.stopped in (StopReason.END, StopReason.TIME):
            await self._output.write_bytes(self._header.encode())

    async def print(self, records: Sequence[Record]) -> None:
        """Decode, format and write the records in batches."""
        self._is_printing = True
        if self.first is None and records:
            self.first = records[0]
        async for lines in format_records(records, self._format_lines, self._decoder):
            text = self._header + lines.text
            self._header = ""
            self.begun += lines.records
            # A JSON string can hold half of a surrogate pair.
            await self._output.write_bytes(text.encode("utf-8", "backslashreplace"))
        self._is_printing = False

    async def print_remaining(self, records: RecordQueue) -> None:
        """After an interrupt, print the matches that were waiting for slower topics.

        Nothing is printed if a batch was cut short, because the output would then have a gap.
        """
        if self._is_printing:
            return
        with suppress(TimeoutError, BrokenPipeError):
            async with asyncio.timeout(_FLUSH_TIMEOUT_S):
                async for batch in records:
                    await self.print(batch)


def _print_schema_hints(decoder: Decoder | None, *, as_json: bool) -> None:
    """Say once if a schema lacked fields. In JSON, each line says so itself."""
    for hint in () if as_json else tail_text.schema_hints(decoder):
        print_error(f"note: {hint}")


def _print_summary(
    view: TailSnapshot, stopped: StopReason, *, as_json: bool, printed: Collection[str]
) -> None:
    """Print the tail's notes and summary to standard error, as text or JSON. Text omits what is `printed`."""
    if as_json:
        write_error(json.dumps(tail_json.summary_document(view, stopped)) + "\n")
        return
    for note in view.notes:
        if note not in printed:
            print_error(note)
    has_no_matches = view.counts.seen and not view.counts.matched
    filter_hint = syntax_hint(view.spec.filter) if has_no_matches else None
    for hint in filter(None, (*view.hints, filter_hint)):
        print_error(f"note: {hint}")
    for message in filter(None, (*_gap_messages(view), view.account.older_note)):
        if message not in printed:
            print_note(message)
    if (found := describe_topic_matches(view)) is not None:
        print_error(found)
    print_error(tail_text.tail_summary(view, stopped))


def _gap_messages(view: TailSnapshot) -> list[str]:
    """Return the messages of the gaps that the notes and the summary line do not already contain."""
    ending = view.message or ""
    has_ended_early = view.stopped not in (StopReason.END, StopReason.TIME) and view.spec.query.is_plain
    implied = _SUMMARIZED_GAPS if has_ended_early else {GapKind.INFERRED_PARTITION}
    messages = [
        gap.message
        for gap in view.account.gaps
        if gap.kind not in implied and not gap.repeats((*view.notes, ending)) and gap.clause not in ending
    ]
    omitted = len(messages) - _MAX_GAP_LINES
    return (
        messages
        if omitted <= 0
        else [*messages[:_MAX_GAP_LINES], f"{omitted:,} more are listed with --json."]
    )
