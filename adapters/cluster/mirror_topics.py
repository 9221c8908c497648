"""The names of MirrorMaker's internal topics and worker groups."""

import re
from collections.abc import Collection, Iterable, Iterator
from enum import StrEnum
from itertools import accumulate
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
DEFAULT_SEPARATOR: Final = "."
_SEPARATOR: Final = re.compile(r"[._-]+")
_CUSTOM_NAMES: Final = {
    MirrorLog.SYNCS: re.compile(r"mm2-offset-syncs(?P<separator>[._-]+)(?P<alias>.+)(?P=separator)internal"),
    MirrorLog.CHECKPOINTS: re.compile(r"(?P<alias>.+)(?P<separator>[._-]+)checkpoints(?P=separator)internal"),
}
"""The names that follow `replication.policy.separator`. The worker's own topics always have dots."""
HEARTBEATS_TOPIC: Final = "heartbeats"
OFFSET_TOPICS_PREFIX: Final = "mm2-offset"
"""The start of the names of the topics with offset syncs or positions."""
_WORKER_GROUP: Final = re.compile(r"(.+)-mm2")


class MirrorTopic(NamedTuple):
    """An internal topic, with the alias of the other cluster."""

    log: MirrorLog
    alias: str
    separator: str = DEFAULT_SEPARATOR

    @property
    def name(self) -> str:
        prefix, suffix = (affix.replace(DEFAULT_SEPARATOR, self.separator) for affix in _AFFIXES[self.log])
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
    if name.endswith("internal"):
        for log, pattern in _CUSTOM_NAMES.items():
            if found := pattern.fullmatch(name):
                return MirrorTopic(log, found["alias"], found["separator"])
    return None


def is_mirror_topic(name: str) -> bool:
    """Return whether a topic is named like one of MirrorMaker's. `is_flow_topic` is stricter."""
    return name == HEARTBEATS_TOPIC or parse_mirror_topic(name) is not None


def is_flow_topic(name: str, aliases: Iterable[str]) -> bool:
    """Return whether MirrorMaker writes this topic for its own use, given the aliases that are known.

    >>> is_flow_topic("eu_heartbeats", ["eu"]), is_flow_topic("devices.heartbeats", ["eu"])
    (True, False)
    """
    if not name.endswith(HEARTBEATS_TOPIC):
        return parse_mirror_topic(name) is not None
    hops = "|".join(re.escape(alias) + _SEPARATOR.pattern for alias in aliases)
    return re.fullmatch(f"(?:{hops})*{HEARTBEATS_TOPIC}", name) is not None


def separators_after(alias: str, name: str) -> list[str]:
    """Return each separator with which a name could be that of a copy from an alias."""
    found = _SEPARATOR.match(name, len(alias)) if name.startswith(alias) else None
    return [] if found is None else list(accumulate(found[0]))


def flow_topics(topics: TopicMap) -> list[MirrorTopic]:
    """Return the internal topics that contain an alias, including the heartbeats that were copied here in one hop.

    An application may name a topic `app.heartbeats` too, so another of MirrorMaker's topics must have the same alias.
    """
    suffixes = "internal", HEARTBEATS_TOPIC
    names = [name for chunk in topics.chunks for name in chunk.names if name.endswith(suffixes)]
    found = [one for one in map(parse_mirror_topic, names) if one and one.log is not MirrorLog.HEARTBEATS]
    return found + [
        MirrorTopic(MirrorLog.HEARTBEATS, alias, separator)
        for alias in sorted({one.alias for one in found})
        for name in names
        for separator in separators_after(alias, name)
        if name == remote_topic(alias, HEARTBEATS_TOPIC, separator)
    ]


def aliases_of(topics: TopicMap, log: MirrorLog) -> list[str]:
    """Return the aliases that have an internal topic of this kind."""
    return [topic.alias for topic in flow_topics(topics) if topic.log is log]


def internal_topics(topics: TopicMap) -> Iterator[str]:
    """Iterate over the names of the internal topics that contain an alias."""
    return (topic.name for topic in flow_topics(topics))


def worker_group_alias(group: str) -> str | None:
    """Return the source's alias if a Connect group is named like that of a dedicated MirrorMaker, or None."""
    found = _WORKER_GROUP.fullmatch(group)
    return None if found is None else found[1]


def remote_topic(alias: str, topic: str, separator: str = DEFAULT_SEPARATOR) -> str:
    """Return the name that the default replication policy gives to the copy of a topic."""
    return f"{alias}{separator}{topic}"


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
