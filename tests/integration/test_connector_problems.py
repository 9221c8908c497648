"""Connector failures on real Connect workers: the console and `ktui status` report the same problems."""

import json
import time
from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any, Final

import pytest

from ktui.adapters.common.web_address import parse_web_addresses
from ktui.adapters.connectors import problems
from ktui.adapters.problems.model import Problem, SuggestedAction
from ktui.adapters.sandbox.connect.sample_connectors import FAILING_SINK
from ktui.adapters.sandbox.spec import FaultAction
from tests.integration.connect_worker import WithConnect
from tests.integration.connector_settings import TEXT
from tests.support.clusters.factory import new_sandbox
from tests.support.figures import Report
from tests.support.live import Live, target
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.kraft, pytest.mark.extended]

SLACK_S: Final = 5.0
"""The delay with which a Connect worker records a state change."""
GONE_S: Final = 4.0
"""Shorter than the 15 s after which the sandbox reassigns the tasks of a lost Connect worker."""


@pytest.fixture(scope="module")
def connect(tmp_path_factory: pytest.TempPathFactory) -> Iterator[WithConnect]:
    yield from WithConnect.running(tmp_path_factory.mktemp("connect"), tmp_path_factory.mktemp("state"))


class Console:
    def __init__(self, live: Live, report: Report) -> None:
        self._live = live
        self._report = report

    @property
    def _wrong(self) -> Mapping[str, Problem]:
        return {
            f"{one.severity} {one.key}": one
            for one in self._live.feed.cluster_state.problems.counted_problems
        }

    def wait(self, what: str, *rows: str) -> Mapping[str, Problem]:
        """Wait until exactly these problems are reported."""
        began = time.monotonic()
        try:
            self._live.wait(lambda _: {*self._wrong} == {*rows}, SERVER_PATIENCE_S)
        except AssertionError:
            raise AssertionError(f"{what}: {[*self._wrong]}") from None
        self._report(what, f"{time.monotonic() - began:.1f} s")
        return self._wrong


@pytest.fixture
def console(connect: WithConnect, report: Report) -> Iterator[Console]:
    of = replace(
        target(connect.sandbox.bootstrap_servers), connect=parse_web_addresses((connect.url,), "a worker")
    )
    with Live(of) as live:
        yield Console(live, report)


def status(connect: WithConnect) -> Mapping[str, Any]:
    reported = json.loads(connect.real.ktui("status", "--json", *connect.at).stdout)["wrong"]
    return {f"{each['severity']} {each['key']}": each for each in reported if each["severity"] != "note"}


def test_failed_task_and_failed_connector_are_reported_until_fixed(
    connect: WithConnect, console: Console
) -> None:
    connect.wait_for(FAILING_SINK, "RUNNING", "FAILED")
    row = f"red task-failed:{FAILING_SINK}"
    failed = console.wait("a task has failed before", row)[row]
    assert (failed.impact.tasks_running, failed.impact.tasks, failed.next) == (0, 1, SuggestedAction.RESTART)
    assert "Unrecognized token 'shipment'" in (failed.reason or "")
    since = status(connect)[row]["since"]
    assert since is not None, "the topic of the workers' states tells"
    connect.fail_connector("lost")
    failed_at = time.time()
    lost = "amber connector-failed:lost"
    assert console.wait("a connector fails", row, lost)[lost].since == pytest.approx(failed_at, abs=SLACK_S)
    reported = status(connect)
    assert (reported[row]["since"], reported[row]["next"]) == (
        since,
        f"ktui connector restart {FAILING_SINK}",
    )
    assert reported[lost]["since"] is not None
    connect.real.done("connector", "edit", FAILING_SINK, TEXT, *connect.at)
    connect.request("/connectors/lost", method="DELETE")
    console.wait("both are mended")
    assert status(connect) == {}


def test_connectors_of_a_dead_connect_worker_are_reported_until_another_worker_takes_over(
    connect: WithConnect, console: Console, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The problems become critical if the worker does not return, and no new ones appear."""
    monkeypatch.setattr(problems, "RESTART_GRACE_S", GONE_S)
    connect.real.done("connector", "edit", FAILING_SINK, TEXT, *connect.at)
    two = new_sandbox(replace(connect.spec, connect_workers=2))
    two.up()
    connect.wait_until_shared()
    console.wait("two workers share them")
    (gone,) = {worker for name in connect.request("/connectors") for worker in workers_of(connect, name)} - {
        connect.url.partition("//")[2]
    }
    places = {name: workers_of(connect, name) for name in connect.request("/connectors")}
    lost = [f"task-failed:{name}" for name, (_, *tasks) in places.items() if gone in tasks]
    still = [
        f"amber connector-failed:{name}"
        for name, (own, *tasks) in places.items()
        if own == gone and gone not in tasks
    ]
    two.inject_fault(FaultAction.KILL, "connect-2")
    rows = console.wait("its worker is killed", *still, *(f"amber {key}" for key in lost))
    assert {(one.next, one.reason) for one in rows.values()} == {
        (SuggestedAction.WAIT, f"its worker {gone} is gone, and no other worker has taken over yet")
    }
    rows = console.wait("it does not come back", *still, *(f"red {key}" for key in lost))
    assert {one.next for one in rows.values()} == {SuggestedAction.START}
    assert {*status(connect)} == {*rows}
    console.wait("the other worker has taken over")


def workers_of(connect: WithConnect, name: str) -> list[str]:
    """Return the worker of the connector, followed by those of its tasks."""
    response = connect.request(f"/connectors/{name}/status")
    return [response["connector"]["worker_id"], *(task["worker_id"] for task in response["tasks"])]
