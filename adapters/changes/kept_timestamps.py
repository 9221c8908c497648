"""Predicts whether retention would delete a record at once, because the record keeps an old timestamp."""

import time
from collections.abc import Mapping
from typing import Final

from ktui.adapters.changes.harm_evidence import Unread
from ktui.adapters.changes.harms import HARMLESS, Findings, Harm, HarmKind, IfUnmeasured, Unmeasured
from ktui.adapters.client.protocol.topic_settings import topic_settings
from ktui.adapters.records.record import TimestampType

_RECENT_MS: Final = 3_600_000
"""The age up to which a record gets no warning when the topic's retention is unknown."""
_DEFAULT_RETENTION_MS: Final = 7 * 24 * 3_600_000
"""Kafka's default, which is the best evidence when the topic's retention is unknown."""


def replaces_timestamps(configs: Mapping[str, str] | Unread) -> bool:
    """Return whether the topic is known to give each record the broker's time."""
    return (
        not isinstance(configs, Unread) and configs.get("message.timestamp.type") == TimestampType.LOG_APPEND
    )


def check_expiry(topic: str, configs: Mapping[str, str] | Unread, oldest_ms: int | None) -> Findings:
    """Compare the oldest timestamp that is kept, if any, with the topic's retention."""
    if oldest_ms is None or replaces_timestamps(configs):
        return HARMLESS
    age_ms = time.time() * 1000 - oldest_ms
    if isinstance(configs, Unread):
        return _check_unknown_retention(topic, configs, age_ms)
    settings = topic_settings(configs)
    if settings.has_retention is False:
        return HARMLESS
    if settings.retention_ms is None:
        unread = Unread(f"retention.ms of {topic}", "", "the broker does not report it")
        return _check_unknown_retention(topic, unread, age_ms)
    if not 0 <= settings.retention_ms < age_ms:
        return HARMLESS
    message = (
        f"The timestamp is older than the retention of {topic} (retention.ms={settings.retention_ms}), so Kafka "
        "can delete the record at once. Raise retention.ms, or omit --keep-timestamp."
    )
    return (Harm(HarmKind.LOSE_RECORDS, message, topic),)


def _check_unknown_retention(topic: str, unread: Unread, age_ms: float) -> Findings:
    if age_ms <= _RECENT_MS:
        return HARMLESS
    if age_ms <= _DEFAULT_RETENTION_MS:
        message = (
            f"If the timestamp is older than the retention of {topic}, Kafka can delete the record at once."
        )
        return (Unmeasured(Harm(HarmKind.LOSE_RECORDS, message, topic), unread, IfUnmeasured.WARN),)
    message = (
        f"The timestamp is over seven days old, which is Kafka's default retention. Unless {topic} keeps records "
        "for longer, Kafka can delete the record at once. To use the current time, omit --keep-timestamp."
    )
    return (Unmeasured(Harm(HarmKind.LOSE_RECORDS, message, topic), unread, IfUnmeasured.CONFIRM),)
