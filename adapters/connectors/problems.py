"""Derives cluster problems from the connector states that workers report."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import lru_cache
from math import inf
from typing import Final

from ktui.adapters.connectors.causes import cause_of
from ktui.adapters.connectors.model import FAILED, RUNNING, Connector, ConnectorsView
from ktui.adapters.problems.model import NO_EFFECT, About, Act, Effect, Kind, Problem, Severity, key_of

RESTART_S: Final = 120.0
"""The time within which a restarted worker is expected back. Kafka Connect reassigns its tasks after five minutes."""


def connector_problems(view: ConnectorsView, now: float) -> Iterator[Problem]:
    """Yield a problem for each connector that has failed or lost a worker."""
    for connector in view.unhealthy:
        yield _build_problem(connector, now)


def are_known(view: ConnectorsView) -> bool:
    """Return whether a worker of every Connect cluster responds, or no worker is configured."""
    return not view.is_configured or (view.connectors is not None and (view.reason is None or view.is_whole))


def keys_by_group(view: ConnectorsView) -> Mapping[str, tuple[str, ...]]:
    """Return the possible problem keys of each unhealthy sink connector, by its consumer group."""
    return {
        connector.group: _problem_keys(connector)
        for connector in view.unhealthy
        if connector.group is not None
    }


def changes_at(view: ConnectorsView, now: float) -> float:
    """Return the next time at which a missing worker's grace period ends, or infinity if there is none.

    The problems change at that time even without new data.
    """
    start_times = (_problem_start(connector) for connector in view.unhealthy if not connector.can_restart)
    return min(
        (deadline for since in start_times if since is not None and (deadline := since + RESTART_S) > now),
        default=inf,
    )


def _problem_subject(connector: Connector) -> About:
    """Return the `About` value that identifies the connector in a problem."""
    return About(connector=connector.key, connect=connector.connect if connector.has_twin else None)


def _problem_keys(connector: Connector) -> tuple[str, ...]:
    """Return the keys of the connector's two possible problems: connector failed and task failed."""
    about = _problem_subject(connector)
    return key_of(Kind.CONNECTOR_FAILED, about), key_of(Kind.TASK_FAILED, about)


def _build_problem(connector: Connector, now: float) -> Problem:
    """Build the problem for an unhealthy connector, with its severity and suggested action."""
    since = _problem_start(connector)
    is_restarting = not connector.can_restart and since is not None and now - since < RESTART_S
    is_critical = not connector.running and not is_restarting
    count = len(connector.tasks)
    is_connector_level = connector.state == FAILED or connector.running == count
    return Problem(
        Kind.CONNECTOR_FAILED if is_connector_level else Kind.TASK_FAILED,
        _problem_subject(connector),
        Severity.RED if is_critical else Severity.AMBER,
        since,
        Effect(tasks=count, tasks_running=connector.running) if count else NO_EFFECT,
        Act.RESTART if connector.can_restart else Act.WAIT if is_restarting else Act.START,
        _failure_reason(connector),
    )


def _problem_start(connector: Connector) -> float | None:
    """Return when the connector or its first affected task stopped running, or None if any such time is unknown."""
    if connector.can_restart:
        return connector.worst_since
    parts = [(connector.state, connector.since), *((task.state, task.since) for task in connector.tasks)]
    known = [since for state, since in parts if state != RUNNING]
    return None if None in known else min((since for since in known if since is not None), default=None)


def _failure_reason(connector: Connector) -> str | None:
    """Return the root cause from the first available stack trace, or else a message about departed workers."""
    traces = (connector.trace, *(task.trace for task in connector.failed))
    return next(
        (cause for trace in traces if (cause := _cached_cause(trace)) is not None),
        connector.lost_worker_message,
    )


_cached_cause: Final = lru_cache(maxsize=1_000)(cause_of)
"""A cached trace summary, because traces are long and stay the same for days."""
