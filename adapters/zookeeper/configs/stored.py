"""The files in which runs leave what they have learned about a cluster's ZooKeeper. Losing them is harmless."""

import hashlib
import time
from pathlib import Path
from typing import Any, Final

from ktui.adapters.client.connections.blocking.slots import FileLock
from ktui.adapters.common.state_directory import (
    StateFile,
    default_state_directory,
)

_FORMAT: Final = 1
_CLOCK_SKEW_S: Final = 300.0
"""A file server's clock may be ahead by this much."""


def digest(text: str) -> str:
    """Return a part of a file name that identifies a text without revealing it."""
    return hashlib.sha256(text.encode(errors="replace")).hexdigest()[:32]


def _directory() -> Path:
    return default_state_directory() / "zookeeper"


class StoredDocument:
    """One JSON object in the state directory. A cluster without an ID stores nothing."""

    def __init__(self, cluster_id: str | None, name: str) -> None:
        self._path = _directory() / f"{digest(cluster_id)}.{name}.json" if cluster_id else None

    @classmethod
    def matching(cls, cluster_id: str | None, pattern: str) -> list[StoredDocument]:
        """Return the cluster's documents whose names match a glob pattern."""
        try:
            paths = list(_directory().glob(f"{digest(cluster_id or '')}.{pattern}.json"))
        except OSError:
            return []
        return [cls(cluster_id, path.stem.partition(".")[2]) for path in paths]

    def lock(self) -> FileLock:
        return FileLock((self._path or _directory() / "unknown").with_suffix(".lock"))

    def age_s(self) -> float | None:
        """Return the time since the last save, or None if the file is missing or dated in the future."""
        if self._path is None:
            return None
        try:
            age_s = time.time() - self._path.stat().st_mtime
        except OSError:
            return None
        return age_s if age_s > -_CLOCK_SKEW_S else None

    def load(self) -> dict[str, Any]:
        """Return the object, which is empty if the file is missing, damaged or of a newer format."""
        document = None if self._path is None else StateFile(self._path, object).load()
        return document if isinstance(document, dict) and document.get("format") == _FORMAT else {}

    def save(self, **fields: object) -> None:
        if self._path is not None:
            StateFile(self._path, object).save({"format": _FORMAT, **fields})
