"""The directory that holds the saved runs of one cluster. No failure here may stop the console."""

import hashlib
import logging
import os
import shutil
from contextlib import suppress
from pathlib import Path
from typing import Final

from ktui.adapters.common.state_directory import (
    StateFile,
)
from ktui.tui.console.saved.run import Run
lazy from ktui.tui.console.saved.run_file import SavedRun, decode_run, encode_run

log = logging.getLogger(__name__)

MAX_BYTES: Final = 4 << 20
MAX_RUNS: Final = 100
"""The number of runs that are kept per cluster, which bounds the files that a console reads at startup."""
MAX_CLUSTERS: Final = 50
"""The number of clusters that are kept, since every recreated test cluster has a new ID."""


class RunStore:
    """The saved runs of one cluster, and the file of the current run."""

    def __init__(self, root: Path, cluster_id: str) -> None:
        # The cluster chooses its ID, so the ID cannot be trusted as a file name.
        self._directory = root / hashlib.sha256(cluster_id.encode(errors="replace")).hexdigest()[:16]
        self._file: StateFile[SavedRun] | None = None

    def load(self) -> list[Run]:
        """Return the runs that are readable and within the limits, and delete those past the limits."""
        runs = []
        room = MAX_BYTES
        for number, (path, size) in enumerate(_newest_first(self._directory)):
            try:
                if number >= MAX_RUNS or size > room:
                    path.unlink()
                else:
                    room -= size
                    if path.suffix == ".json" and (saved := StateFile(path, SavedRun).load()):
                        runs.append(decode_run(saved))
            except OSError as error:
                log.warning("cannot delete the saved console state in %s: %s", path, error)
        for directory, _ in _newest_first(self._directory.parent)[MAX_CLUSTERS:]:
            if directory != self._directory:
                shutil.rmtree(directory, ignore_errors=True)
        return runs

    def save(self, run: Run) -> int:
        """Write the current run's file and return its size, or log once why that is impossible."""
        self._file = self._file or StateFile(self._directory / f"{os.urandom(8).hex()}.json", SavedRun)
        self._file.save(encode_run(run))
        with suppress(OSError):
            return self._file.path.stat().st_size
        return 0


def _newest_first(directory: Path) -> list[tuple[Path, int]]:
    """Return the entries of a directory with their sizes. Another console may be deleting some of them."""
    found = []
    with suppress(OSError):
        for path in directory.iterdir():
            with suppress(OSError):
                status = path.stat()
                found.append((status.st_mtime_ns, path, status.st_size))
    return [(path, size) for _, path, size in sorted(found, reverse=True)]
