"""A simulated cluster whose reassignments take time. Each ListPartitionReassignments request is one tick."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Any, TypeVar
from uuid import UUID

from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.reassignments.batched.journal import BatchSettings, MoveJournal
from ktui.adapters.changes.reassignments.batched.journal_file import find_journal
from ktui.adapters.changes.reassignments.batched.runner import run_moves
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.config_values import ConfigResourceType
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConnectError, ConnectStep, FailureKind
from ktui.adapters.placement.model import Move, Replicas
from tests.adapters.changes.fake_admin import FakeAdmin, _FakeClient, _FakePool
from tests.adapters.changes.responding_link import READ_APIS, RespondingLink

T = TypeVar("T")
SIZE = 1_000
SETTINGS = BatchSettings(5_000, moves_per_broker=2)
_MAX_TICKS = 5_000


@dataclass
class Copying:
    """A running reassignment."""

    before: Replicas
    after: Replicas
    ticks_left: int


@dataclass
class ReassigningCluster(FakeAdmin):
    """Four brokers, which keep the throttle configs and copy replicas."""

    state_directory: Path = Path()
    wait_s: float = 0.05
    """The time for which ktui waits for evidence. Raise it in a test that must not run out of it."""
    ticks: int = 0
    duration: Callable[[TopicPartition], int] = lambda _: 2
    copying: dict[TopicPartition, Copying] = field(default_factory=dict)
    started: list[TopicPartition] = field(default_factory=list)
    settings: dict[str, dict[str, str]] = field(default_factory=dict)
    """The dynamic configs, by topic name or broker ID."""
    sizes: dict[TopicPartition, int] = field(default_factory=dict)
    strays: set[tuple[int, TopicPartition]] = field(default_factory=set)
    other_bytes: dict[int, int] = field(default_factory=dict)
    capacity: int = 100 * SIZE
    directories: tuple[str, ...] = ("/data",)
    named_dirs: dict[tuple[int, TopicPartition], str] = field(default_factory=dict)
    codes: dict[ApiKey, int] = field(default_factory=dict)
    """The error code with which each item of a request is refused."""
    before_request: Callable[[ApiKey], None] = lambda _: None
    after_change: Callable[[ApiKey], None] = lambda _: None
    on_start: Callable[[TopicPartition], None] = lambda _: None
    on_tick: Callable[[], None] = lambda: None
    on_report: Callable[[str], None] = lambda _: None
    reports: list[str] = field(default_factory=list)

    def __post_init__(self) -> None:
        self.brokers = {broker: f"broker{broker}:9092" for broker in (1, 2, 3, 4)}

    @property
    def client(self) -> KafkaClient:
        return _Client(self)

    @property
    def context(self) -> ApplyContext:
        def report(message: str) -> None:
            self.reports.append(message)
            self.on_report(message)

        return ApplyContext(
            self, WaitPolicy(self.wait_s, 0.0001), 5.0, lambda progress: report(progress.message)
        )

    @property
    def throttles(self) -> dict[str, dict[str, str]]:
        return {name: values for name, values in self.settings.items() if values}

    def plan(self, *pairs: tuple[Replicas, Replicas], topic: str = "orders") -> list[Move]:
        """Create a topic on the first replicas of each pair, and return the moves to the second."""
        self.put(topic, tuple(before for before, _ in pairs))
        return [Move((topic, index), before, after, SIZE) for index, (before, after) in enumerate(pairs)]

    async def run(self, moves: list[Move], settings: BatchSettings = SETTINGS) -> ChangeEvidence:
        return await run_moves(
            self.context, MoveJournal.create(self.state_directory, self.cluster_id, moves, settings)
        )

    def journal(self) -> MoveJournal | None:
        return find_journal(self.state_directory, self.cluster_id)

    def row(self, key: TopicPartition) -> Partition:
        return self.topics[key[0]].partitions[key[1]]

    def edit(self, key: TopicPartition, **changes: Any) -> None:
        topic = self.topics[key[0]]
        rows = tuple(replace(row, **changes) if row.index == key[1] else row for row in topic.partitions)
        self.topics[key[0]] = replace(topic, partitions=rows)

    def stop(self, broker: int) -> None:
        del self.brokers[broker]
        self.dead.add(broker)

    def restart(self, broker: int) -> None:
        self.brokers[broker] = f"broker{broker}:9092"
        self.dead.discard(broker)

    def reassign(self, key: TopicPartition, after: Replicas | None) -> None:
        """Start, replace or cancel a reassignment, as the controller does."""
        running = self.copying.pop(key, None)
        before = self.row(key).replicas if running is None else running.before
        if after is None:
            self.edit(key, replicas=tuple(broker for broker in self.row(key).replicas if broker in before))
            return
        self.edit(key, replicas=tuple(dict.fromkeys((*after, *before))))
        if not set(after) == set(before) == set(self.row(key).isr):
            self.copying[key] = Copying(before, after, self.duration(key))

    def link_to(self, broker: int) -> Link:
        if broker in self.dead:
            raise ConnectError(
                f"broker {broker}", ConnectStep.CONNECT, "connection refused", FailureKind.REFUSED
            )
        handlers: dict[ApiKey, Callable[[Any], Mapping[str, Any]]] = {
            ApiKey.METADATA: self._metadata,
            ApiKey.LIST_PARTITION_REASSIGNMENTS: self._list,
            ApiKey.ALTER_PARTITION_REASSIGNMENTS: self._reassign,
            ApiKey.DESCRIBE_CONFIGS: self._describe_configs,
            ApiKey.INCREMENTAL_ALTER_CONFIGS: self._alter_configs,
            ApiKey.ELECT_LEADERS: self._elect,
            ApiKey.DESCRIBE_LOG_DIRS: partial(self._describe_log_dirs, broker),
            ApiKey.ALTER_REPLICA_LOG_DIRS: partial(self._alter_log_dirs, broker),
        }
        return RespondingLink({api: partial(self._serve, api, handler) for api, handler in handlers.items()})

    def _serve(
        self, api: ApiKey, handler: Callable[[Any], Mapping[str, Any]], request: Any
    ) -> Mapping[str, Any]:
        self.before_request(api)
        response = handler(request)
        if api not in READ_APIS:
            self.after_change(api)
        return response

    def _tick(self) -> None:
        self.ticks += 1
        assert self.ticks < _MAX_TICKS, f"the run does not end: {self.reports[-1:]}"
        for key, move in list(self.copying.items()):
            move.ticks_left -= 1
            if move.ticks_left <= 0 and self.dead.isdisjoint(move.after):
                leader = self.row(key).leader
                leader = leader if leader in move.after else move.after[0]
                self.edit(key, replicas=move.after, isr=move.after, leader=leader)
                del self.copying[key]
            elif move.ticks_left <= 0:
                added = (broker for broker in move.after if broker not in (*move.before, *self.dead))
                self.edit(key, isr=tuple(dict.fromkeys((*self.row(key).isr, *added))))
        self.on_tick()

    def _list(self, _: Any) -> Mapping[str, Any]:
        self._tick()
        topics: dict[str, list[Mapping[str, Any]]] = {}
        for key, move in self.copying.items():
            topics.setdefault(key[0], []).append(
                {
                    "partition_index": key[1],
                    "replicas": self.row(key).replicas,
                    "adding_replicas": tuple(broker for broker in move.after if broker not in move.before),
                    "removing_replicas": tuple(broker for broker in move.before if broker not in move.after),
                }
            )
        return {"topics": [{"name": name, "partitions": rows} for name, rows in topics.items()]}

    def _metadata(self, _: Any) -> Mapping[str, Any]:
        topics = [
            {
                "name": name,
                "topic_id": topic.id and UUID(bytes=topic.id),
                "partitions": [
                    {
                        "partition_index": row.index,
                        "leader_id": row.leader,
                        "replica_nodes": row.replicas,
                        "isr_nodes": row.isr,
                    }
                    for row in topic.partitions
                ],
            }
            for name, topic in self.topics.items()
        ]
        return {
            "brokers": [{"node_id": id_, "host": "h", "port": 1} for id_ in self.brokers],
            "topics": topics,
        }

    def _reassign(self, request: Any) -> Mapping[str, Any]:
        code = self.codes.get(ApiKey.ALTER_PARTITION_REASSIGNMENTS, 0)
        if code == 31:
            return {"error_code": code}
        for topic in () if code else request.topics:
            for part in topic.partitions:
                key = topic.name, part.partition_index
                self.reassign(key, part.replicas)
                if part.replicas is not None:
                    self.started.append(key)
                    self.on_start(key)
        return {
            "responses": [
                {
                    "name": topic.name,
                    "partitions": [
                        {"partition_index": part.partition_index, "error_code": code}
                        for part in topic.partitions
                    ],
                }
                for topic in request.topics
            ]
        }

    def _describe_configs(self, request: Any) -> Mapping[str, Any]:
        results = []
        for one in request.resources:
            is_topic = one.resource_type == ConfigResourceType.TOPIC
            configs = [
                {"name": name, "value": value, "config_source": 1 if is_topic else 2}
                for name, value in self.settings.get(one.resource_name, {}).items()
            ]
            code = 3 if is_topic and one.resource_name not in self.topics else 0
            names = {"resource_type": one.resource_type, "resource_name": one.resource_name}
            results.append({**names, "error_code": code, "configs": configs})
        return {"results": results}

    def _alter_configs(self, request: Any) -> Mapping[str, Any]:
        (one,) = request.resources
        code = self.codes.get(ApiKey.INCREMENTAL_ALTER_CONFIGS, 0) * (
            one.resource_type == ConfigResourceType.TOPIC
        )
        values = self.settings.setdefault(one.resource_name, {})
        for config in one.configs if self.takes_effect and not code else ():
            if config.value is None:
                values.pop(config.name, None)
            else:
                values[config.name] = config.value
        names = {"resource_type": one.resource_type, "resource_name": one.resource_name}
        return {"responses": [{**names, "error_code": code}]}

    def _elect(self, request: Any) -> Mapping[str, Any]:
        code = self.codes.get(ApiKey.ELECT_LEADERS, 0)
        results = []
        for one in request.topic_partitions:
            for index in () if code else one.partitions:
                self.edit((one.topic, index), leader=self.row((one.topic, index)).replicas[0])
            parts = [{"partition_id": index, "error_code": code} for index in one.partitions]
            results.append({"topic": one.topic, "partition_result": parts})
        return {"replica_election_results": results}

    def _describe_log_dirs(self, broker: int, _: Any) -> Mapping[str, Any]:
        held = {
            name: [
                {"partition_index": row.index, "partition_size": self.sizes.get((name, row.index), SIZE)}
                for row in topic.partitions
                if broker in row.isr or (broker, (name, row.index)) in self.strays
            ]
            for name, topic in self.topics.items()
        }
        used = sum(part["partition_size"] for parts in held.values() for part in parts)
        volume = {
            "total_bytes": self.capacity,
            "usable_bytes": self.capacity - used - self.other_bytes.get(broker, 0),
        }
        topics = [{"name": name, "partitions": parts} for name, parts in held.items()]
        return {"results": [{"log_dir": path, "topics": topics, **volume} for path in self.directories]}

    def _alter_log_dirs(self, broker: int, request: Any) -> Mapping[str, Any]:
        code = self.codes.get(ApiKey.ALTER_REPLICA_LOG_DIRS, 9)
        results = []
        for directory in request.dirs:
            for topic in directory.topics:
                self.named_dirs |= {
                    (broker, (topic.name, index)): directory.path for index in topic.partitions
                }
                parts = [{"partition_index": index, "error_code": code} for index in topic.partitions]
                results.append({"topic_name": topic.name, "partitions": parts})
        return {"results": results}


@dataclass
class _Pool(_FakePool):
    admin: ReassigningCluster

    def link(self, node: int | Address, lane: Lane, *, timeout_s: float, is_urgent: bool = False) -> Link:
        assert isinstance(node, int)
        return self.admin.link_to(node)

    def bootstrap_link(self, lane: Lane, *, timeout_s: float, is_urgent: bool = False) -> Link:
        return self.admin.link_to(min(self.admin.brokers))


class _Client(_FakeClient):
    def __init__(self, cluster: ReassigningCluster) -> None:
        super().__init__(cluster)
        self._pool = _Pool(cluster)

    async def on_controller(self, send: Callable[[Link], Awaitable[T]], timeout_s: float) -> T:
        return await send(self._any_link(Lane.ADMIN))
