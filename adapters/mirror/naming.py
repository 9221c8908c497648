"""Works out a flow's replication policy from the topics that its records name. Does no I/O."""

from collections.abc import Collection, Mapping
from typing import NamedTuple

from ktui.adapters.cluster.mirror_topics import (
    DEFAULT_SEPARATOR,
    HEARTBEATS_TOPIC,
    is_flow_topic,
    remote_topic,
    separators_after,
)
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.mirror.evidence import IncomingFlow, Syncs


class Naming(NamedTuple):
    """The names that a flow uses."""

    copies: Mapping[str, str]
    """The name of each mirrored topic's copy, by the source's name."""
    separator: str = DEFAULT_SEPARATOR
    aliases: Collection[str] = ()
    """The aliases that either cluster knows."""

    def is_internal(self, topic: str) -> bool:
        return is_flow_topic(topic, self.aliases)


def find_naming(
    target: TopicMap, alias: str, incoming: IncomingFlow, syncs: Syncs, aliases: Collection[str]
) -> Naming:
    """Map source topics to their copies, which have the alias as a prefix or, by the identity policy, none."""
    copied = {topic for topic, _ in (*incoming.positions, *syncs)}
    checkpointed = {checkpoint.topic for checkpoint in incoming.checkpoints or ()}
    existing = {topic.name for topic in target}
    if incoming.heartbeat is None:
        separator = _find_separator(alias, copied, existing - copied)
    else:
        separator = incoming.heartbeat.separator
    prefix = remote_topic(alias, "", separator)
    prefixed = {
        name.removeprefix(prefix)
        for name in existing
        if name.startswith(prefix) and not is_flow_topic(name, ())
    }
    names = {name for name in copied | prefixed if not is_flow_topic(name, aliases)}
    copies = {name: prefix + name for name in names}
    # Even the identity policy adds the prefix to a topic that is named like heartbeats, so those prove nothing.
    suffix = separator + HEARTBEATS_TOPIC
    ordinary = {
        name
        for name in copied | checkpointed
        if not name.endswith(suffix) and not is_flow_topic(name, aliases)
    }
    # In a two-way setup, the target has a topic with the source's name even after the copy was deleted.
    has_prefix = any(name in prefixed or prefix + name in checkpointed for name in ordinary & copied)
    if not has_prefix and any(name in existing and not name.startswith(prefix) for name in ordinary):
        copies = {
            name: prefix + name if name in prefixed else name for name in names if name.endswith(suffix)
        }
        copies |= {name: name for name in ordinary}
    return Naming(dict(sorted(copies.items())), separator, aliases)


def _find_separator(alias: str, copied: Collection[str], on_target: Collection[str]) -> str:
    """Return the separator with which the most copied topics are found on the target."""
    candidates = sorted({separator for name in on_target for separator in separators_after(alias, name)})
    return max(
        (DEFAULT_SEPARATOR, *candidates),
        key=lambda separator: sum(remote_topic(alias, name, separator) in on_target for name in copied),
    )
