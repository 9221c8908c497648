"""The recording of a watched cluster."""

from __future__ import annotations

from pathlib import Path

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.live.connect import Cluster
from ktui.adapters.recordings.folders.places import folder_in
from ktui.adapters.recordings.folders.writer import Keeping, RecordingFolder
from ktui.adapters.recordings.recorder import Progress
from ktui.adapters.recordings.session import record_into


class Recording:
    """In a folder of its own within `parent`. ConfigError at once where that cannot be written."""

    def __init__(self, parent: Path, name: str, keeping: Keeping) -> None:
        self._name, self._keeping = name, keeping
        self.path = folder_in(parent, name)
        RecordingFolder(self.path, keeping).close()
        self.failure: str | None = None
        """Why nothing is written now."""

    async def run(self, cluster: Cluster) -> None:
        """Until it is cancelled; it may be run again after an error."""
        try:
            folder = RecordingFolder(self.path, self._keeping)
        except ConfigError as error:
            self.failure = f"recording has stopped: {error}"
            raise
        try:
            await record_into(cluster, folder, self._name, self._take)
        except Exception:
            self.failure = "recording has stopped; see the log"
            raise

    def _take(self, progress: Progress) -> None:
        self.failure = f"recording has stopped: {progress.failed}" if progress.failed else None
