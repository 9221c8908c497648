from ktui.adapters.cluster.model import DiskSizes
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.groups.model import GroupPartition, LagStatus, Stall
from ktui.tui.cells.lag_cells import status_cell
from ktui.tui.views.groups.notes import TopicRetention, offset_warnings, retention_seconds
from ktui.widgets.text.cells import plain
from tests.tui.group_builders import part

DAY_S = 86_400.0


def warning_texts(*parts: GroupPartition, kept: float | None = None) -> list[str]:
    return [plain(line) for line in offset_warnings(parts, lambda topic: kept)]


def test_healthy_group_has_no_offset_warnings() -> None:
    assert warning_texts(part(0, 900, 1_000, behind_s=5.0), part(1, None, 50)) == []


def test_group_warning_names_the_partitions_where_unconsumed_records_were_deleted() -> None:
    lost = [part(at, 5, 100, start=25, lost=20) for at in range(5)]
    assert warning_texts(*lost) == [
        "▲ 100 records deleted before being consumed: orders-0, orders-1, orders-2 and 2 more."
    ]


def test_data_loss_warning_says_how_old_the_deleted_records_were() -> None:
    lost = [
        part(0, 5, 100, start=25, lost=20, behind_s=7_200.0),
        part(1, 5, 100, start=6, lost=1, behind_s=600.0),
    ]
    assert warning_texts(*lost) == [
        "▲ 21 records older than 10m deleted before being consumed: orders-0, orders-1."
    ]


def test_group_gets_a_warning_if_unconsumed_records_are_about_to_expire() -> None:
    soon = ["▲ Retention will soon delete unconsumed records: orders-0."]
    capped = TopicRetention(lambda _: TopicSettings(retention_bytes=1 << 20, cleanup_policy="delete"))
    positions = (
        part(0, 1_050, 2_000, start=1_000),
        part(1, 1_500, 2_000, start=1_000),
        part(2, 50, 1_000, start=0),
    )
    assert list(map(plain, offset_warnings(positions, capped))) == soon
    late = part(0, 500, 1_000, behind_s=0.9 * DAY_S)
    assert (warning_texts(late, kept=DAY_S), warning_texts(late, kept=7 * DAY_S), warning_texts(late)) == (
        soon,
        [],
        [],
    )


def test_group_warning_lists_partitions_blocked_by_an_open_transaction() -> None:
    waiting = part(3, 5, 9, status=LagStatus.OPEN_TRANSACTION)
    assert warning_texts(waiting) == ["▲ An open transaction is blocking read_committed consumers: orders-3."]


def test_retention_period_is_none_for_a_topic_whose_records_never_expire() -> None:
    assert retention_seconds(TopicSettings(retention_ms=60_000, cleanup_policy="compact,delete")) == 60
    assert retention_seconds(TopicSettings(retention_ms=60_000, cleanup_policy="compact")) is None
    assert retention_seconds(TopicSettings(retention_ms=-1, cleanup_policy="delete")) is None
    assert retention_seconds(TopicSettings()) is None


def test_group_at_the_log_start_gets_no_retention_warning_if_retention_is_unlimited() -> None:
    unlimited = TopicRetention(
        lambda _: TopicSettings(retention_ms=-1, retention_bytes=-1, cleanup_policy="delete")
    )
    assert not list(offset_warnings([part(0, 364, 375, start=364, behind_s=1.0)], unlimited))


def test_consumer_with_an_overdue_commit_is_shown_as_lagging_rather_than_catching_up() -> None:
    def status(stall: Stall) -> str:
        return status_cell(part(0, 90, 100, status=LagStatus.OK, trend=-0.5, behind_s=40.0, stall=stall)).text

    assert (status(Stall(40.0, 5.0)), status(Stall(40.0, 60.0))) == ("lagging", "catching up")


def test_group_at_the_log_start_gets_a_warning_only_if_the_partition_is_near_retention_bytes() -> None:
    def warns(size: int) -> bool:
        sizes = DiskSizes(by_topic={"orders": size}, replicas={1: {"orders": {0: size}}, 2: {}})
        capped = TopicRetention(lambda _: TopicSettings(retention_bytes=1_000), sizes)
        return any(offset_warnings([part(0, 364, 375, start=364)], capped))

    assert (warns(100), warns(900)) == (False, True)
