"""Reads the offsets that all groups have committed on one topic."""

from __future__ import annotations

from dataclasses import dataclass, field
from functools import partial
from typing import Final

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.common.concurrency import gather_all
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.groups.coverage import read_coverage
from ktui.adapters.groups.model import GroupType
from ktui.adapters.groups.reading import GROUPS_PER_REQUEST, batches, fetch_group_offsets
from ktui.adapters.groups.requests.list_groups import list_groups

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


async def read_topic_groups(client: KafkaClient, topic: TopicDescription) -> TopicGroups:
    """Query every coordinator. A failure is listed in the result, and does not hide the other groups."""
    found = TopicGroups()

    async def read(broker: int) -> None:
        try:
            await client.on_broker(ApiKey.LIST_GROUPS, broker, partial(_read_broker, found, topic, broker))
        except AdapterError as error:
            found.errors.append(f"broker {broker}: {error}")

    await gather_all(read(broker.id) for broker in (await client.metadata()).brokers)
    if (gap := (await read_coverage(client)).gap) is not None:
        found.errors.append(gap)
    return found


async def _read_broker(found: TopicGroups, topic: TopicDescription, broker: int, link: Link) -> None:
    """Add the groups of one coordinator to `found`."""
    groups = await list_groups(link, broker)
    partitions = {topic.name: range(len(topic.partitions))}
    for kind in GroupType:
        names = [group.name for group in groups if (group.type or GroupType.CLASSIC) is kind]
        for batch in batches(names, GROUPS_PER_REQUEST):
            for name, result in (await fetch_group_offsets(link, kind, batch, partitions)).items():
                if isinstance(result, AdapterError):
                    found.errors.append(f"group {name}: {result}")
                    continue
                offsets = {key[1]: one.offset for key, one in sorted(result.items()) if key[0] == topic.name}
                if offsets and kind is GroupType.SHARE:
                    found.share_groups.append(name)
                elif offsets:
                    found.offsets[name] = offsets
    found.active += (
        one.name for one in groups if one.name in found.offsets and one.state not in _IDLE_STATES
    )
