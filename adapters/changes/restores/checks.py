"""Decides whether a topic with given configs would accept and keep the records of a backup."""

from collections.abc import Collection, Iterator, Mapping
from typing import Final, NamedTuple

from ktui.adapters.changes.restores.consequences import append_time_advice
from ktui.adapters.changes.restores.request import CREATE_TIME, LOG_APPEND_TIME, TIMESTAMP_TYPE, RestoreTopic
from ktui.adapters.changes.topics.configs import humanize_config_value
from ktui.adapters.client.protocol.topic_settings import topic_settings
from ktui.adapters.common.formats import counted, format_size
from ktui.adapters.records.writing.timestamp_limits import TimestampLimits
from ktui.adapters.topics.backups.batch_limits import batch_limits, find_oversized, sufficient_limit
from ktui.adapters.topics.backups.retention import retention_limit
from ktui.adapters.topics.backups.verification import VerifiedBackup

_UNLIMITED: Final = 2**63 - 1


class Finding(NamedTuple):
    """A conflict between a backup and its target."""

    text: str
    remedy: str
    """The config that resolves it, as KEY=VALUE."""
    is_blocking: bool = True

    def message(self, change: RestoreTopic, *, topic_exists: bool) -> str:
        """Return the text with the remedy, for an existing topic or for one that the restore creates."""
        if topic_exists:
            message = f"{self.text} To avoid this, first run `{change.config_command(self.remedy)}`."
        else:
            message = f"{self.text} To avoid this, restore with --config {self.remedy}."
        if self.is_blocking and self.remedy.startswith("retention."):
            return f"{message} To accept the loss, use --allow-expiry."
        if topic_exists and self.remedy.startswith(TIMESTAMP_TYPE):
            return f"{message} {append_time_advice(change)}"
        return message


def check_target(
    backup: VerifiedBackup,
    configs: Mapping[str, str],
    now_ms: int,
    *,
    allows_compaction: bool,
    allows_expiry: bool = False,
) -> list[Finding]:
    """Return the conflicts with a target's effective configs. This may read the file, so call it in a thread."""
    if not backup.record_count:
        return []
    return [
        *_check_retention_time(backup, configs, now_ms, is_allowed=allows_expiry),
        *_check_growth(backup, configs),
        *_check_retention_size(backup, configs, is_allowed=allows_expiry),
        *_check_compaction(backup, configs, is_allowed=allows_compaction),
        *_check_timestamps(backup, configs, now_ms),
        *_check_record_sizes(backup, configs),
    ]


def guessed_configs(
    configs: Mapping[str, str], chosen: Collection[str], *, is_blind: bool = False
) -> list[str]:
    """Return the configs by which a target deletes records, although nobody chose their values.

    `is_blind` means that a value that `configs` lacks cannot be checked later either.
    """
    needed = ["cleanup.policy"]
    if "cleanup.policy" not in chosen or topic_settings(configs).has_retention is not False:
        needed.append("retention.ms")
        is_unknown = is_blind and "retention.bytes" not in configs
        if is_unknown or retention_limit(configs, "retention.bytes") is not None:
            needed.append("retention.bytes")
    return [key for key in needed if key not in chosen]


def _check_retention_time(
    backup: VerifiedBackup, configs: Mapping[str, str], now_ms: int, *, is_allowed: bool
) -> Iterator[Finding]:
    """Object to any record past the target's retention, even if it was past the source's too.

    Kafka expires a segment by its newest timestamp. On the source, that may be a transaction marker's, which
    keeps much older records alive. The target gets no markers, and has other segment boundaries.
    """
    limit = retention_limit(configs, "retention.ms")
    stats = backup.stats
    if limit is None or stats.oldest_ms is None or stats.oldest_ms >= now_ms - limit:
        yield from _check_lower_retention(backup, "retention.ms", limit)
        return
    is_counted = stats.oldest_unexpired_ms is None or stats.oldest_unexpired_ms >= now_ms - limit
    records = f"up to {counted(stats.expired, 'record')}" if is_counted else "records"
    setting = f"retention.ms={humanize_config_value('retention.ms', str(limit))}"
    text = f"With {setting}, Kafka could at once delete {records} that the source still had."
    yield Finding(text, "retention.ms=-1", is_blocking=not is_allowed)


