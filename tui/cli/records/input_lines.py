"""Reads records from standard input line by line, without blocking the event loop."""

from __future__ import annotations

import asyncio
import os
from collections.abc import AsyncIterator, Callable
from dataclasses import field
from functools import partial
from typing import Final

from ktui.adapters.changes.operations.produce import ProduceProgress
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.records.writing.lines import MAX_LINE_BYTES, LineParser
from ktui.adapters.records.writing.new_records import NewRecord
from ktui.frozen import frozen

_CHUNK_BYTES: Final = 1 << 18
_SIGNAL_GRACE_S: Final = 0.001
_LINES_PER_YIELD: Final = 500
"""The number of lines to parse before yielding to the event loop."""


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

    async def __aiter__(self) -> AsyncIterator[NewRecord | None]:
        line_number, buffer = 1, bytearray()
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
            first, *others = chunk.split(b"\n")
            buffer += first
            self._check_length(buffer, line_number)
            for start in others:
                record = self.lines.parse_line(bytes(buffer), line_number)
                if record is not None:
                    yield record
                line_number += 1
                buffer = bytearray(start)
                if line_number % _LINES_PER_YIELD == 0:
                    await asyncio.sleep(0)
        record = self.lines.parse_line(bytes(buffer), line_number) if buffer else None
        if record is not None:
            yield record

    def _check_length(self, buffer: bytearray, line_number: int) -> None:
        """Raise an error if the buffered line is already too long to become a record."""
        limit = self.tally.limit
        longest = (
            MAX_LINE_BYTES
            if limit is None
            else min(MAX_LINE_BYTES, self.lines.max_line_bytes(limit.uncompressed_bytes))
        )
        if len(buffer) <= longest:
            return
        if limit is None or longest == MAX_LINE_BYTES:
            raise ConfigError(f"line {line_number} is longer than {longest:,} bytes")
        raise limit.too_large_error(line_number, f"a line of more than {longest:,} bytes")

    def _start_read(self) -> asyncio.Future[bytes | Exception]:
        """Start reading the next chunk in a thread, and return a future for the data or the error."""
        return daemon_thread.start(partial(self.read, _CHUNK_BYTES), "standard input")
