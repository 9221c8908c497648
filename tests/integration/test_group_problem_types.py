"""Each kind of group problem on real clusters, beside a healthy group that is redeployed constantly.

The console and `ktui status` report the same problems, and none after recovery.
"""

import json
import time
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from pathlib import Path
from threading import Event
from typing import Any, Final

import pytest

from ktui.adapters.problems.model import Problem
from ktui.adapters.sandbox.cluster import Sandbox
from tests.integration.faulty_groups import ExpectedProblems, FaultyGroups
from tests.integration.real import Real
from tests.support.clients.readers import KINDS
from tests.support.clients.unhealthy_groups import UnhealthyGroups
from tests.support.figures import Report
from tests.support.live import Live, is_fully_loaded, target
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.extended]

DOZENS: Final = 30
SLACK_S: Final = 15.0
"""Commits and polls are a few seconds apart."""


class Console:
    """A running console that remembers every problem it has shown."""

    def __init__(self, live: Live) -> None:
        self._live = live
        self.said: dict[str, Problem] = {}

    @property
    def rows(self) -> Mapping[str, Problem]:
        return {
            f"{each.severity} {each.key}": each for each in self._live.feed.cluster_state.problems.problems
        }

    def wait(self, what: str, fact: Callable[[Mapping[str, Problem]], bool]) -> Mapping[str, Problem]:
        def is_met(_: object) -> bool:
            rows = self.rows
            self.said |= rows
            return fact(rows)

        try:
            self._live.wait(is_met, 2 * SERVER_PATIENCE_S)
        except AssertionError:
            raise AssertionError(f"{what}: {[*self.rows]}") from None
        return self.rows


@pytest.fixture
def console(healed: Sandbox) -> Iterator[Console]:
    with Live(target(healed.bootstrap_servers)) as live:
        live.wait(is_fully_loaded)
        made = Console(live)
        made.wait("nothing at first", lambda rows: not _group_problem_rows(rows))
        yield made


def _has_known_start(problem: Problem | None) -> bool:
    return problem is not None and not problem.is_at_least


def _group_problem_rows(rows: Mapping[str, Any]) -> list[str]:
    """Omit the notes, because groups that earlier tests left on the shared cluster can be listed as stopped."""
    of_groups = (row for row in rows if row.split()[1].startswith(("group-", "open-transaction:")))
    return [row for row in of_groups if not row.startswith("note group-behind:")]


def redeploy_repeatedly(groups: UnhealthyGroups, name: str, is_over: Event) -> int:
    """Replace all members of the group until `is_over` is set, and return the number of deployments."""
    count = 0
    while not is_over.is_set():
        leave = groups.join(KINDS[count % 2], name)
        groups.wait_for(name, groups.read(name) + DOZENS)
        leave()
        count += 1
    return count


def test_each_kind_of_group_problem_is_listed_with_its_start_time_until_the_group_recovers(
    console: Console, healed: Sandbox, tmp_path: Path, report: Report
) -> None:
    real = Real.of(healed, tmp_path)
    is_over = Event()
    with UnhealthyGroups(healed.bootstrap_servers) as groups, ThreadPoolExecutor(1) as deploying:
        busy = groups.topic(2)
        makes = FaultyGroups(groups)
        groups.write(busy, {0: 5, 1: 5})
        deployments = deploying.submit(redeploy_repeatedly, groups, busy, is_over)
        try:
            ill = [makes.stuck(), makes.losing(), makes.behind(), makes.creeps(), makes.waits()]
            wanted = {row for one in ill for row in one.rows}
            began = time.monotonic()
            rows = console.wait(
                "all are ill", lambda rows: all(_has_known_start(rows.get(row)) for row in wanted)
            )
            report("groups in trouble are in the list", f"{time.monotonic() - began:.1f} s")
            _check(ill, rows)
            problems = json.loads(real.ktui("status", "--json", "--groups", "30s").stdout)["wrong"]
            by_row = {f"{each['severity']} {each['key']}": each for each in problems}
            assert {*_group_problem_rows(by_row)} == wanted
            for row in wanted:
                name = row.rpartition(":")[2]
                assert by_row[row]["next"] == f"ktui group why {name}"
            began = time.monotonic()
            for one in ill:
                one.heal()
            console.wait("all are well", lambda rows: not _group_problem_rows(rows))
            report("they are well", f"{time.monotonic() - began:.1f} s")
        finally:
            is_over.set()
        report("deployments of a busy group meanwhile", str(deployments.result(SERVER_PATIENCE_S)))
        assert not [row for row in _group_problem_rows(console.said) if busy in row]
        moments = {row: datetime.fromisoformat(by_row[row]["since"]).timestamp() for row in wanted}
        assert moments == pytest.approx({row: rows[row].since for row in wanted}, abs=SLACK_S)


def _check(ill: list[ExpectedProblems], rows: Mapping[str, Problem]) -> None:
    for one in ill:
        cause, *others = (rows[row] for row in one.rows)
        assert cause.since == pytest.approx(one.since, abs=SLACK_S), cause
        assert {other.explained_by for other in others} <= {cause.key}
        for name, least in one.effect.items():
            assert getattr(cause.impact, name) >= least, cause
