"""ListOffsets (2) for many partitions, with the timestamp of each record found."""

from collections.abc import Mapping, Sequence
from functools import partial
from typing import Final

from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import error_for_code
from ktui.adapters.client.requests.offsets import wire
from ktui.adapters.client.requests.offsets.chunks import chunk_partitions
from ktui.adapters.client.requests.offsets.denied_topics import request_offsets
from ktui.adapters.client.requests.offsets.table import decode_with_timestamps
from ktui.adapters.client.types import OffsetAndTimestamp, OffsetSearch, OffsetSpec, Timestamps
from ktui.adapters.common.errors import NotSupportedError, ProtocolError
from ktui.adapters.common.steps import run_steps

_SEARCHES_PER_REQUEST: Final = 1_000
"""A broker serves a request on one thread, and each search by timestamp may read from its disk."""


async def search_offsets(
    link: Link, partitions: Mapping[str, Sequence[int]], at: Timestamps, search: OffsetSearch
) -> None:
    """Add the first record at or after `at`, or the error, of each of one leader's partitions to `search`."""
    version = wire.version_for((await link.versions()).get(wire.API_KEY))
    if isinstance(at, int) and version < (needed := wire.FIRST_VERSIONS.get(at, 0)):
        error = NotSupportedError(f"the server does not support ListOffsets version {needed}")
        search.errors.update({(name, index): error for name, own in partitions.items() for index in own})
        return
    limit = wire.MAX_PARTITIONS_PER_REQUEST if isinstance(at, OffsetSpec) else _SEARCHES_PER_REQUEST
    for chunk in chunk_partitions(partitions, limit):
        data = await request_offsets(link, version, chunk, partial(wire.encode, version, at=at))
        (rows, offsets, _), timestamps = await run_steps(decode_with_timestamps(version, data))
        indexes = rows.indexes
        errors = rows.errors
        if len(indexes) != sum(len(requested) for _, requested in chunk):
            raise ProtocolError("ListOffsets: the response omits some partitions")
        for name, first, end in rows.topics:
            for row in range(first, end):
                if errors[row]:
                    search.errors[name, indexes[row]] = error_for_code(
                        errors[row], needs=f"Describe on topic {name}"
                    )
                elif offsets[row] >= 0:
                    search.found[name][indexes[row]] = OffsetAndTimestamp(offsets[row], timestamps[row])
                elif isinstance(at, OffsetSpec):
                    # Even an empty partition has both offsets, so a missing one must not pass for an empty log.
                    search.errors[name, indexes[row]] = ProtocolError(
                        f"ListOffsets: the response has no offset for {name}-{indexes[row]}"
                    )
