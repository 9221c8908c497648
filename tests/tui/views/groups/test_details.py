from dataclasses import replace
from datetime import UTC

import pytest

from ktui.adapters.groups.model import GroupDetail, GroupPartition, LagStatus
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.groups import group_rows
from ktui.tui.views.groups.details import GroupDetailOptions, group_lines
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import TextRun, plain
from tests.tui.group_builders import ARCHIVER, BILLING, detail, part

OPTIONS = GroupDetailOptions(TimeFormatter(is_utc=True, zone=UTC))


def lines(group: GroupDetail, width: int = 80, height: int = 30) -> list[str]:
    return [plain(line).rstrip() for line in group_lines(group, OPTIONS, width, height)]


def test_group_details_state_the_problem_and_the_next_step() -> None:
    stuck = detail("mailer", part(0, 5, 9, behind_s=100.0, status=LagStatus.STALLED))
    slow = detail("indexer", part(0, 5, 9, behind_s=100.0, status=LagStatus.WARNING))
    assert (
        lines(stuck)[1] == "   The group has members but is not committing.  Next: press W to find out why."
    )
    assert lines(slow)[1] == "   The group is slower than the producers.  Next: press W for advice."
    assert "Next: start them" in " ".join(lines(ARCHIVER)[1:3])
    assert lines(BILLING)[1].startswith("   PARTITION")


def test_partitions_with_similar_time_lag_are_sorted_by_offset_lag() -> None:
    """Time lag is shown in minutes, so ties are broken by the larger offset lag."""
    parts = [
        part(at, 0, lag, behind_s=age) for at, (lag, age) in enumerate([(16, 119.0), (48, 61.0), (9, 185.0)])
    ]
    shown = [line.split()[0] for line in lines(detail("g", *parts))[2:]]
    assert shown == ["orders-2", "orders-1", "orders-0"]


def test_lag_chart_appears_beside_the_partitions_in_a_wide_window() -> None:
    assert "Total lag" in " ".join(lines(ARCHIVER, 160))
    assert "Total lag" not in " ".join(lines(ARCHIVER, 80))
    healthy = replace(
        BILLING, lag_history=ARCHIVER.lag_history, partitions=(part(0, 9, 9, status=LagStatus.OK),)
    )
    assert "Total lag" not in " ".join(lines(healthy, 160))


def test_group_details_are_truncated_to_the_available_height() -> None:
    many = detail("g", *(part(at, 0, 9, behind_s=100.0) for at in range(50)))
    for height in (5, 12, 20):
        assert len(lines(many, height=height)) <= height
    assert lines(many, height=12)[-1] == "   and 41 more"


@pytest.mark.slow
def test_group_partition_rows_are_built_on_demand(monkeypatch: pytest.MonkeyPatch) -> None:
    made: list[GroupPartition] = []
    make = group_rows._partition_row

    def counted(one: GroupPartition, status: TextRun, *, is_offline: bool) -> Row:
        made.append(one)
        return make(one, status, is_offline=is_offline)

    monkeypatch.setattr(group_rows, "_partition_row", counted)
    parts = [replace(part(index, 5, 9), topic=topic) for topic in ("orders", "other") for index in range(900)]
    rows = group_rows.GroupPartitionRows(parts, lambda topic: topic == "orders")
    assert (rows.count, rows.index_of(("orders", 7)), rows.index_of(("other", 7))) == (900, 7, None)
    assert rows.row(7).key == ("orders", 7)
    assert made == [parts[7]]


@pytest.mark.parametrize(
    ("state", "status"),
    [({}, "keeping up"), ({"is_empty": True}, "no members"), ({"is_stale": True}, "unknown")],
)
def test_partition_is_shown_as_keeping_up_only_if_its_group_has_members_and_fresh_data(
    state: dict[str, bool], status: str
) -> None:
    rows = group_rows.GroupPartitionRows([part(0, 9, 9, status=LagStatus.OK)], lambda topic: True, **state)
    assert status in map(plain, rows.row(0).cells)


def test_group_details_say_how_many_partitions_are_stuck_if_the_others_are_caught_up() -> None:
    stuck = part(0, 5, 9, behind_s=100.0, status=LagStatus.STALLED)
    group = detail("mailer", stuck, part(1, 9, 9), part(2, 9, 9))
    assert "stuck on 1 of 3 partitions" in lines(group)[1]
