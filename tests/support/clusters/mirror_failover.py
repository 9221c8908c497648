"""Seeded topics, groups and faults for one MirrorMaker flow, and what real consumers read on both of its clusters."""

import random
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from itertools import count
from typing import Final

from confluent_kafka import (
    OFFSET_BEGINNING,
    Consumer,
    ConsumerGroupTopicPartitions,
    KafkaError,
    KafkaException,
    Producer,
    TopicPartition,
)
from confluent_kafka.admin import AdminClient

from tests.integration.real import Real
from tests.support.clients.independent import wait_until
from tests.support.patience import SERVER_PATIENCE_S

HEALTHY: Final = ("plain", "transactional", "compacted", "trimmed")
FAULTY: Final = ("recreated-copy", "recreated-source", "expired-copy", "oversized", "devices.heartbeats")
_MAX_BYTES: Final = "5000000"
_COMPACTED: Final = {"cleanup.policy": "compact", "segment.ms": "1", "min.cleanable.dirty.ratio": "0"}
_NUMBERS: Final = count()


def eventually(condition: Callable[[], object], what: str) -> None:
    def is_met() -> object:
        with suppress(KafkaException):
            return condition()
        return False

    wait_until(is_met, 2 * SERVER_PATIENCE_S, what)


class Clients:
    """librdkafka's clients for one cluster. Topics have one partition, and each record has a unique value."""

    def __init__(self, real: Real) -> None:
        self.real = real
        self._config = {"bootstrap.servers": real.cluster.bootstrap_servers, "log_level": "0"}
        self._admin = AdminClient({**self._config})

    def produce(self, topic: str, rng: random.Random, *, size: int = 0) -> None:
        """Write a few hundred records. On a transactional topic, every third transaction is aborted."""
        transactions = {"transactional.id": topic} if topic.endswith("transactional") else {}
        producer = Producer({**self._config, **transactions, "message.max.bytes": _MAX_BYTES})
        if transactions:
            producer.init_transactions(SERVER_PATIENCE_S)
        if size:
            producer.produce(topic, bytes(size), partition=0)
        for batch in range(7):
            if transactions:
                producer.begin_transaction()
            for _ in range(rng.randint(20, 90)):
                key = str(rng.randrange(300))
                producer.produce(topic, f"{key} {next(_NUMBERS)}", key, partition=0)
            assert producer.flush(SERVER_PATIENCE_S) == 0
            if transactions:
                (producer.abort_transaction if batch % 3 == 1 else producer.commit_transaction)(
                    SERVER_PATIENCE_S
                )

    def read(self, topic: str, group: str | None = None) -> dict[int, bytes]:
        """Return the committed values by offset: all of them, or those that a new member of the group receives."""
        config = {
            "group.id": group or "reader",
            "enable.auto.commit": "false",
            "enable.partition.eof": "true",
        }
        values: dict[int, bytes] = {}
        with closing(Consumer({**self._config, **config, "fetch.wait.max.ms": 50})) as consumer:
            if group is None:
                consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
            else:
                consumer.subscribe([topic])
            while (record := consumer.poll(SERVER_PATIENCE_S)) is not None:
                if (error := record.error()) is None:
                    values[record.offset() or 0] = record.value() or b""
                elif error.code() == KafkaError._PARTITION_EOF:
                    return values
                else:
                    raise KafkaException(error)
        raise TimeoutError(topic)

    def committed(self, group: str, topic: str) -> int:
        request = ConsumerGroupTopicPartitions(group, [TopicPartition(topic, 0)])
        return int(
            self._admin.list_consumer_group_offsets([request])[group].result().topic_partitions[0].offset
        )

    def commit(self, group: str, topic: str, offset: int) -> None:
        def attempt() -> bool:
            request = ConsumerGroupTopicPartitions(group, [TopicPartition(topic, 0, offset)])
            self._admin.alter_consumer_group_offsets([request])[group].result()
            return self.committed(group, topic) == offset

        eventually(attempt, f"{group} commits")

    def expire(self, topic: str, offset: int) -> None:
        for future in self._admin.delete_records([TopicPartition(topic, 0, offset)]).values():
            future.result()

    def recreate(self, topic: str) -> None:
        self._admin.delete_topics([topic])[topic].result()
        with suppress(KafkaException):  # MirrorMaker may be first.
            self.real.client.create(topic)


