"""The topic configs that decide when records are deleted or compacted."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from ktui.frozen import frozen

TIMESTAMP_LIMIT: Final = "message.timestamp.after.max.ms"
KEYS: Final = (
    "cleanup.policy", "retention.ms", "retention.bytes", "segment.ms", "segment.bytes", "max.message.bytes",
    "min.cleanable.dirty.ratio", "remote.storage.enable", "confluent.tier.enable", TIMESTAMP_LIMIT,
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
    try:
        policies = {policy.strip() for policy in texts["cleanup.policy"].split(",")}
        retention_ms, retention_bytes = int(texts["retention.ms"]), int(texts["retention.bytes"])
        return LogConfig(
            is_compacted="compact" in policies,
            retention_ms=retention_ms if "delete" in policies and retention_ms >= 0 else None,
            retention_bytes=retention_bytes if "delete" in policies and retention_bytes >= 0 else None,
            segment_ms=int(texts["segment.ms"]),
            segment_bytes=int(texts["segment.bytes"]),
            max_message_bytes=int(texts["max.message.bytes"]),
            dirty_ratio=float(texts["min.cleanable.dirty.ratio"]),
            is_tiered="true" in (texts.get("remote.storage.enable"), texts.get("confluent.tier.enable")),
            has_timestamp_limit=TIMESTAMP_LIMIT in texts,
            min_isr=int(texts["min.insync.replicas"]) if "min.insync.replicas" in texts else None,
        )
    except (KeyError, ValueError):
        return None
