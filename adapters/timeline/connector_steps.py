"""Detect connectors and tasks that failed or recovered between polls, and add them to the timeline."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Final, NamedTuple, TypeAlias

from ktui.adapters.cluster.events import Stamp
from ktui.adapters.connectors.causes import cause_of
from ktui.adapters.connectors.model import BETWEEN, FAILED, Connector
from ktui.adapters.timeline.entries import Entry
from ktui.adapters.timeline.incidents import Incidents
from ktui.adapters.timeline.kinds import Kind

ITSELF: Final = -1
"""The task ID that stands for the connector itself."""
Causes: TypeAlias = Mapping[int, str | None]
"""The cause of each failure, by task ID."""


class ConnectorStep(NamedTuple):
    """A failure or recovery of a connector, or of several of its tasks with the same cause or new state."""

    connector: str
    tasks: tuple[int, ...]
    """The affected task IDs. Empty means the connector itself, or all of its failures."""
    state: str | None
    """The state as Kafka Connect names it, or None if the connector or task no longer exists."""
    cause: str | None = None
    is_over: bool = False
    """Whether the connector has no failures left."""


@dataclass(slots=True)
class ConnectorsTold:
    """A detector that compares the failed connectors and tasks with those of the previous poll.

    `_failed` is None before the first poll.
    """

    _failed: Mapping[str, Causes] | None = None
    _clusters: frozenset[str] = frozenset()
    """The Connect clusters seen so far. The first response from a new cluster only sets its baseline."""

    def follow(self, connectors: Iterable[Connector]) -> Iterator[ConnectorStep]:
        """Yield the failures and recoveries since the previous poll. The first poll yields none."""
        was, seen = self._failed, {each.key: each for each in connectors}
        now = {name: _failures(each, (was or {}).get(name, {})) for name, each in seen.items()}
        self._failed = {name: failed for name, failed in now.items() if failed}
        for name, before in (was or {}).items():
            if name not in seen:
                yield ConnectorStep(name, (), None, is_over=True)
            elif before != now[name]:
                yield from _recovered(seen[name], before, now[name])
        clusters = frozenset(each.connect for each in seen.values())
        new = clusters - self._clusters if self._clusters else frozenset()
        self._clusters |= clusters
        if was is not None:
            for name, failed in now.items():
                if seen[name].connect not in new:
                    yield from _failed(name, was.get(name, {}), failed)


def _failures(connector: Connector, was: Causes) -> Causes:
    """Return the cause of each failure of a connector and its tasks, by task ID.

    A restarting task may fail again immediately, so its previous failure counts until it is running.
    """
    own = (connector.state, connector.trace) if connector.loss is None else (FAILED, connector.loss)
    states = {ITSELF: own}
    states.update((task.id, (task.state, task.trace)) for task in connector.tasks)
    return {
        who: cause_of(trace) if state == FAILED else was[who]
        for who, (state, trace) in states.items()
        if state == FAILED or (state in BETWEEN and who in was)
    }


def _failed(name: str, before: Causes, now: Causes) -> Iterator[ConnectorStep]:
    """Yield the failures that are new or have a different cause, grouped by cause."""
    by_cause: dict[str | None, list[int]] = {}
    for who, cause in now.items():
        if who not in before or before[who] != cause:
            by_cause.setdefault(cause, []).append(who)
    for cause, some in by_cause.items():
        yield ConnectorStep(name, _tasks(some), FAILED, cause)


def _recovered(connector: Connector, before: Causes, now: Causes) -> Iterator[ConnectorStep]:
    """Yield the recovery of a whole connector, or of individual tasks grouped by their new state."""
    if not now:
        yield ConnectorStep(connector.key, (), connector.state, is_over=True)
        return
    states = {task.id: task.state for task in connector.tasks} | {ITSELF: connector.state}
    by_state: dict[str | None, list[int]] = {}
    for who in before.keys() - now.keys():
        by_state.setdefault(states.get(who), []).append(who)
    for state, some in by_state.items():
        yield ConnectorStep(connector.key, _tasks(some), state)


def _tasks(some: Iterable[int]) -> tuple[int, ...]:
    """Return the task IDs in order, or an empty tuple if they include the connector itself."""
    found = tuple(sorted(some))
    return () if ITSELF in found else found


@dataclass(slots=True)
class ConnectorStories:
    """A tracker that groups connectors that fail together into one incident, until all of them have recovered."""

    _told: ConnectorsTold = field(default_factory=ConnectorsTold)
    _groups: dict[str, str] = field(default_factory=dict)
    """The incident group of each failed connector."""

    def take(self, book: Incidents, stamp: Stamp, connectors: Iterable[Connector]) -> None:
        """Add the connector failures and recoveries since the previous poll to the incident tracker `book`."""
        for step in self._told.follow(connectors):
            kind = Kind.CONNECTOR_FAILED if step.state == FAILED else Kind.CONNECTOR_RECOVERED
            entry = Entry(
                kind, stamp, after=step.state, detail=step.cause, connector=step.connector, tasks=step.tasks
            )
            group = self._groups.setdefault(step.connector, f"connectors {stamp.seen_at}")
            if step.is_over:
                del self._groups[step.connector]
            if step.is_over and group not in self._groups.values():
                book.close(entry, group)
            elif book.is_open(group):
                book.go_on(entry, group)
            elif kind is Kind.CONNECTOR_FAILED:
                book.open(entry, group)
            else:
                book.add(entry, group)
