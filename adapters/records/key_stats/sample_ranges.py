"""Chooses the ranges of offsets that a sample reads.

Neighbouring records tend to be alike, so each partition is read in several places.
"""

from collections.abc import Mapping
from heapq import nlargest
from operator import itemgetter
from typing import Final, NamedTuple

MAX_PARTITIONS: Final = 256
"""The number of partitions to read at most, which bounds the number of fetches. The busiest ones are chosen."""
_MIN_RECORDS_PER_PARTITION: Final = 20
_MIN_RANGES: Final = 3
_SHARED_RANGES: Final = 64
"""The number of ranges that are divided among the partitions by their share of the records."""
_EVEN_FRACTION: Final = 0.2
"""The fraction of the sample that is divided evenly, so that quiet partitions are read too."""


class SampleRange(NamedTuple):
    """Consecutive offsets of one partition."""

    partition: int
    offsets: range


def plan_ranges(spans: Mapping[int, range], records: int, *, newest_only: bool = False) -> list[SampleRange]:
    """Choose ranges with at most `records` offsets in total from each partition's span, in the order to read.

    The order starts with the newest range of every partition and then advances evenly, so a sample that is cut
    short still covers the topic. `newest_only` takes each partition's share from the end of its span.
    """
    filled = [partition for partition, span in spans.items() if span]
    is_all = sum(map(len, spans.values())) <= records
    limit = MAX_PARTITIONS if is_all else min(MAX_PARTITIONS, max(1, records // _MIN_RECORDS_PER_PARTITION))
    chosen = nlargest(limit, filled, key=lambda partition: len(spans[partition]))
    total = sum(len(spans[partition]) for partition in chosen)
    ranked: list[tuple[float, SampleRange]] = []
    for partition in chosen:
        span = spans[partition]
        share = len(span) / total
        fraction = (1 - _EVEN_FRACTION) * share + _EVEN_FRACTION / len(chosen)
        quota = len(span) if total <= records else min(len(span), max(1, int(records * fraction)))
        count = min(quota, max(_MIN_RANGES, round(_SHARED_RANGES * share)))
        pieces = _spread(span[-quota:] if newest_only else span, quota, count)
        ranked += [
            (index / count, SampleRange(partition, piece)) for index, piece in enumerate(reversed(pieces))
        ]
    return [sample_range for _, sample_range in sorted(ranked, key=itemgetter(0))]


def _spread(span: range, quota: int, count: int) -> list[range]:
    """Return `count` evenly spaced ranges with `quota` offsets in total, the last of which ends with the span."""
    pieces = []
    for index in range(count):
        length = quota * (index + 1) // count - quota * index // count
        stop = span.start + (len(span) - quota) * (index + 1) // count + quota * (index + 1) // count
        pieces.append(range(stop - length, stop))
    return pieces
