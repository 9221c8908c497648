"""Records what Kafka reports about the consumers of `tests/support/pager/real_cases.py`. This takes 24 minutes.

    ktui sandbox up --brokers 1 --controllers 1 --combined --no-traffic
    python -m tests.tools.group_recording 127.0.0.1:PORT tests/support/pager/real_consumers.json.xz

It uses none of ktui's code. Each series is a list of `[time, value]`, with an entry for each change.
"""

from __future__ import annotations

import json
import lzma
import os
import sys
import time
from collections import defaultdict
from functools import partial
from itertools import count
from pathlib import Path
from threading import Thread
from typing import Any, Final

from confluent_kafka import (
    ConsumerGroupTopicPartitions,
    IsolationLevel,
    KafkaException,
    Producer,
    TopicPartition,
)
from confluent_kafka.admin import AdminClient, NewTopic, OffsetSpec

from tests.support.pager.real_cases import CASES, END_AT, Stage

WARM_UP_S: Final = 90
SAMPLE_S: Final = 2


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
        self._producer = Producer({**self._stage.client, "linger.ms": 50})
        self._series: dict[str, dict[str, list[Any]]] = defaultdict(lambda: defaultdict(list))

    def record(self, path: Path) -> None:
        stage = self._stage
        Thread(target=self._produce, daemon=True).start()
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
                path.write_bytes(lzma.compress(json.dumps(self._series, separators=(",", ":")).encode()))

    def _produce(self) -> None:
        for name, case in CASES.items():
            for at in range(-case.backlog_s - WARM_UP_S, -WARM_UP_S):
                self._write(name, 0, at)
        for at in count(-WARM_UP_S):
            self._stage.wait_until(at)
            for name, case in CASES.items():
                for index in range(0 if (at + WARM_UP_S) % case.every_s else self._partitions[name]):
                    self._write(name, index, at - case.timestamp_age_s)
                for _ in range(case.other_rate):
                    self._write(f"{name}.other", 0, at)
            self._producer.poll(0)

    def _write(self, topic: str, index: int, at: int) -> None:
        timestamp, note = int(1000 * (self._stage.epoch + at)), partial(self._note_record, at)
        self._producer.produce(topic, b"x", partition=index, timestamp=timestamp, on_delivery=note)

    def _note_record(self, at: int, error: object, record: Any) -> None:
        if error is None:
            self._note("records", f"{record.topic()}/{record.partition()}", at, record.offset())

    def _note(self, kind: str, key: str, at: int, value: object) -> None:
        series = self._series[kind][key]
        if not series or series[-1][1] != value:
            series.append((at, value))

    def _sample_groups(self, at: int) -> None:
        fetch = self._admin.list_consumer_group_offsets
        offsets = {name: fetch([ConsumerGroupTopicPartitions(name)])[name] for name in CASES}
        for name, described in self._admin.describe_consumer_groups(list(CASES)).items():
            group = described.result()
            members = {
                each.member_id[-8:]: sorted(map(_key, each.assignment.topic_partitions))
                for each in group.members
            }
            self._note("groups", name, at, (group.type.name, group.state.name, members))
            for part in offsets[name].result().topic_partitions:
                self._note("commits", _key(part), at, part.offset)

    def _sample_logs(self, at: int) -> None:
        topics = self._admin.list_topics(timeout=30).topics
        for name, known in self._partitions.items():
            if (size := len(topics[name].partitions)) > known:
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
