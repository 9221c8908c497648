"""Runs a profile's decoder commands.

A command is one long-running process, started without a shell. For each line of base64 on its standard input, it
writes one line: JSON, or an empty line if it cannot decode the data. Responses carry no ID, so one surplus line would
shift all later ones. Output is therefore used only after `_Child.check_alignment` has passed.
"""

import atexit
import fcntl
import json
import os
import selectors
import signal
import subprocess
import termios
import threading
import time
from base64 import b64encode
from collections import OrderedDict
from collections.abc import Iterable, Sequence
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
_POLL_S: Final = 0.001
_MIN_SURPLUS_WAIT_S: Final = 0.02
_MAX_SURPLUS_WAIT_S: Final = 1.0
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
        self._child: _Child | None = None
        self._lock = threading.Lock()
        self._outputs: OrderedDict[bytes, str] = OrderedDict()
        self._cached_bytes = 0
        self._stderr = b""
        self._failure = ""
        self._restart_at = 0.0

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
        return self.decode_batch([data])[data]

    def decode_batch(self, batch: Iterable[bytes]) -> dict[bytes, str | None]:
        """Decode like `decode`. If the command fails on a value, only the values before it have output."""
        with self._lock:
            known = {data: self._outputs.get(data) for data in batch}
            missing = [data for data, output in known.items() if output is None]
            if not missing or time.monotonic() < self._restart_at:
                return known
            outputs: dict[bytes, str] = {}
            try:
                self._run(missing, outputs)
            except (DecoderCommandError, OSError) as error:
                self._stderr = self._child.stderr if self._child else b""
                self.stop()
                outputs = self._salvage(missing[: min(len(outputs), len(missing) - 1)])
                self._failure = str(error)
                self._restart_at = time.monotonic() + _RESTART_AFTER_S
            for data, output in outputs.items():
                self._remember(data, output)
            return known | outputs

    def _run(self, batch: Sequence[bytes], outputs: dict[bytes, str]) -> None:
        """Add each response to `outputs`, which may be shifted if this raises DecoderCommandError or OSError."""
        if (child := self._child) is None:
            child = self._child = _Child(self._command)
            atexit.register(self.stop)
        for data in batch:
            outputs[data] = _parse_response(child.exchange(b64encode(data) + b"\n"))
        child.check_alignment(outputs)

    def _salvage(self, batch: Sequence[bytes]) -> dict[bytes, str]:
        """Decode the values before a failure again, because the failed process cannot confirm their alignment."""
        outputs: dict[bytes, str] = {}
        try:
            if batch:
                self._run(batch, outputs)
        except DecoderCommandError, OSError:
            self.stop()
            return {}
        return outputs

    def stop(self) -> None:
        """End the process and its children."""
        child = self._child
        self._child = None
        if child is not None:
            atexit.unregister(self.stop)
            child.kill()

    def _remember(self, data: bytes, output: str) -> None:
        self._outputs[data] = output
        self._cached_bytes += len(data) + len(output) + _ENTRY_OVERHEAD
        while self._cached_bytes > _MAX_CACHED_BYTES:
            self._cached_bytes -= sum(map(len, self._outputs.popitem(last=False))) + _ENTRY_OVERHEAD


