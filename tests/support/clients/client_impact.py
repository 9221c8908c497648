"""Finds the partitions on which clients cannot write with acks=all, or cannot read new records."""

import time
from collections.abc import Collection
from dataclasses import dataclass
from typing import Any, Final

from confluent_kafka import Consumer, KafkaError, Message, Producer, TopicPartition

from tests.support.clients.independent import Librdkafka
from tests.support.patience import SERVER_PATIENCE_S

type Partitions = frozenset[str]
"""Names such as `orders-3`."""
REFUSED: Final = (KafkaError.NOT_ENOUGH_REPLICAS, KafkaError.NOT_ENOUGH_REPLICAS_AFTER_APPEND)
_TRY_S: Final = 5.0


@dataclass(frozen=True)
class ClientImpact:
    """The partitions on which producers or consumers fail."""

    offline: Partitions
    """Metadata lists no leader, and writes fail."""
    refusing: Partitions
    """The broker rejects writes with acks=all because too few replicas are in sync."""
    stalled: Partitions
    """Consumers do not receive a record that was accepted with acks=1."""


def probe_client_impact(servers: str) -> ClientImpact:
    """Probe every partition, except those of internal topics."""
    seen = Librdkafka(servers).metadata().partitions
    places = [(topic, index) for topic, index in seen if not topic.startswith("__")]
    leaderless = {place for place in places if seen[place].leader < 0}
    answers = _write(servers, places, leaderless, acks="all")
    refusing = {place for place, answer in answers.items() if answer in REFUSED}
    silent = {place for place, answer in answers.items() if answer is None}
    assert silent == leaderless, (silent, leaderless)
    stalled = _stalled(servers, answers.keys() - leaderless, refusing)
    return ClientImpact(_names(leaderless), _names(refusing), _names(stalled))


def _names(places: Collection[tuple[str, int]]) -> Partitions:
    return frozenset(f"{topic}-{index}" for topic, index in places)


def _write(
    servers: str, places: Collection[tuple[str, int]], hopeless: Collection[tuple[str, int]], *, acks: Any
) -> dict[tuple[str, int], int | None]:
    """Write a record to each partition, retrying transient errors such as a leader change.

    Each result is the record's offset, the error code of a rejected acks=all write, or None if the write failed.
    """
    producer = Producer({
        "bootstrap.servers": servers, "acks": acks, "retries": 0, "message.timeout.ms": int(1000 * _TRY_S),
        "topic.metadata.refresh.interval.ms": 500, "log_level": 0,
    })  # fmt: skip
    answers: dict[tuple[str, int], int | None] = {}

    def note(error: KafkaError | None, message: Message) -> None:
        place = str(message.topic()), int(message.partition() or 0)
        if error is None:
            answers[place] = 0 if acks == "all" else message.offset()
        elif error.code() in REFUSED:
            answers[place] = error.code()

    until = time.monotonic() + SERVER_PATIENCE_S
    left = set(places)
    while left and time.monotonic() < until:
        for topic, index in left:
            producer.produce(topic, b"x", partition=index, on_delivery=note)
        producer.flush(SERVER_PATIENCE_S)
        left -= answers.keys()
        if left <= set(hopeless):
            break
    return {place: answers.get(place) for place in places}


def _stalled(
    servers: str, places: Collection[tuple[str, int]], doubted: set[tuple[str, int]]
) -> set[tuple[str, int]]:
    """Return the partitions whose new record a consumer does not receive. The wait is shorter for `doubted` ones."""
    written = _write(servers, places, (), acks=1)
    starts = [TopicPartition(*place, offset) for place, offset in written.items() if offset is not None]
    assert len(starts) == len(places), written
    consumer = Consumer({
        "bootstrap.servers": servers, "group.id": "witness", "enable.auto.commit": False,
        "auto.offset.reset": "error", "log_level": 0,
    })  # fmt: skip
    try:
        consumer.assign(starts)
        left = set(places)
        read_at = time.monotonic()
        while left and time.monotonic() - read_at < (_TRY_S if left <= doubted else SERVER_PATIENCE_S):
            message = consumer.poll(0.1)
            if message is not None and message.error() is None:
                left.discard((str(message.topic()), int(message.partition() or 0)))
                read_at = time.monotonic()
        return left
    finally:
        consumer.close()
