"""Reassignments, leader elections and log directories."""

from collections import defaultdict
from typing import Any, Final

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.partitions import NO_LEADER
from tests.support.clusters.simulated.calls import Call, Values, serves
from tests.support.clusters.simulated.partition import SimulatedPartition
from tests.support.clusters.simulated.state import State

BrokerIds = tuple[int, ...]
_UNCLEAN: Final = 1


class Replicas(State):
    def __init__(self) -> None:
        super().__init__()
        self.moving: dict[TopicPartition, tuple[BrokerIds, BrokerIds]] = {}
        """The adding and removing replicas of each reassignment."""
        self.copies_slowly = False
        """Whether a reassignment stays in progress until `finish_reassignment`."""
        self.uncancellable: set[TopicPartition] = set()
        self.record_bytes: int | None = None
        """The size that is reported for each record. By default, a partition has the size of its batches."""
        self.directories: tuple[str, ...] = ("/data",)
        self.disk_bytes = -1
        """The capacity of each disk, or -1 if the brokers do not report it."""
        self.other_bytes: dict[int, int] = {}
        """The bytes on each broker's disk that are not Kafka's."""
        self.strays: set[tuple[int, TopicPartition]] = set()
        """The directories that brokers still have of partitions that they do not host."""
        self.chosen_directories: dict[tuple[int, TopicPartition], str] = {}

    def reassign(self, key: TopicPartition, target: BrokerIds | None) -> None:
        """Start, replace or cancel a reassignment, as the controller does."""
        log = self.topics[key[0]][key[1]]
        adding, _ = self.moving.pop(key, ((), ()))
        before = log.replicas = tuple(broker for broker in log.replicas if broker not in adding)
        if target is None:
            return
        removing = tuple(broker for broker in before if broker not in target)
        log.replicas = (*target, *removing)
        self.moving[key] = (tuple(broker for broker in target if broker not in before), removing)
        if not self.copies_slowly:
            self.finish_reassignment(*key)

    def finish_reassignment(self, topic: str, index: int) -> None:
        log = self.topics[topic][index]
        _, removing = self.moving.pop((topic, index))
        log.replicas = log.isr = tuple(broker for broker in log.replicas if broker not in removing)
        if log.leader not in log.replicas:
            log.elect(log.replicas[0])

    @serves(ApiKey.ALTER_PARTITION_REASSIGNMENTS, "responses.partitions", is_change=True)
    def _alter_reassignments(self, call: Call) -> Values:
        def alter(topic: str, wanted: Any) -> Values:
            key = (topic, wanted.partition_index)
            if self._find_partition(*key) is None:
                return {"error_code": ErrorCode.UNKNOWN_TOPIC_OR_PARTITION}
            if wanted.replicas is None and key not in self.moving:
                return {"error_code": ErrorCode.NO_REASSIGNMENT_IN_PROGRESS}
            if key in self.uncancellable:
                code = ErrorCode.INVALID_REPLICA_ASSIGNMENT
                return {"error_code": code, "error_message": "it would need an unclean election"}
            if call.applies:
                self.reassign(key, wanted.replicas)
            return {}

        def alter_topic(topic: Any) -> Values:
            results = [
                {"partition_index": one.partition_index, **alter(topic.name, one)} for one in topic.partitions
            ]
            return {"name": topic.name, "partitions": results}

        return {"responses": [alter_topic(topic) for topic in call.request.topics]}

    @serves(ApiKey.LIST_PARTITION_REASSIGNMENTS)
    def _list_reassignments(self, call: Call) -> Values:
        topics = defaultdict(list)
        for (topic, index), (adding, removing) in self.moving.items():
            if (log := self._find_partition(topic, index)) is not None:
                row = {"partition_index": index, "adding_replicas": adding, "removing_replicas": removing}
                topics[topic].append({**row, "replicas": tuple(dict.fromkeys((*log.replicas, *adding)))})
        return {"topics": [{"name": name, "partitions": rows} for name, rows in topics.items()]}

    @serves(ApiKey.ELECT_LEADERS, "replica_election_results.partition_result", is_change=True)
    def _elect_leaders(self, call: Call) -> Values:
        def elect(topic: Any) -> Values:
            codes = {
                index: self._elect(call, self._find_partition(topic.topic, index))
                for index in topic.partitions
            }
            results = [{"partition_id": index, "error_code": code} for index, code in codes.items()]
            return {"topic": topic.topic, "partition_result": results}

        return {"replica_election_results": [elect(topic) for topic in call.request.topic_partitions]}

    def _elect(self, call: Call, log: SimulatedPartition | None) -> int:
        if log is None:
            return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
        is_unclean = call.request.election_type == _UNCLEAN
        if log.leader != NO_LEADER if is_unclean else log.leader == log.replicas[0]:
            return ErrorCode.ELECTION_NOT_NEEDED
        candidates = log.replicas if is_unclean else {log.replicas[0]} & set(log.isr)
        if (leader := next((broker for broker in candidates if broker in self.brokers), None)) is None:
            if is_unclean:
                return ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE
            return ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE
        if call.applies:
            log.elect(leader)
            log.isr = log.isr if leader in log.isr else (leader,)
        return 0

    @serves(ApiKey.DESCRIBE_LOG_DIRS)
    def _describe_log_dirs(self, call: Call) -> Values:
        sizes = self._replica_sizes(call.broker)
        wanted = call.request.topics and {
            (one.topic, index) for one in call.request.topics for index in one.partitions
        }
        topics = defaultdict(list)
        for (name, index), size in sizes.items():
            if wanted is None or (name, index) in wanted:
                topics[name].append({"partition_index": index, "partition_size": size})
        free = self.disk_bytes - sum(sizes.values()) - self.other_bytes.get(call.broker, 0)
        directory = {
            "topics": [{"name": name, "partitions": rows} for name, rows in topics.items()],
            "total_bytes": self.disk_bytes,
            "usable_bytes": -1 if self.disk_bytes < 0 else free,
        }
        return {"results": [{"log_dir": path, **directory} for path in self.directories]}

    def _replica_sizes(self, broker: int) -> dict[TopicPartition, int]:
        """Return the size of each directory on a broker. A replica that is being added has none yet."""
        sizes = {key: 0 for holder, key in sorted(self.strays) if holder == broker}
        for name, logs in self.topics.items():
            for index, log in enumerate(logs):
                adding, _ = self.moving.get((name, index), ((), ()))
                is_copied = broker in log.isr or broker not in adding
                if (broker in log.replicas and is_copied) or (name, index) in sizes:
                    sizes[name, index] = self._size(log)
        return sizes

    def _size(self, log: SimulatedPartition) -> int:
        if log.size is not None:
            return log.size
        if self.record_bytes is not None:
            return log.high_watermark * self.record_bytes
        return sum(len(one.data) for one in log.batches)

    @serves(ApiKey.ALTER_REPLICA_LOG_DIRS, "results.partitions", is_change=True)
    def _alter_log_dirs(self, call: Call) -> Values:
        """Remember the directory for replicas that the broker does not have yet."""
        results = []
        for directory in call.request.dirs:
            for topic in directory.topics:
                keys = [(call.broker, (topic.name, index)) for index in topic.partitions]
                self.chosen_directories |= dict.fromkeys(keys, directory.path)
                code = ErrorCode.REPLICA_NOT_AVAILABLE
                rows = [{"partition_index": index, "error_code": code} for index in topic.partitions]
                results.append({"topic_name": topic.name, "partitions": rows})
        return {"results": results}
