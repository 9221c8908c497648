"""How the cluster list shows clusters in every state."""

from dataclasses import replace

import pytest

from ktui.adapters.problems.model import (
    Problem,
    ProblemImpact,
    ProblemKind,
    ProblemSubject,
    Severity,
    SuggestedAction,
)
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.adapters.watch.day import HealthHistory, HealthPeriod, HealthState
from ktui.tui.clusters.day_bar import day_bar, hour_labels
from ktui.tui.clusters.page import ClusterListData, ScrollPosition, render_page
from ktui.tui.clusters.status_text import status_detail, status_line
from ktui.tui.clusters.summary import (
    HISTORY_STATES,
    NEEDS_LOGIN,
    ClusterHealth,
    ClusterSummary,
    health_from_problems,
    merge_watcher_history,
    worst_first,
)
from ktui.tui.text.times import TimeFormatter
from ktui.widgets.text.cells import plain
from ktui.widgets.text.fitting import cell_width

HOUR = 3600.0
NOW = 20_000 * 24 * HOUR + 12.5 * HOUR
UTC = TimeFormatter(is_utc=True)
STUCK = Problem(
    ProblemKind.GROUP_STUCK,
    ProblemSubject(group="invoices"),
    Severity.RED,
    NOW - 3 * HOUR,
    ProblemImpact(records=12),
    SuggestedAction.WHY,
)
MISSING = Problem(
    ProblemKind.BROKER_MISSING,
    ProblemSubject(broker=4),
    Severity.AMBER,
    NOW - 720,
    ProblemImpact(lack_a_copy=2),
    SuggestedAction.START,
)


def day(*stretches: tuple[float, float, HealthState], key: str | None = None) -> HealthHistory:
    """Build a health history from periods given in hours before now."""
    return HealthHistory(
        tuple(
            HealthPeriod(NOW - since * HOUR, NOW - until * HOUR, state, key, key)
            for since, until, state in stretches
        )
    )


def responding(name: str, *problems: Problem, not_known: tuple[str, ...] = ()) -> ClusterSummary:
    view = ProblemsSnapshot(problems, not_known)
    return ClusterSummary(name, health_from_problems(view), problems=view, is_responding=True)


def silent(name: str) -> ClusterSummary:
    seen = day((2, 1, HealthState.HEALTHY), (1, 0, HealthState.BLIND))
    return ClusterSummary(
        name, ClusterHealth.SILENT, failure_label="not responding", reason="h:1: refused", day=seen
    )


def status_text(glance: ClusterSummary) -> str:
    return plain(status_line(glance, UTC, NOW, 60))


def drawn(glances: list[ClusterSummary], size: tuple[int, int], selected: str | None = None) -> list[str]:
    shown = sorted(glances, key=worst_first)
    facts = ClusterListData(
        glances, shown, selected or shown[0].name, NOW, UTC, {"problems": "5", "diagnose": "W"}.__getitem__
    )
    lines = render_page(facts, *size, ScrollPosition())
    assert len(lines) <= size[1]
    return [plain(one.line).rstrip() for one in lines]


ALL = [responding("dev"), silent("test"), responding("eu", MISSING), responding("staging", MISSING, STUCK)]


@pytest.mark.parametrize("size", [(80, 23), (160, 44)])
def test_clusters_are_sorted_worst_first_and_healthy_last(size: tuple[int, int]) -> None:
    lines = drawn(ALL, size)
    rows = [" ".join(line[:48].split()) for line in lines[3:10] if line[1] != " "]
    assert rows == [
        "✕ staging broker 4 is down (12m)",
        "▲ eu broker 4 is down (12m)",
        "? test not responding since 11:30:00",
        "● dev healthy",
    ]
    assert "2 need attention   1 unknown" in lines[0]
    assert lines[4].endswith("; also group invoices is stuck")
    assert any("Next: start broker 4" in line for line in lines)


def test_next_step_for_a_group_leads_through_the_console() -> None:
    lines = drawn([responding("staging", STUCK)], (80, 23))
    assert any("Next: enter, then 5, then press W to diagnose" in line for line in lines)


def test_unresponsive_cluster_shows_question_marks_and_its_last_seen_health() -> None:
    lines = drawn([silent("test")], (160, 44))
    assert set(lines[3].partition("11:30:00")[2].split()) == {"?"}
    assert any("Last seen 11:30:00: healthy." in line for line in lines)


def test_cluster_is_shown_as_healthy_so_far_if_its_groups_could_not_be_checked() -> None:
    glance = responding("a", not_known=("groups",))
    assert (glance.health, status_text(glance)) == (
        ClusterHealth.PARTLY_KNOWN,
        "healthy so far (unknown: groups)",
    )
    assert "all healthy" not in drawn([glance], (80, 23))[0]


@pytest.mark.slow
@pytest.mark.parametrize("size", [(20, 4), (60, 14), (80, 23), (160, 44)])
def test_the_selected_cluster_is_visible_in_a_long_list(size: tuple[int, int]) -> None:
    many = [responding(f"c{number:02}", MISSING) for number in range(40)]
    for name in ("c00", "c21", "c39"):
        assert any(name in line[:8] for line in drawn(many, (size[0], max(size[1], 6)), name)[3:])
    assert any("more" in line for line in drawn(many, (size[0], max(size[1], 6))))


