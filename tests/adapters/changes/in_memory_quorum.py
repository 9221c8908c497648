"""Gives a `FakeAdmin` a dynamic quorum with the voters 101 to 103, and the spare controller 104."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any
from uuid import UUID

from ktui.adapters.client.connections.codec import ApiKey
from tests.adapters.changes.fake_admin import FakeAdmin

NOW_MS = 1_000_000
LOG_END = 50
OTHER_DISK = UUID(int=999)


def _address(node: int) -> dict[str, Any]:
    return {"host": f"c{node}", "port": 9093}


@dataclass
class InMemoryQuorum:
    admin: FakeAdmin
    voters: set[int] = field(default_factory=lambda: {101, 102, 103})
    controllers: set[int] = field(default_factory=lambda: {101, 102, 103, 104})
    silent_ms: dict[int, int] = field(default_factory=dict)
    """The time since each node last fetched, if that is not just now."""
    other_disks: dict[int, int] = field(default_factory=dict)
    """The time since a second replica of a node, which is an observer with another directory ID, last fetched."""
    high_watermark: int = LOG_END
    is_static: bool = False
    auto_join: str = "false"
    bootstrap_servers: str = "c101:9093,c102:9093,c103:9093"
    errors: dict[ApiKey, tuple[int, str | None]] = field(default_factory=dict)

    def __post_init__(self) -> None:
        self.admin.link.responses |= {
            ApiKey.DESCRIBE_QUORUM: self._describe_quorum,
            ApiKey.DESCRIBE_CLUSTER: self._describe_controllers,
            ApiKey.DESCRIBE_CONFIGS: self._describe_configs,
            ApiKey.ADD_RAFT_VOTER: self._add,
            ApiKey.REMOVE_RAFT_VOTER: self._remove,
        }

    def _replica(self, node: int, disk: UUID | None = None) -> Mapping[str, Any]:
        seen_ms = NOW_MS - (self.other_disks if disk else self.silent_ms).get(node, 0)
        return {
            "replica_id": node,
            "replica_directory_id": None if self.is_static else disk or UUID(int=node),
            "log_end_offset": LOG_END,
            "last_fetch_timestamp": seen_ms,
            "last_caught_up_timestamp": seen_ms,
        }

    def _describe_quorum(self, _: Any) -> Mapping[str, Any]:
        observers = {*self.controllers, *self.admin.brokers} - self.voters
        other_disks = (self._replica(node, OTHER_DISK) for node in self.other_disks)
        partition = {
            "high_watermark": self.high_watermark,
            "leader_id": min(self.voters),
            "current_voters": [*map(self._replica, sorted(self.voters))],
            "observers": [*map(self._replica, observers), *other_disks],
        }
        nodes = [{"node_id": n, "listeners": [{"name": "CONTROLLER", **_address(n)}]} for n in self.voters]
        return {"topics": [{"topic_name": "__cluster_metadata", "partitions": [partition]}], "nodes": nodes}

    def _describe_controllers(self, _: Any) -> Mapping[str, Any]:
        return {
            "brokers": [{"broker_id": n, **_address(n)} for n in self.controllers],
            "cluster_id": "cluster-a",
        }

    def _describe_configs(self, _: Any) -> Mapping[str, Any]:
        configs = {"controller.quorum.bootstrap.servers": self.bootstrap_servers, "process.roles": "broker"}
        configs["controller.quorum.auto.join.enable"] = self.auto_join
        return {"results": [{"configs": [{"name": name, "value": value} for name, value in configs.items()]}]}

    def _add(self, request: Any) -> Mapping[str, Any]:
        return self._change(ApiKey.ADD_RAFT_VOTER, self.voters | {request.voter_id})

    def _remove(self, request: Any) -> Mapping[str, Any]:
        return self._change(ApiKey.REMOVE_RAFT_VOTER, self.voters - {request.voter_id})

    def _change(self, api: ApiKey, voters: set[int]) -> Mapping[str, Any]:
        code, message = self.errors.get(api, (0, None))
        if not code:
            if self.admin.on_change is not None:
                self.admin.on_change()
            if self.admin.takes_effect:
                self.voters = voters
        return {"error_code": code, "error_message": message}
