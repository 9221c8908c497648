"""Splits partitions into chunks, for cases where one request for all of them would be too large."""

from collections.abc import Iterator, Mapping, Sequence

from ktui.adapters.client.requests.offsets.wire import OffsetsEntry


def chunk_partitions(parts: Mapping[str, Sequence[int]], most: int) -> Iterator[list[OffsetsEntry]]:
    """Yield the partitions in order, grouped by topic, in chunks of at most `most` partitions."""
    if 0 < sum(map(len, parts.values())) <= most and all(parts.values()):
        yield list(parts.items())
        return
    chunk: list[OffsetsEntry] = []
    remaining = most
    for name, indexes in parts.items():
        start = 0
        while start < len(indexes):
            taken = indexes[start : start + remaining]
            chunk.append((name, taken))
            start = start + len(taken)
            remaining = remaining - len(taken)
            if not remaining:
                yield chunk
                chunk = []
                remaining = most
    if chunk:
        yield chunk
