"""Takes a backup of one topic. It only reads from the cluster."""

import asyncio
import os
import shutil
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing
from dataclasses import field
from pathlib import Path
from typing import Final

from ktui.adapters.client.client import KafkaClient, all_values
from ktui.adapters.client.held_back import wait_for_held_back
from ktui.adapters.client.protocol.topic_settings import topic_settings
from ktui.adapters.client.reader import PartitionReader
from ktui.adapters.client.requests.config_values import ConfigSource
from ktui.adapters.client.retries import RetryPolicy
from ktui.adapters.client.time_lookup.lookup import TimeLookup
from ktui.adapters.client.time_lookup.results import InconclusiveLookupError, KnownResult, offset_or_end
from ktui.adapters.client.types import OffsetRange, TopicDescription, TopicPartition
from ktui.adapters.cluster.topic_ids import topic_id_text
from ktui.adapters.cluster.topic_names import is_internal_name
from ktui.adapters.common.errors import AdapterError, AuthorizationError, ConfigError, FailureKind, GuardError
from ktui.adapters.common.formats import counted, format_size
from ktui.adapters.common.masking import MaskRule
from ktui.adapters.common.parsing.timestamps import iso_utc
from ktui.adapters.dlq.masks import DeadLetterMasks
from ktui.adapters.records.reading.budget import BandwidthLimiter
from ktui.adapters.topics.backups.active_groups import active_group_notes
from ktui.adapters.topics.backups.download import Download, reject_masked
from ktui.adapters.topics.backups.file_end import FileEnd
from ktui.adapters.topics.backups.file_format import (
    EXTENSIBLE_FORMAT,
    FIXED_FORMAT,
    SUFFIX,
    Header,
    PartitionRange,
    Trailer,
)
from ktui.adapters.topics.backups.file_writer import RESERVED_BYTES, BackupWriter
from ktui.adapters.topics.backups.first_records import was_replaced
from ktui.adapters.topics.backups.group_offsets import TopicGroups, read_topic_groups
from ktui.adapters.topics.backups.unread_bytes import SizeCheck
from ktui.adapters.topics.backups.verification import Progress
from ktui.frozen import frozen

FAILOVER_TIMEOUTS: Final = 6
"""The number of request timeouts for which a backup or restore waits for a new leader."""
_MAX_THROTTLE_S: Final = 600.0
_CONFIGS_DENIED: Final = "Reading the configs requires DescribeConfigs on the topic."
"""The note by which a file records why it lacks the configs."""
_MAX_NAME_LENGTH: Final = 120


@frozen
class BackupOptions:
    """The destination and limits of a backup."""

    path: Path
    timeout_s: float
    mask_rules: tuple[MaskRule, ...] = ()
    bytes_per_s: int | None = None
    from_ms: int | None = None
    checks_space: bool = True
    needs_open_transactions: bool = True
    """Whether the records of open transactions count as missing, as they do if the topic is about to be deleted."""


@frozen
class BackupResult:
    """A backup file that was written."""

    path: Path
    """The requested path, or one that ends in `.incomplete` if the backup has gaps."""
    file_bytes: int
    header: Header
    trailer: Trailer
    file_end: FileEnd | None = field(default=None, repr=False, compare=False)
    leader_epochs: tuple[int, ...] = field(default=(), repr=False, compare=False)
    """The leader epoch of each partition when the backup began."""
    unexplained_offsets: int = field(default=0, repr=False, compare=False)
    """The number of offsets without a record that neither transactions nor the cleanup policy account for."""
    lacks_only_uncommitted: bool = False
    """Whether the offsets that the header lists as held back are known to include no committed record."""
    is_in_doubt: bool = False
    """Whether a coordinator has failed, or other brokers contradict the metadata from which the topic was read."""
    configs_error: AdapterError | None = field(default=None, repr=False, compare=False)
    """The reason why the header lacks the configs."""

    @property
    def is_complete(self) -> bool:
        """Whether the file holds every committed record up to the high watermarks, or its key's newer record.

        It must hold the configs too, unless they were denied or ktui chose not to request them.
        """
        error = self.configs_error
        if error is not None and error.kind not in (FailureKind.DENIED, FailureKind.WITHHELD):
            return False
        return not self.trailer.gaps and (self.lacks_only_uncommitted or not self.header.held_back)


