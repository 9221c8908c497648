"""Produces old records and reads the findings of `ktui topic review`."""

import time
from collections.abc import Iterable, Mapping
from contextlib import closing
from typing import Any, Final

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import (  # type: ignore[attr-defined]
    AdminClient,
)

from tests.integration.real import Real
from tests.support.clients.independent import wait_until
from tests.support.patience import SERVER_PATIENCE_S

Json = dict[str, Any]
HOUR_S: Final = 3_600
DAY_S: Final = 24 * HOUR_S


def findings(review: Json, topic: str) -> dict[str, Json]:
    return {finding["kind"]: finding for finding in review["findings"] if finding["topic"] == topic}


class Writer:
    """Creates topics on broker 1, and writes records with chosen keys and ages."""

    def __init__(self, real: Real) -> None:
        self._real = real
        self._servers = {"bootstrap.servers": real.cluster.bootstrap_servers, "log_level": 0}
        self._producer = Producer({**self._servers, "batch.size": 100_000, "linger.ms": 1_000})

    def topic(
        self, name: str, configs: Mapping[str, str] | None = None, ages_s: Iterable[float] = ()
    ) -> None:
        self._real.client.create(name, assignment=[[1]], settings=configs)
        self.write(name, ages_s)

    def write(self, name: str, ages_s: Iterable[float]) -> None:
        for age_s in ages_s:
            self._producer.produce(name, b"x" * 100, b"key", timestamp=round((time.time() - age_s) * 1000))
        assert self._producer.flush(SERVER_PATIENCE_S) == 0

    def write_keys(self, name: str, keys: Iterable[str], size: int = 10) -> None:
        for key in keys:
            self._producer.produce(name, b"x" * size, key)
        assert self._producer.flush(SERVER_PATIENCE_S) == 0

    def open_transaction(self, topic: str) -> Producer:
        producer = Producer({**self._servers, "transactional.id": "payer", "transaction.timeout.ms": 900_000})
        producer.init_transactions(SERVER_PATIENCE_S)
        producer.begin_transaction()
        producer.produce(topic, b"x", b"key")
        assert producer.flush(SERVER_PATIENCE_S) == 0
        return producer

    def commit(self, group: str, topic: str, offset: int) -> None:
        with closing(Consumer({**self._servers, "group.id": group})) as consumer:
            consumer.commit(offsets=[TopicPartition(topic, 0, offset)], asynchronous=False)

    def commit_and_leave(self, group: str, topic: str, offset: int) -> None:
        with closing(Consumer({**self._servers, "group.id": group, "enable.auto.commit": False})) as member:
            member.subscribe([topic])
            wait_until(
                lambda: member.poll(0.1) or member.assignment(), SERVER_PATIENCE_S, "a member is assigned"
            )
            member.commit(offsets=[TopicPartition(topic, 0, offset)], asynchronous=False)

    def delete_records(self, topic: str, before: int) -> None:
        admin = AdminClient(self._servers)
        for deletion in admin.delete_records([TopicPartition(topic, 0, before)]).values():
            deletion.result()
