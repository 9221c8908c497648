"""Standard input, line by line, without ever waiting for it on the loop."""

from __future__ import annotations

import asyncio
import os
from collections.abc import AsyncIterator, Callable
from dataclasses import field
from functools import partial
from typing import Final

from ktui.adapters.changes.operations.produce import Tally
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.records.writing.lines import LONGEST_LINE, InputLines
from ktui.adapters.records.writing.new_records import NewRecord
from ktui.frozen import frozen

_CHUNK: Final = 1 << 18
_SIGNAL_S: Final = 0.001
_STRETCH: Final = 500
"""Records between two looks at what else there is to do."""


@frozen
class InputRecords:
    """Records of a stream of lines; None whenever nothing more has come yet. Gone through once.

    One chunk is read ahead: whoever writes to the stream waits as long as we do.
    """

    lines: InputLines
    read: Callable[[int], bytes] = field(default=partial(os.read, 0))
    tally: Tally = field(default_factory=Tally)
    """Says how large a record may be, so that no more is kept of a line."""

    async def __aiter__(self) -> AsyncIterator[NewRecord | None]:
        number, kept = 1, bytearray()
        reading = self._next_chunk()
        while True:
            if not reading.done():
                yield None
            chunk = await reading
            if isinstance(chunk, Exception):
                raise ConfigError(f"cannot read standard input: {chunk}") from chunk
            if not chunk:
                # Ctrl-C also ends the command that feeds the pipe. Let the loop handle the signal first, or the
                # input would look complete and a truncated last line would be written.
                await asyncio.sleep(_SIGNAL_S)
                break
            reading = self._next_chunk()
            first, *others = chunk.split(b"\n")
            kept += first
            self._check_length(kept, number)
            for start in others:
                record = self.lines.record(bytes(kept), number)
                if record is not None:
                    yield record
                number += 1
                kept = bytearray(start)
                if number % _STRETCH == 0:
                    await asyncio.sleep(0)
        record = self.lines.record(bytes(kept), number) if kept else None
        if record is not None:
            yield record

    def _check_length(self, kept: bytearray, number: int) -> None:
        limit = self.tally.limit
        longest = (
            LONGEST_LINE if limit is None else min(LONGEST_LINE, self.lines.longest(limit.uncompressed_bytes))
        )
        if len(kept) <= longest:
            return
        if limit is None or longest == LONGEST_LINE:
            raise ConfigError(f"line {number} is longer than {longest:,} bytes")
        raise limit.refusal(number, f"a line of more than {longest:,} bytes")

    def _next_chunk(self) -> asyncio.Future[bytes | Exception]:
        return daemon_thread.start(partial(self.read, _CHUNK), "standard input")
