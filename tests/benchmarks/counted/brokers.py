"""The simulated KRaft cluster at any size, with traffic, consumer groups and a broker that can fail."""

import struct
from collections.abc import Mapping, Sequence
from typing import Any, Final
from uuid import UUID

from kio.serial import entity_reader

from ktui.adapters.client.connections.codec import ApiKey
from tests.adapters.client.connections.scripted_link import response
from tests.benchmarks.counted.inside.lockstep import EPOCH
from tests.benchmarks.counted.logs import GrowingLog, StoredLog, WrittenLog
from tests.support.kio_schemas import load_request_schema
from tests.support.network.distant_cluster import BROKERS, HOST, DistantCluster, Values

BOOTSTRAP: Final = ("-b", f"{HOST}:{BROKERS[0]}")
PARTITIONS: Final = 10
RATE: Final = 50
"""The records per second in each partition of the first topic. The next ones have fewer, as ties would reorder rows."""
COMMIT_DELAY_S: Final = 2
_ALL_OPERATIONS: Final = 0x1FF8
_CHANGING: Final = (
    ApiKey.LIST_OFFSETS, ApiKey.FETCH, ApiKey.OFFSET_FETCH, ApiKey.DESCRIBE_LOG_DIRS, ApiKey.CREATE_TOPICS,
    ApiKey.PRODUCE,
)  # fmt: skip


def topic_name(number: int) -> str:
    return f"prod.shop.t{number:05}.events"


