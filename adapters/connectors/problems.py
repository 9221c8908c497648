"""What is wrong with connectors, as their workers tell of them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import lru_cache
from math import inf
from typing import Final

from ktui.adapters.connectors.causes import cause_of
from ktui.adapters.connectors.model import FAILED, RUNNING, Connector, ConnectorsView
from ktui.adapters.problems.model import NO_EFFECT, About, Act, Effect, Kind, Problem, Severity, key_of

RESTART_S: Final = 120.0
"""A worker that is restarted is back sooner; Kafka Connect gives its tasks to others after five minutes."""


def connector_problems(view: ConnectorsView, now: float) -> Iterator[Problem]:
    """One for each connector that has failed, or whose worker is gone."""
    for connector in view.in_trouble:
        yield _problem(connector, now)


def are_known(view: ConnectorsView) -> bool:
    """Whether a worker of each cluster of Kafka Connect tells; where none was named, there is nothing to know."""
    return not view.is_asked or (view.connectors is not None and (view.reason is None or view.is_whole))


def keys_by_group(view: ConnectorsView) -> Mapping[str, tuple[str, ...]]:
    """What may be wrong with the connectors that read by these groups."""
    return {connector.group: _keys(connector) for connector in view.in_trouble if connector.group is not None}


def changes_at(view: ConnectorsView, now: float) -> float:
    """When something else is wrong although nothing new is told: a worker has not come back."""
    known = (_since(each) for each in view.in_trouble if not each.can_restart)
    return min((at for since in known if since is not None and (at := since + RESTART_S) > now), default=inf)


def _about(connector: Connector) -> About:
    return About(connector=connector.key, connect=connector.connect if connector.has_twin else None)


def _keys(connector: Connector) -> tuple[str, ...]:
    about = _about(connector)
    return key_of(Kind.CONNECTOR_FAILED, about), key_of(Kind.TASK_FAILED, about)


def _problem(connector: Connector, now: float) -> Problem:
    since = _since(connector)
    is_restarting = not connector.can_restart and since is not None and now - since < RESTART_S
    is_red = not connector.running and not is_restarting
    count = len(connector.tasks)
    is_itself = connector.state == FAILED or connector.running == count
    return Problem(
        Kind.CONNECTOR_FAILED if is_itself else Kind.TASK_FAILED,
        _about(connector),
        Severity.RED if is_red else Severity.AMBER,
        since,
        Effect(tasks=count, tasks_running=connector.running) if count else NO_EFFECT,
        Act.RESTART if connector.can_restart else Act.WAIT if is_restarting else Act.START,
        _reason(connector),
    )


def _since(connector: Connector) -> float | None:
    """When the first of what does not run stopped; None where that of one is not known."""
    if connector.can_restart:
        return connector.worst_since
    parts = [(connector.state, connector.since), *((task.state, task.since) for task in connector.tasks)]
    known = [since for state, since in parts if state != RUNNING]
    return None if None in known else min((since for since in known if since is not None), default=None)


def _reason(connector: Connector) -> str | None:
    traces = (connector.trace, *(task.trace for task in connector.failed))
    return next((cause for trace in traces if (cause := _cause(trace)) is not None), connector.loss)


_cause: Final = lru_cache(maxsize=1_000)(cause_of)
"""Traces are long, and stay the same for days."""
