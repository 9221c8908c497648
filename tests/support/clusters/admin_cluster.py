"""Extends the in-memory brokers with groups, configs and the requests that write or delete data."""

from __future__ import annotations

import asyncio
import copy
import struct
from collections import defaultdict
from collections.abc import Callable, Mapping
from itertools import count
from typing import Any, Final
from uuid import UUID

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import ConnectionLostError
from tests.adapters.records.reading.batch_builders import oracle
from tests.support.clusters.log_cluster import FakePartition, LogCluster

Values = Mapping[str, Any]
_FORWARDED: Final = (ApiKey.CREATE_TOPICS, ApiKey.DELETE_TOPICS, ApiKey.DESCRIBE_QUORUM)
_DEFAULTS: Final = {"cleanup.policy": "delete", "retention.ms": "-1", "max.message.bytes": "1048588"}
_TOPIC_RESOURCE: Final = 2
_TOPIC_SOURCE = 1
_DEFAULT_SOURCE = 5
_PRODUCER_AND_SEQUENCE: Final = struct.Struct(">43xqhi")


class AdminCluster(LogCluster):
    """Three KRaft brokers."""

    brokers = (1, 2, 3)

    def __init__(self) -> None:
        super().__init__()
        self.versions |= {api: VersionRange(version, version) for api, (version, _) in _HANDLERS.items()}
        self.configs: dict[str, dict[str, str]] = {}
        self.coordinator = 3
        self.groups: dict[str, dict[tuple[str, int], int]] = {}
        """The committed offsets of each group."""
        self.active_groups: set[str] = set()
        self.before_request: Callable[[int], None] = lambda api: None
        self.lost_requests: list[int] = []
        """For each entry, the connection breaks once before a request with this API key is served."""
        self.lost_responses: list[int] = []
        """For each entry, the connection breaks once after a request with this API key was served."""
        self.frozen: dict[int, AdminCluster] = {}
        """The outdated state of each broker that is cut off from the others."""
        self.deletion_errors: list[int] = []
        """The error codes with which the next DeleteTopics requests are rejected. With 0, a request is served."""
        self._producer_ids = count(100)
        self._base_offsets: dict[tuple[object, ...], int] = {}

    def create(self, name: str, partitions: int = 1) -> list[FakePartition]:
        """Create or replace a topic. Broker 1 leads partition 0, broker 2 leads partition 1, and so on."""
        self.configs[name] = {}
        logs = super().create(name, partitions)
        for index, log in enumerate(logs):
            log.leader = self.brokers[index % len(self.brokers)]
        return logs

    def freeze(self, broker: int) -> None:
        """Make a broker serve the current metadata, logs and groups from now on.

        Requests that it forwards to the controller still take effect, as they do once the network heals.
        """
        stale = self.frozen[broker] = copy.copy(self)
        for name in ("topics", "topic_ids", "configs", "groups", "active_groups"):
            setattr(stale, name, copy.deepcopy(getattr(self, name)))

    async def respond(self, broker: int, api: int, request: Any, timeout_s: float) -> Values:
        await asyncio.sleep(0)
        self.before_request(api)
        _break_connection(self.lost_requests, api)
        state = self if api in _FORWARDED else self.frozen.get(broker, self)
        if api in _HANDLERS and broker not in self.unreachable:
            values = _HANDLERS[api][1](state, broker, request)
        else:
            values = await LogCluster.respond(state, broker, api, request, timeout_s)
        _break_connection(self.lost_responses, api)
        return values

    def _api_versions(self, broker: int, request: Any) -> Values:
        ranges = self.versions.items()
        return {"api_keys": [{"api_key": api, "max_version": one.highest} for api, one in ranges]}

    def _describe_quorum(self, broker: int, request: Any) -> Values:
        partition = {"leader_id": 9, "leader_epoch": 1, "current_voters": [{"replica_id": 9}]}
        return {"topics": [{"topic_name": "__cluster_metadata", "partitions": [partition]}]}

    def _describe_configs(self, broker: int, request: Any) -> Values:
        def describe(kind: int, name: str) -> Values:
            own = self.configs.get(name, {})
            configs = [
                {
                    "name": key,
                    "value": value,
                    "config_source": _TOPIC_SOURCE if key in own else _DEFAULT_SOURCE,
                }
                for key, value in (_DEFAULTS | own).items()
                if kind == _TOPIC_RESOURCE
            ]
            return {"resource_type": kind, "resource_name": name, "configs": configs}

        return {"results": [describe(one.resource_type, one.resource_name) for one in request.resources]}

    def _create_topics(self, broker: int, request: Any) -> Values:
        (topic,) = request.topics
        result = {"name": topic.name, "num_partitions": topic.num_partitions}
        if topic.name in self.topics:
            result["error_code"] = ErrorCode.TOPIC_ALREADY_EXISTS
        elif not request.validate_only:
            self.create(topic.name, topic.num_partitions)
            self.configs[topic.name] = {one.name: one.value for one in topic.configs}
            result["topic_id"] = UUID(bytes=self.topic_ids[topic.name])
        return {"topics": [result]}

    def _delete_topics(self, broker: int, request: Any) -> Values:
        (topic,) = request.topics
        name = topic.name or {UUID(bytes=id): name for name, id in self.topic_ids.items()}.get(topic.topic_id)
        if self.deletion_errors and (code := self.deletion_errors.pop(0)):
            return {"responses": [{"name": name, "topic_id": topic.topic_id, "error_code": code}]}
        code = 0 if self.topics.pop(name, None) else ErrorCode.UNKNOWN_TOPIC_ID
        for group, offsets in self.groups.items():
            self.groups[group] = {key: offset for key, offset in offsets.items() if key[0] != name}
        return {"responses": [{"name": name, "topic_id": topic.topic_id, "error_code": code}]}

    def _delete_records(self, broker: int, request: Any) -> Values:
        (topic,) = request.topics

        def delete(index: int, offset: int) -> Values:
            log = self.topics[topic.name][index]
            if log.leader != broker:
                return {"partition_index": index, "error_code": ErrorCode.NOT_LEADER_OR_FOLLOWER}
            if offset > log.high_watermark:
                return {"partition_index": index, "error_code": ErrorCode.OFFSET_OUT_OF_RANGE}
            log.log_start = max(log.log_start, log.high_watermark if offset == -1 else offset)
            return {"partition_index": index, "low_watermark": log.log_start}

        partitions = [delete(one.partition_index, one.offset) for one in topic.partitions]
        return {"topics": [{"name": topic.name, "partitions": partitions}]}

    def _init_producer_id(self, broker: int, request: Any) -> Values:
        return {"producer_id": next(self._producer_ids)}

    def _produce(self, broker: int, request: Any) -> Values:
        (topic,) = request.topic_data

        def append(index: int, data: bytes) -> Values:
            log = self.topics[topic.name][index]
            if log.leader != broker:
                return {"index": index, "error_code": ErrorCode.NOT_LEADER_OR_FOLLOWER}
            producer_id, *sequence = _PRODUCER_AND_SEQUENCE.unpack_from(data)
            key = (topic.name, index, producer_id, *sequence)
            if producer_id < 0 or key not in self._base_offsets:
                self._base_offsets[key] = log.high_watermark
                log.append((one.key, one.value) for one in oracle(data))
            return {"index": index, "base_offset": self._base_offsets[key]}

        partitions = [append(one.index, one.records) for one in topic.partition_data]
        return {"responses": [{"name": topic.name, "partition_responses": partitions}]}

    def _find_coordinator(self, broker: int, request: Any) -> Values:
        node = {"node_id": self.coordinator, "host": "127.0.0.1", "port": self.coordinator}
        return {"coordinators": [{"key": key, **node} for key in request.coordinator_keys]}

    def _group(self, broker: int, name: str) -> Values:
        if broker != self.coordinator:
            return {"group_id": name, "error_code": ErrorCode.NOT_COORDINATOR}
        state = "Stable" if name in self.active_groups else "Empty"
        return {"group_id": name, "protocol_type": "consumer", "group_type": "classic", "group_state": state}

    def _list_groups(self, broker: int, request: Any) -> Values:
        return {"groups": [self._group(broker, name) for name in self.groups if broker == self.coordinator]}

    def _describe_groups(self, broker: int, request: Any) -> Values:
        return {"groups": [self._group(broker, name) for name in request.groups]}

    def _delete_groups(self, broker: int, request: Any) -> Values:
        (name,) = request.groups_names
        if broker != self.coordinator:
            code = ErrorCode.NOT_COORDINATOR
        elif name in self.active_groups:
            code = ErrorCode.NON_EMPTY_GROUP
        else:
            code = ErrorCode.GROUP_ID_NOT_FOUND if self.groups.pop(name, None) is None else 0
        return {"results": [{"group_id": name, "error_code": code}]}

    def _offset_fetch(self, broker: int, request: Any) -> Values:
        def fetch(group: Any) -> Values:
            committed = defaultdict(list)
            for (name, index), offset in self.groups.get(group.group_id, {}).items():
                committed[name].append({"partition_index": index, "committed_offset": offset})
            names = committed if group.topics is None else [topic.name for topic in group.topics]
            topics = [{"name": name, "partitions": committed[name]} for name in names]
            return {**self._group(broker, group.group_id), "topics": topics}

        return {"groups": [fetch(group) for group in request.groups]}

    def _offset_commit(self, broker: int, request: Any) -> Values:
        def commit(name: str, index: int, offset: int) -> Values:
            if broker != self.coordinator:
                return {"partition_index": index, "error_code": ErrorCode.NOT_COORDINATOR}
            if request.group_id in self.active_groups:
                return {"partition_index": index, "error_code": ErrorCode.UNKNOWN_MEMBER_ID}
            self.groups.setdefault(request.group_id, {})[name, index] = offset
            return {"partition_index": index}

        def commit_topic(topic: Any) -> Values:
            results = [
                commit(topic.name, one.partition_index, one.committed_offset) for one in topic.partitions
            ]
            return {"name": topic.name, "partitions": results}

        return {"topics": [commit_topic(topic) for topic in request.topics]}


