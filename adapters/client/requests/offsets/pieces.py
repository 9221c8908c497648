"""Splits partitions into chunks, for cases where one request for all of them would be too large."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from ktui.adapters.client.requests.offsets.wire import OffsetsEntry


def in_pieces(parts: Mapping[str, Sequence[int]], most: int) -> Iterator[list[OffsetsEntry]]:
    """Yield the partitions in order, grouped by topic, in chunks of at most `most` partitions."""
    piece: list[OffsetsEntry] = []
    room = most
    for name, indexes in parts.items():
        start = 0
        while start < len(indexes):
            some = indexes[start : start + room]
            piece.append((name, some))
            start, room = start + len(some), room - len(some)
            if not room:
                yield piece
                piece, room = [], most
    if piece:
        yield piece