def test_24_hour_health_history_is_shown_as_a_table_column_if_there_are_many_clusters() -> None:
    lines = drawn([responding(f"c{number}") for number in range(20)], (160, 44))
    assert "LAST 24 HOURS" in lines[2]


def test_cluster_list_escapes_control_characters_in_names_and_reasons() -> None:
    hostile = replace(silent("a\x1b[2J"), reason="b\x1b[2J", environment="c\x07")
    assert all(line.isprintable() for line in drawn([hostile], (160, 44)))


def test_health_history_bar_shows_the_worst_state_of_each_hour_and_dots_for_no_data() -> None:
    watcher = day((20, 10, HealthState.HEALTHY), (10, 9.9, HealthState.RED), (9.9, 6, HealthState.HEALTHY))
    glance = replace(responding("a", MISSING), watcher=watcher, day=day((2, 0, HealthState.HEALTHY)))
    bar = day_bar(glance, NOW, 24)
    assert (plain(bar), cell_width(bar)) == ("···╌─────────━───╌···╌─━", 24)
    assert hour_labels(UTC, NOW, 72).split() == [
        "15:00",
        "18:00",
        "21:00",
        "00:00",
        "03:00",
        "06:00",
        "09:00",
    ]


def test_health_history_bar_is_dashed_for_hours_with_incomplete_data() -> None:
    def bar(own: HealthHistory, watcher: HealthHistory) -> str:
        return plain(day_bar(replace(responding("a"), day=own, watcher=watcher), NOW, 24))[-4:]

    partly = day((3.5, 2.4, HealthState.HEALTHY), (2.4, 0, HealthState.PARTLY_KNOWN))
    assert bar(partly, HealthHistory()) == "─╌╌╌"
    assert bar(partly, day((2.4, 0, HealthState.HEALTHY))) == "────", "the watcher saw all of it"
    half = day((0.25, 0, HealthState.HEALTHY))
    assert bar(half, half) == "···╌", "two who saw the same half did not see the whole"
    assert HISTORY_STATES[responding("a", not_known=("groups",)).health] is HealthState.PARTLY_KNOWN


def test_cluster_list_uses_ktui_watch_history_to_show_how_long_a_health_state_has_lasted() -> None:
    own = replace(responding("a"), day=day((0.5, 0, HealthState.HEALTHY)))
    assert status_text(own) == "healthy for 30m+"
    assert (
        status_text(
            merge_watcher_history(own, day((500, 456, HealthState.RED), (456, 0, HealthState.HEALTHY)), NOW)
        )
        == "healthy for 19d"
    )
    assert (
        status_text(merge_watcher_history(own, day((456, 5, HealthState.HEALTHY)), NOW)) == "healthy for 30m+"
    )  # The watcher has stopped.
    seen_late = responding("a", replace(MISSING, since=NOW - 5, is_at_least=True))
    assert status_text(seen_late) == "broker 4 is down"
    for before in ((2.001, 2, HealthState.HEALTHY), (9, 2, HealthState.RED), (9, 2, HealthState.BLIND)):
        may_be_older = day(before, (2, 0, HealthState.AMBER), key=MISSING.key)
        assert status_text(merge_watcher_history(seen_late, may_be_older, NOW)) == "broker 4 is down (2h+)"
    watcher = day((9, 2, HealthState.HEALTHY), (2, 0, HealthState.AMBER), key=MISSING.key)
    assert status_text(merge_watcher_history(seen_late, watcher, NOW)) == "broker 4 is down (2h)"


def test_healthy_duration_counts_from_the_last_problem_even_if_ktui_watch_missed_it() -> None:
    own = replace(responding("a"), day=day((3, 2, HealthState.AMBER), (2, 0, HealthState.HEALTHY)))
    assert (
        status_text(merge_watcher_history(own, day((456, 0, HealthState.HEALTHY)), NOW)) == "healthy for 2h"
    )


def test_cluster_list_shows_problems_found_by_ktui_watch_until_its_own_checks_complete() -> None:
    watcher = day((1, 0, HealthState.RED), key=STUCK.key)
    early, late = (replace(responding("a"), day=day((hours, 0, HealthState.HEALTHY))) for hours in (0.01, 1))
    locked_out = ClusterSummary("a", ClusterHealth.NEEDS_LOGIN, failure_label=NEEDS_LOGIN)
    healths = [
        merge_watcher_history(one, watcher, NOW).health for one in (early, locked_out, late, silent("a"))
    ]
    assert healths == [ClusterHealth.RED, ClusterHealth.RED, ClusterHealth.HEALTHY, ClusterHealth.SILENT]
    assert (
        status_detail(merge_watcher_history(locked_out, watcher, NOW))
        == "reported by ktui watch; press enter to log in"
    )
    assert (
        merge_watcher_history(early, day((1, 0, HealthState.RED), key=MISSING.key), NOW).health
        is ClusterHealth.HEALTHY
    )


def test_reconnected_cluster_is_shown_as_critical_if_the_watch_command_reports_a_stuck_group() -> None:
    back = replace(responding("a"), day=day((1, 0.01, HealthState.BLIND), (0.01, 0, HealthState.HEALTHY)))
    assert (
        merge_watcher_history(back, day((1, 0, HealthState.RED), key=STUCK.key), NOW).health
        is ClusterHealth.RED
    )
