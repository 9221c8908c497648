"""A problem that is put off colours nothing until it heals, comes back or gets worse."""

from __future__ import annotations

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


def wrong(put_off: SnoozedProblems, view: ProblemsSnapshot) -> list[str]:
    return [problem.key for problem in put_off.apply_to(view, "one").counted_problems]


def test_it_stays_in_the_list_and_counts_no_more_nor_does_what_it_explains(tmp_path: Path) -> None:
    put_off = SnoozedProblems(tmp_path / "ktui" / "not-now.json")
    assert put_off.apply_to(BOTH, "one") is BOTH
    put_off.toggle(GONE, 100.0)
    seen = put_off.apply_to(BOTH, "one")
    assert [problem.key for problem in seen.counted_problems] == ["group-behind:billing"]
    assert len(seen.problems) == 3
    assert seen.of(ProblemKind.BROKER_MISSING, ProblemKind.TASK_FAILED) == []
    assert put_off.apply_to(BOTH, "one") is seen
    put_off.toggle(seen.by_key[GONE.key], 101.0)
    assert len(wrong(put_off, BOTH)) == 2


def test_the_next_console_knows_it_for_this_cluster_only(tmp_path: Path) -> None:
    path = tmp_path / "not-now.json"
    first = SnoozedProblems(path)
    first.apply_to(BOTH, "one")
    first.toggle(LATE, 100.0)
    assert wrong(SnoozedProblems(path), BOTH) == ["broker-missing:3"]
    assert len(SnoozedProblems(path).apply_to(BOTH, "two").counted_problems) == 2


def test_what_gets_worse_or_comes_back_is_wrong_again(tmp_path: Path) -> None:
    put_off = SnoozedProblems(tmp_path / "not-now.json")
    put_off.apply_to(BOTH, "one")
    put_off.toggle(GONE, 100.0)
    assert wrong(put_off, ProblemsSnapshot((replace(GONE, severity=Severity.RED),))) == [GONE.key]
    assert wrong(put_off, ProblemsSnapshot((replace(GONE, since=130.0),))) == [GONE.key]
    assert wrong(put_off, ProblemsSnapshot((GONE,))) == []


def test_what_heals_is_forgotten_but_not_what_cannot_be_seen(tmp_path: Path) -> None:
    path = tmp_path / "not-now.json"
    put_off = SnoozedProblems(path)
    put_off.apply_to(BOTH, "one")
    put_off.toggle(LATE, 100.0)
    put_off.apply_to(ProblemsSnapshot(not_known=("groups",)), "one")
    assert wrong(put_off, ProblemsSnapshot((LATE,))) == []
    put_off.apply_to(ProblemsSnapshot(), "one")
    assert wrong(put_off, ProblemsSnapshot((replace(LATE, is_at_least=True),))) == [LATE.key]
    assert json.loads(path.read_text()) == {}


def test_a_broken_file_hides_nothing(tmp_path: Path) -> None:
    path = tmp_path / "not-now.json"
    entries = ('{"broker-missing:3": 4}', '{"broker-missing:3": {"at": null}}', "7")
    for text in ("{", "[]", *(f'{{"one": {entry}}}' for entry in entries)):
        path.write_text(text)
        assert len(wrong(SnoozedProblems(path), BOTH)) == 2


def test_what_was_put_off_once_does_not_hide_the_next_incident(tmp_path: Path) -> None:
    """The next console cannot tell since when the broker is missing."""
    path, red = tmp_path / "not-now.json", replace(GONE, severity=Severity.RED)
    first = SnoozedProblems(path)
    first.apply_to(ProblemsSnapshot((red,)), "one")
    first.toggle(red, 100.0)

    def first_seen(problem: Problem, at: float) -> list[str]:
        return wrong(SnoozedProblems(path), ProblemsSnapshot((replace(problem, since=at, is_at_least=True),)))

    assert first_seen(red, 60.0) == first_seen(GONE, 3_600.0) == []
    assert first_seen(red, 3_600.0) == first_seen(GONE, 2 * 86_400.0) == [GONE.key]


@pytest.mark.parametrize("driver", ["", "textual.drivers.web_driver:WebDriver"])
def test_a_visitor_of_the_page_puts_nothing_off_for_others(
    driver: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("TEXTUAL_DRIVER", driver)
    state = ConsoleState(ScriptedFeed(Clocks(), None), ConsoleSettings(name="local"))
    assert not state.problems.counted_problems
    state.snooze(GONE)
    assert default_snooze_path().exists() is (not driver)


def test_what_is_put_off_for_a_time_counts_again_by_itself_also_in_the_next_console(tmp_path: Path) -> None:
    path, now = tmp_path / "not-now.json", 100.0
    put_off = SnoozedProblems(path, lambda: now)
    put_off.apply_to(BOTH, "one")
    put_off.toggle(LATE, now)
    put_off.toggle(put_off.apply_to(BOTH, "one").by_key[LATE.key], now, 60.0)
    now = 159.0
    assert wrong(put_off, BOTH) == wrong(SnoozedProblems(path, lambda: now), BOTH) == [GONE.key]
    assert wrong(SnoozedProblems(path, lambda: 160.0), BOTH) == [LATE.key, GONE.key]
    now = 160.0
    assert wrong(put_off, BOTH) == [LATE.key, GONE.key]
    assert json.loads(path.read_text()) == {}


def test_two_consoles_on_one_cluster_keep_what_the_other_put_off(tmp_path: Path) -> None:
    path = tmp_path / "not-now.json"
    first, second = SnoozedProblems(path), SnoozedProblems(path)
    assert wrong(first, BOTH) == wrong(second, BOTH) == [LATE.key, GONE.key]
    first.toggle(LATE, 100.0)
    second.toggle(GONE, 101.0)
    assert wrong(SnoozedProblems(path), BOTH) == []
    first.toggle(first.apply_to(BOTH, "one").by_key[LATE.key], 102.0)
    assert wrong(SnoozedProblems(path), BOTH) == [LATE.key]
