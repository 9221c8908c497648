"""Sorts the groups that have offsets on a topic into what a backup stores about them."""

from dataclasses import dataclass, field
from typing import Final

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.groups.directory import GroupDirectory
from ktui.adapters.groups.model import GroupType
from ktui.adapters.groups.topic_offsets import read_topic_offsets

_IDLE_STATES: Final = (None, "Empty", "Dead")


@dataclass
class TopicGroups:
    """The groups that have offsets on a topic."""

    offsets: dict[str, dict[int, int]] = field(default_factory=dict)
    share_groups: list[str] = field(default_factory=list)
    """These acknowledge single records, so an offset cannot restore them."""
    errors: list[str] = field(default_factory=list)
    active: list[str] = field(default_factory=list)
    """The groups in `offsets` that have members. Brokers before Kafka 2.6 do not list this."""
    has_failed: bool = False
    """Whether one of the errors is neither a denial nor an unsupported request."""


async def read_topic_groups(client: KafkaClient, topic: TopicDescription) -> TopicGroups:
    """Query every coordinator. A failure is listed in the result, and does not hide the other groups."""
    directory = GroupDirectory(client, (broker.id for broker in (await client.metadata()).brokers))
    read = await read_topic_offsets(directory, topic.name, range(len(topic.partitions)))
    found = TopicGroups(errors=[f"{gap.where}: {gap.reason}" for gap in read.gaps])
    found.has_failed = any(not (gap.is_denied or gap.is_unsupported) for gap in read.gaps)
    for one in read.groups:
        if one.group.type is GroupType.SHARE:
            found.share_groups.append(one.group.name)
            continue
        found.offsets[one.group.name] = dict(one.offsets)
        if one.group.state not in _IDLE_STATES:
            found.active.append(one.group.name)
    return found
