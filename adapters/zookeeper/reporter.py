"""Reports the events and faults of the ZooKeeper source to its sink."""

import time

from ktui.adapters.cluster.events import ClusterEvent, SourceName, SourceState, Stamp
from ktui.adapters.cluster.source import EventSink
from ktui.adapters.common.errors import FailureKind

WHERE = "zookeeper"


def zookeeper_stamp(happened_at: float | None = None, position: int | None = None) -> Stamp:
    """Return a stamp for an event observed in ZooKeeper now, with the znode's write time and zxid if known."""
    return Stamp(SourceName.ZOOKEEPER, time.time(), happened_at, position)


class SourceReporter:
    """A wrapper around the event sink that tracks open faults and reports a fault only when it changes."""

    def __init__(self, sink: EventSink) -> None:
        self._sink = sink
        self._reasons: dict[str, str] = {}

    def emit(self, *events: ClusterEvent) -> None:
        """Send events to the sink."""
        self._sink(events)

    def set_fault(
        self, what: str, reason: str | None, *, blocks: bool = False, kind: FailureKind | None = None
    ) -> None:
        """Set the reason why the part `what` cannot be read, or clear its fault if `reason` is None."""
        if self._reasons.get(what) == reason:
            return
        if reason is None:
            del self._reasons[what]
        else:
            self._reasons[what] = reason
        self._sink([SourceState(zookeeper_stamp(), what, WHERE, reason, blocks, kind=kind)])

    def reason(self, what: str) -> str | None:
        """Return the reason for the open fault of the part `what`, or None if it has none."""
        return self._reasons.get(what)


def summarize_unreadable(reasons: dict[str, str], what: str) -> str | None:
    """Return a message with the number of unreadable items and the first three reasons, or None if there are none."""
    if not reasons:
        return None
    first = "; ".join(list(reasons.values())[:3])
    return f"{len(reasons)} {what} cannot be read: {first}" + ("; …" if len(reasons) > 3 else "")
