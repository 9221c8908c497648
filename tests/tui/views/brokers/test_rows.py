from dataclasses import replace

import pytest

from ktui.adapters.cluster.disk_sizes import SizeStore
from ktui.adapters.cluster.events import LogDirsObserved, SourceName, Stamp
from ktui.adapters.cluster.model import (
    NO_TOPICS_RETURNED,
    Broker,
    BrokerState,
    ClusterSnapshot,
    LogDirUsage,
    ReadFailure,
)
from ktui.adapters.common.errors import FailureKind
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.brokers import rows as brokers
from ktui.widgets.tables.columns import lay_out
from ktui.widgets.text.cells import plain
from tests.tui.builders import NOW, broker, kraft, small, without_broker_2, zookeeper

UTC = TimeFormatter(is_utc=True)
KEYS = [spec.key for spec in brokers.COLUMNS]


def broker_cells(snapshot: ClusterSnapshot, broker_id: int, **sort: tuple[str, bool]) -> dict[str, str]:
    row = next(row for row in brokers.rows(snapshot, UTC, NOW, **sort) if row.key == broker_id)
    return {"sign": row.sign, **dict(zip(KEYS, (plain(cell).strip() for cell in row.cells), strict=True))}


def test_row_of_a_running_broker_shows_its_address_and_statistics() -> None:
    assert broker_cells(small(), 1) == {
        "sign": "", "id": "1", "host": "10.0.0.11:9092", "rack": "a", "state": "up", "since": "?",
        "leaders": "10", "replicas": "30", "out": "0", "skew": "0%", "disk": "41%", "free": "59Gi",
        "size": "?", "rate": "?", "bytes": "?", "version": "4.4",
    }  # fmt: skip


def test_missing_broker_row_shows_its_downtime_and_unknown_disk_usage() -> None:
    row = broker_cells(without_broker_2(small()), 2)
    assert row["sign"] == "✕"
    assert row["state"] == "down 41s"
    assert row["since"] == "13:59:19"
    assert (row["leaders"], row["replicas"], row["out"], row["skew"]) == ("0", "30", "30", "-")
    assert row["disk"] == "?"


def test_broker_column_titles_are_not_abbreviated_at_80_columns() -> None:
    titles = [each.spec.title.strip() for each in lay_out(brokers.COLUMNS, 76)]
    assert titles == ["ID", "HOST", "STATE", "LEADERS", "OUT OF SYNC", "SIZE", "DISK", "MSG/S"]


def test_controller_has_a_diamond_symbol_in_the_broker_list() -> None:
    assert broker_cells(zookeeper([]), 2)["sign"] == "◆"
    assert all(broker_cells(small(), i)["sign"] == "" for i in (1, 2, 3))


def test_leader_and_replica_counts_of_a_broker_are_unknown_until_topics_are_loaded() -> None:
    row = broker_cells(kraft([], is_loaded=False), 1)
    assert [row[key] for key in ("leaders", "replicas", "out", "skew")] == ["?"] * 4


def test_leader_and_replica_counts_of_a_broker_are_unknown_if_no_topic_is_visible() -> None:
    blind = kraft(
        [],
        faults=(ReadFailure(*NO_TOPICS_RETURNED, "needs Describe on Topic", NOW, kind=FailureKind.DENIED),),
    )
    row = broker_cells(blind, 1)
    assert [row[key] for key in ("leaders", "replicas", "out", "skew")] == ["?"] * 4


def test_broker_disk_column_shows_denied_if_describing_log_dirs_is_denied() -> None:
    fault = ReadFailure("log dirs", "broker 1", "needs Describe on Cluster", NOW, kind=FailureKind.DENIED)
    snapshot = kraft([], faults=(fault,))
    assert broker_cells(snapshot, 1)["disk"] == "denied"
    assert broker_cells(snapshot, 2)["disk"] == "?"


def test_missing_broker_with_an_unknown_address_shows_a_question_mark_as_its_host() -> None:
    unseen = Broker(9, None, None, None, BrokerState.MISSING)
    row = broker_cells(kraft([], brokers=(unseen,)), 9)
    assert (row["host"], row["rack"], row["version"], row["state"]) == ("?", "-", "?", "down")


def test_row_of_a_running_broker_shows_when_the_broker_registered() -> None:
    up = broker(1, registered_at=NOW - 3600)
    assert broker_cells(kraft([], brokers=(up,)), 1)["since"] == "13:00:00"


def test_control_characters_in_broker_fields_are_escaped() -> None:
    row = broker_cells(
        kraft([], brokers=(Broker(1, "h\x1b[31m", 1, "r\u202e", BrokerState.UP, version="\x9b"),)), 1
    )
    assert (row["host"], row["rack"], row["version"]) == ("h\\x1b[31m:1", "r\\u202e", "\\x9b")


def test_broker_disk_usage_counts_each_volume_once() -> None:
    same = LogDirUsage("/a", None, 100, 60)
    assert brokers.total_disk_space((same, replace(same, path="/b"))) == brokers.BrokerDiskSpace(100, 60)
    assert brokers.total_disk_space((same, LogDirUsage("/c", None, None, None))) is None
    assert brokers.total_disk_space(None) is None


@pytest.mark.parametrize(
    ("sort", "order"),
    [
        (("id", True), [3, 2, 1]),
        (("leaders", False), [3, 1, 2]),
        (("out", False), [2, 3, 1]),
        (("disk", True), [1, 2, 3]),
    ],
)
def test_brokers_are_sorted_by_the_chosen_column(sort: tuple[str, bool], order: list[int]) -> None:
    rows = brokers.rows(without_broker_2(small()), UTC, NOW, sort)
    assert [row.key for row in rows] == order


def test_brokers_screen_heading_shows_the_broker_count_and_the_quorum_leader() -> None:
    assert plain(brokers.title(small())) == "Brokers  3 known"
    assert plain(brokers.title(without_broker_2(small()))) == "Brokers  3 known, 1 down"
    assert plain(brokers.title(kraft([], brokers_loaded=False))) == "Brokers  loading…"
    assert plain(brokers.controllers_line(small())) == (
        "Controllers  101 ◆ leader (epoch 7)  102 caught up  103 caught up"
    )
    assert brokers.controllers_line(zookeeper([])) == ()


def test_sorting_brokers_by_size_puts_the_largest_first_and_unknown_sizes_last() -> None:
    store = SizeStore()
    disk = (LogDirUsage("/a", None, 100, 30),)
    for id, held in {1: {}, 2: {"a": {0: 100}}, 3: {"a": {0: 100, 1: 200}, "b": {0: 400}}, 4: {}}.items():
        store.take(LogDirsObserved(Stamp(SourceName.POLL, NOW), id, disk, held))
    healthy = small()
    snapshot = replace(healthy, brokers=(*healthy.brokers, broker(4)), sizes=store.follow(healthy.topics))
    assert [broker_cells(snapshot, id)["size"] for id in (1, 2, 3, 4)] == ["?", "100", "700", "0"]
    assert brokers.sorted_ids(snapshot, ("size", False)) == [3, 2, 4, 1]
