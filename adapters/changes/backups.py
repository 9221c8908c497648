"""Backs up topics through an `BrokerAdmin`. A deletion proceeds only if its backups are proven complete."""

import os
from collections.abc import Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Final

from ktui.adapters.changes.disputes import describe_on_all_brokers
from ktui.adapters.changes.evidence import with_message
from ktui.adapters.changes.guard import GuardName, GuardRefusal
from ktui.adapters.changes.harm_evidence import Unread
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext, PlanContext
from ktui.adapters.changes.optional_reads import best_effort, unknown_to_none
from ktui.adapters.changes.plan import ChangeProgress, ChangeStage
from ktui.adapters.changes.topic_checks import TopicMissingError, require_topic, topic_recreated_error
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.client.client import all_values
from ktui.adapters.client.confirmation.topics import topic_or_none, undisputed
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.reader import PartitionReader
from ktui.adapters.client.types import OffsetSpec, TopicDescription
from ktui.adapters.common.concurrency import gather_all
from ktui.adapters.common.errors import AdapterError, ConfigError, GuardError
from ktui.adapters.common.formats import counted
from ktui.adapters.common.last_attempt import LastAttempt
from ktui.adapters.common.running_work import RunningWork, track
from ktui.adapters.common.state_directory import (
    default_state_directory,
    make_private_directory,
)
from ktui.adapters.common.suggestions import STATUS
from ktui.adapters.topics.backups.backup import (
    BackupOptions,
    BackupResult,
    back_up_topic,
    backup_warnings,
    check_space,
    check_topic,
    default_file_name,
)
from ktui.adapters.topics.backups.final_offsets import save_final_offsets
from ktui.adapters.topics.backups.group_offsets import read_topic_groups
from ktui.adapters.topics.backups.verification import Progress, verify_backup

_OVERRIDE: Final = "To accept the risk of losing records, delete the topic without a backup."


async def back_up_by_name(
    admin: BrokerAdmin, name: str, options: BackupOptions, progress: Progress, topic_id: bytes | None = None
) -> BackupResult:
    """Look up a topic and its size, and back it up. Raises AdapterError."""
    try:  # This lookup trusts the brokers that respond first, and they can be stale together.
        await require_topic(admin, name, topic_id)
    except TopicMissingError:
        if topic_or_none(await admin.client.describe_on_all_brokers(name)) is None:
            raise
    topic = undisputed(await describe_on_all_brokers(admin, name))
    if topic_id is not None and topic.id != topic_id:
        raise topic_recreated_error(name, topic_id, topic)
    try:
        return await _back_up(admin, topic, options, progress)
    except GuardError, ConfigError:
        raise
    except AdapterError as error:
        raise with_message(error, f"No backup was written: {error}") from error


async def _back_up(
    admin: BrokerAdmin, topic: TopicDescription, options: BackupOptions, progress: Progress
) -> BackupResult:
    size = unknown_to_none(await best_effort(admin.bytes_on_disk(topic)))
    return await back_up_topic(admin.client, topic, options, topic_bytes=size, progress=progress)


def last_backup(cluster_id: str | None, name: str) -> LastAttempt:
    return LastAttempt(default_state_directory(), "back-up-topic", cluster_id, name)


def track_backup(name: str, path: Path, last_attempt: LastAttempt) -> AbstractContextManager[RunningWork]:
    """List a backup as running work. The backup before a deletion is part of that change instead."""
    return track(
        f"Back up topic: {name}",
        lambda: f"Interrupted: no backup of {name} was written to {path}.",
        last_attempt,
    )


def plan_backup(
    context: PlanContext,
    topic: TopicDescription,
    directory: Path,
    topic_bytes: int | None,
    *,
    configs: Mapping[str, str] | Unread,
) -> tuple[BackupOptions, tuple[GuardRefusal, ...]]:
    """Choose the backup's file, and return a refusal if the backup is already known to fail."""
    path = directory.absolute() / default_file_name(topic.name)
    options = BackupOptions(path, context.target.timeout_s, context.target.mask_rules)
    try:
        with _refusing_deletion(topic.name):
            check_topic(topic, options)
            existing = next(parent for parent in path.parents if parent.exists())
            if not existing.is_dir() or not os.access(existing, os.W_OK | os.X_OK):
                raise ConfigError(f"{existing} is not a writable directory.")
            check_space(existing, topic_bytes or 0)
            if isinstance(configs, Unread):
                raise _missing_configs_error(configs)
    except GuardError as error:
        return options, (GuardRefusal(GuardName.BACKUP, str(error)),)
    return options, ()


