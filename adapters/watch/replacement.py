"""Detects that another cluster has taken over the watched addresses, as happens after all disks were wiped.

The new cluster is usually healthy, so without this its appearance would pass for a recovery.
"""

from typing import Any, Final, NamedTuple

from ktui.adapters.problems.model import ProblemKind, Severity
from ktui.adapters.watch.alerts.model import Observation
from ktui.adapters.watch.state_store import WatchStateStore

FILE: Final = "cluster-id"
KEY: Final = f"{ProblemKind.CLUSTER_MISMATCH}:replaced"
ALERT_S: Final = 3_600.0
"""How long the alert fires. Nothing in the new cluster can show that the loss has been dealt with."""


class _Identity(NamedTuple):
    cluster_id: str
    previous_id: str | None = None
    changed_at: float = 0.0


class ReplacementDetector:
    """A detector of a changed cluster ID. It saves the ID, so that a restart of the watcher hides no change."""

    def __init__(self, store: WatchStateStore) -> None:
        self._store = store
        self._identity = store.read(FILE, _parse)
        self._is_saved = True

    def update(self, cluster_id: str | None, now: float) -> str | None:
        """Record the current cluster ID, and return a message if it has just changed."""
        before = self._identity
        message = None
        if cluster_id is not None and (before is None or before.cluster_id != cluster_id):
            self._identity = _Identity(cluster_id, None if before is None else before.cluster_id, now)
            message = None if before is None else _describe(self._identity)
            self._is_saved = False
        if not self._is_saved and self._identity is not None:
            self._is_saved = self._store.write(FILE, _serialize(self._identity))
        return message

    def observation(self, now: float) -> Observation | None:
        """Return the critical observation for a recent change, or None if there was none."""
        identity = self._identity
        if identity is None or identity.previous_id is None or abs(now - identity.changed_at) >= ALERT_S:
            return None
        annotations = {
            "summary": "the cluster was replaced",
            "description": _describe(identity),
            "next": "check whether the brokers lost their data directories, or the addresses lead to another cluster",
        }
        kind = str(ProblemKind.CLUSTER_MISMATCH)
        return Observation(KEY, KEY, kind, Severity.RED, 0.0, annotations, since=identity.changed_at)


def _describe(identity: _Identity) -> str:
    return (
        f"the cluster ID changed from {identity.previous_id} to {identity.cluster_id}, so the topics and consumer "
        "groups of the previous cluster are no longer at these addresses"
    )


def _serialize(identity: _Identity) -> object:
    return {
        "cluster_id": identity.cluster_id,
        "previous_id": identity.previous_id,
        "changed_at": identity.changed_at,
    }


def _parse(document: Any) -> _Identity:
    previous = document["previous_id"]
    return _Identity(str(document["cluster_id"]), previous and str(previous), float(document["changed_at"]))
