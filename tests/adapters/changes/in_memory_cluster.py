"""Serves requests for configs, offsets, reassignments, elections and broker registrations from memory."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from datetime import timedelta
from typing import Any
from uuid import UUID

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.config_values import ConfigResourceType
from ktui.adapters.client.types import TopicDescription
from tests.adapters.changes.fake_admin import FakeAdmin

Values = dict[str, str]


def with_orders(admin: FakeAdmin) -> None:
    admin.put("orders", ((1, 2), (2, 3)))
    admin.put("others", ((1, 2),))
    admin.configs["orders"] = {"retention.ms": "1000"}


@dataclass
class InMemoryCluster:
    """Serves the link of a `FakeAdmin`, and updates its topics."""

    admin: FakeAdmin
    topics: dict[str, Values] = field(default_factory=lambda: {"orders": {"retention.ms": "1000"}})
    brokers: dict[str, Values] = field(default_factory=dict)
    """The configs by broker ID. The empty ID holds the cluster-wide defaults."""
    groups: dict[str, Values] | None = field(default_factory=dict)
    """The overrides of each group, or None if the brokers are too old for group configs."""
    moving: dict[tuple[str, int], tuple[tuple[int, ...], tuple[int, ...]]] = field(default_factory=dict)
    """The adding and removing replicas of each reassignment."""
    reassignment_polls: int = 0
    """The number of requests that listed the reassignments."""
    registered: set[int] = field(default_factory=lambda: {1, 2, 3, 9})
    first: int = 0
    end: int = 10
    cut: dict[int, int] = field(default_factory=dict)
    """The start offset after records were deleted, by partition index of any topic."""
    written_ms: int | None = None
    """The timestamp of the last record, if that is not its offset."""
    has_times: bool = True
    """Whether leaders report a largest timestamp. They do not for records without one, or in tiered storage."""
    hidden: dict[str, int] = field(default_factory=dict)
    """The partition count on each broker, for each topic that the principal may not describe."""
    gone: dict[str, int] = field(default_factory=dict)
    """The same counts for deleted topics whose directories still exist."""
    errors: dict[ApiKey, tuple[int, str | None]] = field(default_factory=dict)
    """The error code and message with which a request fails without any effect."""

    disk_bytes: int = -1
    """The size of each broker's empty disk, or -1 if the brokers do not report it."""

    refusing: dict[str, int] = field(default_factory=dict)
    """The error code that a config change returns, by topic."""
    sensitive_configs: set[str] = field(default_factory=lambda: {"sasl.password"})
    """Configs whose values are hidden."""
    read_only: set[str] = field(default_factory=lambda: {"node.id"})

    def __post_init__(self) -> None:
        handlers: Mapping[ApiKey, Callable[[Any], Mapping[str, Any]]] = {
            ApiKey.DESCRIBE_CONFIGS: self._describe_configs,
            ApiKey.INCREMENTAL_ALTER_CONFIGS: self._alter_configs,
            ApiKey.CREATE_PARTITIONS: self._create_partitions,
            ApiKey.LIST_OFFSETS: self._list_offsets,
            ApiKey.DELETE_RECORDS: self._delete_records,
            ApiKey.ELECT_LEADERS: self._elect,
            ApiKey.ALTER_PARTITION_REASSIGNMENTS: self._reassign,
            ApiKey.LIST_PARTITION_REASSIGNMENTS: self._list_moves,
            ApiKey.UNREGISTER_BROKER: self._unregister,
            ApiKey.DESCRIBE_CLUSTER: self._describe_cluster,
            ApiKey.DESCRIBE_LOG_DIRS: self._describe_log_dirs,
            ApiKey.METADATA: self._metadata,
        }
        for api, handler in handlers.items():
            self.admin.link.set_handler(api, handler)

    @property
    def has_effect(self) -> bool:
        return self.admin.takes_effect

    def _fault(self, api: ApiKey) -> dict[str, Any]:
        code, message = self.errors.get(api, (0, None))
        if not code and self.admin.on_change is not None:
            self.admin.on_change()
        return {"error_code": code, "error_message": message}

    def _describe_configs(self, request: Any) -> Mapping[str, Any]:
        return {"results": [self._described(one) for one in request.resources]}

    def _overrides(self, kind: int) -> dict[str, Values]:
        if kind == ConfigResourceType.GROUP:
            assert self.groups is not None
            return self.groups
        return self.topics if kind == ConfigResourceType.TOPIC else self.brokers

    def _described(self, resource: Any) -> Mapping[str, Any]:
        is_topic = resource.resource_type == ConfigResourceType.TOPIC
        is_group = resource.resource_type == ConfigResourceType.GROUP
        if is_group and (self.groups is None or self.admin.is_before("4.0")):
            return {"resource_name": resource.resource_name, "error_code": ErrorCode.INVALID_REQUEST}
        own = self._overrides(resource.resource_type).get(resource.resource_name, {})
        entries = {name: (value, 1 if is_topic else 2) for name, value in own.items()}
        if is_group:
            defaults = {"consumer.session.timeout.ms": ("45000", 5), "share.auto.offset.reset": ("latest", 5)}
            entries = defaults | {name: (value, 8) for name, value in own.items()}
        elif not is_topic and not resource.resource_name:
            entries = {name: (value, 3) for name, value in own.items()}
        elif is_topic:
            entries = {"cleanup.policy": ("delete", 5), "retention.ms": ("604800000", 5), **entries}
        else:
            of_all = {name: (value, 3) for name, value in self.brokers.get("", {}).items()}
            defaults = {"log.retention.bytes": ("-1", 5), "unclean.leader.election.enable": ("false", 5)}
            entries = {"node.id": ("1", 4), "sasl.password": ("", 4), **defaults, **of_all, **entries}
        configs = [
            {
                "name": name,
                "value": None if name in self.sensitive_configs else value,
                "config_source": source,
                "is_sensitive": name in self.sensitive_configs,
                "read_only": name in self.read_only,
                "documentation": f"What {name} does.",
            }
            for name, (value, source) in entries.items()
        ]
        return {
            "resource_type": resource.resource_type,
            "resource_name": resource.resource_name,
            "configs": configs,
        }

    def _alter_configs(self, request: Any) -> Mapping[str, Any]:
        fault = {"error_code": 0} if request.validate_only else self._fault(ApiKey.INCREMENTAL_ALTER_CONFIGS)
        fault = self._fault(ApiKey.INCREMENTAL_ALTER_CONFIGS) if request.validate_only else fault
        faults = [
            fault | ({"error_code": code} if (code := self.refusing.get(one.resource_name)) else {})
            for one in request.resources
        ]
        for one, own in zip(request.resources, faults, strict=True):
            values = self._overrides(one.resource_type).setdefault(one.resource_name, {})
            is_done = not own["error_code"] and not request.validate_only and self.has_effect
            for config in one.configs if is_done else ():
                if config.config_operation == 1:
                    values.pop(config.name, None)
                elif config.config_operation == 2:
                    # Brokers from 2.6 to 3.2 do this when the list is null.
                    values[config.name] = f"{values.get(config.name, '')},{config.value}"
                else:
                    values[config.name] = config.value
        return {
            "responses": [
                {"resource_type": one.resource_type, "resource_name": one.resource_name, **own}
                for one, own in zip(request.resources, faults, strict=True)
            ]
        }

    def _create_partitions(self, request: Any) -> Mapping[str, Any]:
        fault = self._fault(ApiKey.CREATE_PARTITIONS)
        (requested,) = request.topics
        if not fault["error_code"] and not request.validate_only and self.admin.takes_effect:
            rows = [partition.replicas for partition in self.admin.topics[requested.name].partitions]
            self.admin.put(requested.name, tuple(rows) + ((1, 2),) * (requested.count - len(rows)))
        return {"results": [{"name": requested.name, **fault}], "throttle_time": timedelta(seconds=5)}

    def _list_offsets(self, request: Any) -> Mapping[str, Any]:
        return {
            "topics": [
                {
                    "name": topic.name,
                    "partitions": [
                        {
                            "partition_index": part.partition_index,
                            **self._found(part),
                        }
                        for part in topic.partitions
                    ],
                }
                for topic in request.topics
            ]
        }

    def _found(self, part: Any) -> Mapping[str, int]:
        """Look up an offset. Each record's timestamp equals its offset."""
        index = part.partition_index
        timestamp = int(part.timestamp)
        assert timestamp != -3 or not self.admin.is_before("3.0")
        if self.written_ms is not None and (timestamp == -3 or self.end <= timestamp <= self.written_ms):
            return {"offset": self.end - 1, "timestamp": self.written_ms}
        if timestamp == -3 and not self.has_times:
            return {"offset": -1, "timestamp": -1}
        if timestamp == -3:
            return {"offset": self.end - 1, "timestamp": self.end - 1}
        if timestamp == -2:
            return {"offset": self.cut.get(index, self.first)}
        if timestamp == -1:
            return {"offset": self.end}
        return {"offset": timestamp if timestamp < self.end else -1}

    def _delete_records(self, request: Any) -> Mapping[str, Any]:
        fault = self._fault(ApiKey.DELETE_RECORDS)
        (topic,) = request.topics
        if not fault["error_code"] and self.has_effect:
            cut = self.cut | {part.partition_index: part.offset for part in topic.partitions}
            self.cut = dict(sorted(cut.items()))
        parts = [
            {
                "partition_index": part.partition_index,
                "low_watermark": part.offset,
                "error_code": fault["error_code"],
            }
            for part in topic.partitions
        ]
        return {"topics": [{"name": topic.name, "partitions": parts}]}

    def _elect(self, request: Any) -> Mapping[str, Any]:
        fault = self._fault(ApiKey.ELECT_LEADERS)
        results = []
        for one in request.topic_partitions:
            if not fault["error_code"] and self.admin.takes_effect:
                seen = self.admin.topics[one.topic]
                rows = tuple(
                    replace(p, leader=next(b for b in p.replicas if b in self.admin.brokers))
                    if p.index in one.partitions
                    else p
                    for p in seen.partitions
                )
                self.admin.topics[one.topic] = replace(seen, partitions=rows)
            parts = [{"partition_id": index, **fault} for index in one.partitions]
            results.append({"topic": one.topic, "partition_result": parts})
        return {"replica_election_results": results}

    def _reassign(self, request: Any) -> Mapping[str, Any]:
        fault = self._fault(ApiKey.ALTER_PARTITION_REASSIGNMENTS)
        responses = []
        for one in request.topics:
            for part in one.partitions:
                if not fault["error_code"]:
                    self._move(one.name, part.partition_index, part.replicas)
            parts = [{"partition_index": part.partition_index, **fault} for part in one.partitions]
            responses.append({"name": one.name, "partitions": parts})
        return {"responses": responses}

    def _move(self, topic: str, index: int, replicas: tuple[int, ...] | None) -> None:
        if not self.has_effect:
            return
        self.moving.pop((topic, index), None)
        if replicas is not None:
            self._put(topic, index, replicas)

    def _put(self, topic: str, index: int, replicas: tuple[int, ...]) -> None:
        rows = [p.replicas for p in self.admin.topics[topic].partitions]
        rows[index] = tuple(replicas)
        self.admin.put(topic, tuple(rows))

    def _list_moves(self, request: Any) -> Mapping[str, Any]:
        del request
        self.reassignment_polls += 1
        topics: dict[str, list[Mapping[str, Any]]] = {}
        for (topic, index), (adding, removing) in self.moving.items():
            now = self.admin.topics[topic].partitions[index].replicas
            row = {"partition_index": index, "adding_replicas": adding, "removing_replicas": removing}
            topics.setdefault(topic, []).append({**row, "replicas": tuple(dict.fromkeys((*now, *adding)))})
        return {"topics": [{"name": name, "partitions": rows} for name, rows in topics.items()]}

    def _unregister(self, request: Any) -> Mapping[str, Any]:
        fault = self._fault(ApiKey.UNREGISTER_BROKER)
        if not fault["error_code"] and self.has_effect:
            self.registered.discard(int(request.broker_id))
        return fault

    def _describe_cluster(self, request: Any) -> Mapping[str, Any]:
        listed = self.registered if hasattr(request, "include_fenced_brokers") else self.admin.brokers
        brokers = [{"broker_id": id_, "host": "h", "port": 1, "is_fenced": False} for id_ in listed]
        return {"brokers": brokers, "cluster_id": "cluster-a"}

    def _metadata(self, request: Any) -> Mapping[str, Any]:
        """Return only the errors of named topics, or else the brokers and all topics."""
        if request.topics is None:
            brokers = [{"node_id": id_, "host": "h", "port": 1} for id_ in self.admin.brokers]
            return {
                "brokers": brokers,
                "topics": [self._listed(topic) for topic in self.admin.topics.values()],
            }
        codes = dict.fromkeys(self.admin.topics, 0) | dict.fromkeys(self.hidden, 29)
        names = [topic.name for topic in request.topics]
        return {"topics": [{"name": name, "error_code": codes.get(name, 3)} for name in names]}

    @staticmethod
    def _listed(topic: TopicDescription) -> Mapping[str, Any]:
        rows = [
            {
                "partition_index": row.index,
                "leader_id": row.leader,
                "replica_nodes": row.replicas,
                "isr_nodes": row.isr,
            }
            for row in topic.partitions
        ]
        return {"name": topic.name, "topic_id": topic.id and UUID(bytes=topic.id), "partitions": rows}

    def _describe_log_dirs(self, request: Any) -> Mapping[str, Any]:
        del request
        counts = {name: len(topic.partitions) for name, topic in self.admin.topics.items()}
        counts |= self.hidden | self.gone
        topics = [
            {"name": name, "partitions": [{"partition_index": index} for index in range(count)]}
            for name, count in counts.items()
        ]
        volume = {"total_bytes": self.disk_bytes, "usable_bytes": self.disk_bytes}
        return {"results": [{"log_dir": "/data", "topics": topics, **volume}]}