class BusyCluster(DistantCluster):
    """Every fourth topic has traffic, and every second topic has a consumer group."""

    def __init__(self, topics: int = 0, stored: Mapping[str, Sequence[StoredLog]] | None = None) -> None:
        super().__init__(round_trip_s=0.02)
        self.live = BROKERS
        self._logs = {
            topic_name(n): [GrowingLog(0 if n % 4 else max(5, RATE - n // 4))] * PARTITIONS
            for n in range(topics)
        }
        self._logs |= stored or {}
        self._ids = {name: UUID(int=number) for number, name in enumerate(self._logs, 100)}
        self._names = {topic_id: name for name, topic_id in self._ids.items()}
        self._groups = {f"service-{number:05}": number for number in range(0, topics, 2)}
        self._responses: dict[tuple[int, bytes], bytes] = {}
        self._at = self.wait_s = 0.0
        self._handlers = {
            ApiKey.METADATA: self._metadata,
            ApiKey.DESCRIBE_CLUSTER: self._describe_cluster,
            ApiKey.DESCRIBE_TOPIC_PARTITIONS: self._metadata,
            ApiKey.DESCRIBE_LOG_DIRS: self._log_dirs,
            ApiKey.LIST_OFFSETS: self._list_offsets,
            ApiKey.DESCRIBE_PRODUCERS: self._producers,
            ApiKey.FETCH: self._fetch,
            ApiKey.LIST_GROUPS: self._list_groups,
            ApiKey.DESCRIBE_GROUPS: self._describe_groups,
            ApiKey.OFFSET_FETCH: self._offset_fetch,
            ApiKey.CREATE_TOPICS: self._create_topics,
            ApiKey.PRODUCE: self._produce,
        }

    def records(self, topic: str) -> int:
        return sum(log.end(self._at) for log in self._logs[topic])

    def fence(self, broker: int) -> None:
        self.live = tuple(each for each in self.live if each != broker)
        self._responses.clear()

    def serve(self, broker: int, frame: bytes, now: float) -> tuple[float, bytes]:
        """Return the time until the response arrives, and the response."""
        self._at = EPOCH + now + self.round_trip_s / 2
        self.wait_s = 0.0
        request = broker, frame[:4] + frame[8:]
        body = self._responses.get(request) or self._respond(broker, frame)[4:]
        if int.from_bytes(frame[:2]) not in _CHANGING:
            self._responses[request] = body
        return self.round_trip_s + self.wait_s, frame[4:8] + body

    def _respond(self, broker: int, frame: bytes) -> bytes:
        key, version, _, name_bytes = struct.unpack_from(">hhih", frame)
        if key not in self._handlers:
            return super()._respond(broker, frame)
        schema = load_request_schema(key, version)
        request, _ = entity_reader(schema)(frame, 10 + name_bytes + schema.__flexible__)
        values = {"cluster_id": self.cluster_ids[broker], **self._handlers[key](request, broker)}
        return frame[4:8] + b"\0" * schema.__flexible__ + response(key, version, values)

    def _describe_cluster(self, request: Any, broker: int) -> Values:
        brokers = [
            {"broker_id": each, "host": HOST, "port": each, "is_fenced": each not in self.live}
            for each in (BROKERS if getattr(request, "include_fenced_brokers", False) else self.live)
        ]
        return {"brokers": brokers, "cluster_authorized_operations": _ALL_OPERATIONS}

    def _metadata(self, request: Any, broker: int) -> Values:
        names = self._logs if request.topics is None else [topic.name for topic in request.topics]
        brokers = [{"node_id": each, "host": HOST, "port": each} for each in self.live]
        return {
            "brokers": brokers,
            "controller_id": broker,
            "topics": map(self._topic, names),
            "next_cursor": None,
        }

    def _topic(self, name: str) -> Values:
        if name not in self._logs:
            return {"name": name, "error_code": 3}
        return {
            "name": name,
            "topic_id": self._ids[name],
            "partitions": [self._partition(name, index) for index in range(len(self._logs[name]))],
            "topic_authorized_operations": _ALL_OPERATIONS,
        }

    def _partition(self, name: str, index: int) -> Values:
        first = (self._ids[name].int + index) % len(BROKERS)
        replicas = BROKERS[first:] + BROKERS[:first]
        isr = tuple(each for each in replicas if each in self.live)
        return {
            "partition_index": index,
            "leader_id": isr[0],
            "leader_epoch": replicas.index(isr[0]),
            "replica_nodes": replicas,
            "isr_nodes": isr,
        }

    def _log_dirs(self, request: Any, broker: int) -> Values:
        def sizes(name: str) -> Values:
            ends = enumerate(log.end(self._at) for log in self._logs[name])
            return {
                "name": name,
                "partitions": [{"partition_index": n, "partition_size": 100 * end} for n, end in ends],
            }

        names = self._logs if request.topics is None else [each.topic for each in request.topics]
        return {"results": [{"log_dir": "/data", "topics": map(sizes, names)}]}

    def _list_offsets(self, request: Any, broker: int) -> Values:
        def find(name: str, partition: Any) -> Values:
            log = self._logs[name][partition.partition_index]
            wanted = partition.timestamp
            end = log.end(self._at)
            values = {"partition_index": partition.partition_index}
            if wanted in (-1, -2, -4):  # latest, earliest, earliest local
                return {**values, "offset": end if wanted == -1 else 0}
            offset = end - 1 if wanted == -3 else log.end(wanted / 1_000)
            return (
                {**values, "offset": offset, "timestamp": log.timestamp(offset)}
                if 0 <= offset < end
                else values
            )

        return {
            "topics": [
                {"name": each.name, "partitions": [find(each.name, one) for one in each.partitions]}
                for each in request.topics
            ]
        }

    def _fetch(self, request: Any, broker: int) -> Values:
        def read(topic_id: UUID, partition: Any) -> Values:
            log = self._logs[self._names[topic_id]][partition.partition]
            return {
                "partition_index": partition.partition,
                "high_watermark": log.end(self._at),
                "last_stable_offset": log.end(self._at),
                "log_start_offset": 0,
                "records": log.read(partition.fetch_offset, partition.partition_max_bytes, self._at),
            }

        topics = [
            {"topic_id": each.topic_id, "partitions": [read(each.topic_id, one) for one in each.partitions]}
            for each in request.topics
        ]
        if not any(one["records"] for each in topics for one in each["partitions"]):
            self.wait_s = request.max_wait.total_seconds()
        return {"responses": topics}

    def _create_topics(self, request: Any, broker: int) -> Values:
        for topic in () if request.validate_only else request.topics:
            self._logs[topic.name] = [WrittenLog() for _ in range(topic.num_partitions)]
            self._ids[topic.name] = UUID(int=100 + len(self._ids))
            self._names[self._ids[topic.name]] = topic.name
            self._responses.clear()
        return {
            "topics": [{"name": each.name, "topic_id": self._ids.get(each.name)} for each in request.topics]
        }

    def _produce(self, request: Any, broker: int) -> Values:
        def append(name: str, partition: Any) -> Values:
            offset = self._logs[name][partition.index].append(partition.records)
            return {"index": partition.index, "base_offset": offset}

        return {
            "responses": [
                {
                    "name": each.name,
                    "partition_responses": [append(each.name, one) for one in each.partition_data],
                }
                for each in request.topic_data
            ]
        }

    def _producers(self, request: Any, broker: int) -> Values:
        return {
            "topics": [
                {"name": each.name, "partitions": [{"partition_index": n} for n in each.partition_indexes]}
                for each in request.topics
            ]
        }

    def _group(self, name: str) -> Values:
        return {
            "group_id": name,
            "protocol_type": "consumer",
            "group_state": "Stable",
            "group_type": "classic",
        }

    def _list_groups(self, request: Any, broker: int) -> Values:
        own = (
            name for name, number in self._groups.items() if self.live[number // 2 % len(self.live)] == broker
        )
        return {"groups": map(self._group, own)}

    def _describe_groups(self, request: Any, broker: int) -> Values:
        def member(name: str) -> Values:
            topic = topic_name(self._groups[name]).encode()
            layout = f">hih{len(topic)}si{PARTITIONS}ii"
            assignment = struct.pack(layout, 0, 1, len(topic), topic, PARTITIONS, *range(PARTITIONS), -1)
            return {"member_id": f"{name}-1", "client_id": name, "member_assignment": assignment}

        def describe(name: str) -> Values:
            if name not in self._groups:
                return {"group_id": name, "group_state": "Dead"}
            return {**self._group(name), "members": [member(name)]}

        return {"groups": map(describe, request.groups)}

    def _offset_fetch(self, request: Any, broker: int) -> Values:
        def commits(name: str) -> Values:
            topic = topic_name(self._groups[name])
            partitions = [
                {
                    "partition_index": index,
                    "committed_offset": log.end(self._at - COMMIT_DELAY_S),
                    "metadata": "",
                }
                for index, log in enumerate(self._logs[topic])
            ]
            return {"group_id": name, "topics": [{"name": topic, "partitions": partitions}]}

        return {"groups": [commits(each.group_id) for each in request.groups]}
