"""Sample key statistics."""

from typing import Final

from ktui.adapters.records.key_stats.model import KeyShare, KeyStats, Percentiles, Skew, SkewCause
from ktui.adapters.records.record import Record, TimestampType


def shares(*keys: bytes) -> tuple[KeyShare, ...]:
    return tuple(
        KeyShare(
            Record("orders", 3, 0, 0, TimestampType.CREATE, key, None), 0.6 / rank, 600 // rank, (2 + rank,)
        )
        for rank, key in enumerate(keys, 1)
    )


STATS: Final = KeyStats(
    "orders", 6, 3_600, 90_000, 1_000, 200_000, 6, keys=shares(b"customer-1", b"guest", b""), distinct_keys=3,
    null_key_share=0.0, tombstones=10, tombstone_share=0.01, key_sizes=Percentiles(10, 10, 10, 10),
    value_sizes=Percentiles(200, 400, 900, 5_000), largest_batch_bytes=16_000, max_message_bytes=1_048_588,
    skew=Skew(4.0, 3, 0.67), cause=SkewCause.HOT_KEY, explanation="One key has 60% of the records.",
    advice="Neither more partitions nor more than 2 consumers will help. Use a finer key, or salt this key.",
)  # fmt: skip
