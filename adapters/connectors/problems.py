"""Derives cluster problems from the connector states that workers report."""

from collections.abc import Iterator, Mapping
from functools import lru_cache
from math import inf
from typing import Final

from ktui.adapters.connectors.causes import summarize_trace
from ktui.adapters.connectors.model import FAILED, UNASSIGNED, Connector, ConnectorsSnapshot
from ktui.adapters.problems.model import (
    NO_EFFECT,
    Problem,
    ProblemImpact,
    ProblemKind,
    ProblemSubject,
    Severity,
    SuggestedAction,
    problem_key,
)

RESTART_GRACE_S: Final = 120.0
"""The time within which a restarted worker is expected back. Kafka Connect reassigns its tasks after five minutes."""


def connector_problems(view: ConnectorsSnapshot, now: float) -> Iterator[Problem]:
    """Yield a problem for each connector that has failed or lost a worker."""
    for connector in view.unhealthy:
        yield _build_problem(connector, now)


def are_connectors_known(view: ConnectorsSnapshot) -> bool:
    """Return whether a worker of every Connect cluster responds, or no worker is configured."""
    return not view.is_configured or (view.connectors is not None and (view.reason is None or view.is_whole))


def problem_keys_by_group(view: ConnectorsSnapshot) -> Mapping[str, tuple[str, ...]]:
    """Return the possible problem keys of each unhealthy sink connector, by its consumer group."""
    return {
        connector.group: _problem_keys(connector)
        for connector in view.unhealthy
        if connector.group is not None
    }


def next_escalation_time(view: ConnectorsSnapshot, now: float) -> float:
    """Return the next time at which a missing worker's grace period ends, or infinity if there is none.

    The problems change at that time even without new data.
    """
    start_times = (_problem_start(connector) for connector in view.unhealthy if not connector.can_restart)
    return min(
        (
            deadline
            for since in start_times
            if since is not None and (deadline := since + RESTART_GRACE_S) > now
        ),
        default=inf,
    )


def _problem_subject(connector: Connector) -> ProblemSubject:
    """Return the `ProblemSubject` value that identifies the connector in a problem."""
    return ProblemSubject(
        connector=connector.key, connect=connector.connect if connector.has_namesake else None
    )


def _problem_keys(connector: Connector) -> tuple[str, ...]:
    """Return the keys of the connector's two possible problems: connector failed and task failed."""
    subject = _problem_subject(connector)
    return problem_key(ProblemKind.CONNECTOR_FAILED, subject), problem_key(ProblemKind.TASK_FAILED, subject)


def _build_problem(connector: Connector, now: float) -> Problem:
    """Build the problem for an unhealthy connector, with its severity and suggested action."""
    since = _problem_start(connector)
    is_restarting = not connector.can_restart and since is not None and now - since < RESTART_GRACE_S
    is_critical = not connector.running and not is_restarting
    count = len(connector.tasks)
    is_connector_level = connector.state == FAILED or connector.running == count
    return Problem(
        ProblemKind.CONNECTOR_FAILED if is_connector_level else ProblemKind.TASK_FAILED,
        _problem_subject(connector),
        Severity.RED if is_critical else Severity.AMBER,
        since,
        ProblemImpact(tasks=count, tasks_running=connector.running) if count else NO_EFFECT,
        SuggestedAction.RESTART
        if connector.can_restart
        else SuggestedAction.WAIT
        if is_restarting
        else SuggestedAction.START,
        _failure_reason(connector),
    )


def _problem_start(connector: Connector) -> float | None:
    """Return when the connector or its first affected task stopped running, or None if any such time is unknown."""
    if connector.can_restart:
        return connector.worst_since
    parts = [(connector.state, connector.since), *((task.state, task.since) for task in connector.tasks)]
    known = [since for state, since in parts if state == UNASSIGNED]
    return None if None in known else min((since for since in known if since is not None), default=None)


def _failure_reason(connector: Connector) -> str | None:
    """Return the root cause from the first available stack trace, or else a message about departed workers."""
    traces = (connector.trace, *(task.trace for task in connector.failed))
    return next(
        (cause for trace in traces if (cause := _cached_cause(trace)) is not None),
        connector.lost_worker_message,
    )


_cached_cause: Final = lru_cache(maxsize=1_000)(summarize_trace)
"""A cached trace summary, because traces are long and stay the same for days."""
