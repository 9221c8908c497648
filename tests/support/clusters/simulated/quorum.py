"""The controller quorum and the feature levels."""

from typing import Final
from uuid import UUID

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.cluster.model import Mode
from tests.support.clusters.simulated.calls import Call, Values, serves
from tests.support.clusters.simulated.state import CONTROLLER_PORTS, State

LOG_END: Final = 50
OTHER_DISK: Final = UUID(int=999)
_NOW_MS: Final = 1_000_000


def controller_endpoint(node: int) -> Values:
    return {"host": "127.0.0.1", "port": CONTROLLER_PORTS + node}


class Quorum(State):
    """A dynamic quorum with the voters 101 to 103, and the spare controller 104."""

    def __init__(self) -> None:
        super().__init__()
        self.voters = {101, 102, 103}
        self.controllers = {101, 102, 103, 104}
        self.silent_ms: dict[int, int] = {}
        """The time since each node last fetched, if that is not just now."""
        self.other_disks: dict[int, int] = {}
        """The time since a second replica of a node, which is an observer with another directory ID, last fetched."""
        self.high_watermark = LOG_END
        self.is_static = False
        self.finalized = {"metadata.version": 25}
        """The feature levels, which are those of Kafka 4.0."""
        self.is_migrating = False

    @serves(ApiKey.API_VERSIONS)
    def _api_versions(self, call: Call) -> Values:
        features = self.finalized if self.mode is Mode.KRAFT else {}
        return {
            "api_keys": [{"api_key": api, "max_version": one.highest} for api, one in self.versions.items()],
            "zk_migration_ready": self.is_migrating,
            "finalized_features_epoch": 1,
            "finalized_features": [
                {"name": name, "min_version_level": level, "max_version_level": level}
                for name, level in features.items()
            ],
        }

    @serves(ApiKey.UPDATE_FEATURES, is_change=True)
    def _update_features(self, call: Call) -> Values:
        if call.applies:
            self.finalized |= {one.feature: one.max_version_level for one in call.request.feature_updates}
        return {}

    @serves(ApiKey.DESCRIBE_QUORUM)
    def _describe_quorum(self, call: Call) -> Values:
        observers = sorted((self.controllers | self.brokers) - self.voters)
        other_disks = (self._replica(node, OTHER_DISK) for node in self.other_disks)
        partition = {
            "high_watermark": self.high_watermark,
            "leader_id": min(self.voters),
            "leader_epoch": 1,
            "current_voters": [*map(self._replica, sorted(self.voters))],
            "observers": [*map(self._replica, observers), *other_disks],
        }
        nodes = [
            {"node_id": node, "listeners": [{"name": "CONTROLLER", **controller_endpoint(node)}]}
            for node in sorted(self.voters)
        ]
        return {"topics": [{"topic_name": "__cluster_metadata", "partitions": [partition]}], "nodes": nodes}

    @serves(ApiKey.ADD_RAFT_VOTER, is_change=True)
    def _add_voter(self, call: Call) -> Values:
        if call.applies:
            self.voters = self.voters | {call.request.voter_id}
        return {}

    @serves(ApiKey.REMOVE_RAFT_VOTER, is_change=True)
    def _remove_voter(self, call: Call) -> Values:
        if call.applies:
            self.voters = self.voters - {call.request.voter_id}
        return {}

    def _replica(self, node: int, disk: UUID | None = None) -> Values:
        seen_ms = _NOW_MS - (self.other_disks if disk else self.silent_ms).get(node, 0)
        return {
            "replica_id": node,
            "replica_directory_id": None if self.is_static else disk or UUID(int=node),
            "log_end_offset": LOG_END,
            "last_fetch_timestamp": seen_ms,
            "last_caught_up_timestamp": seen_ms,
        }
