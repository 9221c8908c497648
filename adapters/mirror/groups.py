"""Reads the committed offsets of the consumer groups of one cluster."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from functools import partial
from typing import Final, NamedTuple

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.concurrency import gather_all, gather_pair
from ktui.adapters.common.errors import AdapterError, FailureKind
from ktui.adapters.groups.listing import GroupLister
from ktui.adapters.groups.model import EMPTY_STATES, GroupListing, GroupType
from ktui.adapters.groups.reading import read_groups
from ktui.adapters.groups.visibility import why_groups_may_be_hidden
from ktui.adapters.topics.diff.side import Side
from ktui.adapters.topics.diff.unchecked import Unchecked

_WORKER_PROTOCOL: Final = "connect"


class GroupOffsets(NamedTuple):
    """A group's committed offsets, and whether it has members."""

    offsets: Mapping[TopicPartition, int]
    is_active: bool


class ClusterGroups(NamedTuple):
    """The consumer groups of a cluster. A group that is listed but could not be read is None."""

    groups: Mapping[str, GroupOffsets | None]
    is_complete: bool
    """Whether a group that is not listed is known not to exist."""
    idle_workers: frozenset[str] = frozenset()
    """The Connect groups that have no worker left."""

    def get(self, name: str) -> GroupOffsets | None:
        """Return a group, which is empty if it does not exist, or None if it is unknown."""
        return self.groups.get(name, GroupOffsets({}, False) if self.is_complete else None)


async def read_cluster_groups(side: Side, unchecked: Unchecked) -> ClusterGroups:
    """Read all groups whose offsets MirrorMaker can translate, which excludes share groups."""
    lister = GroupLister(side.pool, side.snapshot, timeout_s=side.timeout_s)
    listed, hidden = await gather_pair(lister.list_all(), why_groups_may_be_hidden(side.client))
    reasons = [f"{fault.where}: {fault.reason}" for fault in lister.faults]
    reasons += [hidden[0]] if hidden is not None and hidden[1] is FailureKind.DENIED else []
    for reason in reasons:
        unchecked.add("groups", side.name, reason)
    workers = [group for group in listed.values() if group.protocol == _WORKER_PROTOCOL]
    by_coordinator: defaultdict[int, list[GroupListing]] = defaultdict(list)
    for group in listed.values():
        if group.protocol != _WORKER_PROTOCOL and group.type is not GroupType.SHARE:
            by_coordinator[group.coordinator].append(group)
    shares = await gather_all(_read_coordinator(side, *share, unchecked) for share in by_coordinator.items())
    return ClusterGroups(
        {name: group for share in shares for name, group in share.items()},
        is_complete=not reasons,
        idle_workers=frozenset(group.name for group in workers if group.state in EMPTY_STATES),
    )


async def _read_coordinator(
    side: Side, broker: int, listings: Sequence[GroupListing], unchecked: Unchecked
) -> dict[str, GroupOffsets | None]:
    groups: dict[str, GroupOffsets | None] = dict.fromkeys(group.name for group in listings)
    lacks_states = any(group.state is None for group in listings)  # before Kafka 2.6
    send = partial(read_groups, groups=listings, with_members=lacks_states)
    try:
        reports = await side.client.on_broker(ApiKey.OFFSET_FETCH, broker, send)
    except AdapterError as error:
        unchecked.add("groups", side.name, f"broker {broker}: {error}")
        return groups
    for listing in listings:
        report = reports[listing.name]
        state = listing.state or (report.seen and report.seen.state)
        if report.offsets is None or not state:
            unchecked.add("committed offsets", side.name, report.reason, listing.name)
        else:
            offsets = {key: committed.offset for key, committed in report.offsets.items()}
            groups[listing.name] = GroupOffsets(offsets, state not in EMPTY_STATES)
    return groups
