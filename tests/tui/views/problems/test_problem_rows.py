"""The table rows for problems of every kind."""

from dataclasses import replace

import pytest

from ktui.adapters.problems.model import Problem, ProblemImpact, ProblemKind, ProblemSubject, Severity
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.problems.problem_rows import ProblemListRows, axis_title, columns
from ktui.widgets.tables.columns import lay_out
from ktui.widgets.tables.table_lines import GUTTER
from ktui.widgets.text.cells import plain
from tests.tui.builders import NOW

UTC = TimeFormatter(is_utc=True)


def test_problem_time_axis_shows_its_start_and_end_times_even_across_midnight() -> None:
    after_midnight = NOW - NOW % 86_400 + 3 * 3_600
    assert axis_title(UTC, after_midnight, 6 * 3_600.0).split() == ["21:00", "03:00"]
    begins, ends = axis_title(UTC, after_midnight, 7 * 86_400.0).rsplit(maxsplit=1)
    assert (begins.rstrip(), ends) == (UTC.short(after_midnight - 7 * 86_400, after_midnight), "03:00")


def test_narrow_problem_table_omits_the_impact_column() -> None:
    assert [placed.spec.key for placed in lay_out(columns(60), 60 - GUTTER)] == ["since", "what", "next"]
    assert [placed.spec.key for placed in lay_out(columns(80), 80 - GUTTER)] == [
        "since",
        "what",
        "does",
        "next",
    ]


def test_problem_table_drops_the_duration_bar_to_fit_a_long_group_name() -> None:
    def cells(group: str) -> dict[str, str]:
        about = ProblemSubject(group=group)
        problem = Problem(
            ProblemKind.OPEN_TRANSACTION, about, Severity.AMBER, NOW - 90, ProblemImpact(records=326)
        )
        rows = ProblemListRows([problem], 160, UTC, NOW, lambda command: "W", lambda key: 0.0)
        return {column.key: plain(cell) for column, cell in zip(rows.columns, rows.row(0).cells, strict=True)}

    for group, has_bar in (("ledger-reader", True), ("ledger-reader-" * 5, False)):
        assert group in cells(group)["what"]
        assert ("bar" in cells(group)) is has_bar


@pytest.mark.parametrize("width", [80, 120])
def test_reason_of_a_note_takes_no_space_from_the_titles(width: int) -> None:
    def shown(reason: str | None) -> ProblemListRows:
        single = Problem(
            ProblemKind.ONE_COPY, ProblemSubject(topic="commerce.emea-accounts.events.v1"), Severity.NOTE
        )
        no_spare = replace(single, subject=ProblemSubject(topic="audit"), min_isr=3, reason=reason)
        return ProblemListRows([single, no_spare], width, UTC, NOW, lambda command: "W", lambda key: 0.0)

    rows = shown("min.insync.replicas is 3, so acks=all writes need every replica")
    title = plain(rows.row(0).cells[1])
    assert title == plain(shown(None).row(0).cells[1])
    assert title.endswith("has only one replica")
    assert len(title) <= rows.columns[1].width
    assert plain(rows.row(1).cells[2]).startswith("min.insync.replicas")
