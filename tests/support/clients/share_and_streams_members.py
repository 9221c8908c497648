"""Members of a share group (KIP-932) and a streams group (KIP-1071), built from raw requests."""

import uuid
from collections.abc import Sequence
from datetime import timedelta
from typing import Any, Final

from kio.index import load_request_schema, load_response_schema
from kio.static.primitive import i32Timedelta

from tests.adapters.client.connections.scripted_link import build_entity
from tests.support.clusters.simulated_brokers import ControllerSocket

SHARE_HEARTBEAT = 76
SHARE_FETCH = 78
SHARE_ACKNOWLEDGE = 79
STREAMS_HEARTBEAT = 88
_VERSIONS: Final = {SHARE_HEARTBEAT: 1, SHARE_FETCH: 1, SHARE_ACKNOWLEDGE: 1, STREAMS_HEARTBEAT: 0}
_ACCEPT = 1
_REJECT = 3


def send_request(broker: ControllerSocket, api_key: int, **values: Any) -> Any:
    """Send a request and return its response, which must not be an error."""
    version = _VERSIONS[api_key]
    request = build_entity(load_request_schema(api_key, version), values)
    answer = broker.exchange(request, load_response_schema(api_key, version))
    assert int(answer.error_code) == 0, answer
    return answer


class ShareMember:
    """A share group member that uses one broker, which must be the coordinator and lead the partitions."""

    def __init__(self, port: int, group: str, topic: str) -> None:
        self._broker = ControllerSocket(port)
        self._group = group
        self.id = str(uuid.uuid4())
        self.epoch = self._heartbeat(0, [topic]).member_epoch
        self._session = 0

    def _heartbeat(self, epoch: int, topics: Sequence[str] | None = None) -> Any:
        return send_request(
            self._broker, SHARE_HEARTBEAT, group_id=self._group, member_id=self.id, member_epoch=epoch,
            subscribed_topic_names=topics,
        )  # fmt: skip

    def assigned(self) -> dict[bytes, list[int]]:
        """Return the assigned partitions by topic ID. The result is empty until the coordinator assigns them."""
        answer = self._heartbeat(self.epoch)
        self.epoch = answer.member_epoch
        if answer.assignment is None:
            return {}
        return {part.topic_id.bytes: list(part.partitions) for part in answer.assignment.topic_partitions}

    def fetch(self, topic_id: bytes, partition: int) -> list[tuple[int, int]]:
        """Fetch, and return the first and last offset of each acquired range."""
        part = {"partition_index": partition, "acknowledgement_batches": []}
        answer = send_request(
            self._broker, SHARE_FETCH, group_id=self._group, member_id=self.id, share_session_epoch=self._session,
            max_wait=_milliseconds(200), min_bytes=1, max_bytes=1_000_000, max_records=100, batch_size=100,
            topics=[{"topic_id": uuid.UUID(bytes=topic_id), "partitions": [part]}], forgotten_topics_data=[],
        )  # fmt: skip
        self._session += 1
        parts = [one for topic in answer.responses for one in topic.partitions]
        return [(got.first_offset, got.last_offset) for one in parts for got in one.acquired_records]

    def accept(self, topic_id: bytes, partition: int, first: int, last: int) -> None:
        self._acknowledge(topic_id, partition, first, last, _ACCEPT)

    def reject(self, topic_id: bytes, partition: int, first: int, last: int) -> None:
        self._acknowledge(topic_id, partition, first, last, _REJECT)

    def _acknowledge(self, topic_id: bytes, partition: int, first: int, last: int, how: int) -> None:
        batch = {"first_offset": first, "last_offset": last, "acknowledge_types": [how]}
        part = {"partition_index": partition, "acknowledgement_batches": [batch]}
        send_request(
            self._broker, SHARE_ACKNOWLEDGE, group_id=self._group, member_id=self.id,
            share_session_epoch=self._session,
            topics=[{"topic_id": uuid.UUID(bytes=topic_id), "partitions": [part]}],
        )  # fmt: skip
        self._session += 1

    def leave(self) -> None:
        self._heartbeat(-1)
        self._broker.close()


class StreamsMember:
    """A streams group member that runs all tasks of a topology with one subtopology."""

    def __init__(self, port: int, group: str, topic: str, changelogs: Sequence[str] = ()) -> None:
        self._broker = ControllerSocket(port)
        self._group = group
        self.id = str(uuid.uuid4())
        logs = [
            {"name": name, "partitions": 0, "replication_factor": 1, "topic_configs": []}
            for name in changelogs
        ]
        part = {
            "subtopology_id": "0", "source_topics": [topic], "source_topic_regex": [], "state_changelog_topics": logs,
            "repartition_sink_topics": [], "repartition_source_topics": [], "copartition_groups": [],
        }  # fmt: skip
        topology = {"epoch": 1, "subtopologies": [part]}
        none: list[object] = []
        answer = self._heartbeat(
            0, topology=topology, active_tasks=none, standby_tasks=none, warmup_tasks=none, process_id="p-1",
            rebalance_timeout=_milliseconds(10_000), client_tags=none,
        )  # fmt: skip
        self.epoch = answer.member_epoch
        self._tasks: list[int] = []

    def _heartbeat(self, epoch: int, **given: Any) -> Any:
        absent = dict.fromkeys(
            (
                "active_tasks",
                "standby_tasks",
                "warmup_tasks",
                "client_tags",
                "task_offsets",
                "task_end_offsets",
            )
        )
        return send_request(
            self._broker, STREAMS_HEARTBEAT, group_id=self._group, member_id=self.id, member_epoch=epoch,
            **{**absent, **given},
        )  # fmt: skip

    def tasks(self) -> list[int]:
        """Accept the current assignment, and return the partitions assigned so far."""
        none: list[object] = []
        own = [{"subtopology_id": "0", "partitions": self._tasks}] if self._tasks else none
        answer = self._heartbeat(self.epoch, active_tasks=own, standby_tasks=none, warmup_tasks=none)
        self.epoch = answer.member_epoch
        if answer.active_tasks is not None:
            self._tasks = [index for task in answer.active_tasks for index in task.partitions]
        return self._tasks

    def leave(self) -> None:
        self._heartbeat(-1)
        self._broker.close()


def _milliseconds(number: int) -> i32Timedelta:
    return i32Timedelta.parse(timedelta(milliseconds=number))
