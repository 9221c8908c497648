"""Fake brokers with offline partitions, and fake brokers with loggers."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from ktui.adapters.client.connections.codec import ApiKey
from tests.adapters.changes.fake_admin import FakeAdmin
from tests.adapters.changes.in_memory_cluster import InMemoryCluster

DOWN = 9


def with_offline_orders(admin: FakeAdmin) -> InMemoryCluster:
    """Take partition 0 offline. Its only in-sync replica is on a broker that is down."""
    for name in ("orders", "__transaction_state"):
        admin.put(name, ((DOWN, 2, 1), (2, 3)), leaderless=(0,))
        topic = admin.topics[name]
        admin.topics[name] = replace(
            topic, partitions=(replace(topic.partitions[0], isr=(DOWN,)), topic.partitions[1])
        )
    return InMemoryCluster(admin)


@dataclass
class InMemoryLoggers:
    """The loggers of a broker. A level of None is inherited."""

    admin: FakeAdmin
    levels: dict[str, str | None] = field(
        default_factory=lambda: {
            "root": "INFO",
            "kafka": None,
            "kafka.log": None,
            "kafka.request.logger": "WARN",
        }
    )
    errors: dict[ApiKey, tuple[int, str | None]] = field(default_factory=dict)

    def __post_init__(self) -> None:
        self.admin.link.set_handler(ApiKey.DESCRIBE_CONFIGS, self._describe)
        self.admin.link.set_handler(ApiKey.INCREMENTAL_ALTER_CONFIGS, self._alter)
        self.admin.link.set_handler(
            ApiKey.DESCRIBE_CLUSTER, lambda request: {"brokers": [], "cluster_id": "cluster-a"}
        )

    def effective(self, name: str) -> str:
        return self.levels.get(name) or self.effective(name.rpartition(".")[0] or "root")

    def _describe(self, request: Any) -> Mapping[str, Any]:
        (requested,) = request.resources
        configs = [{"name": name, "value": self.effective(name), "config_source": 6} for name in self.levels]
        return {
            "results": [{"resource_type": 8, "resource_name": requested.resource_name, "configs": configs}]
        }

    def _alter(self, request: Any) -> Mapping[str, Any]:
        (requested,) = request.resources
        code, message = self.errors.get(ApiKey.INCREMENTAL_ALTER_CONFIGS, (0, None))
        if not code and self.admin.on_change is not None:
            self.admin.on_change()
        if not code and self.admin.takes_effect:
            self.levels |= {config.name: config.value for config in requested.configs}
        result = {"error_code": code, "error_message": message}
        return {"responses": [{"resource_type": 8, "resource_name": requested.resource_name, **result}]}