def default_file_name(topic: str) -> str:
    """Return a name such as `orders-20260131T120000Z.jsonl.gz`."""
    if len(topic) > _MAX_NAME_LENGTH:
        topic = f"{topic[:_MAX_NAME_LENGTH]}-{os.urandom(4).hex()}"
    return f"{topic}-{time.strftime('%Y%m%dT%H%M%SZ', time.gmtime())}{SUFFIX}"


def backup_warnings(header: Header, trailer: Trailer) -> Iterator[str]:
    """Yield a sentence for each thing that a backup lacks."""
    if gaps := trailer.gaps:
        more = f", and {len(gaps) - 1:,} more" if len(gaps) > 1 else ""
        yield f"The backup has a gap in {gaps[0]}{more}."
    if header.held_back:
        yield f"The backup lacks the records behind an open transaction (up to {header.held_back:,})."
    if errors := header.group_errors:
        more = f", and {len(errors) - 1:,} more" if len(errors) > 1 else ""
        yield f"The backup may lack groups, because some could not be read ({errors[0].rstrip('.')}{more})."
    if header.configs is None:
        # Whoever restores the backup may have the permission.
        cause = ", because it was made without DescribeConfigs" if _CONFIGS_DENIED in trailer.notes else ""
        yield f"The backup lacks the topic's configs{cause}."
    yield from (note for note in trailer.notes if note != _CONFIGS_DENIED)


def check_destination(path: Path) -> None:
    """Raise ConfigError unless a new file can be created at this path."""
    if os.path.isdir(path):  # noqa: PTH112 - Path.is_dir raises for names that are too long
        raise ConfigError(f"{path} is a directory. Specify a file, such as {path / f'backup{SUFFIX}'}.")
    if os.path.lexists(path):
        raise ConfigError(
            f"{path} already exists, and a backup never overwrites a file. Choose another name."
        )
    if not os.access(path.parent, os.W_OK | os.X_OK):
        raise ConfigError(f"Cannot write {path}: the directory does not exist or is not writable.")


def check_topic(topic: TopicDescription, options: BackupOptions) -> None:
    """Raise GuardError if the topic must not be backed up."""
    if topic.is_internal or is_internal_name(topic.name):
        raise GuardError("internal", f"{topic.name} is an internal Kafka topic, which could not be restored.")
    reject_masked(DeadLetterMasks(options.mask_rules), topic.name)


def check_space(directory: Path, topic_bytes: int) -> None:
    """Raise ConfigError if the directory has less free space than the records take on their leaders."""
    free = shutil.disk_usage(directory).free
    if free < topic_bytes + RESERVED_BYTES:
        raise ConfigError(
            f"Not enough disk space: the backup may need {format_size(topic_bytes + RESERVED_BYTES)}, but "
            f"{directory.absolute()} has {format_size(free)} free. Choose another directory or, if the records "
            "compress well, run `ktui topic backup` with --skip-space-check."
        )


