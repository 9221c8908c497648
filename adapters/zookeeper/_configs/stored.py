"""The files in which runs leave what they have learned about a cluster's ZooKeeper. Losing them is harmless."""

from __future__ import annotations

import hashlib
import json
import logging
from typing import Any, Final

import platformdirs

from ktui.adapters.common.atomic_file import write_atomically

log = logging.getLogger(__name__)

_FORMAT: Final = 1


class StoredDocument:
    """One JSON object in the state directory. A cluster without an ID stores nothing."""

    def __init__(self, cluster_id: str | None, name: str) -> None:
        digest = hashlib.sha256((cluster_id or "").encode(errors="replace")).hexdigest()[:32]
        directory = platformdirs.user_state_path("ktui", appauthor=False) / "zookeeper"
        self._path = directory / f"{digest}.{name}.json" if cluster_id else None

    def load(self) -> dict[str, Any]:
        """Return the object, which is empty if the file is missing, damaged or of a newer format."""
        try:
            document = None if self._path is None else json.loads(self._path.read_bytes())
        except (OSError, ValueError, RecursionError):
            return {}
        return document if isinstance(document, dict) and document.get("format") == _FORMAT else {}

    def save(self, **fields: object) -> None:
        if self._path is None:
            return
        try:
            self._path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            write_atomically(
                self._path, json.dumps({"format": _FORMAT, **fields}).encode(), mode=0o600, sync=False
            )
        except OSError as error:
            log.debug("cannot save %s: %s", self._path, error)
