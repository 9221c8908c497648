"""A snoozed problem is not counted until it resolves, recurs or worsens."""

import json
from dataclasses import replace
from pathlib import Path

import pytest

from ktui.adapters.problems.model import Problem, ProblemKind, ProblemSubject, Severity
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.tui.console.settings import ConsoleSettings
from ktui.tui.console.snoozed_problems import SnoozedProblems, default_snooze_path
from ktui.tui.console.state import ConsoleState
from tests.tui.harness import Clocks, ScriptedFeed

LATE = Problem(ProblemKind.GROUP_BEHIND, ProblemSubject(group="billing"), Severity.AMBER, 50.0)
GONE = Problem(ProblemKind.BROKER_MISSING, ProblemSubject(broker=3), Severity.AMBER, 60.0)
FOLLOWS = Problem(
    ProblemKind.TASK_FAILED, ProblemSubject(connector="c"), Severity.AMBER, 61.0, explained_by=GONE.key
)
BOTH = ProblemsSnapshot((LATE, GONE, FOLLOWS))


def counted_keys(snoozed: SnoozedProblems, view: ProblemsSnapshot) -> list[str]:
    return [problem.key for problem in snoozed.apply_to(view, "one").counted_problems]


def test_snoozed_problem_stays_listed_but_is_excluded_from_the_problem_count(tmp_path: Path) -> None:
    snoozed = SnoozedProblems(tmp_path / "ktui" / "not-now.json")
    assert snoozed.apply_to(BOTH, "one") is BOTH
    snoozed.toggle(GONE, 100.0)
    seen = snoozed.apply_to(BOTH, "one")
    assert [problem.key for problem in seen.counted_problems] == ["group-behind:billing"]
    assert len(seen.problems) == 3
    assert seen.of(ProblemKind.BROKER_MISSING, ProblemKind.TASK_FAILED) == []
    assert snoozed.apply_to(BOTH, "one") is seen
    snoozed.toggle(seen.by_key[GONE.key], 101.0)
    assert len(counted_keys(snoozed, BOTH)) == 2


def test_snooze_applies_to_later_consoles_on_the_same_cluster_only(tmp_path: Path) -> None:
    path = tmp_path / "not-now.json"
    first = SnoozedProblems(path)
    first.apply_to(BOTH, "one")
    first.toggle(LATE, 100.0)
    assert counted_keys(SnoozedProblems(path), BOTH) == ["broker-missing:3"]
    assert len(SnoozedProblems(path).apply_to(BOTH, "two").counted_problems) == 2


def test_snooze_stops_applying_if_the_problem_worsens_or_recurs(tmp_path: Path) -> None:
    snoozed = SnoozedProblems(tmp_path / "not-now.json")
    snoozed.apply_to(BOTH, "one")
    snoozed.toggle(GONE, 100.0)
    assert counted_keys(snoozed, ProblemsSnapshot((replace(GONE, severity=Severity.RED),))) == [GONE.key]
    assert counted_keys(snoozed, ProblemsSnapshot((replace(GONE, since=130.0),))) == [GONE.key]
    assert counted_keys(snoozed, ProblemsSnapshot((GONE,))) == []


def test_snooze_is_removed_only_once_the_problem_is_known_to_be_resolved(tmp_path: Path) -> None:
    path = tmp_path / "not-now.json"
    snoozed = SnoozedProblems(path)
    snoozed.apply_to(BOTH, "one")
    snoozed.toggle(LATE, 100.0)
    snoozed.apply_to(ProblemsSnapshot(not_known=("groups",)), "one")
    assert counted_keys(snoozed, ProblemsSnapshot((LATE,))) == []
    snoozed.apply_to(ProblemsSnapshot(), "one")
    assert counted_keys(snoozed, ProblemsSnapshot((replace(LATE, is_at_least=True),))) == [LATE.key]
    assert json.loads(path.read_text()) == {}


def test_a_corrupt_snooze_file_hides_no_problem(tmp_path: Path) -> None:
    path = tmp_path / "not-now.json"
    entries = ('{"broker-missing:3": 4}', '{"broker-missing:3": {"at": null}}', "7")
    for text in ("{", "[]", *(f'{{"one": {entry}}}' for entry in entries)):
        path.write_text(text)
        assert len(counted_keys(SnoozedProblems(path), BOTH)) == 2


def test_old_snooze_does_not_hide_a_problem_that_may_have_recurred_between_sessions(
    tmp_path: Path,
) -> None:
    """The next console cannot tell since when the broker is missing."""
    path = tmp_path / "not-now.json"
    red = replace(GONE, severity=Severity.RED)
    first = SnoozedProblems(path)
    first.apply_to(ProblemsSnapshot((red,)), "one")
    first.toggle(red, 100.0)

    def first_seen(problem: Problem, at: float) -> list[str]:
        return counted_keys(
            SnoozedProblems(path), ProblemsSnapshot((replace(problem, since=at, is_at_least=True),))
        )

    assert first_seen(red, 60.0) == first_seen(GONE, 3_600.0) == []
    assert first_seen(red, 3_600.0) == first_seen(GONE, 2 * 86_400.0) == [GONE.key]


@pytest.mark.parametrize("driver", ["", "textual.drivers.web_driver:WebDriver"])
def test_snooze_made_in_a_browser_session_is_not_saved_to_disk(
    driver: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("TEXTUAL_DRIVER", driver)
    state = ConsoleState(ScriptedFeed(Clocks(), None), ConsoleSettings(name="local"))
    assert not state.problems.counted_problems
    state.snooze(GONE)
    assert default_snooze_path().exists() is (not driver)


def test_timed_snooze_expires_on_time_even_after_a_console_restart(tmp_path: Path) -> None:
    path = tmp_path / "not-now.json"
    now = 100.0
    snoozed = SnoozedProblems(path, lambda: now)
    snoozed.apply_to(BOTH, "one")
    snoozed.toggle(LATE, now)
    snoozed.toggle(snoozed.apply_to(BOTH, "one").by_key[LATE.key], now, 60.0)
    now = 159.0
    assert counted_keys(snoozed, BOTH) == counted_keys(SnoozedProblems(path, lambda: now), BOTH) == [GONE.key]
    assert counted_keys(SnoozedProblems(path, lambda: 160.0), BOTH) == [LATE.key, GONE.key]
    now = 160.0
    assert counted_keys(snoozed, BOTH) == [LATE.key, GONE.key]
    assert json.loads(path.read_text()) == {}


def test_two_consoles_on_one_cluster_do_not_overwrite_each_others_snoozes(tmp_path: Path) -> None:
    path = tmp_path / "not-now.json"
    first = SnoozedProblems(path)
    second = SnoozedProblems(path)
    assert counted_keys(first, BOTH) == counted_keys(second, BOTH) == [LATE.key, GONE.key]
    first.toggle(LATE, 100.0)
    second.toggle(GONE, 101.0)
    assert counted_keys(SnoozedProblems(path), BOTH) == []
    first.toggle(first.apply_to(BOTH, "one").by_key[LATE.key], 102.0)
    assert counted_keys(SnoozedProblems(path), BOTH) == [LATE.key]
