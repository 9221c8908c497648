"""Tracks when each connector and task entered its current state, which workers do not report."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from ktui.adapters.connectors.model import Connector

type InstanceId = tuple[str, int | None]
"""A connector name and a task ID, or None for the connector instance itself."""


class _ObservedState(NamedTuple):
    """The state and stack trace of a connector or task at one poll."""

    state: str
    trace: str | None
    """The stack trace, which changes when the instance fails again."""


def with_state_times(
    connectors: Iterable[Connector], times: Mapping[InstanceId, float | None]
) -> tuple[Connector, ...]:
    """Return the connectors with `since` set on them and their tasks from `times`, in seconds since the epoch."""
    return tuple(
        replace(
            connector,
            since=times.get((connector.name, None)),
            tasks=tuple(
                replace(task, since=times.get((connector.name, task.id))) for task in connector.tasks
            ),
        )
        for connector in connectors
    )


class StateTimes:
    """A tracker of when each connector and task entered its state.

    A change gets the time of the poll that sees it. States from before the first poll get their times from
    `learn`.
    """

    def __init__(self) -> None:
        self._observed: dict[InstanceId, _ObservedState] | None = None
        self._times: dict[InstanceId, float | None] = {}

    def observe(self, connectors: Sequence[Connector], now: float) -> tuple[Connector, ...]:
        """Record the states from a poll at `now`, and return the connectors with their state start times."""
        previous = self._observed
        self._observed = dict(_instance_states(connectors))
        self._times = {
            instance: self._times.get(instance)
            if previous is None or previous.get(instance) == state
            else now
            for instance, state in self._observed.items()
        }
        return with_state_times(connectors, self._times)

    def learn(self, reported: Mapping[InstanceId, float]) -> None:
        """Fill in the start times of states that began before the first poll."""
        self._times |= {
            instance: timestamp
            for instance, timestamp in reported.items()
            if self._times.get(instance, timestamp) is None
        }


def _instance_states(connectors: Iterable[Connector]) -> Iterator[tuple[InstanceId, _ObservedState]]:
    """Yield the ID and observed state of each connector and task."""
    for connector in connectors:
        yield (connector.name, None), _ObservedState(connector.state, connector.trace)
        yield from (
            ((connector.name, task.id), _ObservedState(task.state, task.trace)) for task in connector.tasks
        )
