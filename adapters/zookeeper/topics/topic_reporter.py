"""Turns topic changes into events, in the order in which their znodes were written."""

from collections.abc import Collection
from typing import Final

from ktui.adapters.cluster.events import TopicsReplaced, TopicState
from ktui.adapters.zookeeper.reporter import SourceReporter, zookeeper_stamp
from ktui.adapters.zookeeper.topics.topic_store import ReadOutcome

MAX_EVENTS_PER_RESPONSE: Final = 32
"""The limit of events per response. Each event has one timestamp, and a burst can change thousands of topics."""


class TopicReporter:
    """A reporter that emits `TopicsReplaced` events for the topics follower."""

    def __init__(self, report: SourceReporter) -> None:
        self._report = report
        self._is_complete = False

    @property
    def is_complete(self) -> bool:
        """Return whether every topic of the cluster has been reported. Setting it for the first time emits an event."""
        return self._is_complete

    @is_complete.setter
    def is_complete(self, is_complete: bool) -> None:
        if is_complete and not self._is_complete:
            self._is_complete = True
            self._report.emit(TopicsReplaced(zookeeper_stamp(), (), is_complete=True))

    def report(self, changed: Collection[TopicState] = (), removed: Collection[str] = ()) -> None:
        """Emit an event for changed and removed topics, without the time of the change."""
        if changed or removed:
            event = TopicsReplaced(
                zookeeper_stamp(), list(changed), list(removed), is_complete=self._is_complete
            )
            self._report.emit(event)

    def report_outcome(self, outcome: ReadOutcome) -> None:
        """Emit events for the topics that a response changed, stamped with their write times.

        Events of the initial load have no write time, because those topics did not just change.
        """
        changed = outcome.changed
        if not self._is_complete:
            self.report(changed)
            return
        size = -(-len(changed) // MAX_EVENTS_PER_RESPONSE) or 1
        for start in range(0, len(changed), size):
            zxid, written_at = outcome.written[start]
            self._report.emit(
                TopicsReplaced(
                    zookeeper_stamp(written_at, zxid if zxid >= 0 else None),
                    changed[start : start + size],
                    is_complete=True,
                )
            )
