"""Determines whether a cluster uses KRaft or ZooKeeper, or is migrating.

Brokers see only one side of a migration, whereas ZooKeeper sees both.
"""

from collections.abc import Iterator
from dataclasses import field, replace

from ktui.adapters.cluster.events import ClusterIdentified, SourceName, Stamp
from ktui.adapters.cluster.model import ClusterSnapshot, Migration, Mode
from ktui.frozen import mutable


@mutable
class ClusterModeTracker:
    """A tracker of the cluster ID, mode and migration state that each source last reported."""

    _modes: dict[SourceName, Mode] = field(default_factory=dict)
    _migration: Migration | None = None
    _cluster_ids: dict[SourceName, str] = field(default_factory=dict)

    def is_another_cluster(self, event: ClusterIdentified) -> bool:
        """Record the event's cluster ID, and return whether its source reported a different one before.

        That means that a new cluster was created at the same address.
        """
        if event.cluster_id is None:
            return False
        source = event.stamp.source
        before = self._cluster_ids.get(source)
        self._cluster_ids[source] = event.cluster_id
        return before not in (None, event.cluster_id)

    def take(self, snapshot: ClusterSnapshot, event: ClusterIdentified) -> ClusterSnapshot:
        """Record the event, and return the snapshot with its cluster ID, mode, metadata version and migration state."""
        source = event.stamp.source
        if event.mode is not None:
            self._modes[source] = event.mode
        elif source is SourceName.ZOOKEEPER:
            self._modes.pop(source, None)  # ZooKeeper is no longer authoritative
        if source is SourceName.ZOOKEEPER:
            self._migration = event.migration
        mode = self._effective_mode(event) or snapshot.mode
        # A rollback to ZooKeeper discards the metadata log, and its version with it.
        last_version = None if mode is Mode.ZOOKEEPER else snapshot.metadata_version
        return replace(
            snapshot,
            cluster_id=event.cluster_id or snapshot.cluster_id,
            mode=mode,
            metadata_version=event.metadata_version or last_version,
            migration=self._migration,
        )

    def forget_zookeeper(self) -> None:
        self._modes.pop(SourceName.ZOOKEEPER, None)
        self._migration = None

    def to_events(self, held: ClusterSnapshot) -> Iterator[ClusterIdentified]:
        """Yield the events that restore this state in another tracker, ending with the source whose mode is in
        effect.
        """
        modes = self._modes or {SourceName.POLL: held.mode}
        for source, mode in sorted(modes.items(), key=lambda item: item[1] is held.mode):
            migration = self._migration if source is SourceName.ZOOKEEPER else None
            stamp = Stamp(source, held.taken_at)
            yield ClusterIdentified(stamp, held.cluster_id, mode, held.metadata_version, migration)

    def _effective_mode(self, event: ClusterIdentified) -> Mode | None:
        """Return MIGRATING if ZooKeeper reports a migration, otherwise the event's mode or the last one reported."""
        if self._modes.get(SourceName.ZOOKEEPER) is Mode.MIGRATING:
            return Mode.MIGRATING
        sources = (SourceName.METADATA_LOG, SourceName.POLL)
        return event.mode or next((self._modes[source] for source in sources if source in self._modes), None)
