"""The `ktui record` command, which records the cluster state that the console shows to a file or a directory."""

import os
import shlex
import time
from pathlib import Path
from typing import Final

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.formats import counted, format_limit, format_size
from ktui.adapters.common.parsing.duration_text import format_exact_duration
from ktui.adapters.common.parsing.sizes import parse_size_bytes
from ktui.adapters.common.suggestions import unbroken
from ktui.tui.cli.connect_option import connect_option, with_connect
from ktui.tui.cli.exits import ExitCode, run_command, write_error
from ktui.tui.cli.help_pages import CliCommand
from ktui.tui.cli.options import connection_options, require_address
from ktui.tui.cli.param_types import Seconds
from ktui.tui.text.labels import MODE_LABELS
from ktui.tui.text.sanitise import safe
lazy from ktui.adapters.recordings.directories.locations import cluster_directory
lazy from ktui.adapters.recordings.directories.writer import RecordingDirectory, RecordingRetention
lazy from ktui.adapters.recordings.recorder import RecorderProgress
lazy from ktui.adapters.recordings.session import recording_session
lazy from ktui.adapters.recordings.writer import RecordingFile, RecordingStore
lazy from ktui.tui.cli.console import primary_address

REPORT_INTERVAL_S: Final = 3_600.0
MIN_SIZE_BYTES: Final = 1_000_000
DEFAULT_FILE_SIZE: Final = "1G"


def _parse_max_size(_: click.Context, __: click.Parameter, text: str | None) -> int | None:
    """Parse `--max-size` into bytes. Raises BadParameter if it is invalid or too small."""
    if text is None:
        return None
    try:
        size = parse_size_bytes(text)
    except ValueError:
        raise click.BadParameter(f"{text!r} is not a valid size. Use a value such as 500M or 2G") from None
    if size < MIN_SIZE_BYTES:
        raise click.BadParameter("must be at least 1M")
    return size


@click.command(cls=CliCommand)
@click.argument("typed", metavar="FILE|DIR/", type=click.Path())
@click.option(
    "--max-size",
    "limit_bytes",
    callback=_parse_max_size,
    metavar="SIZE",
    help="Drop the oldest data when the recording exceeds this size.  [default: 1G for a file, 5G for a directory]",
)
@click.option(
    "--keep",
    "keep_s",
    type=Seconds(min=3_600),
    metavar="DURATION",
    help="How long to keep the files in a directory.  [default: 14d]",
)
@click.option(
    "--for",
    "for_s",
    type=Seconds(min=1),
    metavar="DURATION",
    help="Stop after this long, e.g. 90m or 2h.",
)
@connect_option
@connection_options
def record(
    target: ConnectionConfig,
    *,
    typed: str,
    limit_bytes: int | None,
    keep_s: float | None,
    for_s: float | None,
    connect: str | None,
) -> None:
    """Record cluster state to a file.

    Runs until interrupted. Play the recording with `ktui replay FILE`. It stays playable up to its last second,
    even after kill -9. It contains no records, passwords or sensitive configs.

    If FILE is a recording of the same cluster, ktui appends to it. Any other existing file is left untouched.

    To record for weeks, specify DIR/. ktui then starts a new file every hour, in a subdirectory named after the
    cluster. Open these recordings in the console with :earlier.
    """
    require_address(target)
    target = with_connect(target, connect)
    name = target.name or primary_address(target)
    file = _create_store(typed, name, limit_bytes, keep_s)
    run_command(lambda: _run_recording(target, file, name, for_s))


def _create_store(
    destination: str, name: str, limit_bytes: int | None, keep_s: float | None
) -> RecordingStore:
    """Return a recording directory or a recording file, depending on the path.

    Raises UsageError if `--keep` is used with a file.
    """
    if destination.endswith(os.sep) or os.path.isdir(destination):  # noqa: PTH112 - "" is not a folder
        defaults = RecordingRetention()
        return RecordingDirectory(
            cluster_directory(Path(destination), name),
            RecordingRetention(keep_s or defaults.seconds, limit_bytes or defaults.bytes),
        )
    if keep_s is not None:
        raise click.UsageError(
            f"--keep requires a directory. To create a directory, use {shlex.quote(destination + os.sep)} "
            "(with the trailing slash)"
        )
    return RecordingFile(Path(destination), limit_bytes=limit_bytes or parse_size_bytes(DEFAULT_FILE_SIZE))