class Workload:
    """A topic of each kind on the source, each with a group near its start, in its middle and at its end."""

    def __init__(
        self,
        source: Clients,
        target: Clients,
        name: str,
        prefix: str,
        rng: random.Random,
        *,
        is_identity: bool,
    ) -> None:
        self._is_identity = is_identity
        self.source = source
        self.target = target
        self._prefix = prefix
        self._rng = rng
        self.topics = {kind: f"{name}-{kind}" for kind in (*HEALTHY, *FAULTY)}
        self.groups: dict[str, tuple[str, int]] = {}
        """The kind of topic that each group consumes, and its offset."""

    def copy(self, kind: str) -> str:
        keeps_name = self._is_identity and not kind.endswith(".heartbeats")
        return ("" if keeps_name else self._prefix) + self.topics[kind]

    def fill(self) -> None:
        source = self.source
        for kind, topic in self.topics.items():
            source.real.client.create(
                topic, settings=_COMPACTED if kind == "compacted" else {"max.message.bytes": _MAX_BYTES}
            )
            source.produce(topic, self._rng)
        source.expire(self.topics["trimmed"], self._rng.randint(1, 100))
        source.produce(compacted := self.topics["compacted"], self._rng)
        eventually(lambda: len(read := source.read(compacted)) < max(read), "the topic is compacted")
        for kind in self.topics:
            self._commit(kind)

    def _commit(self, kind: str) -> None:
        topic = self.topics[kind]
        offsets = list(self.source.read(topic))
        for place, choices in {
            "start": offsets[10:30],
            "middle": offsets[30:-1],
            "end": offsets[-1:],
        }.items():
            group = f"{topic}-{place}-{self._prefix}group"
            offset = self._rng.choice(choices) + 1
            self.source.commit(group, topic, offset)
            self.groups[group] = kind, offset

    def is_synced(self, group: str) -> bool:
        return self.target.committed(group, self.copy(self.groups[group][0])) >= 0

    def wait_until_synced(self) -> None:
        """Wait for the group at the end of each topic. MirrorMaker sometimes never translates an earlier offset."""
        last = [name for name in self.groups if "-end-" in name]
        eventually(lambda: all(map(self.is_synced, last)), "the groups are synced")
        for kind in self.topics:
            self._wait_until_copied(kind)

    def _wait_until_copied(self, kind: str) -> None:
        *_, last = self.source.read(self.topics[kind]).values()
        eventually(lambda: last in self.target.read(self.copy(kind)).values(), f"{kind} is copied")

    def wait_until_stored(self, alias: str) -> None:
        """Wait for a few more positions. A task that fails earlier leaves its progress unrecorded."""
        topic = f"mm2-offsets.{alias}.internal"
        count = len(self.target.read(topic)) + 2 * len(HEALTHY)
        eventually(lambda: len(self.target.read(topic)) >= count, "the positions are stored")

    def produce(self, kind: str, *, size: int = 0) -> None:
        self.source.produce(self.topics[kind], self._rng, size=size)

    def damage_copies(self) -> None:
        self.target.expire(self.copy("expired-copy"), self._rng.randint(60, 130))
        self.target.recreate(self.copy("recreated-copy"))
        for kind in ("plain", "transactional", "recreated-copy"):
            self.produce(kind)
            self._wait_until_copied(kind)
        self._commit("recreated-copy")

    def change_source(self) -> None:
        """Write records that a stopped MirrorMaker does not copy, and refill a topic beyond its old end."""
        self.produce("devices.heartbeats")
        self.source.recreate(self.topics["recreated-source"])
        for _ in range(2):
            self.produce("recreated-source")
        self._commit("recreated-source")

    def unconsumed(self) -> dict[str, set[bytes]]:
        logs = {kind: self.source.read(topic) for kind, topic in self.topics.items()}
        # Either cluster may compact a superseded record at any time, so only the last of each key is due.
        latest = {value.split()[0]: (at, value) for at, value in logs["compacted"].items()}
        logs["compacted"] = dict(latest.values())
        return {
            name: {value for at, value in logs[kind].items() if at >= offset}
            for name, (kind, offset) in self.groups.items()
        }

    def fail_over(self) -> dict[str, set[bytes]]:
        """Join each group on the target, and return what it receives."""
        with ThreadPoolExecutor(len(self.groups)) as pool:
            reads = pool.map(
                lambda name: self.target.read(self.copy(self.groups[name][0]), name), self.groups
            )
            return {name: set(read.values()) for name, read in zip(self.groups, reads, strict=True)}
