"""Records what Kafka reports about the consumers of `tests/support/pager/real_cases.py`. This takes 24 minutes.

    ktui sandbox up --brokers 1 --controllers 1 --combined --no-traffic
    python -m tests.tools.group_recording 127.0.0.1:PORT tests/support/pager/real_consumers.json.xz

It uses none of ktui's code. Each series is a list of `[time, value]`, with an entry for each change.
"""

import json
import lzma
import os
import sys
import time
from collections import defaultdict
from itertools import chain, count
from pathlib import Path
from threading import Lock, Thread
from typing import Any, Final

from confluent_kafka import (
    OFFSET_BEGINNING,
    Consumer,
    ConsumerGroupTopicPartitions,
    IsolationLevel,
    KafkaException,
    Producer,
    TopicPartition,
)
from confluent_kafka.admin import AdminClient, NewTopic, OffsetSpec
from kio.index import load_request_schema, load_response_schema

from tests.adapters.client.connections.scripted_link import build_entity
from tests.support.clusters.simulated_brokers import ControllerSocket
from tests.support.pager.real_cases import CASES, END_AT, Stage

WARM_UP_S: Final = 90
SAMPLE_S: Final = 2
OFFSETS: Final = "__consumer_offsets"
SHARE_GROUP_DESCRIBE = 77
STREAMS_GROUP_DESCRIBE = 89
DESCRIBE_SHARE_GROUP_OFFSETS = 90