async def _run_recording(
    target: ConnectionConfig, store: RecordingStore, name: str, for_s: float | None
) -> int:
    """Record the cluster until `for_s` has passed or the command is interrupted, and print progress."""
    started = time.monotonic()
    reporter = _RecordingReporter(store)
    try:
        async with recording_session(target, store, name) as session:
            await session.connect()
            # A slow login must neither use up the duration nor count as time that was not saved.
            started = time.monotonic()
            reporter = _RecordingReporter(store)
            _print_timestamped(_start_message(session.snapshot, store, for_s))
            deadline = None if for_s is None else started + for_s

            def report_progress() -> None:
                reporter.update(session.progress, session.error, has_given_up=session.has_given_up_login)

            await session.record(report_progress, until=deadline)
        reporter.count_unwritten(session.progress)  # Closing writes the last frame.
    finally:
        store.close()
        elapsed_s = time.monotonic() - started
        if reporter.write_failure is not None:
            lost = _format_duration(reporter.unwritten_s) if store.size else "all"
            _print_timestamped(
                f"{lost} of {_format_duration(elapsed_s)} was not saved: {reporter.write_failure}"
            )
        if store.size:
            _print_timestamped(_end_message(store, elapsed_s - reporter.unwritten_s))
    return ExitCode.DONE if reporter.write_failure is None else ExitCode.NO_CONNECTION


class _RecordingReporter:
    """A progress reporter that prints the recording's size once an hour, and errors as soon as they occur."""

    def __init__(self, file: RecordingStore) -> None:
        self._store = file
        self._reported_at = time.monotonic()
        self._error: str | None = None
        self._has_given_up = False
        self._counted_at = time.monotonic()
        self.unwritten_s = 0.0
        self.write_failure: str | None = None
        """The latest reason why a write failed, even if later ones have succeeded."""

    def count_unwritten(self, progress: RecorderProgress) -> None:
        """Count the time since the last call as lost if its write has failed."""
        now = time.monotonic()
        if progress.failed:
            self.unwritten_s += now - self._counted_at
            self.write_failure = progress.failed
        self._counted_at = now

    def update(self, progress: RecorderProgress, error: str | None, *, has_given_up: bool = False) -> None:
        """Print any change in the error state, and the size if a report is due. Called once per second."""
        self.count_unwritten(progress)
        current_error = f"cannot write the recording: {progress.failed}" if progress.failed else error
        if (current_error is None) is not (self._error is None):
            _print_timestamped(f"{current_error}; retrying" if current_error else "recording resumed")
        self._error = current_error
        if has_given_up and not self._has_given_up:
            _print_timestamped(
                "authentication failed three times. ktui will retry when the credentials file changes"
            )
        self._has_given_up = has_given_up
        if time.monotonic() - self._reported_at >= REPORT_INTERVAL_S:
            self._reported_at = time.monotonic()
            dropped = (
                f", {format_size(progress.dropped_bytes)} of old data dropped"
                if progress.dropped_bytes
                else ""
            )
            _print_timestamped(f"{self._store.path}: {format_size(progress.bytes)}{dropped}")


def _start_message(snapshot: ClusterSnapshot, store: RecordingStore, for_s: float | None) -> str:
    """Return the message that says which cluster is recorded, where to and for how long."""
    brokers = counted(len(snapshot.brokers), "broker")
    verb = "recording to" if store.earlier_ends_at is None else "appending to"
    cluster = f"cluster {snapshot.cluster_id or 'with unknown ID'} ({MODE_LABELS[snapshot.mode]}, {brokers})"
    until = "until interrupted" if for_s is None else f"for {format_exact_duration(round(for_s * 1000))}"
    return f"{cluster}: {verb} {store.path}, at most {format_limit(store.limit_bytes)}, {until}"


def _end_message(store: RecordingStore, seconds: float) -> str:
    """Return the message that gives the recording's duration and size, and the command to replay it."""
    return (
        f"recorded for {_format_duration(seconds)} to {store.path} ({format_size(store.size)}). Play it "
        "with: " + unbroken(f"ktui replay {shlex.quote(str(store.path))}")
    )


def _format_duration(seconds: float) -> str:
    minutes, rest = divmod(int(seconds), 60)
    hours, minutes = divmod(minutes, 60)
    return f"{hours}:{minutes:02}:{rest:02}"


def _print_timestamped(message: str) -> None:
    """Print a message to standard error, prefixed with the current time in UTC."""
    stamp = time.strftime("%H:%M:%SZ", time.gmtime())
    write_error(f"{stamp} {safe(message)}\n")
