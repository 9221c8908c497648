"""OffsetFetch (9) and DescribeShareGroupOffsets (90), which return the committed offsets of groups.

In a request for all offsets of a group, brokers silently omit topics that the principal may not describe. In a
request that names a topic, they return an error.

The OffsetFetch response is decoded by hand and incrementally, because a hundred groups may have a million
offsets. Source: OffsetFetchResponse.json of Kafka 4.4.
"""

import struct
from collections.abc import Collection, Mapping, Sequence
from functools import partial
from typing import Any, Final

from ktui.adapters.client.connections.codec import ApiKey, exchange, get_codec, negotiate_version, supports
from ktui.adapters.client.connections.gate.denials import Denials, skipping_denied
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code
from ktui.adapters.client.protocol.primitive_types import WireReader, decoding
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.concurrency import gather_all
from ktui.adapters.common.errors import RequestError
from ktui.adapters.common.steps import Steps, StepTimer, run_steps
from ktui.adapters.groups.model import Committed, GroupType

type CommittedOffsets = dict[TopicPartition, Committed]
"""A group's committed offsets by partition. Partitions without a commit are absent."""

_FIRST_WITH_ALL: Final = 2
_FIRST_WITH_THROTTLE: Final = 3
_FIRST_WITH_EPOCH: Final = 5
_FIRST_FLEXIBLE: Final = 6
_FIRST_BATCHED: Final = 8
_LAST_BY_NAME: Final = 9
"""The last version that accepts topic names. Version 10 uses topic IDs only."""
_PLAIN: Final = struct.Struct(">iq")
"""A partition's index and offset. From version 5 on, a leader epoch follows."""
_WITH_EPOCH: Final = struct.Struct(">iqi")
_USUAL_TAIL: Final = bytes(4)
"""The rest of a partition's entry if it has empty metadata and no error."""
_USUAL_FLEXIBLE_TAIL: Final = b"\1\0\0\0"
_UNKNOWN: Final = -1
_ABSENT_TOPIC: Final = (
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ErrorCode.UNKNOWN_TOPIC_ID,
    ErrorCode.TOPIC_AUTHORIZATION_FAILED,
)
"""The errors for a topic that was deleted or is hidden."""

type _Topics = list[Mapping[str, object]]


async def fetch_offsets(
    link: Link, groups: Sequence[str], parts: Mapping[str, Sequence[int]] | None = None
) -> dict[str, CommittedOffsets | RequestError]:
    """Fetch each group's committed offsets or error, for the partitions in `parts` or for all.

    This takes one request from Kafka 3.0 on, and one request per group before that.
    """
    topics: _Topics | None = None
    if parts is not None:
        topics = [{"name": name, "partition_indexes": list(indexes)} for name, indexes in parts.items()]
    send = partial(_fetch_offsets, link, topics=topics)
    return await skipping_denied(link, ApiKey.OFFSET_FETCH, "group", groups, send)


async def _fetch_offsets(
    link: Link, groups: Sequence[str], topics: _Topics | None
) -> dict[str, CommittedOffsets | RequestError]:
    if await supports(link, ApiKey.OFFSET_FETCH, _FIRST_BATCHED):
        return await _send_offset_fetch(link, groups, topics)
    responses = await gather_all(_send_offset_fetch(link, [group], topics) for group in groups)
    return {group: offsets for response in responses for group, offsets in response.items()}


async def _send_offset_fetch(
    link: Link, groups: Sequence[str], topics: _Topics | None
) -> dict[str, CommittedOffsets | RequestError]:
    """Send one OffsetFetch request, and return each group's offsets or error."""
    api = ApiKey.OFFSET_FETCH
    version = await negotiate_version(link, api, lowest=_FIRST_WITH_ALL, highest=_LAST_BY_NAME)
    codec = get_codec(api, version)
    body = codec.encode(_build_request(groups, topics))
    data = await link.request(api, version, body, is_flexible=codec.is_flexible)
    return await run_steps(decode_offsets(data, version, groups[0]))


def _build_request(groups: Sequence[str], topics: _Topics | None) -> Mapping[str, object]:
    """Build an OffsetFetch request with the fields of all versions. Older versions use only the first group."""
    entries = [{"group_id": group, "topics": topics} for group in groups]
    return {"groups": entries, "group_id": groups[0], "topics": topics}


def decode_offsets(
    data: bytes, version: int, group: str
) -> Steps[dict[str, CommittedOffsets | RequestError]]:
    """Decode an OffsetFetch response of versions 2 to 9. `group` names the group in versions that omit it."""
    found: dict[str, CommittedOffsets | RequestError] = {}
    with decoding(ApiKey.OFFSET_FETCH.title):
        wire = WireReader(data, is_flexible=version >= _FIRST_FLEXIBLE)
        if version >= _FIRST_WITH_THROTTLE:
            wire.int32()
        if version < _FIRST_BATCHED:
            found[group] = yield from _read_group(wire, version, group)
        else:
            for _ in range(wire.array_length(item_bytes=5)):
                name = wire.string()
                found[name] = yield from _read_group(wire, version, name)
                wire.tags()
        wire.tags()
        wire.end_response()
    return found