def _missing_configs_error(configs: Unread, kept: Path | None = None) -> AdapterError:
    where = "" if kept is None else f" The backup without them is {kept}."
    return AdapterError(
        f"without the topic's configs, a restore would lack its cleanup policy and retention. {configs.text}{where} "
        "To accept the loss of the configs, run `ktui topic backup`, and then delete the topic without --backup."
    )


async def back_up_first(context: ApplyContext, changes: Sequence[DeleteTopic]) -> tuple[str, ...]:
    """Take the planned backups and return notes about them. Raises GuardError unless all topics may be deleted."""
    checked: set[int] = set()
    backups = [
        (one, await _take_backup(context, one, one.backup, checked))
        for one in changes
        if one.backup is not None
    ]
    # The check for new records comes last, because a missed record is worse than a missed commit.
    final = await gather_all(_with_final_offsets(context, change, backup) for change, backup in backups)
    await gather_all(_check_unchanged(context, change, backup) for change, backup in backups)
    for change, backup in backups:
        context.quota.last_checks[change.name] = partial(_check_unchanged, context, change, backup)
    records = counted(sum(sum(backup.trailer.records) for backup in final), "record")
    # One line for each of many backups would push the outcome off the screen.
    where = final[0].path if len(final) == 1 else f"{len(final)} files in {final[0].path.parent}"
    warnings = (text for backup in final for text in backup_warnings(backup.header, backup.trailer))
    return (f"Backed up {records} to {where}", *dict.fromkeys(warnings))


async def _take_backup(
    context: ApplyContext, change: DeleteTopic, options: BackupOptions, checked: set[int]
) -> BackupResult:
    def report(step: str, done: int, total: int) -> None:
        context.report(ChangeProgress(ChangeStage.CHECKING, f"{step} {change.name}: {done / total:.0%}"))

    with _refusing_deletion(change.name):
        topic = await _confirmed_topic(context.admin, change)
        await _check_addresses(context.admin, topic, checked)
        make_private_directory(options.path.parent)
        result = await _back_up(context.admin, topic, options, partial(report, "Backing up"))
        if (error := result.configs_error) is not None and not result.trailer.gaps:
            unread = Unread.from_error(error, "the configs", f"DescribeConfigs on topic {change.name}")
            raise _missing_configs_error(unread, result.path)
        if not result.is_complete or result.header.group_errors:
            reason = next(backup_warnings(result.header, result.trailer))
            raise AdapterError(f"{reason} The partial backup is {result.path}. {_OVERRIDE}")
        await verify_backup(result.path, partial(report, "Verifying the backup of"))
        if result.unexplained_offsets and not change.assumes_compaction:
            raise AdapterError(
                f"{counted(sum(result.trailer.records), 'record')} saved, but the brokers returned nothing at "
                f"{counted(result.unexplained_offsets, 'offset')}. A log segment may be damaged or slow to load. "
                f"The backup was kept in {result.path}. If compaction is the cause, run `ktui topic delete` "
                "with --backup and --assume-compacted."
            )
        return result


async def _confirmed_topic(admin: BrokerAdmin, change: DeleteTopic) -> TopicDescription:
    """Describe the topic on all brokers. Raises AdapterError unless its live replicas and a second broker agree."""
    topic = await describe_on_all_brokers(admin, change.name)
    if topic.doubt is not None:
        raise AdapterError(
            f"{topic.doubt.message} Another broker may have newer records. Check `{STATUS}`, and try again. "
            f"{_OVERRIDE}"
        )
    if change.topic_id is not None and topic.id != change.topic_id:
        raise topic_recreated_error(change.name, change.topic_id, topic)
    return topic


async def _check_addresses(admin: BrokerAdmin, topic: TopicDescription, checked: set[int]) -> None:
    """Raise AdapterError if a replica's address leads to another broker, which would confirm its own metadata.

    The test that is the same for every topic skips the brokers in `checked`, and adds the others to it.
    """
    replicas = {broker for partition in topic.partitions for broker in partition.replicas}
    unchecked = sorted(replicas - checked)
    checked.update(replicas)
    try:
        reasons = await gather_all(map(admin.client.wrong_address, unchecked))
        if not any(reasons):
            reasons = await _followers_that_lead(admin, topic, sorted(replicas))
    except AdapterError as error:
        raise AdapterError(f"cannot check a replica's address: {error}. Try again. {_OVERRIDE}") from error
    for reason in filter(None, reasons):
        raise AdapterError(f"{reason}. That replica may have newer records. {_OVERRIDE}")


