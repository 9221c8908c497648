"""The names of MirrorMaker's internal topics, and how to find them without listing a large cluster's topics."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator
from enum import StrEnum
from functools import partial
from typing import Final, NamedTuple

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.requests.topic_partitions import _topic_names_with_prefix


class MirrorLog(StrEnum):
    """The kinds of internal topic. Each value says what the topic holds."""

    SYNCS = "offset syncs"
    """On the source by default. The alias names the target."""
    POSITIONS = "positions"
    """On the target, in dedicated mode. The alias names the source, as it does for the kinds below."""
    CHECKPOINTS = "checkpoints"
    CONFIGS = "connector configs"
    STATUS = "task states"
    HEARTBEATS = "heartbeats"


_AFFIXES: Final = {
    MirrorLog.SYNCS: ("mm2-offset-syncs.", ".internal"),
    MirrorLog.POSITIONS: ("mm2-offsets.", ".internal"),
    MirrorLog.CONFIGS: ("mm2-configs.", ".internal"),
    MirrorLog.STATUS: ("mm2-status.", ".internal"),
    MirrorLog.CHECKPOINTS: ("", ".checkpoints.internal"),
    MirrorLog.HEARTBEATS: ("", ".heartbeats"),
}
HEARTBEATS_TOPIC: Final = "heartbeats"
_OFFSET_TOPICS_PREFIX: Final = "mm2-offset"
_WORKER_GROUP: Final = re.compile(r"(.+)-mm2")


class MirrorTopic(NamedTuple):
    """An internal topic, with the alias of the other cluster."""

    log: MirrorLog
    alias: str

    @property
    def name(self) -> str:
        prefix, suffix = _AFFIXES[self.log]
        return f"{prefix}{self.alias}{suffix}"


def parse_mirror_topic(name: str) -> MirrorTopic | None:
    """Return the internal topic that has this name, or None for any other name.

    >>> parse_mirror_topic("mm2-offsets.eu.internal").alias, parse_mirror_topic("orders.internal")
    ('eu', None)
    """
    if name.endswith((".internal", ".heartbeats")):
        for log, (prefix, suffix) in _AFFIXES.items():
            if (
                name.startswith(prefix)
                and name.endswith(suffix)
                and (alias := name[len(prefix) : -len(suffix)])
            ):
                return MirrorTopic(log, alias)
    return None


def is_mirror_topic(name: str) -> bool:
    """Return whether MirrorMaker writes this topic for its own use."""
    return name == HEARTBEATS_TOPIC or parse_mirror_topic(name) is not None


def worker_group_alias(group: str) -> str | None:
    """Return the source's alias if a Connect group is named like that of a dedicated MirrorMaker, or None."""
    found = _WORKER_GROUP.fullmatch(group)
    return None if found is None else found[1]


def remote_topic(alias: str, topic: str) -> str:
    """Return the name that the default replication policy gives to the copy of a topic."""
    return f"{alias}.{topic}"


async def find_offset_topics(client: KafkaClient) -> list[str]:
    """Return the names of the topics with offset syncs or positions. Raises NotSupportedError before Kafka 3.8."""
    send = partial(_topic_names_with_prefix, prefix=_OFFSET_TOPICS_PREFIX)
    return await client.on_any_broker(ApiKey.DESCRIBE_TOPIC_PARTITIONS, send)


def candidate_names(aliases: Collection[str], topics: Iterable[str]) -> Iterator[str]:
    """Yield the names to look up for the flows of these aliases, and for those that the topics may be copies from."""
    for topic in topics:
        alias, dot, _ = topic.partition(".")
        if alias and dot:
            yield MirrorTopic(MirrorLog.CHECKPOINTS, alias).name
        yield from (remote_topic(alias, topic) for alias in aliases)
    for alias in aliases:
        for log in (MirrorLog.SYNCS, MirrorLog.POSITIONS, MirrorLog.CHECKPOINTS):
            yield MirrorTopic(log, alias).name
