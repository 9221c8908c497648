"""Defines the protocols between metadata sources and the code that consumes their events."""

from collections.abc import Collection, Sequence
from typing import Protocol

from ktui.adapters.cluster.events import ClusterEvent, SourceName


class EventSink(Protocol):
    """A callback that receives batches of cluster events from a source."""

    def __call__(self, events: Sequence[ClusterEvent]) -> None: ...


class ClusterSource(Protocol):
    """A source of cluster metadata events, such as polling, ZooKeeper or the metadata log."""

    name: SourceName

    async def run(self, sink: EventSink) -> None:
        """Send events to `sink` until cancelled or until an error occurs."""

    def set_visible_topics(self, topics: Collection[str]) -> None:
        """Set the topics that are on screen, which are polled more often than the others."""

    def refresh(self) -> None:
        """Poll everything immediately."""

    def report_all(self) -> None:
        """Report the full state again, whether or not it has changed."""

    def heard_at(self) -> float | None:
        """Return the `time.monotonic()` of the last response, or None if there has been none."""
