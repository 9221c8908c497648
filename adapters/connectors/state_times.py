"""Tracks when each connector and task entered its current state, which workers do not report."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple, TypeAlias

from ktui.adapters.connectors.model import Connector

Part: TypeAlias = tuple[str, int | None]
"""A connector name and a task ID, or None for the connector instance itself."""


class _Held(NamedTuple):
    """The state and stack trace of a connector or task at one poll."""

    state: str
    trace: str | None
    """The stack trace, which changes when the instance fails again."""


def with_times(connectors: Iterable[Connector], times: Mapping[Part, float | None]) -> tuple[Connector, ...]:
    """Return the connectors with `since` set on them and their tasks from `times`, in seconds since the epoch."""
    return tuple(
        replace(
            each,
            since=times.get((each.name, None)),
            tasks=tuple(replace(task, since=times.get((each.name, task.id))) for task in each.tasks),
        )
        for each in connectors
    )


class StateTimes:
    """A tracker of when each connector and task entered its state.

    A change gets the time of the poll that sees it. States from before the first poll get their times from
    `learn`.
    """

    def __init__(self) -> None:
        self._held: dict[Part, _Held] | None = None
        self._times: dict[Part, float | None] = {}

    def dated(self, connectors: Sequence[Connector], now: float) -> tuple[Connector, ...]:
        """Record the states from a poll at `now`, and return the connectors with their state start times."""
        held, self._held = self._held, dict(_states(connectors))
        self._times = {
            part: self._times.get(part) if held is None or held.get(part) == state else now
            for part, state in self._held.items()
        }
        return with_times(connectors, self._times)

    def learn(self, told: Mapping[Part, float]) -> None:
        """Fill in the start times of states that began before the first poll."""
        self._times |= {part: at for part, at in told.items() if self._times.get(part, at) is None}


def _states(connectors: Iterable[Connector]) -> Iterator[tuple[Part, _Held]]:
    """Yield the ID and observed state of each connector and task."""
    for each in connectors:
        yield (each.name, None), _Held(each.state, each.trace)
        yield from (((each.name, task.id), _Held(task.state, task.trace)) for task in each.tasks)