def _break_connection(pending: list[int], api: int) -> None:
    if api in pending:
        pending.remove(api)
        raise ConnectionLostError("the broker closed the connection")


_HANDLERS: Final[Mapping[int, tuple[int, Callable[[AdminCluster, int, Any], Values]]]] = {
    ApiKey.API_VERSIONS: (3, AdminCluster._api_versions),
    ApiKey.DESCRIBE_QUORUM: (1, AdminCluster._describe_quorum),
    ApiKey.DESCRIBE_CONFIGS: (4, AdminCluster._describe_configs),
    ApiKey.CREATE_TOPICS: (7, AdminCluster._create_topics),
    ApiKey.DELETE_TOPICS: (6, AdminCluster._delete_topics),
    ApiKey.DELETE_RECORDS: (2, AdminCluster._delete_records),
    ApiKey.INIT_PRODUCER_ID: (1, AdminCluster._init_producer_id),
    ApiKey.PRODUCE: (9, AdminCluster._produce),
    ApiKey.FIND_COORDINATOR: (4, AdminCluster._find_coordinator),
    ApiKey.LIST_GROUPS: (5, lambda cluster, broker, request: cluster._list_groups(broker, request)),
    ApiKey.DESCRIBE_GROUPS: (5, AdminCluster._describe_groups),
    ApiKey.DELETE_GROUPS: (2, AdminCluster._delete_groups),
    ApiKey.OFFSET_FETCH: (8, AdminCluster._offset_fetch),
    ApiKey.OFFSET_COMMIT: (8, AdminCluster._offset_commit),
}
"""The version and the handler of each request that `LogCluster` does not serve."""
