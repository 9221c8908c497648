"""The directory in which a watcher keeps its state for one cluster. JSON files are replaced atomically."""

import contextlib
import json
import logging
import os
import re
from collections.abc import Callable, Iterable
from functools import partial
from pathlib import Path
from typing import Any, Final
from urllib.parse import quote

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.file_lock import lock_now
from ktui.adapters.common.state_directory import (
    MALFORMED,
    StateFile,
    default_state_directory,
    make_private_directory,
    write_private,
)

log = logging.getLogger(__name__)


_MAX_NAME_LENGTH: Final = 200


class WatchStateStore:
    """A directory of JSON files and journals that holds a watcher's state for one cluster.

    Any process may read it. A writer must call `claim` first.
    """

    def __init__(self, cluster: str, state_directory: Path | None = None) -> None:
        self._cluster = cluster
        name = re.sub(r"^\.", "%2E", quote(cluster, safe=":", errors="replace"))[:_MAX_NAME_LENGTH]
        self.directory = (state_directory or default_state_directory()) / "watch" / name
        self._failures: dict[str, str] = {}

    @property
    def failure(self) -> str | None:
        """Return the error of a file that currently cannot be saved, or None if there is none."""
        return next(iter(self._failures.values()), None)

    def claim(self) -> int:
        """Lock the directory until the process exits or closes the returned file descriptor.

        Raises ConfigError if the directory is not writable or is already locked. Two watchers would send every
        alert twice.
        """
        try:
            make_private_directory(self.directory)
            lock = os.open(self.directory / "lock", os.O_RDWR | os.O_CREAT, 0o600)
        except OSError as error:
            reason = f"{self.directory}: {_describe_os_error(error)}"
            raise ConfigError(
                f"cannot save the alert state in {reason}; set XDG_STATE_HOME to another directory"
            ) from None
        try:
            lock_now(lock)
        except OSError:
            os.close(lock)
            advice = "stop it, or use a different XDG_STATE_HOME for this process"
            raise ConfigError(
                f"another ktui watch process is already watching {self._cluster}; {advice}"
            ) from None
        return lock

    def read[T](self, name: str, parse: Callable[[Any], T]) -> T | None:
        """Read and parse a JSON file, or return None if it is missing or invalid."""
        path = self.directory / f"{name}.json"
        document = StateFile(path, object).load()
        try:
            return None if document is None else parse(document)
        except MALFORMED as error:
            log.warning("%s cannot be read: %r", path, error)
            return None

    def write(self, name: str, document: object) -> bool:
        """Replace a JSON file atomically and return whether that worked. A full disk must not stop the watcher."""
        path = self.directory / f"{name}.json"
        try:
            write_private(path, json.dumps(document).encode(), sync=True)
        except OSError as error:
            self._failures[name] = f"{path} cannot be written: {_describe_os_error(error)}"
            return False
        self._failures.pop(name, None)
        return True

    def append(self, name: str, rows: Iterable[object]) -> bool:
        """Append rows to a journal and return whether that worked. They survive a crash, but not a power loss."""
        try:
            with open(
                self.directory / f"{name}.jsonl", "a", encoding="ascii", opener=partial(os.open, mode=0o600)
            ) as file:
                # The line break comes first, so that a row that was cut off does not corrupt the next one.
                file.write("".join(f"\n{json.dumps(row)}" for row in rows))
        except OSError:
            return False
        return True

    def read_journal[T](self, name: str, parse: Callable[[Any], T]) -> list[T]:
        """Return the rows of a journal, skipping any that are damaged."""
        rows: list[T] = []
        with contextlib.suppress(OSError):
            for line in (self.directory / f"{name}.jsonl").read_bytes().splitlines():
                with contextlib.suppress(*MALFORMED):
                    rows.append(parse(json.loads(line)))
        return rows

    def delete_journal(self, name: str) -> None:
        with contextlib.suppress(OSError):
            (self.directory / f"{name}.jsonl").unlink()


def _describe_os_error(error: OSError) -> str:
    return (error.strerror or str(error)).lower()
