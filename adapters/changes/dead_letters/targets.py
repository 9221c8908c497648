"""A topic that letters are sent back to: what it takes, and which partition each one goes to."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from functools import partial
from itertools import takewhile
from math import log2
from typing import Final

from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.changes.change import SubjectKind
from ktui.adapters.changes.extras import UNKNOWN, best_effort
from ktui.adapters.client.connections.link import Lane
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.requests.topic_configs import describe_topic_configs_all
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.dead_letters.letter import times_sent_back
from ktui.adapters.dead_letters.logs import TopicLog
from ktui.adapters.records.partitioning.partitioners import PARTITIONERS, partition_of
from ktui.adapters.records.record import Record
from ktui.frozen import frozen

_USUAL: Final = ("murmur2", "crc32", "fnv1a")
"""Of Java, librdkafka and sarama."""
_SAMPLED: Final = 32
_SURE_BITS: Final = 10
"""Keys that stand where they do by chance are taken for a partitioner's once in about a thousand topics."""


@frozen
class TargetTopic:
    """As it was when the change was planned."""

    topic: TopicDescription
    largest_batch: int | None = None
    """None: its settings could not be read."""
    is_compacted: bool | None = None
    """None: its settings could not be read."""
    partitioner: str | None = None
    """What puts its keys into partitions; None: nothing that is known here."""
    is_sampled: bool = True
    """False: its records could not be read, so nothing is known of its keys."""
    is_unreadable: bool = False
    """Whether the right to read it is known to be missing."""

    def partition_for(self, key: bytes | None, came_from: int | None, turn: int) -> int:
        """The one that it came from, unless the topic has grown and its key belongs to another one by now."""
        count = len(self.topic.partitions)
        if came_from is not None and came_from < count and not self._has_moved(key, came_from):
            return came_from
        return turn % count if key is None else partition_of(self.partitioner or _USUAL[0], key, count)

    def _has_moved(self, key: bytes | None, came_from: int) -> bool:
        if key is None or self.partitioner is None:
            return False
        hashed, choose = PARTITIONERS[self.partitioner]
        number, count = hashed(key), len(self.topic.partitions)
        earlier = range(came_from + 1, count)
        return choose(number, count) != came_from and any(choose(number, n) == came_from for n in earlier)


async def target_of(admin: AdminClient, topic: TopicDescription) -> TargetTopic:
    """With what can be found out in a short time."""
    ask = partial(describe_topic_configs_all, name=topic.name)
    settings, newest, rights = await asyncio.gather(
        best_effort(admin.at_any(ask, Lane.BULK)),
        best_effort(_newest(admin, topic)),
        best_effort(admin.rights(SubjectKind.TOPIC, topic.name)),
    )
    values = {} if settings is UNKNOWN else {name: each.value or "" for name, each in settings.items()}
    largest, policy = values.get("max.message.bytes", ""), values.get("cleanup.policy")
    return TargetTopic(
        topic,
        int(largest) if largest.isdecimal() else None,
        None if policy is None else "compact" in policy,
        None if newest is UNKNOWN else partitioner_of(newest, len(topic.partitions)),
        is_sampled=newest is not UNKNOWN,
        is_unreadable=rights is not UNKNOWN and rights is not None and AclOperation.READ not in rights,
    )


async def _newest(admin: AdminClient, topic: TopicDescription) -> Sequence[Record]:
    return await TopicLog(admin, topic).newest(_SAMPLED) if len(topic.partitions) > 1 else ()


def partitioner_of(newest: Sequence[Record], count: int) -> str | None:
    """The one that explains where the newest keys stand, with the partitions of today or with fewer.

    None also where producers use different ones: a key that seems out of place is then no sign of growth.
    """
    places: dict[bytes, int] = {}
    for record in newest:
        if record.key and len(places) < _SAMPLED and not times_sent_back(record.headers):
            places.setdefault(record.key, record.partition)
    for name in _USUAL:
        hashed, choose = PARTITIONERS[name]
        samples = [(hashed(key), partition) for key, partition in places.items()]
        others = [(number, partition) for number, partition in samples if choose(number, count) != partition]
        if not any(all(choose(number, n) == at for number, at in others) for n in range(count, 0, -1)):
            continue
        for n in range(count, 1, -1):
            explained = sum(
                takewhile(bool, (choose(number, n) == partition for number, partition in samples))
            )
            if explained * log2(n) >= _SURE_BITS + log2(len(_USUAL) * count):
                return name
    return None
