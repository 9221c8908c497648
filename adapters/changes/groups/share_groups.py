"""What a change to a share group's offsets must know beyond the stored start offsets.

A start offset is stored with the first acknowledgement and can trail the later ones, so it does not show alone
where the group is. Only the coordinator's lag counts the acknowledged records that follow it.
"""

from collections.abc import Iterable, Iterator, Mapping
from functools import partial
from typing import NamedTuple

from ktui.adapters.changes.groups.coordinators import (
    CurrentGroup,
    format_group_partition,
    read_from_coordinator,
)
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort
from ktui.adapters.client.client import all_values
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.errors import RequestError
from ktui.adapters.common.formats import first_few
from ktui.adapters.common.request_errors import kafka_error
from ktui.adapters.groups.model import GroupType
from ktui.adapters.groups.requests.group_offsets import CommittedOffsets, fetch_share_offsets
from ktui.adapters.groups.requests.share_offsets import list_share_partitions


class SharePositions(NamedTuple):
    """Where a share group is in each partition that it has started to consume."""

    offsets: Mapping[TopicPartition, int]
    """The offset before which all records are acknowledged."""
    inexact: frozenset[TopicPartition]
    """The partitions in which later records are acknowledged too, or may be. Kafka does not say which ones."""

    def inexact_text(self) -> str:
        return first_few([format_group_partition(key) for key in sorted(self.inexact)], 5)


def is_share_group(group: CurrentGroup) -> bool:
    return group.listed.type is GroupType.SHARE


async def known_partitions(admin: BrokerAdmin, group: CurrentGroup) -> list[TopicPartition]:
    """Return the partitions that have an offset, and for a share group also those that have none yet."""
    if not is_share_group(group):
        return sorted(group.offsets)
    send = partial(list_share_partitions, group=group.listed.name)
    return await read_from_coordinator(admin, group.listed, send)


async def read_positions(
    admin: BrokerAdmin, group: CurrentGroup, ends: Mapping[TopicPartition, int]
) -> SharePositions:
    """Return the group's positions in these partitions.

    The lag is read after `ends`, so a lag of 0 proves that everything before those offsets is acknowledged.
    """

    async def fetch(link: Link) -> CommittedOffsets:
        found = (await fetch_share_offsets(link, [group.listed.name]))[group.listed.name]
        if isinstance(found, RequestError):
            raise found
        return found

    stored = await read_from_coordinator(admin, group.listed, fetch)
    offsets = {}
    inexact = set()
    for key in stored.keys() & ends.keys():
        start, lag = stored[key]
        offsets[key] = max(start, ends[key]) if lag == 0 else start
        if offsets[key] + (lag or 0) < ends[key]:
            inexact.add(key)
    return SharePositions(offsets, frozenset(inexact))


async def current_offsets(
    admin: BrokerAdmin, group: CurrentGroup, keys: Iterable[TopicPartition]
) -> Mapping[TopicPartition, int]:
    """Return the offset before which all records are acknowledged, for these partitions. Raises AdapterError."""
    ranges = all_values(await admin.client.offset_ranges(list(keys)))
    return (await read_positions(admin, group, {key: found.end for key, found in ranges.items()})).offsets


async def restorable_offsets(
    admin: BrokerAdmin, group: CurrentGroup, keys: Iterable[TopicPartition]
) -> Mapping[TopicPartition, int]:
    """Return the offsets that would restore any group's position. A share group's stored ones can trail it."""
    stored = {key: group.offsets[key] for key in keys}
    if not stored or not is_share_group(group):
        return stored
    current = await best_effort(current_offsets(admin, group, stored))
    return stored if current is UNKNOWN else {**stored, **current}


def reset_warnings(positions: SharePositions) -> Iterator[str]:
    """Yield what a reset means for a share group."""
    yield (
        "A reset discards the share group's acknowledgements and delivery counts. Every record from the new offset "
        "on is delivered again."
    )
    if positions.inexact:
        yield f"Records after the current offset may already be acknowledged in {positions.inexact_text()}."


def reject_inexact_skip(positions: SharePositions, not_done: str) -> None:
    """Raise RequestError if the next record of a partition is unknown."""
    if positions.inexact:
        code = ErrorCode.INVALID_REQUEST
        text = (
            f"{not_done}: the share group may have acknowledged records after its offset in "
            f"{positions.inexact_text()}, so its next record is unknown. Reset to an offset instead."
        )
        raise kafka_error(code, text)
