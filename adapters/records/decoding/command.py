"""Runs a profile's decoder commands.

A command is one long-running process, started without a shell. For each line of base64 on its standard input, it
writes one line: JSON, or an empty line if it cannot decode the data. Responses carry no ID, so one surplus line would
shift all later ones. Output is therefore used only after `DecoderProcess._check_alignment` has passed.
"""

from __future__ import annotations

import atexit
import json
import os
import selectors
import signal
import subprocess
import threading
import time
from base64 import b64encode
from collections import OrderedDict
from collections.abc import Iterable
from contextlib import suppress
from pathlib import PurePath
from typing import Final

from ktui.adapters.common.data_formats import DecoderCommand
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.exact_json import parse_json_last_wins
from ktui.adapters.common.formats import format_limit
from ktui.adapters.records.decoding.formats import MAX_WHOLE_BYTES

RESPONSE_TIMEOUT_S: Final = 10.0
UNDECODED: Final = ""
"""The output for data that the command did not turn into JSON."""
_RESTART_AFTER_S: Final = 15.0
_EXIT_WAIT_S: Final = 1.0
_MAX_CACHED_BYTES: Final = 3 * MAX_WHOLE_BYTES
_ENTRY_OVERHEAD: Final = 300
_PIPE_BYTES: Final = 1 << 16
_MAX_STDERR_BYTES: Final = 300
_SURPLUS_LINE: Final = "wrote more than one line for a record; it must log to standard error"


class DecoderCommandError(ConfigError):
    """A decoder command could not start, exited, hung or broke the protocol."""


class DecoderProcess:
    """A decoder command that starts on first use, and its recent output. Any thread may use it."""

    def __init__(self, command: DecoderCommand) -> None:
        self._command = command
        self._process: subprocess.Popen[bytes] | None = None
        self._lock = threading.Lock()
        self._outputs: OrderedDict[bytes, str] = OrderedDict()
        self._cached_bytes = 0
        self._stderr = b""
        self._failure = ""
        self._restart_at = 0.0
        self._is_output_repeatable = True

    def cached(self, data: bytes) -> str | None:
        """Return the output for the data if it is known, without waiting."""
        return self._outputs.get(data)

    def failure(self, *, quotes_stderr: bool) -> str | None:
        """Return why the command has just failed, or None. Its standard error may contain record data."""
        if time.monotonic() >= self._restart_at:
            return None
        last_line = self._stderr.decode(errors="replace").strip().rpartition("\n")[2]
        detail = f" ({last_line})" if quotes_stderr and last_line else ""
        return f"the decoder command {PurePath(self._command.argv[0]).name} {self._failure}{detail}"

    def decode(self, data: bytes) -> str | None:
        """Return the JSON for the data or `UNDECODED`, blocking until it arrives. Return None if the command fails."""
        return self._decode_batch([data])[data]

    def _decode_batch(self, batch: Iterable[bytes]) -> dict[bytes, str | None]:
        """Decode like `decode`. A failure discards all new output, because it may belong to other data."""
        with self._lock:
            known = {data: self._outputs.get(data) for data in batch}
            missing = [data for data, output in known.items() if output is None]
            if not missing or time.monotonic() < self._restart_at:
                return known
            try:
                process = self._process or self._start()
                outputs = {data: self._request(process, data) for data in missing}
                self._check_alignment(process, missing[0], outputs[missing[0]])
            except (DecoderCommandError, OSError) as error:
                self._failure, self._restart_at = str(error), time.monotonic() + _RESTART_AFTER_S
                self.stop()
                return known
            for data, output in outputs.items():
                self._remember(data, output)
            return known | outputs

    def _request(self, process: subprocess.Popen[bytes], data: bytes) -> str:
        return _parse_response(self._exchange(process, b64encode(data) + b"\n"))

    def _check_alignment(self, process: subprocess.Popen[bytes], data: bytes, output: str) -> None:
        """Repeat an earlier request. Raises DecoderCommandError if responses lag behind their requests."""
        if self._is_output_repeatable and self._request(process, data) == output:
            return
        # Either the real response is still to come, or the output varies, for example with the current time.
        assert process.stdout is not None
        with selectors.DefaultSelector() as selector:
            selector.register(process.stdout, selectors.EVENT_READ)
            has_output = selector.select(RESPONSE_TIMEOUT_S if self._is_output_repeatable else 0)
        if has_output:
            _read_output(process, process.stdout.fileno(), is_request_sent=False)
            raise DecoderCommandError(_SURPLUS_LINE)
        self._is_output_repeatable = False

    def stop(self) -> None:
        """End the process and its children."""
        process, self._process = self._process, None
        if process is not None:
            atexit.unregister(self.stop)
            with process, suppress(ProcessLookupError, PermissionError):
                os.killpg(process.pid, signal.SIGKILL)

    def _start(self) -> subprocess.Popen[bytes]:
        self._stderr, pipe = b"", subprocess.PIPE
        try:
            self._process = subprocess.Popen(
                self._command.argv, stdin=pipe, stdout=pipe, stderr=pipe, bufsize=0,
                cwd=self._command.directory, start_new_session=True,
            )  # fmt: skip
        except (OSError, ValueError) as error:
            raise DecoderCommandError(f"could not be started: {getattr(error, 'strerror', error)}") from None
        atexit.register(self.stop)
        return self._process

    def _exchange(self, process: subprocess.Popen[bytes], request: bytes) -> bytearray:
        """Send one line and read one line. All pipes are served together, so that none can fill up and block."""
        stdin, stdout, stderr = (
            pipe.fileno() for pipe in (process.stdin, process.stdout, process.stderr) if pipe is not None
        )
        os.set_blocking(stdin, False)
        unsent, line, deadline = memoryview(request), bytearray(), time.monotonic() + RESPONSE_TIMEOUT_S
        with selectors.DefaultSelector() as selector:
            selector.register(stdin, selectors.EVENT_WRITE)
            selector.register(stdout, selectors.EVENT_READ)
            selector.register(stderr, selectors.EVENT_READ)
            while not line.endswith(b"\n"):
                if (remaining_s := deadline - time.monotonic()) <= 0:
                    raise DecoderCommandError(
                        f"did not respond within {RESPONSE_TIMEOUT_S:g}s; it must flush one line per record"
                    )
                ready = {key.fd for key, _ in selector.select(remaining_s)}
                if stderr in ready:
                    if not (chunk := os.read(stderr, _PIPE_BYTES)):
                        selector.unregister(stderr)
                    self._stderr = (self._stderr + chunk)[-_MAX_STDERR_BYTES:]
                if stdout in ready:
                    line += _read_output(process, stdout, is_request_sent=not unsent)
                    if len(line) > MAX_WHOLE_BYTES:
                        raise DecoderCommandError(
                            f"wrote a line of more than {format_limit(MAX_WHOLE_BYTES)}"
                        )
                if stdin in ready and not (unsent := _write_some(stdin, unsent)):
                    selector.unregister(stdin)
        return line

    def _remember(self, data: bytes, output: str) -> None:
        self._outputs[data] = output
        self._cached_bytes += len(data) + len(output) + _ENTRY_OVERHEAD
        while self._cached_bytes > _MAX_CACHED_BYTES:
            self._cached_bytes -= sum(map(len, self._outputs.popitem(last=False))) + _ENTRY_OVERHEAD


