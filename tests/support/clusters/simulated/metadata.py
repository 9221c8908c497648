"""The requests that describe brokers and partitions."""

from uuid import UUID

from ktui.adapters.acls.model import CLUSTER_NAME, ResourceKind
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.cluster.partitions import NO_LEADER
from tests.support.clusters.simulated.acls import Acls
from tests.support.clusters.simulated.calls import Call, Values, serves
from tests.support.clusters.simulated.quorum import Quorum, controller_endpoint

_CONTROLLER_ENDPOINTS = 2


class Metadata(Acls, Quorum):
    @serves(ApiKey.METADATA, "topics")
    def _metadata(self, call: Call) -> Values:
        requested = call.request.topics
        names = self._visible_topics() if requested is None else [topic.name for topic in requested]
        return {
            "brokers": [{"node_id": one, "host": "127.0.0.1", "port": one} for one in sorted(self.brokers)],
            "cluster_id": self.cluster_id,
            "controller_id": min(self.brokers),
            "topics": [self._describe(name) for name in names],
            "cluster_authorized_operations": self._authorized(ResourceKind.CLUSTER, CLUSTER_NAME),
        }

    @serves(ApiKey.DESCRIBE_TOPIC_PARTITIONS, "topics")
    def _describe_topic_partitions(self, call: Call) -> Values:
        names = [topic.name for topic in call.request.topics] or sorted(self._visible_topics())
        return {"topics": [self._describe(name) for name in names]}

    @serves(ApiKey.DESCRIBE_CLUSTER)
    def _describe_cluster(self, call: Call) -> Values:
        if getattr(call.request, "endpoint_type", None) == _CONTROLLER_ENDPOINTS:
            nodes = [{"broker_id": one, **controller_endpoint(one)} for one in sorted(self.controllers)]
        else:
            fenced = (
                self.fenced - self.brokers
                if getattr(call.request, "include_fenced_brokers", False)
                else set()
            )
            nodes = [
                {"broker_id": one, "host": "127.0.0.1", "port": one, "is_fenced": one in fenced}
                for one in sorted(self.brokers | fenced)
            ]
        operations = self._authorized(ResourceKind.CLUSTER, CLUSTER_NAME)
        return {"cluster_id": self.cluster_id, "brokers": nodes, "cluster_authorized_operations": operations}

    @serves(ApiKey.UNREGISTER_BROKER, is_change=True)
    def _unregister_broker(self, call: Call) -> Values:
        if call.applies:
            self.fenced.discard(call.request.broker_id)
        return {}

    def _visible_topics(self) -> list[str]:
        return [name for name in self.topics if not self._is_hidden(name)]

    def _describe(self, name: str) -> Values:
        if self._is_hidden(name):
            return {"name": name, "error_code": ErrorCode.TOPIC_AUTHORIZATION_FAILED}
        if name not in self.topics:
            return {"name": name, "error_code": ErrorCode.UNKNOWN_TOPIC_OR_PARTITION}
        partitions = [
            {
                "partition_index": index,
                "error_code": ErrorCode.LEADER_NOT_AVAILABLE if log.leader == NO_LEADER else 0,
                "leader_id": log.leader,
                "leader_epoch": log.leader_epoch,
                "replica_nodes": log.replicas,
                "isr_nodes": log.isr,
                "offline_replicas": log.offline,
                "eligible_leader_replicas": log.eligible,
            }
            for index, log in enumerate(self.topics[name])
        ]
        return {
            "name": name,
            "topic_id": UUID(bytes=self.topic_ids[name]),
            "is_internal": name in self.internal,
            "partitions": partitions,
            "topic_authorized_operations": self._authorized(ResourceKind.TOPIC, name),
        }
