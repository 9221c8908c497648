"""Finds the consumer groups that read a topic, to warn before a destructive change."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Final

from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.changes.topic_checks import counted
from ktui.adapters.changes.topics.extent import extents_of
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.types import OffsetRange, TopicDescription
from ktui.adapters.common.errors import AdapterError, AuthorizationError
from ktui.adapters.groups.model import EMPTY_STATES, GroupListed, Member
from ktui.adapters.groups.past.partition_of import OFFSETS
from ktui.adapters.groups.reading import AT_ONCE, GroupTold, batches, read_groups, readers_among
from ktui.adapters.groups.requests.list_groups import list_groups
from ktui.frozen import frozen

_NAMED: Final = 3
_DESCRIBED: Final = 50
"""The maximum number of groups described per coordinator. Groups with members come first."""


@frozen
class ReadingGroup:
    """A group that has committed offsets on a topic or has members that consume it."""

    group: str
    members: int
    """The number of members assigned to the topic. A member whose assignment is not reported counts too."""
    lag: int | None
    """The lag on the topic, or None if it is unknown, nothing is committed, or an offset is beyond the end."""


async def readers_of(admin: AdminClient, topic: TopicDescription) -> tuple[ReadingGroup, ...]:
    """Return the groups that consume the topic, those with the most members first.

    Raises AdapterError if a broker does not respond.
    """
    brokers = list((await admin.identity()).brokers)
    told = await asyncio.gather(
        *(
            admin.client.on_broker(ApiKey.LIST_GROUPS, broker, partial(_at_one, broker=broker, topic=topic))
            for broker in brokers
        )
    )
    extents = await extents_of(admin, topic)
    readers = [_reader(name, one, topic, extents) for groups in told for name, one in groups.items()]
    return tuple(sorted(readers, key=lambda reader: (-reader.members, reader.group)))


async def readers_before_deletion(admin: AdminClient, topic: TopicDescription) -> tuple[ReadingGroup, ...]:
    """Return the groups that consume the topic, raising AdapterError if none is active while some groups are offline.

    No broker lists a group whose offsets partition has no leader. Detecting that requires Describe on
    `__consumer_offsets`.
    """
    readers = await readers_of(admin, topic)
    if not any(reader.members for reader in readers):
        with suppress(AuthorizationError):
            offsets = await admin.topic(OFFSETS)
            if offsets is not None and offsets.leaderless:
                raise AdapterError(f"some groups are unknown because partitions of {OFFSETS} have no leader")
    return readers


def reader_warnings(readers: Sequence[ReadingGroup] | None) -> Iterator[str]:
    """Yield a warning that names the active groups, or says that they are unknown if `readers` is None."""
    if readers is None:
        yield (
            "Cannot determine which groups are consuming this topic: a broker did not respond, or a coordinator "
            "is offline."
        )
        return
    live = [reader for reader in readers if reader.members]
    if not live:
        return
    shown = ", ".join(_text(reader) for reader in live[:_NAMED])
    more = f" and {len(live) - _NAMED} more" if len(live) > _NAMED else ""
    yield f"This topic is being consumed by {shown}{more}."


def _text(reader: ReadingGroup) -> str:
    """Return a group's name with its member count and lag."""
    lag = "" if reader.lag is None else f", lag {reader.lag:,}"
    return f"{reader.group} ({counted(reader.members, 'member')}{lag})"


async def _at_one(link: Link, broker: int, topic: TopicDescription) -> dict[str, GroupTold]:
    """Return the details of the groups on one coordinator that consume the topic, by name."""
    groups = await list_groups(link, broker)
    indexes = [partition.index for partition in topic.partitions]
    found: list[GroupListed] = []
    for some in batches(groups, AT_ONCE):
        names, _ = await readers_among(link, some, topic.name, indexes)
        found += [group for group in some if group.name in names]
    found.sort(key=lambda group: group.state in EMPTY_STATES)
    return await read_groups(link, found[:_DESCRIBED])


def _reader(
    name: str, told: GroupTold, topic: TopicDescription, extents: Mapping[int, OffsetRange]
) -> ReadingGroup:
    """Count a group's members and total lag on one topic."""
    members = told.seen.members if told.seen is not None else ()
    reading = sum(member.assigned is None or _holds(member, topic) for member in members)
    offsets = {index: one for (of, index), one in (told.offsets or {}).items() if of == topic.name}
    is_known = bool(offsets) and all(
        index in extents and not one.is_beyond(extents[index].end) for index, one in offsets.items()
    )
    lags = (one.lag(extents[index].end, extents[index].first) for index, one in offsets.items() if is_known)
    return ReadingGroup(name, reading, sum(lags) if is_known else None)


def _holds(member: Member, topic: TopicDescription) -> bool:
    """Return whether the member is assigned an existing partition of the topic.

    A Kafka Streams task may have a number for which this topic has no partition.
    """
    return any(index < len(topic.partitions) for index in (member.assigned or {}).get(topic.name, ()))
