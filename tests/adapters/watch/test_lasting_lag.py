"""A group's alert outlasts a brief improvement."""

from dataclasses import replace

import pytest

from ktui.adapters.groups.model import LagStatus, Stall
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.problems.limits import ProblemLimits
from ktui.adapters.problems.model import Problem, ProblemKind, ProblemSubject, Severity
from ktui.adapters.watch.alerts.lasting_lag import is_still_lagging
from tests.adapters.watch.scripted_watcher import ScriptedWatcher, with_problems
from tests.tui.group_builders import READER, detail, listed, part, view


def lagging(behind_s: float, stalled_s: float, *problems: Problem) -> ClusterState:
    dipped = part(0, 5, 900, status=LagStatus.OK, behind_s=behind_s, stall=Stall(stalled_s, None, True))
    return replace(with_problems(*problems), groups=view(listed("g"), details={"g": detail("g", dipped)}))


@pytest.mark.slow
@pytest.mark.parametrize("kind", [ProblemKind.GROUP_BEHIND, ProblemKind.GROUP_STUCK])
def test_alert_resolves_only_after_a_lasting_recovery(kind: ProblemKind) -> None:
    problem = Problem(kind, ProblemSubject(group="g"), Severity.AMBER)
    with ScriptedWatcher() as watcher:
        assert [alert.key for alert in watcher.show(lagging(1800, 400, problem), 400)] == [problem.key]
        for stalled_s in range(0, 120, 10):
            assert not watcher.show(lagging(1800, stalled_s), 10)
        assert [alert.key for alert in watcher.show(lagging(5, 1), 90)] == [problem.key]


@pytest.mark.parametrize(
    ("allowance_s", "behind_s", "is_held"), [(60, 120, False), (60, 400, True), (3600, 400, False)]
)
def test_allowance_can_only_raise_the_lag_that_holds_an_alert(
    allowance_s: float, behind_s: float, is_held: bool
) -> None:
    group = lagging(behind_s, 1).groups.details["g"]
    limits = ProblemLimits((("g", allowance_s),))
    assert is_still_lagging(ProblemKind.GROUP_BEHIND, group, limits) is is_held


@pytest.mark.parametrize(("assigned", "is_held"), [(None, True), ({}, False)])
def test_partition_without_an_owner_holds_an_alert_only_if_assignments_are_unknown(assigned, is_held) -> None:
    unowned = part(0, 5, 900, member=None, status=LagStatus.OK, behind_s=1800.0)
    group = detail("g", unowned, members=[replace(READER, assigned=assigned)])
    group = replace(group, last_member_at=group.read_at)
    assert is_still_lagging(ProblemKind.GROUP_BEHIND, group, ProblemLimits()) is is_held
