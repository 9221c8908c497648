"""The seeded arrival times, keys and partitions of the catalogue's records. Nothing here needs a server."""

import io
from collections.abc import Iterator
from functools import cache
from itertools import count
from random import Random
from typing import Final, NamedTuple

import fastavro
from aiokafka.partitioner import murmur2

from tests.support.production.catalogue import HOT_ID, IDS, Keys, TopicSpec

_AVRO_KEY: Final = {"type": "record", "name": "Key", "fields": [{"name": "id", "type": "long"}]}
_AVRO_HEADER: Final = b"\0\0\0\0\1"
"""The magic byte, and schema ID 1."""


class Arrival(NamedTuple):
    at_s: float
    """The time since the workload started."""
    entity: int


def arrivals(topic: TopicSpec, seed: int) -> Iterator[Arrival]:
    """Yield a topic's records in order of time. Unless the topic is idle, they never end."""
    random = Random(f"{seed} {topic.name}")
    at_s = 0.0
    while topic.per_s:
        at_s += random.expovariate(topic.per_s)
        held_s = -at_s % topic.burst_every_s if topic.burst_every_s else 0.0
        entity = HOT_ID if random.random() < topic.hot_share else random.choice(IDS)
        yield Arrival(round(at_s + held_s, 6), entity)


def end_offsets(topic: TopicSpec, seed: int) -> Iterator[list[int]]:
    """Yield the number of records that each partition has received after 0, 1, 2… seconds."""
    offsets = [0] * topic.partitions
    pending = arrivals(topic, seed)
    arrival = next(pending, None)
    for second in count():
        while arrival and arrival.at_s <= second:
            offsets[partition_of(topic, arrival.entity)] += 1
            arrival = next(pending)
        yield offsets.copy()


@cache
def key_of(keys: Keys, entity: int) -> bytes:
    match keys:
        case Keys.STRING:
            return b"customer-%d" % entity
        case Keys.NUMBER:
            return entity.to_bytes(8)
        case Keys.JSON:
            return b'{"id":%d}' % entity
        case Keys.AVRO:
            body = io.BytesIO()
            fastavro.schemaless_writer(body, _AVRO_KEY, {"id": entity})
            return _AVRO_HEADER + body.getvalue()


@cache
def partition_of(topic: TopicSpec, entity: int) -> int:
    """Return the partition that Java's default partitioner chooses."""
    return (murmur2(key_of(topic.keys, entity)) & 0x7FFFFFFF) % topic.partitions
