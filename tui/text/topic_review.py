"""The wording of a topic review's findings, for both the console and the command line. It is not sanitised."""

from collections.abc import Iterator
from datetime import UTC
from typing import Final, NamedTuple

from ktui.adapters.cluster.topic_names import is_internal_name
from ktui.adapters.common.formats import counted, name_brokers
from ktui.adapters.common.parsing.timestamps import format_timestamp_ms
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.topics.review.log_config import TIMESTAMP_LIMIT, LogConfig
from ktui.adapters.topics.review.model import (
    HOUR_MS,
    MINUTE_MS,
    ExpiredRecords,
    Finding,
    FindingKind,
    FutureRecords,
    Growth,
    LargePartition,
    Replication,
    SizeLimit,
    Skew,
    TopicReview,
    Unchecked,
    UnevenReplicas,
    Usage,
    reclaimable_bytes,
)
from ktui.adapters.topics.users.wording import gap_text, user_label
from ktui.adapters.transactions.model import PartitionTransaction
from ktui.adapters.transactions.verdict import TransactionStatus
from ktui.tui.text.formats import age, duration_ms, first_few, ids, size_with_unit
from ktui.tui.text.transactions import verdict_reason

NO_CONSUMER_CAVEAT: Final = (
    "Consumers that commit no offsets are not visible, such as Spark, and offsets expire after "
    "7 days by default."
)
_FUTURE_CAVEAT: Final = (
    "Only the first future timestamp in each partition is found. If later segments have more, retention stops "
    "again there. Review the topic again after the fix, and repeat the fix if the finding remains."
)
_DELETE_BY_OFFSET: Final = (
    "If the disks cannot wait, find the first record that you need and delete those before its offset. "
    "Do not use retention.bytes, which also deletes records that have not expired."
)
_FUTURE_REMEDIES: Final = {
    True: f"Expired records are being kept. {_DELETE_BY_OFFSET}",
    None: f"It is unknown whether expired records are being kept. {_DELETE_BY_OFFSET}",
    False: "No deletion is overdue because of it, so there is nothing to delete now.",
}
_MAX_NAMES: Final = 3
_MIN_SEGMENT_MS: Final = 10 * MINUTE_MS
"""Shorter segments cost a broker many open files and memory maps."""
_MIN_SEGMENT_BYTES: Final = 16 << 20


class Explanation(NamedTuple):
    """A finding in words."""

    summary: str
    """A phrase for a table cell."""
    evidence: str
    fix: str
    command: tuple[str, ...] = ()
    """The arguments of a ktui command that applies the fix or takes the next step, if there is one."""
    caveat: str | None = None
    """What the evidence cannot show. It is the same for many findings."""
    config_key: str = "retention.ms"
    """The config that the fix changes."""


def explain(finding: Finding, review: TopicReview) -> Explanation:
    """Return the summary, the evidence and the fix of a finding."""
    evidence = finding.evidence
    config = finding.config
    now_ms = review.reviewed_at_ms
    if isinstance(evidence, Unchecked):
        fix = "Resolve the cause, and review the topic again."
        return Explanation(evidence.reason, f"Not checked: {evidence.reason.rstrip('.')}.", fix)
    if isinstance(evidence, Skew):
        return _skewed(finding, evidence)
    if isinstance(evidence, Replication):
        return _no_spare_replica(finding, evidence)
    assert config is not None, "every other rule needs the topic's configs"
    match evidence:
        case Usage():
            return _unused(finding, evidence, config, review)
        case FutureRecords():
            return _future(finding, evidence, config, now_ms)
        case ExpiredRecords():
            return _expired(finding, evidence, config, now_ms)
        case SizeLimit():
            return _size_limit(finding, evidence, config)
        case Growth():
            return _kept_forever(evidence)
        case PartitionTransaction():
            return _blocked(finding, evidence, now_ms)
        case UnevenReplicas():
            return _stalled_cleaner(finding, evidence)
        case LargePartition():
            return _large_partition(finding, evidence, config)


