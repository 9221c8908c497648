"""Runs `ktui produce` as a single guarded and audited change that is fed by standard input.

Lines are read and parsed in batches, without blocking the event loop.
"""

import asyncio
import json
import os
import sys
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass, field, replace
from functools import partial
from importlib import import_module
from typing import Final

from ktui.adapters.changes.copied_schemas import open_registry, resolve_copied_schema
from ktui.adapters.changes.harms import harm_documents, harms_to_confirm
from ktui.adapters.changes.operations.produce import Produce, ProduceProgress, starting_writer
from ktui.adapters.changes.plan import ChangeOutcome
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.pipeline import MIN_ROUND_TRIP_S
from ktui.adapters.client.protocol.compression import MAX_DECOMPRESSED_BYTES
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.concurrency import in_background
from ktui.adapters.common.errors import AdapterError, ConfigError
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.polling.scope import CHANGE
from ktui.adapters.records.encoding.topic_encoders import (
    TopicEncoders,
    fetch_latest_encoders,
    load_file_encoders,
)
from ktui.adapters.records.writing.lines import MAX_LINE_BYTES, InvalidLineError, JsonLineParser, LineParser
from ktui.adapters.schemas.copied_ids import CopiedIds, UnresolvedSchemaError
from ktui.adapters.schemas.plain_records import TopicSchemas, look_up_schemas
from ktui.adapters.schemas.subjects import call_registry
from ktui.frozen import frozen
from ktui.tui.cli.changes.run_change import report_dry_run, report_lost
from ktui.tui.cli.exits import ExitCode, exit_code_for, print_error, print_note
from ktui.tui.cli.interactive import is_interactive
from ktui.tui.cli.printing import print_change_result
from ktui.tui.cli.progress_line import ProgressLine
from ktui.tui.cli.records.produce_check import CheckedItem, ProduceCheck, ask_about_harms
from ktui.tui.cli.records.registry_options import RegistryOptions
from ktui.tui.cli.records.terminal_input import TerminalInput
from ktui.tui.text.sanitise import safe
lazy from ktui.adapters.client.requests.produce import load_producer_codecs

_CHUNK_BYTES: Final = 1 << 20
_SIGNAL_GRACE_S: Final = 0.001
_PROGRESS_DELAY_S: Final = 2.0
_PROGRESS_INTERVAL_S: Final = 0.5
_BATCH_LINES: Final = 1000
"""The most lines to parse before yielding to the event loop."""


@dataclass
class InputPosition:
    """The number of input lines that have been handled so far."""

    lines: int = 0


@frozen
class InputRecords:
    """A single-use async iterable of the records in a stream of lines.

    It yields None whenever no more input is available yet. Only one chunk is read ahead, which applies
    backpressure to the writer.
    """

    lines: LineParser
    read: Callable[[int], bytes] = field(default=partial(os.read, 0))
    tally: ProduceProgress = field(default_factory=ProduceProgress)
    """The produce tally. Its record size limit bounds how much of a line is buffered."""
    position: InputPosition = field(default_factory=InputPosition)
    is_single_record: bool = field(default=False, kw_only=True)
    """Whether the whole input counts as one line."""
    check: ProduceCheck | None = field(default=None, kw_only=True)

    async def __aiter__(self) -> AsyncIterator[CheckedItem | None]:
        buffer = bytearray()
        next_chunk = self._start_read()
        while True:
            if not next_chunk.done():
                yield None
            chunk = await next_chunk
            if isinstance(chunk, Exception):
                raise ConfigError(f"cannot read standard input: {chunk}") from chunk
            if not chunk:
                # Ctrl-C also ends the command that feeds the pipe. Let the loop handle the signal first, or the
                # input would look complete and a truncated last line would be written.
                await asyncio.sleep(_SIGNAL_GRACE_S)
                break
            next_chunk = self._start_read()
            first, *others = [chunk] if self.is_single_record else chunk.split(b"\n")
            buffer += first
            self._check_length(buffer, self.position.lines + 1)
            if not others:
                continue
            lines = [bytes(buffer), *others]
            buffer = bytearray(lines.pop())
            for start in range(0, len(lines), _BATCH_LINES):
                async for item in self._parse(lines[start : start + _BATCH_LINES]):
                    yield item
                await asyncio.sleep(0)
        async for item in self._parse([bytes(buffer)] if buffer else []):
            yield item
        for item in () if self.check is None else self.check.release():
            yield item

    async def _parse(self, lines: list[bytes]) -> AsyncIterator[CheckedItem]:
        """Yield the checked records of the next lines.

        Raises ConfigError or GuardError after the records before a line that is invalid or lacks its schema.
        """
        while lines:
            first_number = self.position.lines + 1
            try:
                records = self.lines.parse_lines(lines, first_number)
            except InvalidLineError as error:
                async for item in self._parse(lines[: error.number - first_number]):
                    yield item
                raise
            except UnresolvedSchemaError as error:
                ids = error.ids
                specimen = error.specimen
            else:
                if records:
                    for item in [records] if self.check is None else self.check.inspect(records):
                        yield item
                self.position.lines += len(lines)
                return
            async for item in self._parse(lines[: specimen.line - first_number]):
                yield item
            lines = lines[specimen.line - first_number :]
            if harms := harms_to_confirm(await resolve_copied_schema(ids, specimen)):
                yield harms

    def _check_length(self, buffer: bytearray, line_number: int) -> None:
        """Raise ConfigError if the buffered line is beyond the input limit. The topic's limit is checked later."""
        longest = MAX_LINE_BYTES
        if (limit := self.tally.limit) is not None:
            largest_record = max(limit.bytes, MAX_DECOMPRESSED_BYTES)
            longest = min(longest, self.lines.max_line_bytes(largest_record))
        if len(buffer) > longest:
            raise ConfigError(f"line {line_number} is longer than {longest:,} bytes")

    def _start_read(self) -> asyncio.Future[bytes | Exception]:
        """Start reading the next chunk in a thread, and return a future for the data or the error."""
        return daemon_thread.start(partial(self.read, _CHUNK_BYTES), "standard input")


