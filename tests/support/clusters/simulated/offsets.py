"""The committed offsets of consumer groups, and the start offsets of share groups."""

from collections import defaultdict
from typing import Any

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.types import TopicPartition
from tests.support.clusters.simulated.calls import Call, Values, serves
from tests.support.clusters.simulated.groups import Groups


class Offsets(Groups):
    def __init__(self) -> None:
        super().__init__()
        self.share_lags: dict[TopicPartition, int] = {}
        """The lag of share groups by partition. The default is unknown, as before Kafka 4.2."""
        self.offset_fetch_errors: dict[str, int] = {}
        """The error code that OffsetFetch returns for a group."""

    @serves(ApiKey.OFFSET_FETCH, "", "groups")
    def _offset_fetch(self, call: Call) -> Values:
        if hasattr(call.request, "groups"):
            return {"groups": [self._committed(call.broker, group) for group in call.request.groups]}
        return self._committed(call.broker, call.request)

    def _committed(self, broker: int, wanted: Any) -> Values:
        """Return a group's offsets. Hidden topics are omitted, or have an error if they were requested by name."""
        group = wanted.group_id
        if code := self.offset_fetch_errors.get(group) or self._group_error(broker, group):
            return {"group_id": group, "error_code": code}
        offsets = self.groups.get(group, {})
        if wanted.topics is None:
            keys = [key for key in offsets if not self._is_hidden(key[0])]
        else:
            keys = [(topic.name, index) for topic in wanted.topics for index in topic.partition_indexes]
        topics = defaultdict(list)
        for name, index in keys:
            row = {"partition_index": index, "committed_offset": offsets.get((name, index), -1)}
            if self._is_hidden(name):
                row |= {"committed_offset": -1, "error_code": ErrorCode.TOPIC_AUTHORIZATION_FAILED}
            topics[name].append(row)
        return {
            "group_id": group,
            "topics": [{"name": name, "partitions": rows} for name, rows in topics.items()],
        }

    @serves(ApiKey.OFFSET_COMMIT, "topics.partitions", is_change=True)
    def _offset_commit(self, call: Call) -> Values:
        group = call.request.group_id
        code = self._group_error(call.broker, group) or (
            ErrorCode.UNKNOWN_MEMBER_ID if self.members.get(group) else 0
        )
        for topic in call.request.topics if call.applies and not code else ():
            offsets = {(topic.name, one.partition_index): one.committed_offset for one in topic.partitions}
            self.groups.setdefault(group, {}).update(offsets)
        return {
            "topics": [{"name": one.name, "partitions": _results(one, code)} for one in call.request.topics]
        }

    @serves(ApiKey.OFFSET_DELETE, "topics.partitions", is_change=True)
    def _offset_delete(self, call: Call) -> Values:
        group = call.request.group_id
        if code := self._group_error(call.broker, group):
            return {"error_code": code}
        if group not in self.groups:
            return {"error_code": ErrorCode.GROUP_ID_NOT_FOUND}
        for topic in call.request.topics if call.applies else ():
            for one in topic.partitions:
                self.groups[group].pop((topic.name, one.partition_index), None)
        return {"topics": [{"name": one.name, "partitions": _results(one, 0)} for one in call.request.topics]}

    @serves(ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS, "groups")
    def _describe_share_offsets(self, call: Call) -> Values:
        def describe(group: str) -> Values:
            topics = defaultdict(list)
            for (name, index), offset in self.groups.get(group, {}).items():
                lag = self.share_lags.get((name, index), -1)
                topics[name].append({"partition_index": index, "start_offset": offset, "lag": lag})
            return {
                "group_id": group,
                "topics": [{"topic_name": name, "partitions": topics[name]} for name in topics],
            }

        return {"groups": [describe(group.group_id) for group in call.request.groups]}

    @serves(ApiKey.ALTER_SHARE_GROUP_OFFSETS, is_change=True)
    def _alter_share_offsets(self, call: Call) -> Values:
        topics = call.request.topics
        for topic in topics if call.applies else ():
            for one in topic.partitions:
                key = (topic.topic_name, one.partition_index)
                self.groups.setdefault(call.request.group_id, {})[key] = one.start_offset
                self.share_lags.pop(key, None)
        return {
            "responses": [{"topic_name": one.topic_name, "partitions": _results(one, 0)} for one in topics]
        }


def _results(topic: Any, code: int) -> list[Values]:
    return [{"partition_index": one.partition_index, "error_code": code} for one in topic.partitions]