def describe_totals(review: TopicReview, findings: tuple[Finding, ...]) -> str:
    """Count these findings of a review, and say how much their fixes can free."""
    text = f"{counted(review.topic_count, 'topic')} reviewed, {counted(len(findings), 'finding')}"
    total = reclaimable_bytes(findings)
    if total is None:
        return f"{text}, some sizes unknown"
    return f"{text}, up to {size_with_unit(total)} to free" if total else text


def _unused(finding: Finding, usage: Usage, config: LogConfig, review: TopicReview) -> Explanation:
    """Explain a topic that is not written or not read. Only one without any sign of use gets a delete command."""
    summary, evidence = _describe_writes(finding.kind, usage, config, review)
    is_consumed = bool(usage.groups) or usage.is_fetched
    evidence = " ".join((evidence, *_describe_use(usage, config)))
    caveat = None if is_consumed else NO_CONSUMER_CAVEAT
    name = Positional(finding.topic)
    if finding.kind in (FindingKind.NO_CONSUMER_SEEN, FindingKind.ABANDONED_GROUP):
        fix = (
            "Find out from the producers' owners who consumes it. If nobody does, "
            "stop the producers or shorten the retention."
        )
        return Explanation(summary, evidence, fix, ("topic", "producers", name), caveat)
    # Offsets that have not expired show a recent reader, such as a batch job that is partway through old records.
    may_be_needed = is_consumed or usage.abandoned_groups or config.is_compacted or usage.is_dead_letter
    if doubt := _reason_to_keep(finding.kind, config, review.idle_ms):
        evidence += f" {doubt}"
    if may_be_needed or doubt or usage.others.users or _new_gaps(usage):
        fix = "Ask its owners whether the topic is still needed, and delete it if it is not."
        return Explanation(summary, evidence, fix, caveat=caveat)
    fix = f"If its owners agree, delete it to free {counted(usage.replicas, 'replica')}."
    return Explanation(summary, evidence, fix, ("topic", "delete", name), caveat)


def _reason_to_keep(kind: FindingKind, config: LogConfig, idle_ms: int) -> str | None:
    """Return why it is unsafe to suggest a deletion, or None."""
    if kind is FindingKind.IDLE and config.retention_ms is None and not config.is_compacted:
        return "Its records never expire, so they may be meant to be kept forever."
    if kind is FindingKind.EMPTIED:
        # A long retention proves nothing: Kafka does not report whether or when a user deleted the records.
        return f"It may still have been written in the last {duration_ms(idle_ms)}."
    return None


def _describe_writes(
    kind: FindingKind, usage: Usage, config: LogConfig, review: TopicReview
) -> tuple[str, str]:
    """Return the summary of an unused topic, and the evidence about its writes."""
    idle = duration_ms(review.idle_ms)
    if kind is FindingKind.NEVER_WRITTEN:
        return "never written", "Every end offset is 0. The topic may be new: Kafka reports no creation time."
    if kind is FindingKind.EMPTIED:
        if config.retention_ms is None:
            return "all records are deleted", "All its records have been deleted."
        retention = duration_ms(config.retention_ms)
        cause = f"Its records were deleted manually, or their timestamps were older than its retention of {retention}."
        return "all records are deleted", f"It is empty. {cause}"
    if kind is FindingKind.IDLE:
        last = (
            f"over {idle}"
            if usage.last_write_ms is None
            else _since(usage.last_write_ms, review.reviewed_at_ms)
        )
        evidence = f"Its newest record is {last} old, by the producer's timestamp."
        if usage.may_hide_records:
            evidence += " Verify this with ktui tail: before Kafka 3.0, deleted records can hide newer ones."
        return f"no writes for {last}", evidence
    summary = "no consumer seen, but still written"
    if kind is FindingKind.ABANDONED_GROUP:
        summary = f"written, but group {first_few(usage.abandoned_groups, 1)} stopped reading"
    return summary, f"It has records from the last {idle}."