@dataclass
class SlowCluster(InMemoryCluster):
    """A cluster whose reassignments stay in progress until `arrive` is called."""

    kept: set[tuple[str, int]] = field(default_factory=set)
    """Reassignments that cannot be cancelled."""
    wanted: dict[tuple[str, int], tuple[int, ...]] = field(default_factory=dict)

    def arrive(self, topic: str, index: int) -> None:
        del self.moving[topic, index]
        self._put(topic, index, self.wanted[topic, index])

    def _reassign(self, request: Any) -> Mapping[str, Any]:
        before = {key: self.moving[key] for key in self.kept}
        result = super()._reassign(request)
        self.moving |= before
        for topic in result["responses"]:
            for part in topic["partitions"]:
                if (topic["name"], part["partition_index"]) in self.kept:
                    part |= {"error_code": 39, "error_message": "it would need an unclean election"}
        return result

    def _move(self, topic: str, index: int, replicas: tuple[int, ...] | None) -> None:
        if not self.has_effect:
            return
        if replicas is None:
            self.moving.pop((topic, index), None)
            return
        before = self.admin.topics[topic].partitions[index].replicas
        adding = tuple(broker for broker in replicas if broker not in before)
        self.moving[topic, index] = (adding, tuple(broker for broker in before if broker not in replicas))
        self.wanted[topic, index] = tuple(replicas)
