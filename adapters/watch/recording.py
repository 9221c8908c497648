"""Records a watched cluster to disk."""

from pathlib import Path

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.live.connect import LiveCluster
from ktui.adapters.recordings.directories.locations import cluster_directory
from ktui.adapters.recordings.directories.writer import RecordingDirectory, RecordingRetention
from ktui.adapters.recordings.recorder import RecorderProgress
from ktui.adapters.recordings.session import record_into


class WatchRecorder:
    """A recorder that writes a watched cluster to its own directory under `parent`.

    The constructor raises ConfigError if that directory is not writable.
    """

    def __init__(self, parent: Path, name: str, keeping: RecordingRetention) -> None:
        self._name = name
        self._keeping = keeping
        self.path = cluster_directory(parent, name)
        RecordingDirectory(self.path, keeping).close()
        self.failure: str | None = None
        """The reason why recording has stopped, or None while it works."""

    async def run(self, cluster: LiveCluster) -> None:
        """Record the cluster until cancelled. This may be called again after an error."""
        try:
            directory = RecordingDirectory(self.path, self._keeping)
        except ConfigError as error:
            self.failure = f"recording has stopped: {error}"
            raise
        try:
            await record_into(cluster, directory, self._name, self._on_progress)
        except Exception:
            self.failure = "recording has stopped; see the log"
            raise

    def _on_progress(self, progress: RecorderProgress) -> None:
        """Set or clear `failure` according to a progress report."""
        self.failure = f"recording has stopped: {progress.failed}" if progress.failed else None