def _read_group(wire: WireReader, version: int, group: str) -> Steps[CommittedOffsets | RequestError]:
    """Decode one group's committed offsets, or its error, from an OffsetFetch response."""
    offsets: CommittedOffsets = {}
    head = _WITH_EPOCH if version >= _FIRST_WITH_EPOCH else _PLAIN
    pace = StepTimer()
    usual_tail = _USUAL_FLEXIBLE_TAIL if wire.is_flexible else _USUAL_TAIL
    for _ in range(wire.array_length(item_bytes=2)):
        topic = wire.string()
        for _ in range(wire.array_length(item_bytes=head.size + 3)):
            index, offset, *_epoch = head.unpack_from(wire.data, wire.position)
            wire.position += head.size
            if wire.data[wire.position : wire.position + len(usual_tail)] == usual_tail:
                wire.position = wire.position + len(usual_tail)
                code = 0
            else:
                wire.nullable_string()
                code = wire.int16()
                wire.tags()
            if not code and offset >= 0:
                offsets[topic, index] = Committed(offset)
            if pace.is_over():
                yield
                pace.restart()
        wire.tags()
    code = wire.int16()
    return error_for_code(code, needs=f"Describe on group {group}") if code else offsets


async def hidden_topics(link: Link, kind: GroupType, group: str, topics: Collection[str]) -> frozenset[str]:
    """Return the topics whose offsets are hidden because this principal may not describe them.

    `group` must be a group that the principal may describe.
    """
    denials = Denials(link, ApiKey.OFFSET_FETCH, "topic", topics)
    hidden = () if denials.covers_all else await _probe_topics(link, kind, group, denials.to_request)
    denials.record(dict.fromkeys(hidden, error_for_code(ErrorCode.TOPIC_AUTHORIZATION_FAILED)))
    return frozenset((*hidden, *denials.remembered))


async def _probe_topics(link: Link, kind: GroupType, group: str, topics: Collection[str]) -> frozenset[str]:
    if kind is GroupType.SHARE:
        named = [{"topic_name": topic, "partitions": [0]} for topic in topics]
        request: Mapping[str, object] = {"groups": [{"group_id": group, "topics": named}]}
        response = await exchange(link, ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS, request)
    else:
        request = _build_request([group], [{"name": topic, "partition_indexes": [0]} for topic in topics])
        response = await exchange(
            link, ApiKey.OFFSET_FETCH, request, lowest=_FIRST_WITH_ALL, highest=_LAST_BY_NAME
        )
    return frozenset(
        str(topic.topic_name if kind is GroupType.SHARE else topic.name)
        for entry in getattr(response, "groups", (response,))
        for topic in entry.topics
        if any(part.error_code == ErrorCode.TOPIC_AUTHORIZATION_FAILED for part in topic.partitions)
    )


async def fetch_share_offsets(
    link: Link, groups: Sequence[str]
) -> dict[str, CommittedOffsets | RequestError]:
    """Fetch the start offsets of share groups, with their lag from Kafka 4.2 on.

    Every record before a start offset has been acknowledged.
    """
    send = partial(_fetch_share_offsets, link)
    return await skipping_denied(link, ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS, "group", groups, send)


async def _fetch_share_offsets(
    link: Link, groups: Sequence[str]
) -> dict[str, CommittedOffsets | RequestError]:
    request = {"groups": [{"group_id": group, "topics": None} for group in groups]}
    response = await exchange(link, ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS, request)
    found: dict[str, CommittedOffsets | RequestError] = {}
    for group in response.groups:
        if (failed := group if group.error_code else _failed_partition(group)) is not None:
            needs = f"Describe on group {group.group_id}"
            found[group.group_id] = error_for_code(failed.error_code, failed.error_message, needs=needs)
        else:
            found[group.group_id] = {
                (str(topic.topic_name), part.partition_index): Committed(
                    part.start_offset, _reported_lag(part)
                )
                for topic in group.topics
                for part in topic.partitions
                if not part.error_code and part.start_offset >= 0
            }
    return found


def _failed_partition(group: Any) -> Any:
    """Return the first partition entry of a share group whose offset could not be read, or None.

    Share coordinators fail per partition. Omitting such a partition would understate the group's lag.
    """
    parts = (part for topic in group.topics for part in topic.partitions)
    return next((part for part in parts if part.error_code and part.error_code not in _ABSENT_TOPIC), None)


def _reported_lag(part: Any) -> int | None:
    """Return the lag in a share group's partition entry, or None if the broker did not report it."""
    lag: int = getattr(part, "lag", _UNKNOWN)
    return None if lag == _UNKNOWN else lag