async def _followers_that_lead(
    admin: BrokerAdmin, topic: TopicDescription, replicas: Sequence[int]
) -> list[str | None]:
    """Test the followers' addresses without DescribeConfigs on Cluster, which a topic's owner often lacks."""
    reasons = await gather_all(admin.client.wrong_follower_address(broker, topic) for broker in replicas)
    if not any(reasons):
        return []
    # A follower may just have been elected, which a stale broker would not report.
    current = await describe_on_all_brokers(admin, topic.name)
    before, after = ([(one.leader, one.leader_epoch) for one in view.partitions] for view in (topic, current))
    return reasons if before == after else []


async def _with_final_offsets(
    context: ApplyContext, change: DeleteTopic, backup: BackupResult
) -> BackupResult:
    with _refusing_deletion(change.name, backup.path):
        topic = await require_topic(context.admin, change.name, change.topic_id)
        groups = await read_topic_groups(context.admin.client, topic)
        if groups.errors:
            raise AdapterError(
                f"the final offsets of some groups could not be read ({groups.errors[0].rstrip('.')})"
            )
    # If the topic has grown, the new offsets could lie beyond the records and partitions of this backup.
    await _check_unchanged(context, change, backup)
    with _refusing_deletion(change.name):
        return replace(backup, trailer=await save_final_offsets(backup, groups))


async def _check_unchanged(context: ApplyContext, change: DeleteTopic, backup: BackupResult) -> None:
    with _refusing_deletion(change.name, backup.path):
        client = context.admin.client
        topic = await _confirmed_topic(context.admin, change)
        ends = all_values(
            await client.list_offsets(topic.topic_partitions, OffsetSpec.LATEST, LeaderMap([topic]))
        )
        if ends != {(topic.name, index): one.end for index, one in enumerate(backup.header.partitions)}:
            raise AdapterError(
                "Records were written or partitions were added since the backup began. Stop the producers, and "
                "try again."
            )
        await _check_not_rewritten(context.admin, topic, backup)
        leaders = {partition.leader for partition in topic.partitions}
        await gather_all(_check_replicated(context.admin, topic, leader, ends) for leader in leaders)


async def _check_not_rewritten(admin: BrokerAdmin, topic: TopicDescription, backup: BackupResult) -> None:
    """Raise AdapterError if a later leader wrote a partition's last batch.

    After an unclean election, a log can be truncated and grow back to the same end offset.
    """
    reader = PartitionReader(admin.client, topic, read_committed=False)
    for partition, epoch, saved in zip(
        topic.partitions, backup.leader_epochs, backup.header.partitions, strict=True
    ):
        if (
            partition.leader_epoch != epoch
            and saved.end - 1 in (await reader.range_of(partition.index)).offsets
        ):
            last = await reader.fetch(partition.index, saved.end - 1, 1)
            if any(batch.epoch > epoch for batch in last.batches):
                raise AdapterError(f"A new leader has written to partition {partition.index}. Try again.")


async def _check_replicated(
    admin: BrokerAdmin, topic: TopicDescription, leader: int, ends: Mapping[tuple[str, int], int]
) -> None:
    """Raise AdapterError if a leader has records above the high watermark, as `acks=1` allows.

    This is best effort, because a Kafka-compatible server need not report its log end offsets.
    """
    indexes = [partition.index for partition in topic.partitions if partition.leader == leader]
    log_ends = await best_effort(admin.client.replica_end_offsets(leader, topic.name, indexes))
    for index, log_end in (unknown_to_none(log_ends) or {}).items():
        if isinstance(log_end, int) and log_end > ends[topic.name, index]:
            raise AdapterError(
                f"Partition {index} has records above its high watermark, which cannot be read yet. Stop the "
                "producers, wait until the replicas are in sync, and try again."
            )


@contextmanager
def _refusing_deletion(name: str, kept: Path | None = None) -> Iterator[None]:
    """Turn any failure in the block into a refusal to delete the topic. `kept` is its finished backup."""
    try:
        yield
    except (AdapterError, OSError) as error:
        reason = f"failed: {error}"
        if kept is not None:
            reason = f"may be outdated: {str(error).rstrip('.')}. The backup was kept in {kept}."
        raise GuardError(GuardName.BACKUP, f"{name} was not deleted, because its backup {reason}") from error
