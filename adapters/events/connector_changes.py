"""Detect connectors and tasks that failed or recovered between polls, and add them to the timeline."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import field
from typing import Final, NamedTuple

from ktui.adapters.cluster.events import Stamp
from ktui.adapters.connectors.causes import summarize_trace
from ktui.adapters.connectors.model import FAILED, TRANSIENT_STATES, Connector
from ktui.adapters.events.entries import TimelineEntry
from ktui.adapters.events.incident_tracker import IncidentTracker
from ktui.adapters.events.kinds import EventKind
from ktui.frozen import mutable

CONNECTOR_ITSELF: Final = -1
"""The task ID that stands for the connector itself."""
type FailureCauses = Mapping[int, str | None]
"""The cause of each failure, by task ID."""


class ConnectorTransition(NamedTuple):
    """A failure or recovery of a connector, or of several of its tasks with the same cause or new state."""

    connector: str
    tasks: tuple[int, ...]
    """The affected task IDs. Empty means the connector itself, or all of its failures."""
    state: str | None
    """The state as Kafka Connect names it, or None if the connector or task no longer exists."""
    cause: str | None = None
    is_over: bool = False
    """Whether the connector has no failures left."""


@mutable
class ConnectorChangeDetector:
    """A detector that compares the failed connectors and tasks with those of the previous poll.

    `_failed` is None before the first poll.
    """

    _failed: Mapping[str, FailureCauses] | None = None
    _clusters: frozenset[str] = frozenset()
    """The Connect clusters seen so far. The first response from a new cluster only sets its baseline."""

    def update(self, connectors: Iterable[Connector]) -> Iterator[ConnectorTransition]:
        """Yield the failures and recoveries since the previous poll. The first poll yields none."""
        previous = self._failed
        seen = {connector.key: connector for connector in connectors}
        current = {
            name: _failure_causes(connector, (previous or {}).get(name, {}))
            for name, connector in seen.items()
        }
        self._failed = {name: failed for name, failed in current.items() if failed}
        for name, before in (previous or {}).items():
            if name not in seen:
                yield ConnectorTransition(name, (), None, is_over=True)
            elif before != current[name]:
                yield from _recoveries(seen[name], before, current[name])
        clusters = frozenset(connector.connect for connector in seen.values())
        new = clusters - self._clusters if self._clusters else frozenset()
        self._clusters |= clusters
        if previous is not None:
            for name, failed in current.items():
                if seen[name].connect not in new:
                    yield from _new_failures(name, previous.get(name, {}), failed)


def _failure_causes(connector: Connector, was: FailureCauses) -> FailureCauses:
    """Return the cause of each failure of a connector and its tasks, by task ID.

    A restarting task may fail again immediately, so its previous failure counts until it is running.
    """
    own = (
        (connector.state, connector.trace)
        if connector.lost_worker_message is None
        else (FAILED, connector.lost_worker_message)
    )
    states = {CONNECTOR_ITSELF: own}
    states.update((task.id, (task.state, task.trace)) for task in connector.tasks)
    return {
        task_id: summarize_trace(trace) if state == FAILED else was[task_id]
        for task_id, (state, trace) in states.items()
        if state == FAILED or (state in TRANSIENT_STATES and task_id in was)
    }


def _new_failures(name: str, before: FailureCauses, now: FailureCauses) -> Iterator[ConnectorTransition]:
    """Yield the failures that are new or have a different cause, grouped by cause."""
    by_cause: dict[str | None, list[int]] = {}
    for task_id, cause in now.items():
        if task_id not in before or before[task_id] != cause:
            by_cause.setdefault(cause, []).append(task_id)
    for cause, task_ids in by_cause.items():
        yield ConnectorTransition(name, _sorted_task_ids(task_ids), FAILED, cause)


def _recoveries(
    connector: Connector, before: FailureCauses, now: FailureCauses
) -> Iterator[ConnectorTransition]:
    """Yield the recovery of a whole connector, or of individual tasks grouped by their new state."""
    if not now:
        yield ConnectorTransition(connector.key, (), connector.state, is_over=True)
        return
    states = {task.id: task.state for task in connector.tasks} | {CONNECTOR_ITSELF: connector.state}
    by_state: dict[str | None, list[int]] = {}
    for task_id in before.keys() - now.keys():
        by_state.setdefault(states.get(task_id), []).append(task_id)
    for state, task_ids in by_state.items():
        yield ConnectorTransition(connector.key, _sorted_task_ids(task_ids), state)


def _sorted_task_ids(task_ids: Iterable[int]) -> tuple[int, ...]:
    """Return the task IDs in order, or an empty tuple if they include the connector itself."""
    ordered = tuple(sorted(task_ids))
    return () if CONNECTOR_ITSELF in ordered else ordered


@mutable
class ConnectorIncidentTracker:
    """A tracker that groups connectors that fail together into one incident, until all of them have recovered."""

    _detector: ConnectorChangeDetector = field(default_factory=ConnectorChangeDetector)
    _groups: dict[str, str] = field(default_factory=dict)
    """The incident group of each failed connector."""

    def update(self, book: IncidentTracker, stamp: Stamp, connectors: Iterable[Connector]) -> None:
        """Add the connector failures and recoveries since the previous poll to the incident tracker `book`."""
        for step in self._detector.update(connectors):
            kind = EventKind.CONNECTOR_FAILED if step.state == FAILED else EventKind.CONNECTOR_RECOVERED
            entry = TimelineEntry(
                kind, stamp, after=step.state, detail=step.cause, connector=step.connector, tasks=step.tasks
            )
            group = self._groups.setdefault(step.connector, f"connectors {stamp.seen_at}")
            if step.is_over:
                del self._groups[step.connector]
            if step.is_over and group not in self._groups.values():
                book.close(entry, group)
            elif book.is_open(group):
                book.append_to_open(entry, group)
            elif kind is EventKind.CONNECTOR_FAILED:
                book.open(entry, group)
            else:
                book.add(entry, group)
