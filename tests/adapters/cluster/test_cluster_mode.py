from ktui.adapters.cluster.cluster_mode import ClusterModeTracker
from ktui.adapters.cluster.events import ClusterIdentified, SourceName, Stamp
from ktui.adapters.cluster.model import ClusterSnapshot, Migration, Mode

MIGRATION = Migration(101, 5, 812, 1_700_000_000.0, (1, 2))


def identified(
    source: SourceName, mode: Mode | None, migration: Migration | None = None
) -> ClusterIdentified:
    return ClusterIdentified(Stamp(source, 1.0), None, mode, migration=migration)


def test_migration_state_from_zookeeper_overrides_the_cluster_mode_reported_by_brokers() -> None:
    kinds = ClusterModeTracker()
    snapshot = ClusterSnapshot()
    snapshot = kinds.take(snapshot, identified(SourceName.ZOOKEEPER, Mode.MIGRATING, MIGRATION))
    snapshot = kinds.take(snapshot, identified(SourceName.POLL, Mode.ZOOKEEPER))
    assert (snapshot.mode, snapshot.migration) == (Mode.MIGRATING, MIGRATION)


def test_mode_changes_to_kraft_only_after_zookeeper_stops_reporting_a_migration() -> None:
    kinds = ClusterModeTracker()
    snapshot = ClusterSnapshot()
    snapshot = kinds.take(snapshot, identified(SourceName.ZOOKEEPER, Mode.MIGRATING, MIGRATION))
    snapshot = kinds.take(snapshot, identified(SourceName.POLL, Mode.KRAFT))
    assert snapshot.mode is Mode.MIGRATING
    snapshot = kinds.take(snapshot, identified(SourceName.ZOOKEEPER, None))
    assert (snapshot.mode, snapshot.migration) == (Mode.KRAFT, None)


def test_zookeeper_to_kraft_migration_state_is_restored_by_replaying_exported_events() -> None:
    kinds = ClusterModeTracker()
    snapshot = ClusterSnapshot()
    for event in (
        identified(SourceName.ZOOKEEPER, Mode.MIGRATING, MIGRATION), identified(SourceName.POLL, Mode.ZOOKEEPER),
    ):  # fmt: skip
        snapshot = kinds.take(snapshot, event)
    again = ClusterSnapshot()
    other = ClusterModeTracker()
    for event in kinds.to_events(snapshot):
        again = other.take(again, event)
    assert (again.mode, again.migration) == (Mode.MIGRATING, MIGRATION)
    again = other.take(again, identified(SourceName.ZOOKEEPER, None))
    assert again.mode is Mode.ZOOKEEPER


def test_event_without_a_cluster_mode_leaves_the_mode_unchanged() -> None:
    kinds = ClusterModeTracker()
    snapshot = ClusterSnapshot(mode=Mode.KRAFT)
    snapshot = kinds.take(snapshot, ClusterIdentified(Stamp(SourceName.POLL, 1.0), "id", None))
    assert (snapshot.cluster_id, snapshot.mode) == ("id", Mode.KRAFT)


def test_rollback_to_zookeeper_drops_the_metadata_version() -> None:
    tracker = ClusterModeTracker()
    mixed = ClusterSnapshot(mode=Mode.MIGRATING, metadata_version="3.9-IV0")
    assert tracker.take(mixed, identified(SourceName.POLL, Mode.MIGRATING)).metadata_version == "3.9-IV0"
    assert tracker.take(mixed, identified(SourceName.POLL, Mode.ZOOKEEPER)).metadata_version is None
