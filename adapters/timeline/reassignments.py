"""Detect the start and end of partition reassignments, with the replicas before and after.

The metadata log and ZooKeeper report replicas and reassignments together. Polling reads them in separate
requests, so a replica change stays pending until the next list of reassignments shows whether it is still in
progress.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import field

from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.timeline.kinds import EventKind
from ktui.frozen import frozen, mutable


@frozen
class ReassignmentTransition:
    """The start or end of one partition's reassignment. `before` and `after` are replica set numbers."""

    kind: EventKind
    topic: str
    index: int
    before: int
    after: int


@mutable
class ReassignmentDetector:
    """A detector of started and finished reassignments, fed by one source at a time."""

    is_noting: bool = False
    """Whether replicas and reassignments are reported separately, as with polling."""
    _pending: dict[str, dict[int, tuple[int, int]]] = field(default_factory=dict)

    def transitions(self, old: Topic, new: Topic) -> Iterator[ReassignmentTransition]:
        """Yield the reassignments that started or finished between two states of a topic."""
        previous = set(old.moving)
        current = set(new.moving)
        for index in sorted(current - previous):
            yield self._transition(EventKind.REASSIGNMENT_STARTED, old, new, index)
        for index in sorted(previous - current):
            yield self._transition(EventKind.REASSIGNMENT_FINISHED, old, new, index)

    def replicas_changed(
        self, name: str, index: int, before: int, after: int, *, is_moving: bool
    ) -> EventKind | None:
        """Handle a change of a partition's replicas, and return the event kind it implies, or None if there is
        none yet.
        """
        if self.is_noting:
            first, _ = self._pending.setdefault(name, {}).get(index, (before, after))
            self._pending[name][index] = (first, after)
            return None
        return None if is_moving else EventKind.REASSIGNMENT_FINISHED

    def drain_finished(self, topics: TopicMap) -> Iterator[ReassignmentTransition]:
        """Remove and yield the pending replica changes that are absent from the latest list of reassignments."""
        for name in list(self._pending):
            topic = topics.get(name)
            moving = set(topic.moving) if topic is not None else set()
            pending = self._pending[name]
            for index in sorted(pending.keys() - moving):
                before, after = pending.pop(index)
                if topic is not None and before != after:
                    yield ReassignmentTransition(EventKind.REASSIGNMENT_FINISHED, name, index, before, after)
            if not pending:
                del self._pending[name]

    def forget(self, name: str) -> None:
        """Discard the pending replica changes of a deleted or recreated topic."""
        self._pending.pop(name, None)

    def _transition(self, kind: EventKind, old: Topic, new: Topic, index: int) -> ReassignmentTransition:
        """Build the start or end event of a reassignment, consuming the partition's pending replica change if
        it has one.
        """
        pending = self._pending.get(new.name, {}).pop(index, None)
        before, after = pending or (_replica_set_number(old, index), _replica_set_number(new, index))
        return ReassignmentTransition(kind, new.name, index, before, after)


def _replica_set_number(topic: Topic, index: int) -> int:
    """Return the number of a partition's replica set, or 0 if the partition does not exist."""
    replicas = column(topic.table, Column.REPLICAS)
    return replicas[index] if index < len(replicas) else 0
