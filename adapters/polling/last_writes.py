"""When the newest record came to some topics: one question to each of their leaders (Kafka 3.0 and later)."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import islice
from operator import attrgetter
from typing import Final, Protocol

from ktui.adapters.client.connections.link import Lane, Link
from ktui.adapters.client.requests.last_write import last_writes_ms
from ktui.adapters.cluster.partitions import led_by
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AdapterError, NotSupported

MOST: Final = 2_000
"""How many partitions we ask for at once: a leader reads a segment of each."""
MOST_TURNS: Final = 5


class LeaderLinks(Protocol):
    """The part of `BrokerPool` that is used here."""

    def link(self, node: int | Address, lane: Lane, *, timeout_s: float) -> Link: ...


async def fetch_last_writes(
    pool: LeaderLinks, topics: Iterable[Topic], *, timeout_s: float
) -> dict[str, int | None]:
    """In milliseconds, by name. None: no record is kept. What is not known of every partition is missing."""
    found: dict[str, int | None] = {}
    for some in islice(_in_turn(topics), MOST_TURNS):
        found |= await _fetch(pool, some, timeout_s)
    return found


def _in_turn(topics: Iterable[Topic]) -> Iterator[Sequence[Topic]]:
    """As many as may be asked for at once; small ones first, so that a large one hides no others."""
    some, left = list[Topic](), MOST
    for topic in sorted(topics, key=attrgetter("partition_count")):
        if topic.partition_count > MOST:
            break
        if topic.partition_count > left:
            yield some
            some, left = [], MOST
        some.append(topic)
        left -= topic.partition_count
    yield some


async def _fetch(pool: LeaderLinks, topics: Iterable[Topic], timeout_s: float) -> dict[str, int | None]:
    led: dict[int, dict[str, Sequence[int]]] = {}
    asked: dict[str, int] = {}
    """How many leaders have to tell of a topic."""
    for topic in topics:
        leaders = led_by(topic.table)
        if sum(len(indexes) for _, indexes in leaders) == topic.partition_count:
            asked[topic.name] = len(leaders)
            for leader, indexes in leaders:
                led.setdefault(leader, {})[topic.name] = indexes
    told = await asyncio.gather(
        *(_at_leader(pool, leader, topics_there, timeout_s) for leader, topics_there in led.items())
    )
    found: dict[str, list[int | None]] = {}
    for each in told:
        for name, at in each.items():
            found.setdefault(name, []).append(at)
    return {name: _newest(times) for name, times in found.items() if len(times) == asked[name]}


def _newest(times: Iterable[int | None]) -> int | None:
    return max((at for at in times if at is not None), default=None)


async def _at_leader(
    pool: LeaderLinks, leader: int, led: Mapping[str, Sequence[int]], timeout_s: float
) -> dict[str, int | None]:
    """Nothing where the leader is silent: one that is too old says so."""
    try:
        return await last_writes_ms(pool.link(leader, Lane.READ, timeout_s=timeout_s), led)
    except NotSupported:
        raise
    except AdapterError:
        return {}