async def produce_lines(
    target: ConnectionConfig,
    topic: str,
    lines: LineParser,
    *,
    largest_record: int,
    as_json: bool,
    by: RegistryOptions | None = None,
    partitioner: str | None = None,
    ignores_tiered_storage: bool = False,
    is_single_record: bool = False,
    confirmed: str | None = None,
) -> int:
    """Produce standard input, encoded with the registry `by` or the profile's schema files. Return the exit code."""
    with (
        TerminalInput() if TerminalInput.is_needed() and not target.is_dry_run else nullcontext() as terminal
    ):
        if terminal is not None and is_interactive() and not as_json:
            expected = "the record" if is_single_record else "one record per line"
            terminal.show_hint(f"Type or paste {expected}. Press ctrl+d to finish.")
        if by is not None or target.schema_files:
            lines = replace(lines, encoders=await call_registry(partial(_load_encoders, target, topic, by)))
        if isinstance(lines, JsonLineParser) and (url := target.schema_registry if by is None else by.url):
            lines = replace(lines, copied_ids=CopiedIds(open_registry(target, url), topic, lines.warn))
        schemas = await look_up_schemas(target, topic) if by is None else TopicSchemas()
        check = ProduceCheck(topic, schemas, lines, is_single_record)
        if schemas.failure:
            print_note(schemas.failure)
        if target.is_dry_run and schemas.parts and not as_json:
            print_note(check.schema_warning(schemas.parts))
        records = InputRecords(lines, is_single_record=is_single_record, check=check)
        if terminal is not None:
            records = replace(records, read=terminal.read)
        change = Produce(
            topic,
            records,
            records.tally,
            largest_record=largest_record,
            partitioner=partitioner,
            has_keys=_has_keys(lines, is_dry_run=target.is_dry_run),
            ignores_tiered_storage=ignores_tiered_storage,
            typed_key=_key_to_check(lines, is_dry_run=target.is_dry_run),
            has_text_keys=not (isinstance(lines, JsonLineParser) or _encodes_keys(lines)),
            ask=partial(ask_about_harms, confirmed, terminal if is_interactive() else None),
            note=print_note,
        )
        if isinstance(lines, JsonLineParser):
            change = replace(change, warn=lines.warn)
        return await _run_produce(target, change, records, as_json=as_json)


async def _run_produce(
    target: ConnectionConfig, change: Produce, records: InputRecords, *, as_json: bool
) -> int:
    """Plan and apply the change, print its result and return the exit code."""
    topic = change.topic
    tally = change.tally
    # Only the topic's retention shows whether a kept timestamp loses its record.
    needs_configs = isinstance(records.lines, JsonLineParser) and records.lines.keeps_timestamp
    async with open_cluster(
        target, for_change=True, needs_configs=needs_configs, needs_discovery=True, scope=CHANGE
    ) as cluster:
        with in_background(_preload_if_distant()):
            await cluster.wait_until_reachable()
        plan = await cluster.operator.plan(change)
        if target.is_dry_run:
            return report_dry_run([plan], print_error if as_json else print_change_result)
        for warning in plan.warnings:
            print_error(f"note: {safe(warning)}")
        try:
            with _showing_progress(records), starting_writer(cluster.operator.admin, plan) as started:
                outcome = await cluster.operator.apply(started, report=report_lost)
        except AdapterError, asyncio.CancelledError:
            if as_json and (tally.records or tally.harms or (tally.lines and tally.lines.unknown)):
                _print_json_summary(topic, tally)
            raise
    return _report_result(topic, outcome, tally, as_json=as_json)


