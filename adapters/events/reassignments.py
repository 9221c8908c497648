"""Detect the start and end of partition reassignments, with the replicas before and after.

The metadata log and ZooKeeper report replicas and reassignments together. Polling reads them in separate
requests, and either can be ahead. A replica change stays pending until the next list of reassignments shows whether
it is still in progress, and a reassignment that has left the list waits for the replicas that show how it ended.
"""

from collections.abc import Collection, Iterator
from dataclasses import field
from typing import Final

from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.replica_sets import EMPTY_REPLICA_SET, lookup_replicas
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.events.kinds import EventKind
from ktui.frozen import frozen, mutable

_LISTS_UNTIL_FINAL: Final = 3
"""The number of lists without a reassignment after which unchanged replicas count as its result."""


@frozen
class ReassignmentTransition:
    """The start or end of one partition's reassignment. `before` and `after` are replica set numbers."""

    kind: EventKind
    topic: str
    index: int
    before: int
    after: int


def ending_kind(during: int, adding: Collection[int], after: int) -> EventKind:
    """Return how a reassignment has ended, given the replica set numbers during and after it.

    Kafka ends both ways alike. A cancellation drops the replicas being added, and keeps those being removed.
    """
    original = set(lookup_replicas(during)).difference(adding)
    final = set(lookup_replicas(after))
    is_canceled = final <= original if adding else final == original
    return EventKind.REASSIGNMENT_CANCELED if is_canceled else EventKind.REASSIGNMENT_FINISHED


@mutable
class _Unlisted:
    """A reassignment that polling no longer lists, and whose result the replicas may not show yet."""

    during: int
    adding: tuple[int, ...]
    lists: int = 0

    def leaves_replicas_unchanged(self, topic: Topic, index: int) -> bool:
        """Return whether the current replicas are final. Kafka lists those that it is removing last."""
        replicas = lookup_replicas(_set_number(topic, index))
        in_sync = lookup_replicas(_set_number(topic, index, Column.ISR))
        if any(broker in replicas and broker not in in_sync for broker in self.adding):
            return False
        only_adds = bool(replicas) and replicas[-1] in self.adding
        return only_adds or self.lists >= _LISTS_UNTIL_FINAL

    def end(self, name: str, index: int, after: int) -> ReassignmentTransition:
        """Return the reassignment's end with these final replicas."""
        kind = ending_kind(self.during, self.adding, after)
        return ReassignmentTransition(kind, name, index, self.during, after)


@mutable
class ReassignmentDetector:
    """A detector of started and ended reassignments, fed by one source at a time."""

    is_noting: bool = False
    """Whether replicas and reassignments are reported separately, as with polling."""
    _pending: dict[str, dict[int, tuple[int, int]]] = field(default_factory=dict)
    _unlisted: dict[str, dict[int, _Unlisted]] = field(default_factory=dict)

    def unlisted(self, name: str) -> dict[int, tuple[int, ...]]:
        """Return the new replicas of each reassignment that has left the list, but has not been reported as ended."""
        return {index: each.adding for index, each in self._unlisted.get(name, {}).items()}

    def transitions(self, old: Topic, new: Topic) -> Iterator[ReassignmentTransition]:
        """Yield the reassignments that started or ended between two states of a topic."""
        name = new.name
        previous = set(old.moving)
        current = set(new.moving)
        for index in sorted(current - previous):
            before, after = self._take_replicas(old, new, index)
            if (earlier := self._unlisted.get(name, {}).pop(index, None)) is not None:
                yield ReassignmentTransition(
                    EventKind.REASSIGNMENT_ENDED, name, index, earlier.during, before
                )
            yield ReassignmentTransition(EventKind.REASSIGNMENT_STARTED, name, index, before, after)
        added = dict(old.adding)
        for index in sorted(previous - current):
            has_changed = index in self._pending.get(name, ())
            before, after = self._take_replicas(old, new, index)
            adding = added.get(index)
            if adding is None:  # Older recordings do not say which replicas are new.
                yield ReassignmentTransition(EventKind.REASSIGNMENT_FINISHED, name, index, before, after)
            elif self.is_noting and (
                not has_changed or {*lookup_replicas(before), *adding} <= {*lookup_replicas(after)}
            ):
                self._unlisted.setdefault(name, {})[index] = _Unlisted(after, adding)
            else:
                yield ReassignmentTransition(ending_kind(before, adding, after), name, index, before, after)

    def replicas_changed(
        self, name: str, index: int, before: int, after: int, *, is_moving: bool
    ) -> ReassignmentTransition | None:
        """Handle a change of a partition's replicas, and return the end that it implies, if any."""
        unlisted = self._unlisted.get(name, {})
        if index in unlisted and set(lookup_replicas(before)) < set(lookup_replicas(after)):
            unlisted[index].during = after  # The replicas have only now caught up with the start.
            return None
        if index in unlisted:
            return unlisted.pop(index).end(name, index, after)
        if self.is_noting:
            first, _ = self._pending.setdefault(name, {}).get(index, (before, after))
            self._pending[name][index] = (first, after)
            return None
        if is_moving:
            return None
        return ReassignmentTransition(EventKind.REASSIGNMENT_FINISHED, name, index, before, after)

    def drain_ended(self, topics: TopicMap) -> Iterator[ReassignmentTransition]:
        """Remove and yield the reassignments whose end is certain after the latest list of reassignments."""
        for name in {**self._pending, **self._unlisted}:
            if (topic := topics.get(name)) is None:
                self.forget(name)
            else:
                yield from self._drain_unlisted(topic)
                yield from self._drain_pending(topic)

    def forget(self, name: str) -> None:
        """Discard what is pending for a deleted or recreated topic."""
        self._pending.pop(name, None)
        self._unlisted.pop(name, None)

    def _drain_unlisted(self, topic: Topic) -> Iterator[ReassignmentTransition]:
        """Yield the ends that leave the replicas as they were during the reassignment."""
        for index, move in self._unlisted.pop(topic.name, {}).items():
            move.lists += 1
            if move.leaves_replicas_unchanged(topic, index):
                yield move.end(topic.name, index, move.during)
            else:
                self._unlisted.setdefault(topic.name, {})[index] = move

    def _drain_pending(self, topic: Topic) -> Iterator[ReassignmentTransition]:
        """Yield the reassignments that were too short to appear in any list."""
        moving = set(topic.moving)
        for index, (before, after) in sorted(self._pending.pop(topic.name, {}).items()):
            old = set(lookup_replicas(before))
            new = set(lookup_replicas(after))
            # The list can be older than the replicas of a reassignment that has just started.
            is_copying = old < new and not new - old <= set(
                lookup_replicas(_set_number(topic, index, Column.ISR))
            )
            if index in moving or is_copying:
                self._pending.setdefault(topic.name, {})[index] = (before, after)
            elif before != after:
                yield ReassignmentTransition(
                    EventKind.REASSIGNMENT_FINISHED, topic.name, index, before, after
                )

    def _take_replicas(self, old: Topic, new: Topic, index: int) -> tuple[int, int]:
        """Return a partition's replicas before and after, consuming its pending change if it has one."""
        pending = self._pending.get(new.name, {}).pop(index, None)
        return pending or (_set_number(old, index), _set_number(new, index))


def _set_number(topic: Topic, index: int, which: Column = Column.REPLICAS) -> int:
    """Return the number of a partition's replica set or ISR, which is empty if the partition does not exist."""
    sets = column(topic.table, which)
    return sets[index] if index < len(sets) else EMPTY_REPLICA_SET
