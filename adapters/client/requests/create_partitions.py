"""CreatePartitions (37): adds partitions to one topic. The controller handles it."""

from collections.abc import Sequence
from datetime import timedelta

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.common.errors import ProtocolError


async def create_partitions(
    link: Link,
    topic: str,
    count: int,
    *,
    assignment: Sequence[Sequence[int]] | None = None,
    validate_only: bool,
    timeout_s: float,
) -> ChangeResult:
    """Increase a topic's partition count to `count`. `assignment` lists the brokers of each new partition."""
    rows = None if assignment is None else [{"broker_ids": tuple(row)} for row in assignment]
    request = {
        "topics": [{"name": topic, "count": count, "assignments": rows}],
        "timeout": timedelta(seconds=timeout_s),
        "validate_only": validate_only,
    }
    response = await exchange(link, ApiKey.CREATE_PARTITIONS, request)
    for result in response.results:
        if result.name == topic:
            return ChangeResult.from_entry(result, response)
    raise ProtocolError(f"CreatePartitions: the response does not include topic {topic}")
