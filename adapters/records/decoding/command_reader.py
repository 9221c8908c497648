"""Reads keys and values through decoder commands without blocking the event loop."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from functools import lru_cache
from typing import Final

from ktui.adapters.common import daemon_thread
from ktui.adapters.common.data_formats import DecoderCommand, find_decoder_command
from ktui.adapters.common.decoded_text import DecodedText, RecordPart, TextForm
from ktui.adapters.common.formats import format_limit
from ktui.adapters.records.decoding.command import (
    UNDECODED,
    DecoderCommandError,
    DecoderProcess,
    shared_process,
)
from ktui.adapters.records.decoding.formats import MAX_WHOLE_BYTES

Request = tuple[DecoderProcess, bytes]
_MAX_QUEUED: Final = 500
"""The number of requests kept for a screen. Older ones have scrolled out of view."""


class CommandReader:
    """The access of one event loop to a profile's decoder commands."""

    def __init__(self, commands: Sequence[DecoderCommand] = (), *, has_masks: bool = False) -> None:
        self.commands = tuple(commands)
        self.process_for = lru_cache(maxsize=4096)(self._find_process)
        self.has_masks = has_masks
        self._prepared: dict[Request, str | None] = {}
        self._queued: dict[Request, Callable[[], object]] = {}
        self._is_working = False

    def _find_process(self, topic: str, part: RecordPart) -> DecoderProcess | None:
        command = find_decoder_command(self.commands, topic, part)
        return None if command is None else shared_process(command)

    def read(self, process: DecoderProcess, data: bytes) -> DecodedText | None:
        """Return the decoded data, or None if there is no output yet. Raises ValueError if it cannot be decoded."""
        if len(data) > MAX_WHOLE_BYTES:
            raise ValueError(f"too large to decode (over {format_limit(MAX_WHOLE_BYTES)})")
        output = self._prepared.get((process, data))
        output = process.cached(data) if output is None else output
        if output == UNDECODED:
            raise ValueError("the decoder command did not return JSON")
        return None if output is None else DecodedText(output, TextForm.COMMAND)

    async def prepare(self, requests: Iterable[Request]) -> None:
        """Decode the data, and keep the output until the next call. Raises DecoderCommandError."""
        wanted = [request for request in requests if len(request[1]) <= MAX_WHOLE_BYTES]
        if not wanted:
            return
        outputs = await daemon_thread.start(lambda: _decode_all(wanted), "decoder command")
        if isinstance(outputs, Exception):
            raise outputs
        self._prepared = outputs
        for (process, _), output in outputs.items():
            if output is None:
                reason = process.failure(quotes_stderr=not self.has_masks) or "the decoder command failed"
                raise DecoderCommandError(f"Cannot decode records: {reason}. Check the profile's decoders.")

    def request(self, process: DecoderProcess, data: bytes, on_change: Callable[[], object]) -> str:
        """Decode data in the background and then call `on_change`. Return the note to show until then."""
        if failure := process.failure(quotes_stderr=not self.has_masks):
            return failure
        self._queued[process, data] = on_change
        if len(self._queued) > _MAX_QUEUED:
            del self._queued[next(iter(self._queued))]
        self._work()
        return "waiting for the decoder command"

    def _work(self) -> None:
        """Hand the queued requests to a thread, unless one is still busy."""
        if self._is_working or not self._queued:
            return
        batch = self._queued

        def finish(_: object) -> None:
            self._is_working = False
            for on_change in set(batch.values()):
                on_change()
            self._work()

        daemon_thread.start(lambda: _decode_all(batch), "decoder command").add_done_callback(finish)
        self._queued = {}
        self._is_working = True


def _decode_all(requests: Iterable[Request]) -> dict[Request, str | None]:
    batches: defaultdict[DecoderProcess, list[bytes]] = defaultdict(list)
    for process, data in requests:
        batches[process].append(data)
    return {
        (process, data): output
        for process, batch in batches.items()
        for data, output in process.decode_batch(batch).items()
    }
