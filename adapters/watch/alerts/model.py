"""The data types of observed problems and of alerts. All times are in seconds since the epoch."""

from collections.abc import Mapping
from typing import Final

from ktui.adapters.problems.model import Severity
from ktui.frozen import frozen

BLIND: Final = "watcher-blind"
"""The kind of alert that fires when the watcher cannot monitor the cluster, or a part of it."""
TEST: Final = "test"


@frozen
class Observation:
    """One observation of a current problem, with the data needed to raise an alert for it."""

    cause: str
    """The problem's key, or the key of another problem that belongs to the same incident."""
    key: str
    kind: str
    severity: Severity
    hold_s: float
    """The pending period: how long the problem must last before its alert fires."""
    annotations: Mapping[str, str]
    subject: str | None = None
    """The broker, topic or group to check for recovery."""
    since: float | None = None
    pending_since: float | None = None
    """The start of the pending period, for problems that are listed only after they have lasted for a while."""
    is_explained: bool = False
    is_planned: bool = False
    """Whether the problem's broker announced its shutdown."""
    is_capped: bool = False
    """Whether it counts towards the limit of alerts per kind: thousands of groups or connectors can fail at once."""
    related: tuple[tuple[str, str | None], ...] = ()
    """The kind and subject of problems that would make this one red. A downgrade waits until they are ruled out."""
    critical_hold_s: float | None = None
    """A separate pending period for the time in which the problem is critical."""
    state: str = ""
    """Which of several states with the same key the problem is in. Each has a pending period of its own."""


@frozen
class Alert:
    """A firing or resolved alert. Receivers identify it by its labels, which never change."""

    cluster: str
    key: str
    kind: str
    severity: Severity
    starts_at: float
    annotations: Mapping[str, str]
    ends_at: float | None = None
    """The time when the alert resolved, or None while it is firing."""

    @property
    def labels(self) -> Mapping[str, str]:
        """Return the Prometheus labels that identify the alert."""
        return {
            "alertname": "Kafka" + "".join(word.capitalize() for word in self.kind.split("-")),
            "cluster_name": self.cluster,
            "key": self.key,
            "kind": self.kind,
            "severity": str(self.severity),
        }
