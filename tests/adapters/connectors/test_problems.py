"""What is wrong with connectors, by what their workers tell."""

from __future__ import annotations

from math import inf

import pytest

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.connectors.model import NOT_ASKED, Connector, ConnectorsView, Task
from ktui.adapters.connectors.problems import RESTART_S, are_known, connector_problems, keys_by_group
from ktui.adapters.live.problems import ProblemWatch
from ktui.adapters.problems.model import Act, Effect, Kind, Problem, Severity

NOW = 1_000.0
KEY = "connector-failed:files"
TRACE = "org.apache.kafka.connect.errors.DataException: no JSON in the record\n\tat a.b.C(d)"


def task(number: int, state: str = "RUNNING", since: float | None = 500.0) -> Task:
    return Task(number, state, "w:8083", TRACE if state == "FAILED" else None, since)


def problem(state: str, *tasks: Task, gone: tuple[str, ...] = (), since: float | None = 500.0) -> Problem:
    connector = Connector("files", "sink", state, "w:8083", tasks, gone=gone, since=since)
    (found,) = connector_problems(ConnectorsView((connector,)), NOW)
    return found


def test_a_connector_none_of_whose_tasks_runs_is_red() -> None:
    found = problem("RUNNING", task(0, "FAILED", 700.0))
    assert (found.key, found.severity, found.since) == ("task-failed:files", Severity.RED, 700.0)
    assert (found.effect, found.next) == (Effect(tasks=1, tasks_running=0), Act.RESTART)
    assert found.reason == "no JSON in the record (DataException)"


def test_it_is_amber_where_some_tasks_run() -> None:
    found = problem("RUNNING", task(0), task(1, "FAILED"))
    assert (found.kind, found.severity) == (Kind.TASK_FAILED, Severity.AMBER)
    assert problem("FAILED", task(0)).severity is Severity.AMBER


def test_a_connector_that_failed_itself() -> None:
    found = problem("FAILED")
    assert (found.kind, found.severity, found.effect) == (Kind.CONNECTOR_FAILED, Severity.RED, Effect())


@pytest.mark.parametrize(("since", "severity"), [(990.0, Severity.AMBER), (700.0, Severity.RED)])
def test_a_worker_that_is_gone_is_red_when_it_does_not_come_back(since: float, severity: Severity) -> None:
    found = problem("UNASSIGNED", task(0, "UNASSIGNED", since), gone=("w:8083",), since=since)
    assert (found.kind, found.severity, found.since) == (Kind.TASK_FAILED, severity, since)
    assert (found.next, found.effect.tasks_running) == (
        Act.WAIT if severity is Severity.AMBER else Act.START,
        0,
    )
    assert found.reason == "its worker w:8083 is gone, and no other worker has taken over yet"


def test_it_turns_red_although_nothing_new_is_told() -> None:
    lost = Connector("files", "sink", "UNASSIGNED", "w:8083", gone=("w:8083",), since=NOW)
    watch, view = ProblemWatch(), ConnectorsView((lost,))
    snapshot = ClusterSnapshot()
    assert watch.check(snapshot, connectors=view, now=NOW + 10).by_key[KEY].severity is Severity.AMBER
    assert watch.changes_at == NOW + RESTART_S
    assert watch.check(snapshot, connectors=view, now=watch.changes_at).by_key[KEY].severity is Severity.RED
    assert watch.changes_at == inf


def test_what_does_its_work_or_was_stopped_is_well() -> None:
    connectors = (
        Connector("a", "sink", "RUNNING", "w:8083", (task(0),)),
        Connector("b", "sink", "PAUSED", "w:8083", (task(0, "PAUSED"),)),
        Connector("c", "source", "STOPPED", "w:8083"),
    )
    assert list(connector_problems(ConnectorsView(connectors), NOW)) == []


def test_the_group_of_a_sink_tells_what_may_be_wrong() -> None:
    failed = Connector("files", "sink", "RUNNING", "w", (task(0, "FAILED"),), group="connect-files")
    keys = keys_by_group(ConnectorsView((failed,)))
    assert keys == {"connect-files": ("connector-failed:files", "task-failed:files")}


def test_workers_that_do_not_answer_are_not_known() -> None:
    assert are_known(NOT_ASKED)
    assert are_known(ConnectorsView(()))
    assert not are_known(ConnectorsView())
    assert not are_known(ConnectorsView((), "connection refused"))
