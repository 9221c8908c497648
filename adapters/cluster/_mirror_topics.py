"""The names of MirrorMaker's internal topics and worker groups."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator
from enum import StrEnum
from typing import Final, NamedTuple

from ktui.adapters.cluster.topics import TopicMap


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
OFFSET_TOPICS_PREFIX: Final = "mm2-offset"
"""The start of the names of the topics with offset syncs or positions."""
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


def aliases_of(topics: TopicMap, log: MirrorLog) -> list[str]:
    """Return the aliases that have an internal topic of this kind."""
    suffix = _AFFIXES[log][1]
    names = (name for chunk in topics.chunks for name in chunk.names if name.endswith(suffix))
    return [topic.alias for topic in map(parse_mirror_topic, names) if topic and topic.log is log]


def heartbeat_sources(topics: TopicMap) -> list[str]:
    """Return the aliases whose heartbeats are copied here in one hop.

    An application may name a topic `app.heartbeats` too, so another of MirrorMaker's topics must have the same alias.
    """
    return [
        alias
        for alias in aliases_of(topics, MirrorLog.HEARTBEATS)
        if "." not in alias
        and sum(topics.get(MirrorTopic(log, alias).name) is not None for log in MirrorLog) > 1
    ]


def internal_topics(topics: TopicMap) -> Iterator[str]:
    """Yield the names of the internal topics that contain an alias."""
    for log in MirrorLog:
        aliases = heartbeat_sources(topics) if log is MirrorLog.HEARTBEATS else aliases_of(topics, log)
        yield from (MirrorTopic(log, alias).name for alias in aliases)


def worker_group_alias(group: str) -> str | None:
    """Return the source's alias if a Connect group is named like that of a dedicated MirrorMaker, or None."""
    found = _WORKER_GROUP.fullmatch(group)
    return None if found is None else found[1]


def remote_topic(alias: str, topic: str) -> str:
    """Return the name that the default replication policy gives to the copy of a topic."""
    return f"{alias}.{topic}"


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
