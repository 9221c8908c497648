"""Reads the offsets that all groups have committed on one topic."""

import time
from collections.abc import Collection, Mapping, Sequence

from ktui.adapters.client.connections.link import Link
from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.groups.directory import GroupDirectory
from ktui.adapters.groups.jobs import JobKind
from ktui.adapters.groups.model import GroupListing, GroupType
from ktui.adapters.groups.reading import GROUPS_PER_REQUEST, batches, fetch_group_offsets
from ktui.adapters.groups.requests.group_offsets import CommittedOffsets
from ktui.frozen import frozen


@frozen
class GroupOffsets:
    """A group's committed offsets on one topic, by partition."""

    group: GroupListing
    offsets: Mapping[int, int]


@frozen
class TopicOffsets:
    """The groups that have offsets on a topic, and the reasons why there may be others."""

    groups: Sequence[GroupOffsets]
    gaps: Sequence[ReadFailure]


async def read_topic_offsets(directory: GroupDirectory, topic: str, indexes: Sequence[int]) -> TopicOffsets:
    """Read every group's offsets on these partitions. A failure becomes a gap, and does not hide the other groups."""
    wanted = frozenset(indexes)
    results: dict[tuple[int, str], GroupOffsets | AdapterError] = {}

    async def read(link: Link, broker: int, groups: Sequence[GroupListing]) -> None:
        for kind in GroupType:
            # OffsetFetch is the best guess for a type of group that is newer than ktui.
            listed = {group.name: group for group in groups if (group.type or GroupType.CLASSIC) is kind}
            for batch in batches(list(listed), GROUPS_PER_REQUEST):
                fetched = await fetch_group_offsets(link, kind, batch, {topic: indexes})
                for name in batch:
                    results[broker, name] = _on_topic(listed[name], fetched.get(name), topic, wanted)

    listed = await directory.read(read)
    found: list[GroupOffsets] = []
    gaps = list(listed.gaps)
    for name, group in listed.groups.items():
        result = results[group.coordinator, name]
        if isinstance(result, AdapterError):
            gaps.append(ReadFailure.from_error(JobKind.GROUPS, f"group {name}", result, time.time()))
        elif result.offsets:
            found.append(result)
    return TopicOffsets(found, gaps)


def _on_topic(
    group: GroupListing, fetched: CommittedOffsets | AdapterError | None, topic: str, indexes: Collection[int]
) -> GroupOffsets | AdapterError:
    if fetched is None:
        return AdapterError("the coordinator omitted the group")
    if isinstance(fetched, AdapterError):
        return fetched
    committed = sorted((index, one.offset) for (name, index), one in fetched.items() if name == topic)
    return GroupOffsets(group, {index: offset for index, offset in committed if index in indexes})
