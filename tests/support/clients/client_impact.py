"""What clients suffer from, partition by partition: who cannot write with acks=all, who reads nothing new."""

from __future__ import annotations

import time
from collections.abc import Collection
from dataclasses import dataclass
from typing import Any, Final, TypeAlias

from confluent_kafka import Consumer, KafkaError, Message, Producer, TopicPartition

from tests.support.clients.independent import Librdkafka
from tests.support.patience import SERVER_PATIENCE_S

Partitions: TypeAlias = frozenset[str]
"""Names such as `orders-3`."""
REFUSED: Final = (KafkaError.NOT_ENOUGH_REPLICAS, KafkaError.NOT_ENOUGH_REPLICAS_AFTER_APPEND)
_TRY_S: Final = 5.0


@dataclass(frozen=True)
class Suffering:
    """All partitions that are not well for somebody."""

    offline: Partitions
    """Metadata names no leader, and no record is taken."""
    refusing: Partitions
    """The broker answers a writer with acks=all that there are too few replicas."""
    stalled: Partitions
    """A record that was taken with acks=1 is not shown to readers."""


def suffering(servers: str) -> Suffering:
    """Of all topics but Kafka's own."""
    seen = Librdkafka(servers).look().partitions
    places = [(topic, index) for topic, index in seen if not topic.startswith("__")]
    leaderless = {place for place in places if seen[place].leader < 0}
    answers = _write(servers, places, leaderless, acks="all")
    refusing = {place for place, answer in answers.items() if answer in REFUSED}
    silent = {place for place, answer in answers.items() if answer is None}
    assert silent == leaderless, (silent, leaderless)
    stalled = _stalled(servers, answers.keys() - leaderless, refusing)
    return Suffering(_names(leaderless), _names(refusing), _names(stalled))


def _names(places: Collection[tuple[str, int]]) -> Partitions:
    return frozenset(f"{topic}-{index}" for topic, index in places)


def _write(
    servers: str, places: Collection[tuple[str, int]], hopeless: Collection[tuple[str, int]], *, acks: Any
) -> dict[tuple[str, int], int | None]:
    """A record to each: its offset, or the code that it is refused with (of acks=all); None: not taken.

    What passes, such as a leader that has just moved, is tried again.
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
    """Those whose new record a reader does not get. It waits long for it, but for the doubted only a while longer."""
    written = _write(servers, places, (), acks=1)
    starts = [TopicPartition(*place, offset) for place, offset in written.items() if offset is not None]
    assert len(starts) == len(places), written
    consumer = Consumer({
        "bootstrap.servers": servers, "group.id": "witness", "enable.auto.commit": False,
        "auto.offset.reset": "error", "log_level": 0,
    })  # fmt: skip
    try:
        consumer.assign(starts)
        left, read_at = set(places), time.monotonic()
        while left and time.monotonic() - read_at < (_TRY_S if left <= doubted else SERVER_PATIENCE_S):
            message = consumer.poll(0.1)
            if message is not None and message.error() is None:
                left.discard((str(message.topic()), int(message.partition() or 0)))
                read_at = time.monotonic()
        return left
    finally:
        consumer.close()
