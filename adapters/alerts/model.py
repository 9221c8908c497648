"""What is seen to be wrong, and what is told of it. Moments are seconds since the epoch."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from ktui.adapters.problems.model import Severity
from ktui.frozen import frozen

BLIND: Final = "watcher-blind"
"""The kind of alert that is about the watcher: it cannot see the cluster, or a part of it."""
TEST: Final = "test"


@frozen
class Sighting:
    """One thing that is wrong at this moment."""

    cause: str
    """Its key, or that of another problem with which it is one incident."""
    key: str
    kind: str
    severity: Severity
    hold_s: float
    annotations: Mapping[str, str]
    subject: str | None = None
    """The broker, topic or group at which to look whether it is well."""
    since: float | None = None
    held_from: float | None = None
    """Where it takes a while to be sure of it, its hold began before it was listed."""
    is_explained: bool = False
    is_planned: bool = False
    """Whether its broker said that it would leave."""
    is_capped: bool = False
    """Whether it counts towards the limit of alerts per kind: thousands of groups or connectors can fail at once."""
    related: tuple[tuple[str, str | None], ...] = ()
    """The kind and subject of problems that would make this one red. A downgrade waits until they are ruled out."""


@frozen
class Alert:
    """Receivers know it by its labels, which never change."""

    cluster: str
    key: str
    kind: str
    severity: Severity
    starts_at: float
    annotations: Mapping[str, str]
    ends_at: float | None = None
    """None: it lasts."""

    @property
    def labels(self) -> Mapping[str, str]:
        return {
            "alertname": "Kafka" + "".join(word.capitalize() for word in self.kind.split("-")),
            "cluster_name": self.cluster,
            "key": self.key,
            "kind": self.kind,
            "severity": str(self.severity),
        }