async def _preload_if_distant() -> None:
    """Load the code that plans and sends records while the first connection is still being opened."""
    await asyncio.sleep(MIN_ROUND_TRIP_S)

    import_module("ktui.adapters.changes.executor")
    load_producer_codecs()


def _encodes_keys(lines: LineParser) -> bool:
    return bool(lines.encoders and lines.encoders.key)


def _key_to_check(lines: LineParser, *, is_dry_run: bool) -> bytes | None:
    """Return the key to compare with the topic's keys. That costs fetches, which a script's loop would repeat."""
    return lines.key if (is_dry_run or sys.stderr.isatty()) and not _encodes_keys(lines) else None


def _has_keys(lines: LineParser, *, is_dry_run: bool) -> bool:
    """Return whether the options show that records are partitioned by key. A dry run assumes that JSON has keys."""
    if lines.partition is not None:
        return False
    if isinstance(lines, JsonLineParser):
        return is_dry_run and not lines.keeps_partition
    return lines.key is not None or lines.separator is not None


@contextmanager
def _showing_progress(records: InputRecords) -> Iterator[None]:
    """Count the lines on the terminal while the block runs, unless the user is typing them there."""
    line = ProgressLine()

    async def count() -> None:
        await asyncio.sleep(_PROGRESS_DELAY_S)
        while sys.stderr.isatty() and not os.isatty(0):
            line.show(f"lines read: {records.position.lines:,}")
            await asyncio.sleep(_PROGRESS_INTERVAL_S)

    counting = asyncio.create_task(count())
    try:
        yield
    finally:
        counting.cancel()
        line.show("")


def _load_encoders(
    target: ConnectionConfig, topic: str, registry: RegistryOptions | None
) -> TopicEncoders | None:
    """Return the topic's encoders from the given registry, or else from the profile's schema files."""
    if registry is None:
        return load_file_encoders(target.schema_files, topic)
    return fetch_latest_encoders(
        open_registry(target, registry.url).client,
        topic,
        registry.message,
        in_headers=registry.names_in_headers,
        key_subject=registry.key_subject,
        value_subject=registry.value_subject,
    )


def _report_result(topic: str, outcome: ChangeOutcome, tally: ProduceProgress, *, as_json: bool) -> int:
    """Print the outcome of producing, as text or JSON, and return the exit code."""
    if as_json:
        _print_json_summary(topic, tally)
    elif outcome.is_done:
        print_change_result(f"{safe(outcome.message)}{_describe_offsets(tally)}")
    if not outcome.is_done:
        print_error(safe(outcome.message))
    for note in outcome.notes:
        print_error(f"note: {safe(note)}")
    return ExitCode.DONE if tally.stopped_by is None else exit_code_for(tally.stopped_by)


def _describe_offsets(tally: ProduceProgress) -> str:
    """Return a sentence with the offsets that were written, or an empty string unless exactly one partition was
    written.
    """
    descriptions = [
        f"partition {index}, "
        + (
            f"offset {written.first}"
            if written.first == written.last
            else f"offsets {written.first} to {written.last}"
        )
        for index, written in sorted(tally.landed.items())
        if written.first is not None and written.last is not None
    ]
    return f" {descriptions[0][:1].upper()}{descriptions[0][1:]}." if len(descriptions) == 1 else ""


def _print_json_summary(topic: str, tally: ProduceProgress) -> None:
    print_change_result(json.dumps(_summary_document(topic, tally)), is_json=True)


def _summary_document(topic: str, tally: ProduceProgress) -> dict[str, object]:
    """Return the JSON summary of the record counts and offsets that were written to each partition."""
    lines = tally.lines
    return {
        "topic": topic,
        "records": tally.records,
        "partitions": [
            {"partition": index, "records": written.records, "first": written.first, "last": written.last}
            for index, written in sorted(tally.landed.items())
        ],
        "harms": harm_documents(tally.harms),
        "stopped": None
        if lines is None
        else {"next_line": lines.next_line, "unwritten": lines.unwritten, "unknown": lines.unknown},
    }
