from dataclasses import replace

from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, Migration, Mode
from ktui.tui.cli.status.json import status_document
from ktui.tui.cli.status.text import status_lines
from ktui.tui.text.migration import describe_broker_modes, dual_write_status, migration_lines
from ktui.widgets.text.cells import Tone, plain
from tests.tui.builders import NOW, broker, small

MIGRATION = Migration(101, 7, 4_981, NOW - 2, (1, 2))


def migrating(migration: Migration | None = MIGRATION) -> ClusterSnapshot:
    return replace(small(), mode=Mode.MIGRATING, migration=migration)


def test_kraft_migration_status_shows_the_primary_metadata_store_and_dual_write_progress() -> None:
    assert [plain(each) for each in migration_lines(migrating(), NOW)] == [
        "Migrating from ZooKeeper to KRaft: metadata is written to both.",
        "Primary     KRaft (topics, configs and ACLs are copied to ZooKeeper)",
        "Dual write  ZooKeeper is at offset 4,981 of 4,999, keeping up, written 2s ago",
        "Brokers     1, 2 in ZooKeeper mode; 3 in KRaft mode",
    ]


def test_dual_write_progress_is_omitted_if_the_migration_znode_has_not_been_read() -> None:
    assert [plain(each) for each in migration_lines(migrating(None), NOW)] == [
        "Migrating from ZooKeeper: the KRaft quorum is the source of truth."
    ]


def test_dual_write_status_is_a_warning_if_zookeeper_lags_or_has_received_nothing() -> None:
    undated = migrating(replace(MIGRATION, copied_at=None))
    assert dual_write_status(undated, NOW) == ("ZooKeeper is at offset 4,981 of 4,999", Tone.NORMAL)
    behind = "ZooKeeper is at offset 4,981 of 4,999, 18 records behind, written 1m ago"
    assert dual_write_status(migrating(), NOW + 60) == (behind, Tone.WARN)
    unseen = replace(migrating(), quorum=None)
    assert dual_write_status(unseen, NOW)[0] == "ZooKeeper is at offset 4,981, written 2s ago"
    nothing = migrating(replace(MIGRATION, copied_offset=None))
    assert dual_write_status(nothing, NOW) == ("nothing has been copied to ZooKeeper yet", Tone.WARN)


def test_migration_status_lists_only_running_brokers_as_being_in_kraft_mode() -> None:
    gone = replace(migrating(), brokers=(broker(3, BrokerState.MISSING),))
    assert describe_broker_modes(gone, replace(MIGRATION, zookeeper_brokers=())) == "no broker is up"
    assert (
        describe_broker_modes(migrating(), replace(MIGRATION, zookeeper_brokers=()))
        == "1, 2, 3 in KRaft mode"
    )


def test_status_reports_the_migration_in_text_and_json() -> None:
    text = "\n".join(status_lines(migrating(), limit=10))
    assert "migrating from ZooKeeper to KRaft" in text
    assert "Migration   KRaft is in control (dual-write mode); ZooKeeper is at offset 4,981 of 4,999" in text
    document = status_document(migrating(), limit=10)
    assert document["mode"] == "migrating"
    assert document["migration"] == {
        "controller_id": 101, "controller_epoch": 7, "copied_offset": 4_981,
        "copied_at": "2026-11-23T13:59:58.000Z", "zookeeper_brokers": [1, 2],
    }  # fmt: skip
    assert "migration" not in status_document(small(), limit=10)


def test_age_of_the_last_zookeeper_write_is_unknown_if_its_timestamp_is_in_the_future() -> None:
    lines = list(migration_lines(migrating(replace(MIGRATION, copied_at=NOW + 600)), NOW))
    assert plain(lines[2]).endswith("4,981 of 4,999, age unknown: the controller's clock is ahead")


def test_silent_broker_that_has_left_zookeeper_is_not_in_kraft_mode() -> None:
    snapshot = replace(migrating(), brokers=(broker(1), broker(2), broker(3, silent_since=NOW - 20)))
    assert describe_broker_modes(snapshot, MIGRATION) == "1, 2 in ZooKeeper mode"