async def back_up_topic(
    client: KafkaClient,
    topic: TopicDescription,
    options: BackupOptions,
    *,
    topic_bytes: int | None,
    progress: Progress = lambda done, total: None,
) -> BackupResult:
    """Write a topic to a new file. Raises AdapterError, and then leaves no file behind.

    `topic_bytes` is the size of the leader replicas, if it is known. `progress` counts offsets.
    """
    check_topic(topic, options)
    check_destination(options.path)
    retry = RetryPolicy(FAILOVER_TIMEOUTS * options.timeout_s, waits_for_leader=True)
    reader = PartitionReader(client, topic, read_committed=True, max_throttle_s=_MAX_THROTTLE_S, retry=retry)
    # The groups come before the end offsets, so that no restored group skips a record.
    groups = await read_topic_groups(client, topic)
    ranges, share, is_whole = await _read_ranges(reader, options)
    header, configs_error = await _read_header(client, topic, ranges, groups)
    reserved = RESERVED_BYTES if options.checks_space else 0
    try:
        if options.checks_space:
            check_space(options.path.parent, round((topic_bytes or 0) * share))
        with closing(BackupWriter(options.path, header, reserved_bytes=reserved)) as writer:
            download = Download(reader, ranges, writer, DeadLetterMasks(options.mask_rules))
            limiter = BandwidthLimiter(options.bytes_per_s)
            await download.run(limiter, retry.within_s, progress)
            if header.ktui_backup == EXTENSIBLE_FORMAT:
                await download.follow_compaction(limiter, retry.within_s, progress)
            final_ends = None if download.ends == [one.end for one in ranges] else download.ends
            header = header.ending_at(download.ends)
            sizes = SizeCheck(client, topic, limiter)
            download.gaps += await sizes.find_gaps(header.partitions, download.sizes_to_check)
            await _check_same_topic(client, reader, download)
            holes = await _count_unexplained(sizes, header, download)
            trailer = download.trailer(
                [*_config_notes(configs_error), *_scope_notes(topic, options, groups), *_hole_notes(holes)],
                final_ends,
            )
            path = _incomplete_path(options.path) if trailer.gaps else options.path
            file_bytes = await asyncio.to_thread(writer.finish, trailer, path)
            epochs = tuple(partition.leader_epoch for partition in topic.partitions)
            is_in_doubt = groups.has_failed or (topic.doubt is not None and topic.doubt.is_dispute)
            return BackupResult(
                path,
                file_bytes,
                header,
                trailer,
                writer.file_end,
                epochs,
                holes,
                is_whole,
                is_in_doubt,
                configs_error,
            )
    except OSError as error:
        raise ConfigError(f"Cannot write {options.path}: {error.strerror or error}.") from None


async def _read_ranges(
    reader: PartitionReader, options: BackupOptions
) -> tuple[list[PartitionRange], float, bool]:
    """Return the offsets to copy, their share of the topic, and whether no needed record is held back after a wait."""
    logs = _by_partition(await reader.ranges())
    watermarks = [max(log.offsets.stop, log.held_back.stop) for log in logs]
    held_back = {partition: log.held_back for partition, log in enumerate(logs)}
    stable = await wait_for_held_back(
        reader, held_back, options.timeout_s, includes_open=options.needs_open_transactions
    )
    ends = [end.offset for end in _by_partition(stable)]
    starts = [log.offsets.start for log in logs]
    all_offsets = sum(ends) - sum(starts)
    if options.from_ms is not None:
        starts = await _offsets_at_time(
            reader, options.from_ms, list(map(OffsetRange, starts, ends, strict=True))
        )
    share = (sum(ends) - sum(starts)) / max(1, all_offsets)
    is_whole = not any(end.hides_records for end in stable.values())
    return list(map(PartitionRange, starts, ends, watermarks, strict=False)), share, is_whole


async def _offsets_at_time(reader: PartitionReader, at_ms: int, logs: Sequence[OffsetRange]) -> list[int]:
    """Return the offset at which a backup from this time starts in each partition. Raises AdapterError."""
    ranges = {(reader.topic.name, partition): log for partition, log in enumerate(logs)}
    results: dict[TopicPartition, KnownResult]
    try:
        results = all_values(await TimeLookup.for_reader(reader).find_including_tiered(ranges, at_ms))
    except InconclusiveLookupError as error:
        raise AdapterError(f"{error}. Omit --from to back up all records.") from None
    return [offset_or_end(results[key], log.end) for key, log in ranges.items()]


def _by_partition[T](results: Mapping[int, T | AdapterError]) -> list[T]:
    """Return the values in partition order, or raise the first error."""
    values = []
    for partition in sorted(results):
        if isinstance(result := results[partition], AdapterError):
            raise result
        values.append(result)
    return values


