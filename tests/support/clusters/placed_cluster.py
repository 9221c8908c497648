"""Extends the in-memory brokers with replica placement: reassignments, new partitions and eligible leaders."""

from __future__ import annotations

from typing import Any

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.protocol.error_codes import ErrorCode
from tests.support.clusters.admin_cluster import Values
from tests.support.clusters.config_cluster import ConfigCluster
from tests.support.clusters.log_cluster import FakePartition


class PlacedCluster(ConfigCluster):
    """Three KRaft brokers that are up, and broker 9, which is fenced. All partitions of a topic are placed alike."""

    def __init__(self) -> None:
        super().__init__()
        self.versions[ApiKey.CREATE_PARTITIONS] = VersionRange(3, 3)
        self.versions[ApiKey.LIST_PARTITION_REASSIGNMENTS] = VersionRange(0, 0)
        self.versions[ApiKey.DESCRIBE_TOPIC_PARTITIONS] = VersionRange(0, 0)
        self.versions[ApiKey.DESCRIBE_CLUSTER] = VersionRange(2, 2)
        self.replicas: dict[str, tuple[int, ...]] = {}
        self.adding: dict[str, tuple[int, ...]] = {}
        self.eligible: dict[str, tuple[int, ...]] = {}
        self.may_read_configs = True

    async def respond(self, broker: int, api: int, request: Any, timeout_s: float) -> Values:
        if api == ApiKey.CREATE_PARTITIONS:
            (topic,) = request.topics
            logs = self.topics[topic.name]
            logs += [FakePartition() for _ in range(topic.count - len(logs))]
            return {"results": [{"name": topic.name}]}
        if api == ApiKey.LIST_PARTITION_REASSIGNMENTS:
            return {"topics": [self._with(name, self._move(name)) for name in self.adding]}
        if api == ApiKey.DESCRIBE_TOPIC_PARTITIONS:
            topics = (
                self._with(one.name, {"eligible_leader_replicas": self.eligible.get(one.name, ())})
                for one in request.topics
            )
            return {"topics": list(topics)}
        if api == ApiKey.DESCRIBE_CLUSTER:
            nodes = [{"broker_id": one, "host": "127.0.0.1", "port": one} for one in self.brokers]
            fenced = {"broker_id": 9, "host": "127.0.0.1", "port": 9, "is_fenced": True}
            not_reported = -(1 << 31)
            return {
                "cluster_id": "fake",
                "brokers": [*nodes, fenced],
                "cluster_authorized_operations": not_reported,
            }
        return await super().respond(broker, api, request, timeout_s)

    def _move(self, name: str) -> Values:
        return {"replicas": self.replicas[name], "adding_replicas": self.adding[name]}

    def _with(self, name: str, fields: Values) -> Values:
        topic = self._describe(name)
        return {**topic, "partitions": [{**row, **fields} for row in topic["partitions"]]}

    def _describe(self, name: str) -> Values:
        topic = super()._describe(name)
        if name not in self.replicas:
            return topic
        rows = [{**row, "replica_nodes": self.replicas[name]} for row in topic["partitions"]]
        return {**topic, "partitions": rows}

    def _resource(self, broker: int, resource: Any) -> Values:
        found = super()._resource(broker, resource)
        denied = {"configs": [], "error_code": ErrorCode.TOPIC_AUTHORIZATION_FAILED}
        return found if self.may_read_configs else {**found, **denied}
