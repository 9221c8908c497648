"""Works out a flow's replication policy from the topics that its records name. Does no I/O."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import NamedTuple

from ktui.adapters._mirror.evidence import IncomingFlow, Syncs
from ktui.adapters.cluster._mirror_topics import (
    DEFAULT_SEPARATOR,
    is_flow_topic,
    remote_topic,
    separators_after,
)
from ktui.adapters.cluster.topics import TopicMap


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
    unprefixed = {name for name in copied | checkpointed if not is_flow_topic(name, aliases)}
    names = copied & unprefixed
    # In a two-way setup, the target has a topic with the source's name even after the copy was deleted.
    has_prefix = any(name in prefixed or prefix + name in checkpointed for name in names)
    if not has_prefix and any(name in existing and not name.startswith(prefix) for name in unprefixed):
        return Naming({name: name for name in sorted(unprefixed)}, separator, aliases)
    names.update(name for name in prefixed if not is_flow_topic(name, aliases))
    return Naming({name: prefix + name for name in sorted(names)}, separator, aliases)


def _find_separator(alias: str, copied: Collection[str], on_target: Collection[str]) -> str:
    """Return the separator with which the most copied topics are found on the target."""
    candidates = sorted({separator for name in on_target for separator in separators_after(alias, name)})
    return max(
        (DEFAULT_SEPARATOR, *candidates),
        key=lambda separator: sum(remote_topic(alias, name, separator) in on_target for name in copied),
    )
