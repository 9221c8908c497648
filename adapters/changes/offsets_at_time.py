"""Turns the time in a change into offsets, and refuses the change if any of them is unknown."""

from collections.abc import Mapping, Sequence

from ktui.adapters.client.client import KafkaClient, all_values
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.time_lookup.lookup import TimeLookup
from ktui.adapters.client.time_lookup.results import InconclusiveLookupError, KnownResult, offset_or_end
from ktui.adapters.client.types import OffsetRange, TopicDescription, TopicPartition
from ktui.adapters.common.request_errors import kafka_error


async def require_offsets_at_time(
    client: KafkaClient,
    topics: Sequence[TopicDescription],
    ranges: Mapping[TopicPartition, OffsetRange],
    at_ms: int,
    not_done: str,
    *,
    deletes_earlier: bool = False,
) -> dict[TopicPartition, int]:
    """Return each partition's first offset at or after a time, or its end if it has no such record.

    Raises AdapterError. `not_done` begins the message for a lookup that is inconclusive.
    """
    offsets = {key: log.end for key, log in ranges.items()}
    filled = {key: log for key, log in ranges.items() if log.first < log.end}
    lookup = TimeLookup.for_topics(client, topics)
    results: dict[TopicPartition, KnownResult]
    try:
        results = all_values(
            await lookup.find_including_tiered(filled, at_ms, deletes_earlier=deletes_earlier)
        )
    except InconclusiveLookupError as error:
        code = ErrorCode.INVALID_TIMESTAMP
        raise kafka_error(code, f"{not_done}: {error}. Specify an offset instead.") from None
    return offsets | {key: offset_or_end(result, offsets[key]) for key, result in results.items()}
