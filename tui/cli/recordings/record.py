"""The `ktui record` command, which records the cluster state that the console shows to a file or a directory."""

from __future__ import annotations

import os
import shlex
import time
from pathlib import Path
from typing import TYPE_CHECKING, Final

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.typed.duration_text import duration_text
from ktui.adapters.typed.sizes import size_bytes
from ktui.tui.cli.amounts import Seconds
from ktui.tui.cli.connect_option import connect_option, with_connect
from ktui.tui.cli.exits import run_command, write_error
from ktui.tui.cli.help_pages import Command
from ktui.tui.cli.options import connection_options, require_address
from ktui.tui.text.formats import counted
from ktui.tui.text.sanitise import safe
from ktui.tui.text.words import MODE_WORD

if TYPE_CHECKING:
    from ktui.adapters.recordings.recorder import Progress
    from ktui.adapters.recordings.writer import Store

TELL_S: Final = 3_600.0
LEAST_BYTES: Final = 1_000_000
FILE_BYTES: Final = "1G"


def _size(_: click.Context, __: click.Parameter, text: str | None) -> int | None:
    """Parse `--max-size` into bytes. Raises BadParameter if it is invalid or too small."""
    if text is None:
        return None
    try:
        size = size_bytes(text)
    except ValueError:
        raise click.BadParameter(f"{text!r} is not a valid size. Use a value such as 500M or 2G") from None
    if size < LEAST_BYTES:
        raise click.BadParameter("must be at least 1M")
    return size


@click.command(cls=Command)
@click.argument("typed", metavar="FILE|DIR/", type=click.Path())
@click.option(
    "--max-size",
    "limit_bytes",
    callback=_size,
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
    from ktui.tui.cli.console import address_of

    require_address(target)
    target = with_connect(target, connect)
    name = target.name or address_of(target)
    file = _store(typed, name, limit_bytes, keep_s)
    run_command(lambda: _record(target, file, name, for_s))


def _store(typed: str, name: str, limit_bytes: int | None, keep_s: float | None) -> Store:
    """Return a recording directory or a recording file, depending on the path.

    Raises UsageError if `--keep` is used with a file.
    """
    from ktui.adapters.recordings.folders.places import folder_in
    from ktui.adapters.recordings.folders.writer import Keeping, RecordingFolder
    from ktui.adapters.recordings.writer import RecordingFile

    if typed.endswith(os.sep) or os.path.isdir(typed):  # noqa: PTH112 - "" is not a folder
        usual = Keeping()
        return RecordingFolder(
            folder_in(Path(typed), name), Keeping(keep_s or usual.seconds, limit_bytes or usual.bytes)
        )
    if keep_s is not None:
        raise click.UsageError(
            f"--keep requires a directory. Use {shlex.quote(typed + os.sep)} (with the trailing slash) to create it"
        )
    return RecordingFile(Path(typed), limit_bytes=limit_bytes or size_bytes(FILE_BYTES))


async def _record(target: ConnectionConfig, file: Store, name: str, for_s: float | None) -> int:
    """Record the cluster until `for_s` has passed or the command is interrupted, and print progress."""
    from ktui.adapters.recordings.session import recording_session

    started = time.monotonic()
    try:
        async with recording_session(target, file, name) as session:
            await session.connect()
            _say(_beginning(session.snapshot, file, for_s))
            herald = _Herald(file)
            until = None if for_s is None else started + for_s

            def tell() -> None:
                herald.second(session.progress, session.error, has_given_up=session.has_given_up_login)

            await session.record(tell, until=until)
    finally:
        file.close()
        if file.size:
            _say(_end(file, time.monotonic() - started))
    return 0


class _Herald:
    """A progress reporter that prints the recording's size once an hour, and errors as soon as they occur."""

    def __init__(self, file: Store) -> None:
        self._file = file
        self._told_at = time.monotonic()
        self._trouble: str | None = None
        self._has_given_up = False

    def second(self, progress: Progress, error: str | None, *, has_given_up: bool = False) -> None:
        """Print any change in the error state, and the size if a report is due. Called once per second."""
        trouble = f"cannot write the recording: {progress.failed}" if progress.failed else error
        if (trouble is None) is not (self._trouble is None):
            _say(f"{trouble}; retrying" if trouble else "recording resumed")
        self._trouble = trouble
        if has_given_up and not self._has_given_up:
            _say("authentication failed three times. ktui will retry when the credentials file changes")
        self._has_given_up = has_given_up
        if time.monotonic() - self._told_at >= TELL_S:
            self._told_at = time.monotonic()
            dropped = (
                f", {_bytes(progress.dropped_bytes)} of old data dropped" if progress.dropped_bytes else ""
            )
            _say(f"{self._file.path}: {_bytes(progress.bytes)}{dropped}")


def _beginning(snapshot: ClusterSnapshot, file: Store, for_s: float | None) -> str:
    """Return the message that says which cluster is recorded, where to and for how long."""
    brokers = counted(len(snapshot.brokers), "broker")
    how = "recording to" if file.earlier_ends_at is None else "appending to"
    cluster = f"cluster {snapshot.cluster_id or 'with unknown ID'} ({MODE_WORD[snapshot.mode]}, {brokers})"
    until = "until interrupted" if for_s is None else f"for {duration_text(round(for_s * 1000))}"
    return f"{cluster}: {how} {file.path}, at most {_bytes(file.limit_bytes)}, {until}"


def _end(file: Store, seconds: float) -> str:
    """Return the message that gives the recording's duration and size, and the command to replay it."""
    minutes, rest = divmod(int(seconds), 60)
    hours, minutes = divmod(minutes, 60)
    return (
        f"recorded for {hours}:{minutes:02}:{rest:02} to {file.path} ({_bytes(file.size)}). Play it "
        f"with: ktui replay {shlex.quote(str(file.path))}"
    )


def _bytes(size: int) -> str:
    for unit, factor in (("GB", 1e9), ("MB", 1e6), ("kB", 1e3)):
        if size >= factor:
            return f"{size / factor:.1f} {unit}"
    return f"{size} bytes"


def _say(sentence: str) -> None:
    """Print a message to standard error, prefixed with the current time in UTC."""
    stamp = time.strftime("%H:%M:%SZ", time.gmtime())
    write_error(f"{stamp} {safe(sentence)}\n")