async def _read_header(
    client: KafkaClient, topic: TopicDescription, ranges: list[PartitionRange], groups: TopicGroups
) -> tuple[Header, AdapterError | None]:
    """Return the header, and the reason if it lacks the configs."""
    configs_error = None
    try:
        described = await client.topic_configs(topic.name)
    except AdapterError as error:
        # The records are worth saving, and a restore asks for the configs that matter.
        own = inherited = None
        configs_error = error
    else:
        values = {key: one.value for key, one in sorted(described.items()) if one.value is not None}
        own = {key: value for key, value in values.items() if described[key].source is ConfigSource.TOPIC}
        inherited = {key: value for key, value in values.items() if key not in own}
    may_be_compacted = topic_settings({**(inherited or {}), **(own or {})}).is_compacted is not False
    header = Header(
        EXTENSIBLE_FORMAT if may_be_compacted else FIXED_FORMAT,
        created_ms=time.time_ns() // 1_000_000,
        cluster_id=(await client.metadata()).cluster_id,
        topic=topic.name,
        topic_id=topic_id_text(topic.id),
        # A partition that is being reassigned has extra replicas.
        replication_factor=min(len(partition.replicas) for partition in topic.partitions) or None,
        configs=own,
        inherited_configs=inherited,
        partitions=ranges,
        groups=dict(sorted(groups.offsets.items())),
        group_errors=groups.errors,
    )
    return header, configs_error


def _config_notes(error: AdapterError | None) -> Iterator[str]:
    if isinstance(error, AuthorizationError):
        yield _CONFIGS_DENIED
    elif error is not None:
        yield f"The configs could not be read: {str(error).rstrip('.')}."


async def _check_same_topic(client: KafkaClient, reader: PartitionReader, download: Download) -> None:
    """Raise AdapterError if the topic was recreated. Before Kafka 3.1, a fetch cannot name the topic's ID."""
    topic = reader.topic
    current = await client.describe_topic(topic.name)
    if current is not None and current.id != topic.id:
        raise AdapterError(f"{topic.name} was deleted and recreated during the backup.")
    if current is not None and topic.id is None and await was_replaced(reader, download.first_records):
        raise AdapterError(f"{topic.name} was recreated or truncated during the backup. Back it up again.")


def _scope_notes(topic: TopicDescription, options: BackupOptions, groups: TopicGroups) -> Iterator[str]:
    if topic.doubt is not None:
        yield f"The backup may lack the newest records, because {topic.doubt.clause}."
    if options.from_ms is not None:
        yield f"The backup starts at each partition's first record at or after {iso_utc(options.from_ms)}."
    if groups.share_groups:
        yield f"Share groups cannot be backed up: {', '.join(sorted(groups.share_groups))}."
    yield from active_group_notes(groups.active)


async def _count_unexplained(sizes: SizeCheck, header: Header, download: Download) -> int:
    """Count the offsets that only look compacted. Some damage looks the same, and so does very slow storage."""
    if not topic_settings(header.effective_configs).is_compacted:
        return sum(account.compacted for account in download.offsets)
    skipped = download.skipped_at_ends
    fully_read = await sizes.find_fully_read({index: download.log_bytes[index] for index in skipped})
    return sum(count for index, count in skipped.items() if index not in fully_read)


def _hole_notes(unexplained: int) -> Iterator[str]:
    if unexplained:
        yield (
            f"The brokers returned no records at {counted(unexplained, 'offset')}. That is normal if the topic is or "
            "was compacted. Otherwise, a log segment is damaged, missing or slow to load."
        )


def _incomplete_path(path: Path) -> Path:
    """Return an unused name that shows that the file has gaps."""
    candidate = Path(f"{path}.incomplete")
    number = 1
    while os.path.lexists(candidate):
        number += 1
        candidate = Path(f"{path}.{number}.incomplete")
    return candidate
