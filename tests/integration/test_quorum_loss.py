"""Quorum loss and ZooKeeper outages: the missing nodes are reported, and the problems clear on recovery."""

from collections.abc import Callable

import pytest

from ktui.adapters.problems.model import ProblemKind
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction
from tests.support.live import Live, is_fully_loaded, target

SOON_S = 20.0
HEALED_S = 60.0


def wait_for(live: Live, fact: Callable[[ProblemsSnapshot], object], within_s: float) -> ProblemsSnapshot:
    live.wait(lambda _: bool(fact(live.feed.cluster_state.problems)), within_s)
    return live.feed.cluster_state.problems


@pytest.mark.extended
@pytest.mark.kraft
def test_problem_list_names_the_dead_controllers_while_the_quorum_is_lost(healed: Sandbox) -> None:
    with Live(target(healed.bootstrap_servers)) as live:
        live.wait(is_fully_loaded)
        wait_for(live, lambda view: not view.counted_problems, HEALED_S)
        healed.inject_fault(FaultAction.KILL, "controller-102")
        # If 102 was the active controller, there is no leader until the others have elected one.
        view = wait_for(live, lambda view: view.worst and view.worst.key == "controller-missing:102", SOON_S)
        assert view.by_key["controller-missing:102"].impact.may_fail == 0
        healed.inject_fault(FaultAction.KILL, "controller-101")
        view = wait_for(live, lambda view: view.worst and len(view.worst.subject.controllers) == 2, SOON_S)
        assert [problem.key for problem in view.counted_problems] == ["no-controller"]
        assert view.by_key["controller-missing:102"].reason == "connection refused"
        assert {each.id: each.responds for each in live.snapshot.controllers} == {
            101: False, 102: False, 103: True,
        }  # fmt: skip
        with Live(target(healed.bootstrap_servers)) as late:
            came = wait_for(late, lambda view: view.worst and view.worst.subject.controllers, SOON_S)
            assert came.worst is not None
            assert came.worst.subject.controllers == (101, 102)
        healed.inject_fault(FaultAction.RESTART, "controller-101")
        healed.inject_fault(FaultAction.RESTART, "controller-102")
        wait_for(live, lambda view: not view.counted_problems, HEALED_S)


@pytest.mark.extended
@pytest.mark.zookeeper
def test_problem_list_reports_a_zookeeper_outage_until_the_server_is_restarted(healed: Sandbox) -> None:
    with Live(target(healed.bootstrap_servers, zookeeper=healed.zookeeper)) as live:
        live.wait(is_fully_loaded)
        wait_for(live, lambda view: not view.counted_problems, HEALED_S)
        healed.inject_fault(FaultAction.KILL, "zookeeper-1")
        view = wait_for(live, lambda view: view.counted_problems, SOON_S)
        assert [problem.kind for problem in view.counted_problems] == [ProblemKind.ZOOKEEPER_UNREACHABLE]
        healed.inject_fault(FaultAction.RESTART, "zookeeper-1")
        wait_for(live, lambda view: not view.counted_problems, HEALED_S)
