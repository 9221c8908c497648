"""ElectLeaders (43): elects the preferred leaders of partitions. The controller handles it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import timedelta
from typing import Final

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import ErrorCode, raise_for_code
from ktui.adapters.client.requests.change_result import ChangeResult

_PREFERRED: Final = 0


async def elect_preferred(
    link: Link, partitions: Mapping[str, Sequence[int]], *, timeout_s: float
) -> dict[tuple[str, int], ChangeResult]:
    """Elect preferred leaders, and return the results by topic and partition index.

    ELECTION_NOT_NEEDED counts as success, because the preferred replica already leads.
    """
    request = {
        "election_type": _PREFERRED,
        "topic_partitions": [
            {"topic": topic, "partitions": tuple(indexes)} for topic, indexes in partitions.items()
        ],
        "timeout": timedelta(seconds=timeout_s),
    }
    response = await exchange(link, ApiKey.ELECT_LEADERS, request)
    raise_for_code(getattr(response, "error_code", 0), needs="Alter on Cluster")
    results = {
        (entry.topic, part.partition_id): ChangeResult.from_entry(part)
        for entry in response.replica_election_results
        for part in entry.partition_result
    }
    return {
        key: ChangeResult(0) if result.code == ErrorCode.ELECTION_NOT_NEEDED else result
        for key, result in results.items()
    }
