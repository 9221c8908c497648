"""Creates and deletes topics, and adds partitions."""

from collections.abc import Sequence
from typing import Any
from uuid import UUID

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from tests.support.clusters.simulated.calls import Call, Values, serves
from tests.support.clusters.simulated.configs import Configs
from tests.support.clusters.simulated.groups import Groups
from tests.support.clusters.simulated.partition import SimulatedPartition


class Topics(Configs, Groups):
    def __init__(self) -> None:
        super().__init__()
        self.marked_for_deletion: set[str] = set()
        """The names in ZooKeeper's /admin/delete_topics."""

    def delete(self, name: str) -> None:
        """Delete a topic with its configs and committed offsets."""
        del self.topics[name]
        self.configs.pop(name, None)
        for group, offsets in self.groups.items():
            self.groups[group] = {key: offset for key, offset in offsets.items() if key[0] != name}

    @serves(ApiKey.CREATE_TOPICS, "topics", is_change=True)
    def _create_topics(self, call: Call) -> Values:
        return {
            "topics": [{"name": one.name, **self._create_topic(call, one)} for one in call.request.topics]
        }

    def _create_topic(self, call: Call, topic: Any) -> Values:
        if topic.name in self.marked_for_deletion:
            return _error(ErrorCode.TOPIC_ALREADY_EXISTS, f"Topic '{topic.name}' is marked for deletion.")
        if topic.name in self.topics:
            return _error(ErrorCode.TOPIC_ALREADY_EXISTS, f"Topic '{topic.name}' already exists.")
        defaults = self._broker_levels(call.broker)
        count = topic.num_partitions if topic.num_partitions > 0 else int(defaults["num.partitions"][0][1])
        factor = topic.replication_factor
        if factor < 0:
            factor = int(defaults["default.replication.factor"][0][1])
        if factor > len(self.brokers) and not topic.assignments:
            return _error(
                ErrorCode.INVALID_REPLICATION_FACTOR, f"only {len(self.brokers)} brokers are registered"
            )
        rows = [one.broker_ids for one in topic.assignments] or self._place(range(count), factor)
        topic_id = None if call.request.validate_only else self._new_topic_id()
        if call.applies:
            self.put(topic.name, rows, topic_id=topic_id, is_empty=True)
            self.configs[topic.name] = {one.name: one.value for one in topic.configs}
        return {
            "topic_id": topic_id and UUID(bytes=topic_id),
            "num_partitions": len(rows),
            "replication_factor": len(rows[0]),
        }

    @serves(ApiKey.DELETE_TOPICS, "responses", is_change=True)
    def _delete_topics(self, call: Call) -> Values:
        if hasattr(call.request, "topic_names"):
            return {"responses": [self._delete_topic(call, name, None) for name in call.request.topic_names]}
        return {
            "responses": [self._delete_topic(call, one.name, one.topic_id) for one in call.request.topics]
        }

    def _delete_topic(self, call: Call, name: str | None, topic_id: UUID | None) -> Values:
        name = name or self._topic_named_by(topic_id)
        if name not in self.topics:
            code = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION if name else ErrorCode.UNKNOWN_TOPIC_ID
            return {"name": name, "topic_id": topic_id, "error_code": code}
        if call.applies:
            self.delete(name)
        return {"name": name, "topic_id": topic_id}

    @serves(ApiKey.CREATE_PARTITIONS, "results", is_change=True)
    def _create_partitions(self, call: Call) -> Values:
        return {"results": [{"name": one.name, **self._grow(call, one)} for one in call.request.topics]}

    def _grow(self, call: Call, topic: Any) -> Values:
        if (logs := self.topics.get(topic.name)) is None:
            return {"error_code": ErrorCode.UNKNOWN_TOPIC_OR_PARTITION}
        if topic.count <= len(logs):
            return _error(ErrorCode.INVALID_PARTITIONS, f"Topic already has {len(logs)} partitions.")
        rows = [one.broker_ids for one in topic.assignments or ()]
        if call.applies:
            rows = rows or self._place(range(len(logs), topic.count), len(logs[0].replicas))
            logs += [SimulatedPartition(leader=row[0], replicas=row, isr=row) for row in rows]
        return {}

    def _place(self, indexes: Sequence[int], factor: int) -> list[tuple[int, ...]]:
        """Assign replicas to the live brokers in turn."""
        brokers = sorted(self.brokers)
        return [tuple(brokers[(index + step) % len(brokers)] for step in range(factor)) for index in indexes]


def _error(code: int, message: str) -> Values:
    return {"error_code": code, "error_message": message}
