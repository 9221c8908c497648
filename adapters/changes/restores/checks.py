"""Decides whether a topic with given configs would accept and keep the records of a backup."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from ktui.adapters.backups.file_format import to_bytes, to_headers
from ktui.adapters.backups.retention import cleanup_policies, config_limit, retention_limit
from ktui.adapters.backups.verification import VerifiedBackup
from ktui.adapters.changes.restores.request import CREATE_TIME, LOG_APPEND_TIME, TIMESTAMP_TYPE, RestoreTopic
from ktui.adapters.changes.topics.configs import humanize_config_value
from ktui.adapters.common.formats import counted, format_size
from ktui.adapters.records.writing.new_records import NewRecord
from ktui.adapters.records.writing.record_sizes import batch_size, fits_compressed
from ktui.adapters.records.writing.timestamp_limits import TimestampLimits

_UNLIMITED: Final = 2**63 - 1
_SIZE_TOLERANCE: Final = 1.1
"""The factor by which a size in `RecordStats` can differ from the size in real batches."""
_BATCH_FRAMING_BYTES: Final = 100


class Finding(NamedTuple):
    """A conflict between a backup and its target."""

    text: str
    remedy: str
    """The config that resolves it, as KEY=VALUE."""
    is_blocking: bool = True

    def message(self, change: RestoreTopic, *, topic_exists: bool) -> str:
        """Return the text with the remedy, for an existing topic or for one that the restore creates."""
        if not topic_exists:
            return f"{self.text} To avoid this, restore with --config {self.remedy}."
        return f"{self.text} To avoid this, first run `{change.config_command(self.remedy)}`."


def check_target(
    backup: VerifiedBackup, configs: Mapping[str, str], now_ms: int, *, allows_compaction: bool
) -> list[Finding]:
    """Return the conflicts with a target's effective configs. This may read the file, so call it in a thread."""
    if not backup.record_count:
        return []
    return [
        *_check_retention_time(backup, configs, now_ms),
        *_check_retention_size(backup, configs),
        *_check_compaction(backup, configs, is_allowed=allows_compaction),
        *_check_timestamps(backup, configs, now_ms),
        *_check_record_sizes(backup, configs),
    ]


def _check_retention_time(
    backup: VerifiedBackup, configs: Mapping[str, str], now_ms: int
) -> Iterator[Finding]:
    limit, stats = retention_limit(configs, "retention.ms"), backup.stats
    if limit is None or stats.oldest_ms is None or stats.oldest_ms >= now_ms - limit:
        yield from _check_lower_retention(backup, "retention.ms", limit)
        return
    setting = f"retention.ms={humanize_config_value('retention.ms', str(limit))}"
    if stats.oldest_unexpired_ms is not None and stats.oldest_unexpired_ms < now_ms - limit:
        text = f"With {setting}, Kafka could at once delete records that had not expired at the time of the backup."
        yield Finding(text, "retention.ms=-1")
    else:
        records = counted(stats.expired, "record")
        text = f"With {setting}, Kafka may at once delete {records} that had expired before the backup."
        yield Finding(text, "retention.ms=-1", is_blocking=False)


def _check_retention_size(backup: VerifiedBackup, configs: Mapping[str, str]) -> Iterator[Finding]:
    sizes, source_sizes = backup.stats.partition_bytes, backup.trailer.source_bytes
    codec, target_codec = backup.trailer.source_compression, configs.get("compression.type", "producer")
    if codec != "uncompressed" and codec == target_codec:
        sizes = source_sizes
    elif codec != "uncompressed" and target_codec == "producer" and sum(sizes) > 2 * sum(source_sizes):
        text = (
            f"The records are restored uncompressed, but took only {format_size(sum(source_sizes))} before."
        )
        yield Finding(text, f"compression.type={codec}", is_blocking=False)
    limit = retention_limit(configs, "retention.bytes")
    if limit is None or max(sizes) <= limit:
        yield from _check_lower_retention(backup, "retention.bytes", limit)
        return
    # Kafka deletes whole segments, so the source could hold more than its own limit. That excess had expired.
    source_limit = retention_limit(backup.header.effective_configs, "retention.bytes")
    unexpired = (
        size
        if source_limit is None or before <= source_limit
        else size * source_limit / before / _SIZE_TOLERANCE
        for size, before in zip(sizes, source_sizes, strict=True)
    )
    text = (
        f"With retention.bytes={limit}, Kafka could at once delete the oldest records, because the largest "
        f"partition takes {format_size(max(sizes))}."
    )
    yield Finding(text, "retention.bytes=-1", is_blocking=max(unexpired) > limit)


def _check_lower_retention(backup: VerifiedBackup, key: str, limit: int | None) -> Iterator[Finding]:
    """Warn about a limit that deletes nothing yet, but is lower than the source's. Defaults differ between clusters."""
    source = backup.header.effective_configs
    if limit is None or key not in source:
        return
    source_limit = retention_limit(source, key)
    if source_limit is None or limit < source_limit:
        setting = f"{key}={humanize_config_value(key, str(limit))}"
        text = f"With {setting}, Kafka will delete records sooner than on the source."
        yield Finding(text, f"{key}={source_limit or -1}", is_blocking=False)


def _check_compaction(
    backup: VerifiedBackup, configs: Mapping[str, str], *, is_allowed: bool
) -> Iterator[Finding]:
    if "compact" not in cleanup_policies(configs):
        return
    if backup.stats.null_keys:
        records = counted(backup.stats.null_keys, "record")
        yield Finding(f"A compacted topic would reject {records} without a key.", "cleanup.policy=delete")
    elif "compact" not in cleanup_policies(backup.header.effective_configs):
        text = "The target is compacted, so Kafka would keep only the latest record of each key."
        yield Finding(text, "cleanup.policy=delete", is_blocking=not is_allowed)


def _check_timestamps(backup: VerifiedBackup, configs: Mapping[str, str], now_ms: int) -> Iterator[Finding]:
    if configs.get(TIMESTAMP_TYPE) == LOG_APPEND_TIME:
        yield Finding(f"{LOG_APPEND_TIME} would replace the timestamps.", f"{TIMESTAMP_TYPE}={CREATE_TIME}")
    limits, oldest, newest = (
        TimestampLimits.from_configs(configs),
        backup.stats.oldest_ms,
        backup.stats.newest_ms,
    )
    if oldest is None or newest is None:
        return
    for limit, distance_ms in ((limits.before, now_ms - oldest), (limits.after, newest - now_ms)):
        if limit is not None and distance_ms > limit.ms:
            text = f"With {limit.config}={limit.ms}, Kafka would reject some of the timestamps."
            yield Finding(text, f"{limit.config}={_UNLIMITED}")


def _check_record_sizes(backup: VerifiedBackup, configs: Mapping[str, str]) -> Iterator[Finding]:
    limit = config_limit(configs, "max.message.bytes")
    enough = round(backup.stats.largest_bytes * _SIZE_TOLERANCE) + _BATCH_FRAMING_BYTES
    if limit is None or enough <= limit:
        return
    keeps_compression = configs.get("compression.type") != "uncompressed"
    for block in backup.read_records():
        for stored in block:
            record = NewRecord(to_bytes(stored.value), to_bytes(stored.key), to_headers(stored))
            if (size := batch_size(record)) > limit and not (
                keeps_compression and fits_compressed(record, limit)
            ):
                text = f"With max.message.bytes={limit}, Kafka would reject a record of {size:,} bytes."
                yield Finding(text, f"max.message.bytes={enough}")
                return
