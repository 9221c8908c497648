"""Makes a `FakeAdmin` a cluster of combined nodes that run Kafka 4.4 with the feature levels of 4.0."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import VersionRange
from tests.adapters.changes.fake_admin import FakeAdmin
from tests.adapters.upgrades.builders import api_ranges


@dataclass
class InMemoryFeatures:
    admin: FakeAdmin
    finalized: dict[str, int] = field(default_factory=lambda: {"metadata.version": 25})
    is_migrating: bool = False
    other_apis: dict[int, VersionRange] = field(default_factory=dict)
    fenced: set[int] = field(default_factory=set)
    errors: dict[ApiKey, tuple[int, str | None]] = field(default_factory=dict)

    def __post_init__(self) -> None:
        self.admin.link.responses |= {
            ApiKey.API_VERSIONS: self._api_versions,
            ApiKey.DESCRIBE_CLUSTER: self._describe_cluster,
            ApiKey.DESCRIBE_CONFIGS: lambda _: {"results": [{"configs": []}]},
            ApiKey.DESCRIBE_QUORUM: self._describe_quorum,
            ApiKey.UPDATE_FEATURES: self._update_features,
        }

    def _api_versions(self, _: Any) -> Mapping[str, Any]:
        ranges = ((self.admin.api_versions() or api_ranges("4.4")) | self.other_apis).items()
        return {
            "api_keys": [
                {"api_key": key, "min_version": 0, "max_version": each.highest} for key, each in ranges
            ],
            "zk_migration_ready": self.is_migrating,
            "finalized_features_epoch": 1,
            "finalized_features": [
                {"name": name, "min_version_level": level, "max_version_level": level}
                for name, level in self.finalized.items()
            ],
        }

    def _describe_cluster(self, _: Any) -> Mapping[str, Any]:
        ids = (*self.admin.brokers, *self.fenced)
        brokers = [
            {"broker_id": each, "host": "h", "port": 1, "is_fenced": each in self.fenced} for each in ids
        ]
        return {"brokers": brokers, "cluster_id": "cluster-a"}

    def _describe_quorum(self, _: Any) -> Mapping[str, Any]:
        partition = {"leader_id": 1, "current_voters": [{"replica_id": 1}], "observers": []}
        return {"topics": [{"topic_name": "__cluster_metadata", "partitions": [partition]}]}

    def _update_features(self, request: Any) -> Mapping[str, Any]:
        code, message = self.errors.get(ApiKey.UPDATE_FEATURES, (0, None))
        if not code and not request.validate_only:
            if self.admin.on_change is not None:
                self.admin.on_change()
            if self.admin.takes_effect:
                self.finalized |= {
                    update.feature: update.max_version_level for update in request.feature_updates
                }
        return {"error_code": code, "error_message": message}