def _describe_use(usage: Usage, config: LogConfig) -> Iterator[str]:
    """Yield the evidence about a topic's consumers, and any reason why it may be needed without them."""
    if usage.groups:
        yield f"It is still consumed by {first_few(usage.groups, _MAX_NAMES)}."
    elif usage.abandoned_groups:
        names = first_few(usage.abandoned_groups, _MAX_NAMES)
        yield f"No consumer seen: the offsets of group {names} are far behind, and no member reads the topic."
        if usage.unchecked_groups:
            names = first_few(usage.unchecked_groups, _MAX_NAMES)
            yield f"The recent commits of {names} are unknown, so a job such as Flink may still be running."
    elif not usage.is_fetched:
        yield f"{'No' if usage.others.users else 'No consumer seen: no'} group has offsets or members on it."
    if usage.others.users:
        yield f"It is used by {first_few([user_label(user) for user in usage.others.users], _MAX_NAMES)}."
    if gaps := _new_gaps(usage):
        yield f"Could not check {'; '.join(gaps)}."
    if usage.bytes_out is not None:
        yield f"Clients have fetched {size_with_unit(round(usage.bytes_out))} since the brokers started."
    if config.is_compacted:
        yield "It is compacted, so it may be a table that an application reads at every start."
    if usage.is_dead_letter:
        yield "Its name suggests a dead-letter or retry topic, which is needed even while it is quiet."


def _new_gaps(usage: Usage) -> list[str]:
    return [gap_text(gap) for gap in usage.others.gaps if not gap.is_permanent]


def _future(finding: Finding, future: FutureRecords, config: LogConfig, now_ms: int) -> Explanation:
    """Explain records with a future timestamp.

    There is no command: a size limit deletes unexpired records, and clients cannot see where a segment ends.
    """
    assert finding.partition is not None
    at_ms = future.records[finding.partition].timestamp_ms
    record = "A deleted record" if finding.offset is None else f"Offset {finding.offset}"
    until_ms = future.latest_ms + (config.retention_ms or 0)
    evidence = (
        f"{record} of partition {finding.partition} is dated {_date(at_ms)}. Retention of its segment and all later "
        f"ones is delayed by at least {age((at_ms - now_ms) / 1000)}, and may not resume until {_date(until_ms)}."
    )
    others = [str(index) for index in future.records if index != finding.partition]
    if others:
        evidence += f" Other partitions with such records: {first_few(others, _MAX_NAMES)}."
    prevention = f" and set {TIMESTAMP_LIMIT}={HOUR_MS}" if config.has_timestamp_limit else ""
    where = "a deleted record" if finding.offset is None else f"offset {finding.offset}"
    return Explanation(
        f"{where} of partition {finding.partition} is {age((at_ms - now_ms) / 1000)} ahead",
        evidence,
        f"Fix the producer's timestamps{prevention}. {_FUTURE_REMEDIES[future.holds_expired]}",
        caveat=_FUTURE_CAVEAT,
        config_key=TIMESTAMP_LIMIT if config.has_timestamp_limit else "message.timestamp.difference.max.ms",
    )


def _expired(finding: Finding, expired: ExpiredRecords, config: LogConfig, now_ms: int) -> Explanation:
    """Explain records that are older than the retention time."""
    oldest = _since(expired.oldest_ms, now_ms)
    retention = duration_ms(config.retention_ms)
    summary = f"keeps records for {oldest}, not {retention}"
    evidence = (
        f"The first record of partition {finding.partition} is {oldest} old, with retention.ms at {retention} "
        f"and segment.ms at {duration_ms(config.segment_ms)}."
    )
    if finding.kind is FindingKind.RETENTION_STOPPED:
        brokers = f"{'broker' if len(expired.leaders) == 1 else 'brokers'} {ids(expired.leaders)}"
        return Explanation(
            summary,
            f"{evidence} No future timestamp was found, so retention seems to have stopped on {brokers}.",
            f"Look for retention or disk errors in the log of {brokers}. A restart may resume retention.",
            caveat=(
                "Retention also looks stopped for a while after retention.ms or segment.ms is lowered, or after "
                "records are written with old timestamps."
            ),
        )
    evidence += " A segment is deleted only when its newest record has expired."
    segment_ms = max(config.retention_ms or 0, _MIN_SEGMENT_MS)
    if segment_ms >= config.segment_ms:
        return Explanation(summary, evidence, "Accept the delay: shorter segments would strain the brokers.")
    command = _set_config(finding, "segment.ms", segment_ms)
    fix = f"Lower segment.ms to {duration_ms(segment_ms)}. Records older than {retention} will then be deleted sooner."
    return Explanation(summary, evidence, fix, command, config_key="segment.ms")


