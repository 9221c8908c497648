"""Connector problems, derived from the status that workers report."""

from math import inf

import pytest

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.connectors.model import (
    CONNECT_NOT_CONFIGURED,
    Connector,
    ConnectorsSnapshot,
    ConnectorTask,
)
from ktui.adapters.connectors.problems import (
    RESTART_GRACE_S,
    are_connectors_known,
    connector_problems,
    problem_keys_by_group,
)
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.problems.model import Problem, ProblemImpact, ProblemKind, Severity, SuggestedAction

NOW = 1_000.0
KEY = "connector-failed:files"
TRACE = "org.apache.kafka.connect.errors.DataException: no JSON in the record\n\tat a.b.C(d)"


def task(number: int, state: str = "RUNNING", since: float | None = 500.0) -> ConnectorTask:
    return ConnectorTask(number, state, "w:8083", TRACE if state == "FAILED" else None, since)


def problem(
    state: str, *tasks: ConnectorTask, departed_workers: tuple[str, ...] = (), since: float | None = 500.0
) -> Problem:
    connector = Connector(
        "files", "sink", state, "w:8083", tasks, departed_workers=departed_workers, since=since
    )
    (found,) = connector_problems(ConnectorsSnapshot((connector,)), NOW)
    return found


def test_task_failure_is_critical_if_no_other_task_of_the_connector_is_running() -> None:
    found = problem("RUNNING", task(0, "FAILED", 700.0))
    assert (found.key, found.severity, found.since) == ("task-failed:files", Severity.RED, 700.0)
    assert (found.impact, found.next) == (ProblemImpact(tasks=1, tasks_running=0), SuggestedAction.RESTART)
    assert found.reason == "no JSON in the record (DataException)"


def test_task_failure_is_a_warning_if_another_task_of_the_connector_is_running() -> None:
    found = problem("RUNNING", task(0), task(1, "FAILED"))
    assert (found.kind, found.severity) == (ProblemKind.TASK_FAILED, Severity.AMBER)
    assert problem("FAILED", task(0)).severity is Severity.AMBER


def test_a_failed_connector_without_tasks_is_critical() -> None:
    found = problem("FAILED")
    assert (found.kind, found.severity, found.impact) == (
        ProblemKind.CONNECTOR_FAILED,
        Severity.RED,
        ProblemImpact(),
    )


@pytest.mark.parametrize(("since", "severity"), [(990.0, Severity.AMBER), (700.0, Severity.RED)])
def test_connector_of_a_departed_worker_becomes_critical_if_it_stays_unassigned(
    since: float, severity: Severity
) -> None:
    found = problem("UNASSIGNED", task(0, "UNASSIGNED", since), departed_workers=("w:8083",), since=since)
    assert (found.kind, found.severity, found.since) == (ProblemKind.TASK_FAILED, severity, since)
    assert (found.next, found.impact.tasks_running) == (
        SuggestedAction.WAIT if severity is Severity.AMBER else SuggestedAction.START,
        0,
    )
    assert found.reason == "its worker w:8083 is gone, and no other worker has taken over yet"


def test_unassigned_connector_turns_critical_after_the_grace_period_even_without_a_new_poll() -> None:
    lost = Connector("files", "sink", "UNASSIGNED", "w:8083", departed_workers=("w:8083",), since=NOW)
    watch = ProblemDetector()
    view = ConnectorsSnapshot((lost,))
    snapshot = ClusterSnapshot()
    assert watch.check(snapshot, connectors=view, now=NOW + 10).by_key[KEY].severity is Severity.AMBER
    assert watch.changes_at == NOW + RESTART_GRACE_S
    assert watch.check(snapshot, connectors=view, now=watch.changes_at).by_key[KEY].severity is Severity.RED
    assert watch.changes_at == inf


def test_running_paused_and_stopped_connectors_are_not_problems() -> None:
    connectors = (
        Connector("a", "sink", "RUNNING", "w:8083", (task(0),)),
        Connector("b", "sink", "PAUSED", "w:8083", (task(0, "PAUSED"),)),
        Connector("c", "source", "STOPPED", "w:8083"),
    )
    assert list(connector_problems(ConnectorsSnapshot(connectors), NOW)) == []


def test_consumer_group_of_a_sink_connector_is_mapped_to_the_problems_of_that_connector() -> None:
    failed = Connector("files", "sink", "RUNNING", "w", (task(0, "FAILED"),), group="connect-files")
    keys = problem_keys_by_group(ConnectorsSnapshot((failed,)))
    assert keys == {"connect-files": ("connector-failed:files", "task-failed:files")}


def test_connector_states_are_unknown_while_the_workers_are_unreachable() -> None:
    assert are_connectors_known(CONNECT_NOT_CONFIGURED)
    assert are_connectors_known(ConnectorsSnapshot(()))
    assert not are_connectors_known(ConnectorsSnapshot())
    assert not are_connectors_known(ConnectorsSnapshot((), "connection refused"))


def test_time_for_which_a_connector_was_paused_does_not_count_towards_a_lost_worker() -> None:
    assert problem("PAUSED", task(0, "UNASSIGNED", 990.0), departed_workers=("w:8083",)).since == 990.0