def _check_growth(backup: VerifiedBackup, configs: Mapping[str, str]) -> Iterator[Finding]:
    """Suggest a codec if the records were much smaller on the source, but only one that every record fits with."""
    source_codec = backup.trailer.source_compression
    source_bytes = sum(backup.trailer.source_bytes)
    if source_codec == "uncompressed" or configs.get("compression.type", "producer") != "producer":
        return
    if sum(backup.stats.partition_bytes) <= 2 * source_bytes:
        return
    limit = min(batch_limits(configs).values(), default=_UNLIMITED)
    codecs = dict.fromkeys((source_codec, "gzip", "zstd"))
    codec = next((one for one in codecs if find_oversized(backup, limit, one) is None), source_codec)
    text = f"The records are restored uncompressed, but took only {format_size(source_bytes)} before."
    yield Finding(text, f"compression.type={codec}", is_blocking=False)


def _check_retention_size(
    backup: VerifiedBackup, configs: Mapping[str, str], *, is_allowed: bool
) -> Iterator[Finding]:
    keeps_codec = configs.get("compression.type") == backup.trailer.source_compression != "uncompressed"
    largest = max(backup.trailer.source_bytes if keeps_codec else backup.stats.partition_bytes)
    limit = retention_limit(configs, "retention.bytes")
    if limit is None or largest <= limit:
        yield from _check_lower_retention(backup, "retention.bytes", limit)
        return
    text = (
        f"With retention.bytes={limit}, Kafka could at once delete the oldest records, because the largest "
        f"partition takes {format_size(largest)}."
    )
    yield Finding(text, "retention.bytes=-1", is_blocking=not is_allowed)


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
    if not topic_settings(configs).is_compacted:
        return
    if backup.stats.null_keys:
        records = counted(backup.stats.null_keys, "record")
        yield Finding(f"A compacted topic would reject {records} without a key.", "cleanup.policy=delete")
    elif backup.header.configs is None:
        if not is_allowed:
            text = (
                "The backup lacks the source's cleanup policy, and the target is compacted. If the source was too, "
                "restore with --config cleanup.policy=compact. Otherwise, Kafka would keep only the latest record "
                "of each key."
            )
            yield Finding(text, "cleanup.policy=delete")
    elif not topic_settings(backup.header.effective_configs).is_compacted:
        text = "The target is compacted, so Kafka would keep only the latest record of each key."
        yield Finding(text, "cleanup.policy=delete", is_blocking=not is_allowed)


def _check_timestamps(backup: VerifiedBackup, configs: Mapping[str, str], now_ms: int) -> Iterator[Finding]:
    if configs.get(TIMESTAMP_TYPE) == LOG_APPEND_TIME:
        yield Finding(f"{LOG_APPEND_TIME} would replace the timestamps.", f"{TIMESTAMP_TYPE}={CREATE_TIME}")
    limits = TimestampLimits.from_configs(configs)
    oldest = backup.stats.oldest_ms
    newest = backup.stats.newest_ms
    if oldest is None or newest is None:
        return
    for limit, distance_ms in ((limits.before, now_ms - oldest), (limits.after, newest - now_ms)):
        if limit is not None and distance_ms > limit.ms:
            text = f"With {limit.config}={limit.ms}, Kafka would reject some of the timestamps."
            yield Finding(text, f"{limit.config}={_UNLIMITED}")


def _check_record_sizes(backup: VerifiedBackup, configs: Mapping[str, str]) -> Iterator[Finding]:
    codec = configs.get("compression.type", "producer")
    for key, limit in batch_limits(configs).items():
        if (size := find_oversized(backup, limit, codec)) is not None:
            settings = f"{key}={limit}" + ("" if codec == "producer" else f" and compression.type={codec}")
            text = f"With {settings}, Kafka would reject a record of {size:,} bytes."
            yield Finding(text, f"{key}={sufficient_limit(backup)}")