class _Child:
    """One run of a decoder command, and its pipes."""

    def __init__(self, command: DecoderCommand) -> None:
        self.stderr = b""
        self._slowest_response_s = 0.0
        # The reading end stays open here, because on macOS only that end reports how much is unread.
        self._unread, self._stdin = os.pipe()
        os.set_blocking(self._stdin, False)
        try:
            self._process = subprocess.Popen(
                command.argv, stdin=self._unread, stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0,
                cwd=command.directory, start_new_session=True,
            )  # fmt: skip
        except (OSError, ValueError) as error:
            self._close_stdin()
            raise DecoderCommandError(f"could not be started: {getattr(error, 'strerror', error)}") from None

    def kill(self) -> None:
        with self._process, suppress(ProcessLookupError, PermissionError):
            os.killpg(self._process.pid, signal.SIGKILL)
        self._close_stdin()

    def _close_stdin(self) -> None:
        os.close(self._unread)
        os.close(self._stdin)

    def check_alignment(self, outputs: dict[bytes, str]) -> None:
        """Repeat one request in two parts. Raises DecoderCommandError if a surplus line is outstanding.

        A command that reads the first part has finished all earlier requests, so any output by then is surplus.
        That proves nothing if the command reads ahead, as `docker run -i` does, so the responses are also compared.
        """
        data = max(reversed(outputs), key=lambda data: (bool(data), outputs[data] != UNDECODED))
        # Otherwise one read could take the last request together with this one.
        self.exchange(b"", silence_s=0)
        self.exchange(b64encode(data), silence_s=0)
        if _parse_response(self.exchange(b"\n")) != outputs[data]:
            # Either the real response is still to come, or the output varies, for example with the current time.
            # This line may be a log line that was already on its way, so its own delay says nothing about the wait.
            wait_s = _MIN_SURPLUS_WAIT_S + 3 * self._slowest_response_s
            self.exchange(b"", silence_s=min(wait_s, _MAX_SURPLUS_WAIT_S))
        self._slowest_response_s = 0.0

    def exchange(self, request: bytes, *, silence_s: float | None = None) -> bytearray:
        """Send bytes and read one line. All pipes are served together, so that none can fill up and block.

        With `silence_s`, no line may arrive for that long, nor before the command has read all of its input.
        """
        stdout, stderr = (pipe.fileno() for pipe in (self._process.stdout, self._process.stderr) if pipe)
        unsent = memoryview(request)
        line = bytearray()
        started_at = time.monotonic()
        is_response_due = silence_s is None
        is_done = False
        with selectors.DefaultSelector() as selector:
            selector.register(self._stdin, selectors.EVENT_WRITE)
            selector.register(stdout, selectors.EVENT_READ)
            selector.register(stderr, selectors.EVENT_READ)
            while not (is_done or line.endswith(b"\n")):
                elapsed_s = time.monotonic() - started_at
                if (remaining_s := RESPONSE_TIMEOUT_S + (silence_s or 0) - elapsed_s) <= 0:
                    raise DecoderCommandError(
                        f"did not respond within {RESPONSE_TIMEOUT_S:g}s; it must flush one line per record"
                    )
                if silence_s is not None:
                    is_done = elapsed_s >= silence_s and not unsent and _is_empty(self._unread)
                    remaining_s = 0 if is_done else _POLL_S
                ready = {key.fd for key, _ in selector.select(remaining_s)}
                if stderr in ready:
                    if not (chunk := os.read(stderr, _PIPE_BYTES)):
                        selector.unregister(stderr)
                    self.stderr = (self.stderr + chunk)[-_MAX_STDERR_BYTES:]
                if stdout in ready:
                    line += _read_output(
                        self._process, stdout, is_request_sent=is_response_due and not unsent
                    )
                    if len(line) > MAX_WHOLE_BYTES:
                        raise DecoderCommandError(
                            f"wrote a line of more than {format_limit(MAX_WHOLE_BYTES)}"
                        )
                if self._stdin in ready and not (
                    unsent := unsent[os.write(self._stdin, unsent[:_PIPE_BYTES]) :]
                ):
                    selector.unregister(self._stdin)
        if is_response_due:
            self._slowest_response_s = max(self._slowest_response_s, time.monotonic() - started_at)
        return line


def _is_empty(pipe: int) -> bool:
    return not any(fcntl.ioctl(pipe, termios.FIONREAD, bytes(4)))


def _parse_response(line: bytearray) -> str:
    """Return the JSON in a response, or `UNDECODED`. Raises DecoderCommandError for any other line."""
    try:
        if output := line.decode("utf-8-sig").strip():
            parse_json_last_wins(output)
    except json.JSONDecodeError, UnicodeDecodeError:
        # After a log line, each record would get the response to the previous one.
        raise DecoderCommandError("wrote a line that is not JSON; it must log to standard error") from None
    except ValueError, RecursionError:  # The JSON contains NaN, or is nested too deeply.
        return UNDECODED
    return output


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