class Recorder:
    def __init__(self, address: str) -> None:
        self._admin = AdminClient({"bootstrap.servers": address})
        topics = [
            NewTopic(name, case.partitions, 1, config=dict(case.config)) for name, case in CASES.items()
        ]
        topics += [NewTopic(f"{name}.other", 1, 1) for name, case in CASES.items() if case.other_rate]
        for created in self._admin.create_topics(topics).values():
            created.result()
        self._admin.describe_consumer_groups(["none"])["none"].exception()  # This creates __consumer_offsets.
        time.sleep(10)  # The new partitions need their leaders.
        self._partitions = {each.topic: each.num_partitions for each in topics}
        self._stage = Stage(address, int(time.time()) + WARM_UP_S)
        self._broker = ControllerSocket(int(address.rpartition(":")[2]))
        self._lock = Lock()
        self._producer = Producer({**self._stage.client, "linger.ms": 50})
        self._series: dict[str, dict[str, list[Any]]] = defaultdict(lambda: defaultdict(list))

    def record(self, path: Path) -> None:
        stage = self._stage
        Thread(target=self._produce, daemon=True).start()
        Thread(target=self._read, daemon=True).start()
        for name, case in CASES.items():
            Thread(target=case.run, args=(Stage(stage.address, stage.epoch, name),), daemon=True).start()
        while stage.now() < END_AT:
            stage.wait_until(at := (int(stage.now()) // SAMPLE_S + 1) * SAMPLE_S)
            try:
                self._sample_groups(at)
                self._sample_logs(at)
            except KafkaException as error:
                sys.stderr.write(f"Incomplete sample at {at}: {error}\n")
            if at % 120 == 0 or stage.now() >= END_AT:
                with self._lock:
                    text = json.dumps(self._series, separators=(",", ":"))
                path.write_bytes(lzma.compress(text.encode(), preset=6 if stage.now() >= END_AT else 0))

    def _produce(self) -> None:
        for name, case in CASES.items():
            for at in range(-case.backlog_s - WARM_UP_S, -WARM_UP_S):
                self._write_traffic(name, at)
        for at in count(-WARM_UP_S):
            self._stage.wait_until(at)
            for name, case in CASES.items():
                self._write_traffic(name, at)
                for _ in range(case.other_rate):
                    self._write(f"{name}.other", 0, at)
            self._producer.poll(0)

    def _write_traffic(self, name: str, at: int) -> None:
        case = CASES[name]
        for index in range(0 if (at + WARM_UP_S) % case.every_s else self._partitions[name]):
            if index not in case.quiet:
                self._write(name, index, at - case.timestamp_age_s, case.job_s)

    def _write(self, topic: str, index: int, at: int, value: int = 0) -> None:
        self._producer.produce(topic, str(value), partition=index, timestamp=1000 * (self._stage.epoch + at))

    def _read(self) -> None:
        """Note the records that a `read_committed` consumer gets, and each group's logged membership."""
        own = {"group.id": "recorder", "enable.auto.commit": False, "auto.offset.reset": "earliest"}
        consumer = Consumer({**self._stage.client, **own})
        assigned = set[tuple[str, int]]()
        while True:
            sizes = {**self._partitions, OFFSETS: 1}
            if new := {(name, index) for name, size in sizes.items() for index in range(size)} - assigned:
                consumer.incremental_assign([TopicPartition(*key, OFFSET_BEGINNING) for key in new])
                assigned |= new
            for record in consumer.consume(10_000, 1):
                if not record.error():
                    self._note_record(record)

    def _note_record(self, record: Any) -> None:
        at = round(record.timestamp()[1] / 1000 - self._stage.epoch)
        key = record.key()
        value = record.value()
        if record.topic() != OFFSETS:
            self._note("records", f"{record.topic()}/{record.partition()}", at, record.offset())
        elif (
            int.from_bytes(key[:2]) > 1
        ):  # Record types 0 and 1 are commits. Each key goes on with the group.
            name = key[4 : 4 + int.from_bytes(key[2:4])].decode()
            self._note("membership", name, at, (key.hex(), value and value.hex()))

    def _note(self, kind: str, key: str, at: int, value: object) -> None:
        with self._lock:
            series = self._series[kind][key]
            if not series or series[-1][1] != value:
                series.append((at, value))

    def _request(self, api_key: int, version: int, **values: object) -> Any:
        request = build_entity(load_request_schema(api_key, version), values)
        return self._broker.exchange(request, load_response_schema(api_key, version))

    def _sample_groups(self, at: int) -> None:
        shares = self._sample_share_groups(at)
        streams = self._sample_streams_groups(at)
        fetch = self._admin.list_consumer_group_offsets
        names = [name for name in CASES if name not in shares]
        offsets = {name: fetch([ConsumerGroupTopicPartitions(name)])[name] for name in names}
        for name, described in self._admin.describe_consumer_groups(sorted({*names} - streams)).items():
            if described.exception() is None and (group := described.result()).state.name != "DEAD":
                members = {
                    each.member_id[-8:]: sorted(map(_key, each.assignment.topic_partitions))
                    for each in group.members
                }
                self._note("groups", name, at, (group.type.name, group.state.name, members))
        for fetched in offsets.values():
            for part in () if fetched.exception() else fetched.result().topic_partitions:
                self._note("commits", _key(part), at, part.offset)

    def _sample_share_groups(self, at: int) -> set[str]:
        described = self._request(SHARE_GROUP_DESCRIBE, 1, group_ids=list(CASES)).groups
        groups = {group.group_id: group for group in described if not group.error_code}
        for name, group in groups.items():
            members = {
                each.member_id[-8:]: [
                    f"{topic.topic_name}/{index}"
                    for topic in each.assignment.topic_partitions
                    for index in topic.partitions
                ]
                for each in group.members
            }
            self._note("groups", name, at, ("SHARE", group.group_state, members))
        wanted = [{"group_id": name, "topics": None} for name in groups]
        for group in self._request(DESCRIBE_SHARE_GROUP_OFFSETS, 1, groups=wanted).groups if wanted else ():
            for topic in group.topics:
                for part in (each for each in topic.partitions if each.start_offset >= 0):
                    self._note("commits", f"{topic.topic_name}/{part.partition_index}", at, part.start_offset)
                    self._note("lags", f"{topic.topic_name}/{part.partition_index}", at, part.lag)
        return set(groups)

    def _sample_streams_groups(self, at: int) -> set[str]:
        described = self._request(STREAMS_GROUP_DESCRIBE, 0, group_ids=list(CASES)).groups
        groups = {group.group_id: group for group in described if not group.error_code}
        for name, group in groups.items():
            parts = (group.topology and group.topology.subtopologies) or ()
            sources = {part.subtopology_id: list(part.source_topics) for part in parts}
            internal = {
                part.subtopology_id: [each.name for each in part.repartition_source_topics] for part in parts
            }
            members = {
                each.member_id[-8:]: [
                    f"{topic}/{index}"
                    for task in each.assignment.active_tasks
                    for topic in sources[task.subtopology_id] + internal[task.subtopology_id]
                    for index in task.partitions
                ]
                for each in group.members
            }
            self._note("groups", name, at, ("STREAMS", group.group_state, members))
            self._note(
                "topologies", name, at, [sorted(chain(*each.values())) for each in (sources, internal)]
            )
        return set(groups)

    def _sample_logs(self, at: int) -> None:
        for name, topic in self._admin.list_topics(timeout=30).topics.items():
            if not name.startswith("__") and (size := len(topic.partitions)) > self._partitions.get(name, 0):
                self._admin.list_topics(name, timeout=30)  # Each client caches its own metadata.
                self._producer.list_topics(name, timeout=30)
                self._partitions[name] = size
        parts = [
            TopicPartition(name, index) for name, size in self._partitions.items() for index in range(size)
        ]
        for kind, spec, level in (
            ("starts", OffsetSpec.earliest(), IsolationLevel.READ_UNCOMMITTED),
            ("stable_ends", OffsetSpec.latest(), IsolationLevel.READ_COMMITTED),
            ("ends", OffsetSpec.latest(), IsolationLevel.READ_UNCOMMITTED),
        ):
            found = self._admin.list_offsets(dict.fromkeys(parts, spec), isolation_level=level)
            for part, result in found.items():
                self._note(kind, _key(part), at, result.result().offset)


def _key(part: TopicPartition) -> str:
    return f"{part.topic}/{part.partition}"


if __name__ == "__main__":
    Recorder(sys.argv[1]).record(Path(sys.argv[2]))
    os._exit(0)  # The hung consumers cannot be closed.