def _size_limit(finding: Finding, limit: SizeLimit, config: LogConfig) -> Explanation:
    """Explain why `retention.bytes` allows more than it seems to."""
    allowed = size_with_unit(config.retention_bytes)
    worst_case = size_with_unit(limit.worst_case_bytes)
    rule = (
        f"retention.bytes ({allowed}) applies to each partition, and only whole segments "
        f"({size_with_unit(config.segment_bytes)}) are deleted. All replicas can reach {worst_case}."
    )
    if limit.capacity_bytes is not None:
        return Explanation(
            f"can grow to {worst_case}",
            f"{rule} The cluster's disks hold {size_with_unit(limit.capacity_bytes)}.",
            "Lower retention.bytes, or set retention.ms.",
            config_key="retention.bytes",
        )
    largest = size_with_unit(limit.largest_partition_bytes)
    # A broker rejects a batch that is larger than a segment.
    segment_bytes = max((config.retention_bytes or 0) // 2, config.max_message_bytes, _MIN_SEGMENT_BYTES)
    can_shrink = segment_bytes < config.segment_bytes
    return Explanation(
        f"a partition has {largest}, not {allowed}",
        f"Partition {finding.partition} has {largest}. {rule}",
        f"Lower segment.bytes. Records beyond {allowed} per partition will then be deleted sooner."
        if can_shrink
        else "Plan for the larger size: smaller segments would strain the brokers.",
        _set_config(finding, "segment.bytes", segment_bytes) if can_shrink else (),
        config_key="segment.bytes",
    )


def _kept_forever(growth: Growth) -> Explanation:
    records = counted(growth.records_per_day, "record")
    per_day = records if growth.bytes_per_day is None else f"about {size_with_unit(growth.bytes_per_day)}"
    return Explanation(
        f"grows by {per_day} per day",
        f"Neither a retention limit nor compaction applies. It received {records} in the last day.",
        "Unless every record must be kept, set retention.ms or retention.bytes, with cleanup.policy=delete.",
    )


def _blocked(finding: Finding, transaction: PartitionTransaction, now_ms: int) -> Explanation:
    """Explain a transaction that blocks compaction. Only a hanging one gets an abort command."""
    started_at = transaction.started_at
    is_hanging = transaction.status is TransactionStatus.HANGING
    name = "" if transaction.transactional_id is None else f" of {transaction.transactional_id}"
    duration = "" if started_at is None else f" for {age(now_ms / 1000 - started_at)}"
    affected = len(finding.footprint.by_partition)
    evidence = (
        f"A transaction{name} has been open{duration} at offset {finding.offset} of partition {finding.partition}, "
        f"and nothing after it is compacted. Its verdict is {transaction.status}: {verdict_reason(transaction)}."
    )
    if affected > 1:
        evidence += f" {affected:,} partitions are blocked."
    state = "hanging" if is_hanging else "open"
    summary = f"{state} transaction at offset {finding.offset} of partition {finding.partition}"
    if is_hanging:
        where = ("--partition", str(finding.partition), "--start-offset", str(finding.offset))
        command = ("transaction", "abort", Positional(finding.topic), *where)
        return Explanation(summary, evidence, "Abort the transaction.", command)
    fix = "Find its producer, and let it end the transaction. Do not abort it, because it may still be committed."
    return Explanation(summary, evidence, fix, ("transaction", "list", "--topic", finding.topic))


def _stalled_cleaner(finding: Finding, uneven: UnevenReplicas) -> Explanation:
    broker, *others = uneven.brokers
    more = f" Other brokers with such replicas: {ids(others)}." if others else ""
    return Explanation(
        f"broker {broker} does not compact it",
        f"Partition {finding.partition} has {size_with_unit(uneven.largest_bytes)} on broker {broker}, but "
        f"{size_with_unit(uneven.smallest_bytes)} on another in-sync replica. Each broker compacts on its own.{more}",
        f"Check log-cleaner.log and log.cleaner.enable on broker {broker}, and restart it when that is safe.",
        ("broker", "safe-to-stop", str(broker)),
    )


def _large_partition(finding: Finding, large: LargePartition, config: LogConfig) -> Explanation:
    """Explain a compacted partition that is too small to have been compacted, or far too large."""
    size = size_with_unit(large.replica_bytes)
    segment = size_with_unit(config.segment_bytes)
    if finding.kind is FindingKind.COMPACTION_NOT_DUE:
        return Explanation(
            "no segment is full yet",
            f"The active segment is never compacted, and the largest partition has {size} of {segment}.",
            f"Wait for segment.ms ({duration_ms(config.segment_ms)}), or lower it if keys repeat often.",
            config_key="segment.ms",
        )
    return Explanation(
        f"partition {finding.partition} has {size}",
        f"Partition {finding.partition} has {size}, in segments of {segment}. Its coordinator loads slowly after a "
        "failover.",
        "Check log-cleaner.log on its replicas, and look for open transactions and for very many groups.",
        ("transaction", "list", "--topic", finding.topic),
    )


def _skewed(finding: Finding, skew: Skew) -> Explanation:
    """Explain a skew, with its cause if a sample shows one."""
    period = age(skew.window_ms / 1000) if skew.window_ms % MINUTE_MS else duration_ms(skew.window_ms)
    summary = f"partition {skew.busiest} gets {skew.ratio:.1f} times the mean"
    evidence = (
        f"Partition {skew.busiest} of {len(skew.records):,} received {skew.share:.0%} of the "
        f"{sum(skew.records):,} records of the last {period}."
    )
    fix = "Sample its keys to find the cause."
    sample = skew.sample
    if sample is not None and sample.advice is not None:
        evidence += f" {sample.explanation.rstrip('.')} ({counted(sample.records_read, 'record')} sampled)."
        summary = f"{summary} ({str(sample.cause).replace('-', ' ')})"
        fix = sample.advice
    elif skew.sample_error is not None:
        evidence += f" Its keys could not be sampled: {skew.sample_error.rstrip('.')}."
    return Explanation(summary, evidence, fix, ("topic", "keys", Positional(finding.topic)))


def _no_spare_replica(finding: Finding, replication: Replication) -> Explanation:
    """Explain a min ISR that requires every replica. The command never leaves a write on only one broker."""
    counts = replication.counts
    factor = counts.fewest
    safe_factor = replication.safe_factor
    min_isr = replication.min_isr
    key = "min.insync.replicas"
    command: tuple[str, ...] = ()
    if factor > 2 and replication.eligible:
        fix = (
            f"First bring {name_brokers(replication.eligible)} back in sync, then lower {key} to {factor - 1}. "
            "Changing it now would erase the eligible leader replicas (ELR)."
        )
    elif factor > 2:
        fix = f"Lower {key} to {factor - 1}, or add replicas."
        command = _set_config(finding, key, factor - 1)
    elif replication.lacks_brokers:
        fix = (
            f"Start or add brokers until {safe_factor} can take replicas, then raise the replication factor to "
            f"{safe_factor}. A min ISR of 1 could lose acknowledged records."
        )
    else:
        fix = (
            f"Raise the replication factor to {safe_factor}. A min ISR of 1 could lose acknowledged records."
        )
        command = (
            "partition",
            "reassign",
            "--topic",
            finding.topic,
            "--replication-factor",
            str(safe_factor),
        )
    replica = f"any replica of a partition with only {factor}" if counts.is_mixed else "any replica"
    return Explanation(
        f"RF {counts}, min ISR {min_isr}: a restart blocks writes",
        f"It has {counts} replicas and {key}={min_isr}, so writes with acks=all fail while {replica} is down.",
        fix,
        command,
        config_key=key,
    )


def _set_config(finding: Finding, key: str, value: int) -> tuple[str, ...]:
    """Return the command that sets a config, or nothing for an internal topic, which ktui refuses to change."""
    if is_internal_name(finding.topic):
        return ()
    return ("config", "set", "--topic", finding.topic, f"{key}={value}")


def _since(at_ms: int, now_ms: int) -> str:
    return age((now_ms - at_ms) / 1000)


def _date(at_ms: int) -> str:
    return format_timestamp_ms(at_ms - at_ms % 1000, UTC)
