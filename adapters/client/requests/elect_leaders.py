"""ElectLeaders (43): runs preferred or unclean leader elections. The controller handles it."""

from collections.abc import Mapping, Sequence
from datetime import timedelta
from typing import Final

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import ErrorCode, raise_for_code
from ktui.adapters.client.requests.change_result import ChangeResult

_PREFERRED: Final = 0
_UNCLEAN: Final = 1


async def elect_preferred(
    link: Link, partitions: Mapping[str, Sequence[int]], *, timeout_s: float
) -> dict[tuple[str, int], ChangeResult]:
    """Elect preferred leaders, and return the results by topic and partition index.

    ELECTION_NOT_NEEDED counts as success, because the preferred replica already leads.
    """
    results = await _elect(link, _PREFERRED, partitions, timeout_s)
    return {
        key: ChangeResult(0) if result.code == ErrorCode.ELECTION_NOT_NEEDED else result
        for key, result in results.items()
    }


async def elect_unclean(
    link: Link, partitions: Mapping[str, Sequence[int]], *, timeout_s: float
) -> dict[tuple[str, int], ChangeResult]:
    """Elect any live replica of partitions that have no leader, and return the results by topic and partition index."""
    results = await _elect(link, _UNCLEAN, partitions, timeout_s)
    not_needed = ChangeResult(ErrorCode.ELECTION_NOT_NEEDED, "the partition already has a leader")
    return {key: not_needed if result.code == not_needed.code else result for key, result in results.items()}


async def _elect(
    link: Link, election_type: int, partitions: Mapping[str, Sequence[int]], timeout_s: float
) -> dict[tuple[str, int], ChangeResult]:
    request = {
        "election_type": election_type,
        "topic_partitions": [
            {"topic": topic, "partitions": tuple(indexes)} for topic, indexes in partitions.items()
        ],
        "timeout": timedelta(seconds=timeout_s),
    }
    # Version 0 has no election type, and always runs a preferred election.
    lowest = 0 if election_type == _PREFERRED else 1
    response = await exchange(link, ApiKey.ELECT_LEADERS, request, lowest=lowest)
    raise_for_code(getattr(response, "error_code", 0), needs="Alter on Cluster")
    return {
        (entry.topic, part.partition_id): ChangeResult.from_entry(part)
        for entry in response.replica_election_results
        for part in entry.partition_result
    }