def _parse_response(line: bytearray) -> str:
    """Return the JSON in a response, or `UNDECODED`. Raises DecoderCommandError for any other line."""
    try:
        if output := line.decode("utf-8-sig").strip():
            parse_json_last_wins(output)
    except (json.JSONDecodeError, UnicodeDecodeError):
        # After a log line, each record would get the response to the previous one.
        raise DecoderCommandError("wrote a line that is not JSON; it must log to standard error") from None
    except (ValueError, RecursionError):  # The JSON contains NaN, or is nested too deeply.
        return UNDECODED
    return output


def _write_some(pipe: int, data: memoryview) -> memoryview:
    """Write what fits, and return the rest. If the process has exited, reading its output reports that."""
    try:
        return data[os.write(pipe, data[:_PIPE_BYTES]) :]
    except BrokenPipeError:
        return data[:0]


def _read_output(process: subprocess.Popen[bytes], pipe: int, *, is_request_sent: bool) -> bytes:
    """Read part of a response. Raises DecoderCommandError at the end of the output or on a surplus line."""
    chunk = os.read(pipe, _PIPE_BYTES)
    if not chunk:
        try:
            status = process.wait(_EXIT_WAIT_S)
        except subprocess.TimeoutExpired:
            raise DecoderCommandError("closed its standard output") from None
        raise DecoderCommandError(
            f"exited with status {status}" if status >= 0 else f"was killed by signal {-status}"
        )
    # A surplus line would be taken for the next record.
    if b"\n" in (chunk[:-1] if is_request_sent else chunk):
        raise DecoderCommandError(_SURPLUS_LINE)
    return chunk


_processes: dict[tuple[tuple[str, ...], str | None], DecoderProcess] = {}


def shared_process(command: DecoderCommand) -> DecoderProcess:
    """Return the one process for a command, which all topics, screens and filters share."""
    key = command.argv, command.directory
    return _processes.get(key) or _processes.setdefault(key, DecoderProcess(command))
