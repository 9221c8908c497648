"""Finds the leader epoch of a replica's last batch, even if the partition has no leader.

No request returns this epoch: OffsetForLeaderEpoch needs the leader, and consumers cannot fetch past the high
watermark. But any replica responds to a fetch past its log end with the offset at which the fetch's
`last_fetched_epoch` ends (KIP-595), and that allows a binary search. No records are transferred.
"""

from collections.abc import Mapping
from typing import Final

from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.fetch import FetchedTopic, fetch
from ktui.adapters.client.requests.fetch_wire import FetchOptions, PartitionFetch

NO_EPOCH: Final = -1
"""The epoch of a log that never had a record."""
_OPTIONS: Final = FetchOptions(max_wait_ms=0, max_bytes=1, reads_committed=False)


async def last_batch_epochs(link: Link, topic: str, ends: Mapping[int, int], highest: int) -> dict[int, int]:
    """Return the last batch's epoch by partition, given the log end offsets and an upper bound for the epochs.

    Partitions with an unknown epoch are omitted: before Kafka 2.7, without Read on the topic, and if retention
    has emptied the log.
    """
    epochs = {index: NO_EPOCH for index, end in ends.items() if end == 0}
    searches = {index: range(highest + 1) for index in ends if index not in epochs}
    while searches:
        guesses = {index: remaining[len(remaining) // 2] for index, remaining in searches.items()}
        requests = [
            PartitionFetch(index, ends[index] + 1, 1, last_epoch=guess) for index, guess in guesses.items()
        ]
        parts = {
            part.partition: part
            for part in (await fetch(link, FetchedTopic(topic, None), requests, _OPTIONS)).parts
        }
        for index, guess in guesses.items():
            part = parts.get(index)
            remaining = searches.pop(index)
            end = ends[index]
            if part and part.error == ErrorCode.OFFSET_OUT_OF_RANGE:  # The log has no epoch that high.
                remaining = range(remaining.start, guess)
            elif not part or part.error or not 0 <= part.diverged_at <= end or part.log_start >= end:
                epochs.pop(index, None)
                continue
            elif part.diverged_at < end:
                remaining = range(guess + 1, remaining.stop)
            else:  # An epoch without records ends there too, so an earlier one may have written the batch.
                epochs[index] = guess
                remaining = range(remaining.start, guess)
            if remaining:
                searches[index] = remaining
    return epochs
