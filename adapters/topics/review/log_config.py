"""The topic configs that decide when records are deleted or compacted."""

from collections.abc import Mapping
from typing import Final

from ktui.adapters.client.protocol.topic_settings import TIERING_NAMES, topic_settings
from ktui.frozen import frozen

TIMESTAMP_LIMIT: Final = "message.timestamp.after.max.ms"
KEYS: Final = (
    "cleanup.policy", "retention.ms", "retention.bytes", "segment.ms", "segment.bytes", "max.message.bytes",
    "min.cleanable.dirty.ratio", *TIERING_NAMES, TIMESTAMP_LIMIT,
    "min.insync.replicas",
)  # fmt: skip


@frozen
class LogConfig:
    """A topic's effective retention and compaction configs. A limit is None if it does not apply."""

    is_compacted: bool
    retention_ms: int | None
    retention_bytes: int | None
    segment_ms: int
    segment_bytes: int
    max_message_bytes: int
    dirty_ratio: float
    is_tiered: bool
    has_timestamp_limit: bool
    """Whether the brokers know `TIMESTAMP_LIMIT`, which they do from Kafka 3.6."""
    min_isr: int | None = None

    @property
    def keeps_forever(self) -> bool:
        return not self.is_compacted and self.retention_ms is None and self.retention_bytes is None


def parse_log_config(texts: Mapping[str, str]) -> LogConfig | None:
    """Parse the values of `KEYS`, or return None if one that every Kafka version has is missing or invalid."""
    settings = topic_settings(texts)
    if settings.is_compacted is None:
        return None
    try:
        retention_ms = int(texts["retention.ms"])
        retention_bytes = int(texts["retention.bytes"])
        return LogConfig(
            is_compacted=settings.is_compacted,
            retention_ms=retention_ms if settings.has_retention and retention_ms >= 0 else None,
            retention_bytes=retention_bytes if settings.has_retention and retention_bytes >= 0 else None,
            segment_ms=int(texts["segment.ms"]),
            segment_bytes=int(texts["segment.bytes"]),
            max_message_bytes=int(texts["max.message.bytes"]),
            dirty_ratio=float(texts["min.cleanable.dirty.ratio"]),
            is_tiered=settings.is_tiered,
            has_timestamp_limit=TIMESTAMP_LIMIT in texts,
            min_isr=settings.min_isr,
        )
    except KeyError, ValueError:
        return None
