"""Runs `ktui tail`, writing records to standard output as fast as it accepts them and a summary to standard error.

A long search reports its progress: first an estimate of its size, then how much has been read.
"""

from __future__ import annotations

import asyncio
import json
import shutil
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractAsyncContextManager, suppress
from datetime import UTC
from functools import partial
from typing import TYPE_CHECKING, Final

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.topic_names import is_internal_name
from ktui.adapters.common.decoded_text import TextForm
from ktui.adapters.live.broker_lookup import create_broker_lookup
from ktui.adapters.records.filters.doubts import syntax_hint
from ktui.adapters.records.reading.record_buffer import RecordQueue
from ktui.adapters.records.reading.start import TailedCluster, stream_tail
from ktui.adapters.records.record import Record
from ktui.adapters.records.search.topics import is_multi_topic, split_topic_list
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import Since
from ktui.adapters.records.tail_view import StopReason
from ktui.adapters.typed.moments import format_timestamp_ms
from ktui.tui.cli.exits import ExitCode, exit_code_for, print_error, write_error
from ktui.tui.cli.output import AsyncStdout
from ktui.tui.cli.records import tail_json, tail_text
from ktui.tui.cli.records.tail_progress import ActiveTail, SearchProgress
from ktui.tui.exports import record_json
from ktui.tui.lists.search_words import describe_topic_matches

if TYPE_CHECKING:
    from ktui.adapters.records.decoding.decoder import Decoder

_RECORDS_PER_WRITE: Final = 500
"""The number of records to format and write before yielding to the event loop."""
_FLUSH_TIMEOUT_S: Final = 1.0


async def tail_topic(target: ConnectionConfig, spec: TailSpec, *, as_json: bool, key_form: TextForm) -> int:
    """Print records until the tail ends, is interrupted or standard output is closed, and return the exit code."""
    if not as_json:
        for note in time_range_notes(spec):
            print_error(f"note: {note}")
    brokers, is_search = create_broker_lookup(target), is_multi_topic(spec.topic)
    engine: ActiveTail | None = None
    output, columns = AsyncStdout(), tail_text.MultiTopicColumns() if is_search else None
    decoder = _create_decoder(target, spec.topic)
    progress = SearchProgress(is_wanted=not as_json)
    printer = _RecordPrinter(
        output, _record_formatter(decoder, columns, as_json=as_json, key_form=key_form), decoder
    )
    try:
        await brokers.find_once()
        async with _open_tail(brokers, spec) as (engine, records), progress.track(engine):
            stdout_closed = asyncio.create_task(output.wait_closed())  # also detected while no records arrive
            stdout_closed.add_done_callback(lambda _: records.close())
            async for batch in records:
                _set_topic_width(columns, engine)
                with progress.hidden():
                    await printer.print(batch)
            if stdout_closed.done() and engine.view.stopped is None and engine.state.error is None:
                return ExitCode.DONE
            stdout_closed.cancel()
    except asyncio.CancelledError:
        if engine is not None:
            if is_search:
                _set_topic_width(columns, engine)
                await printer.print_remaining(records)
            records.dropped = engine.state.matched - printer.begun
            _print_summary(engine, StopReason.INTERRUPT, as_json=as_json)
        raise
    finally:
        await brokers.close()
    return _finish(engine, as_json=as_json)


def _open_tail(
    cluster: TailedCluster, spec: TailSpec
) -> AbstractAsyncContextManager[tuple[ActiveTail, RecordQueue]]:
    """Return a context manager that runs a tail of one topic, or a search of several, and provides its record queue."""
    if not is_multi_topic(spec.topic):
        return stream_tail(cluster, spec)
    from ktui.adapters.records.search.start import open_search

    return open_search(cluster, spec)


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


def _finish(engine: ActiveTail, *, as_json: bool) -> int:
    """Print the summary and return the exit code. Raises the tail's error if it failed before reading anything."""
    error, stopped = engine.state.error, engine.view.stopped or StopReason.END
    if error is not None and not (engine.view.counts.seen or engine.view.topics):
        raise error
    if error is not None and as_json:
        print_error(str(error))
    _print_summary(engine, stopped, as_json=as_json)
    if error is not None:
        return exit_code_for(error)
    return ExitCode.REFUSED if stopped is StopReason.DELETED else ExitCode.DONE


def _record_formatter(
    decoder: Decoder | None, columns: tail_text.MultiTopicColumns | None, *, as_json: bool, key_form: TextForm
) -> Callable[[Record], str]:
    """Return the function that formats a record as a line of text or JSON."""
    if as_json:
        return partial(record_json.record_line, decoder=decoder)
    width = shutil.get_terminal_size().columns if sys.stdout.isatty() else None
    return partial(tail_text.record_line, width=width, decoder=decoder, key_form=key_form, between=columns)


def _create_decoder(target: ConnectionConfig, topic: str) -> Decoder | None:
    """Create the record decoder, or return None if there are no schemas, masks or internal topics to decode."""
    has_schemas = bool(target.schema_registry or target.schema_files)
    if not (target.mask_rules or has_schemas or _may_be_internal(topic)):
        return None
    from ktui.adapters.dead_letters.masks import DeadLetterMasks
    from ktui.adapters.records.decoding.decoder import Decoder
    from ktui.adapters.records.decoding.schemas import create_schema_registry

    url = target.schema_registry
    registry = create_schema_registry(url, target.via, target.trust(url), target.schema_files)
    return Decoder(registry, DeadLetterMasks(target.mask_rules))


def _may_be_internal(topics: str) -> bool:
    """Return whether the topic names or patterns could select one of Kafka's internal topics."""
    return (
        any(pattern.startswith("_") for pattern in split_topic_list(topics))
        if is_multi_topic(topics)
        else is_internal_name(topics)
    )


class _RecordPrinter:
    """A printer that writes records to standard output. A slow reader delays the records, but not an interrupt."""

    def __init__(self, output: AsyncStdout, line: Callable[[Record], str], decoder: Decoder | None) -> None:
        self._output = output
        self._format_record = line
        self._decoder = decoder
        self._is_printing = False
        self.begun = 0
        """The number of records passed to standard output. After an interrupt, any later matches count as dropped."""

    async def print(self, records: Sequence[Record]) -> None:
        """Decode, format and write the records in batches."""
        self._is_printing = True
        if self._decoder is not None:
            await self._decoder.prepare(records)
        for start in range(0, len(records), _RECORDS_PER_WRITE):
            batch = records[start : start + _RECORDS_PER_WRITE]
            data = "".join(map(self._format_record, batch)).encode("utf-8", "surrogateescape")
            self.begun += len(batch)
            await self._output.write_bytes(data)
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


def _print_summary(engine: ActiveTail, stopped: StopReason, *, as_json: bool) -> None:
    """Print the tail's notes and summary to standard error, as text or JSON."""
    view = engine.state.view()
    if as_json:
        write_error(json.dumps(tail_json.summary_document(view, stopped)) + "\n")
        return
    for note in view.notes:
        print_error(note)
    has_no_matches = view.counts.seen and not view.counts.matched
    filter_hint = syntax_hint(view.spec.filter) if has_no_matches else None
    if filter_hint is not None:
        print_error(f"note: {filter_hint}")
    if (found := describe_topic_matches(view)) is not None:
        print_error(found)
    print_error(tail_text.tail_summary(view, stopped))
