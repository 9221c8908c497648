"""Builds the facts and warnings shown in a send-back plan."""

from collections.abc import Iterator, Mapping, Sequence
from math import ceil
from typing import Final

from ktui.adapters.changes.dlq.comparison import BUDGET_S, Comparison
from ktui.adapters.changes.dlq.selection import SendBack, SendBackSelection
from ktui.adapters.changes.dlq.sender import batch_length
from ktui.adapters.changes.dlq.targets import TargetTopic
from ktui.adapters.changes.groups.readers import ReadingGroup
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.formats import counted, first_few
from ktui.adapters.dlq.causes import MAX_COUNTED_DEAD_LETTERS
from ktui.adapters.dlq.dead_letter import RecordId
from ktui.adapters.dlq.journal import BatchOutcome

Readers = Mapping[str, Sequence[ReadingGroup] | None]
"""The consumer groups of each target topic, or None if they could not be listed."""
_MINUTE_S: Final = 60
_MAX_LISTED_RECORDS: Final = 20
_MAX_LISTED: Final = 5
_RETRY_SUFFIXES: Final = ("-retry", "-retry-0", ".retry", "_retry")


def format_dead_letter_count(count: int) -> str:
    """Return a count such as "3 dead letters"."""
    return counted(count, "dead letter")


def plan_facts(change: SendBack, choice: SendBackSelection) -> Iterator[str]:
    """Yield the plan lines that describe what is sent and how."""
    for name, count in choice.by_target.most_common():
        records = format_dead_letter_count(count)
        yield f"Sends {records} from {change.topic} to {name}, with the failure headers removed."
    if choice.sent_before:
        yield f"Not included: {describe_already_sent(change, choice)}"
    yield from _uncompared_notes(choice.comparison)
    trial_count = sum(count > 1 for count in choice.causes.values()) if change.wait_s else 0
    if trial_count:
        first = "One record" if len(choice.causes) == 1 else "One record per cause"
        rest = "the rest" if len(choice.causes) == 1 else "the other records with that cause"
        yield f"{first} is sent first as a trial. If it fails again within {change.wait_s}s, ktui skips {rest}."
    if len(choice.record_ids) > 1:
        seconds = ceil(len(choice.record_ids) / change.rate) + trial_count * change.wait_s
        duration = f"{seconds}s" if seconds < 2 * _MINUTE_S else f"{round(seconds / _MINUTE_S):,} min"
        yield f"At {counted(change.rate, 'record')} per second, this takes about {duration}."
    if (
        choice.record_ids
        and choice.in_transactions
        and not any(target.is_unreadable for target in choice.written_to)
    ):
        yield "Batches are transactional: read_committed consumers see each record once, even after an interruption."


def describe_already_sent(change: SendBack, choice: SendBackSelection) -> str:
    """Return a message that says where the skipped dead letters were sent before, and how to send them again."""
    messages = [
        f"{_already_sent_text(topic, count)}." for topic, count in choice.sent_before_to.most_common()
    ]
    if change.only is not None:
        messages.append("Use --resend to send the record again.")
    elif choice.sent_elsewhere:
        messages.append(f"Use --resend to also send them to {change.to or 'the source topic'}.")
        if unknown := choice.sent_before_to[None]:
            messages.append(
                f"--resend also sends the {format_dead_letter_count(unknown)} with no recorded target, "
                "which may create duplicates."
            )
    return " ".join(messages)


def retry_topic_hints(choice: SendBackSelection, topics: TopicMap) -> Iterator[str]:
    """Yield a suggestion for each target that has a retry topic.

    Only the failed application reads its retry topic, so no other group would see the records twice.
    """
    for name in choice.by_target:
        retry = next(
            (name + suffix for suffix in _RETRY_SUFFIXES if topics.get(name + suffix) is not None), None
        )
        if retry is not None:
            yield f"The retry topic {retry} exists. Use --to {retry} so that other consumer groups get no duplicates."


def plan_warnings(change: SendBack, choice: SendBackSelection, readers: Readers) -> Iterator[str]:
    """Yield all the warnings for a send-back plan."""
    yield from _content_warnings(choice)
    yield from _selection_warnings(change, choice)
    for target in choice.written_to:
        name = target.topic.name
        yield from _consumer_warnings(name, choice.by_target[name], readers[name], choice)
        yield from _partition_warnings(change, target, choice)
        yield from _target_warnings(change, target, choice)
    if choice.record_ids and not choice.in_transactions:
        max_duplicates = counted(min(len(choice.record_ids), batch_length(change.rate)), "record")
        reason = f" (not authorized: requires Write on transactional ID {change.transactional_id})"
        reason = "" if change.without_transactions else reason
        yield (
            f"Transactions are disabled{reason}. After an interruption, the last batch (up to {max_duplicates}) may "
            "be duplicated."
        )
    if choice.broken_off is not None:
        count, ending = choice.broken_off
        batch = f"An earlier run was interrupted during a batch of {counted(count, 'record')}"
        if ending is BatchOutcome.OPEN:
            yield f"{batch}. Its transaction is ended first, and the batch is resent only if it was not committed."
        else:
            yield f"{batch}. The outcome of that batch is unknown, so it may be duplicated."
    if len(choice.record_ids) >= MAX_COUNTED_DEAD_LETTERS:
        yield (
            f"One run sends at most {format_dead_letter_count(MAX_COUNTED_DEAD_LETTERS)}. "
            "Run the command again to send the rest."
        )
    yield from unsendable_warnings(choice)


def unsendable_warnings(choice: SendBackSelection) -> Iterator[str]:
    """Yield the reasons why dead letters cannot be sent, most frequent first."""
    for reason, count in choice.left.most_common(_MAX_LISTED):
        yield f"{format_dead_letter_count(count)} cannot be sent: {reason}."
    others = sum(count for _, count in choice.left.most_common()[_MAX_LISTED:])
    if others:
        yield f"{others:,} more cannot be sent for other reasons."


def format_superseded(record_ids: Sequence[RecordId]) -> str:
    """List dead letters as `--record` takes them."""
    return first_few([f"{partition}:{offset}" for partition, offset, _ in record_ids], _MAX_LISTED_RECORDS)


def _already_sent_text(topic: str | None, count: int) -> str:
    """Return a phrase such as "3 dead letters were already sent to orders"."""
    where = "(target topic not recorded)" if topic is None else f"to {topic}"
    return f"{format_dead_letter_count(count)} {'was' if count == 1 else 'were'} already sent {where}"


def _uncompared_notes(comparison: Comparison) -> Iterator[str]:
    """Yield notes about dead letters that were not compared with their originals."""
    if count := comparison.unavailable:
        originals = "the original record, which is" if count == 1 else "the original records, which are"
        yield f"{format_dead_letter_count(count)} could not be compared with {originals} deleted or unreadable."
    if count := comparison.skipped:
        yield (
            f"The comparison with the originals timed out after {BUDGET_S:g}s, "
            f"leaving {format_dead_letter_count(count)} unchecked."
        )


def _content_warnings(choice: SendBackSelection) -> Iterator[str]:
    """Warn about dead letters that differ from their originals, or lack their payload or headers."""
    comparison = choice.comparison
    if comparison.example is not None:
        parts = ", ".join(f"{part}: {count:,}" for part, count in comparison.parts.items())
        position = "{}:{}".format(*comparison.example)
        if comparison.different == 1:
            found = f"Dead letter {position} differs from the original record ({', '.join(comparison.parts)})"
        else:
            found = (
                f"{format_dead_letter_count(comparison.different)} differ from the original records "
                f"({parts}; for example "
                f"{position})"
            )
        yield f"{found}. ktui sends the dead letter's content, not the original's."
    for topic, count in choice.payloads_from.most_common():
        yield (
            f"The missing key and value of {format_dead_letter_count(count)} will be "
            f"copied from {topic}, using the offset in the "
            "headers. ktui cannot verify that the record at that offset is the one that failed."
        )
    if choice.without_headers:
        yield (
            f"{format_dead_letter_count(choice.without_headers)} will be sent without "
            "the application's headers. Those headers "
            "were only in the original records, which are gone, unreadable or do not match the dead letters."
        )


def _selection_warnings(change: SendBack, choice: SendBackSelection) -> Iterator[str]:
    """Warn about dead letters that will be resent, and about cause IDs that match several causes."""
    for topic, count in choice.resent_after.most_common():
        yield f"{_already_sent_text(topic, count)} and will be resent."
    for wanted in change.causes:
        ids = sorted(cause.id for cause in choice.causes if wanted in (cause.id, cause.outer_id))
        if len(ids) > 1:
            names = ", ".join(ids[:_MAX_LISTED]) + (", …" if len(ids) > _MAX_LISTED else "")
            yield f"Cause ID {wanted} matches {len(ids):,} causes with the same outer exception: {names}."


def _consumer_warnings(
    name: str, count: int, groups: Sequence[ReadingGroup] | None, choice: SendBackSelection
) -> Iterator[str]:
    """Warn about the consumer groups that will receive the records again, or that there are none."""
    records = "this record" if count == 1 else f"these {count:,} records"
    if groups is None:
        yield f"Every consumer group of {name} will receive {records} again. The groups could not be listed."
        return
    if not groups:
        yield f"No consumer group that you can describe reads {name}, so {records} may never be processed."
        return
    failed = [group for group in groups if group.group in choice.failed_groups]
    others = [group for group in groups if group.group not in choice.failed_groups]
    if failed:
        yield f"{_format_groups(failed)} failed to process records from {name} and will receive {records} again."
    if others:
        reads = f"{'also ' if failed else ''}{'reads' if len(others) == 1 else 'read'}"
        yield f"{_format_groups(others)} {reads} {name} and will receive {records} a second time."


def _format_groups(groups: Sequence[ReadingGroup]) -> str:
    """Return a phrase such as "Consumer groups billing, audit (no members)"."""
    names = ", ".join(group.group if group.members else f"{group.group} (no members)" for group in groups)
    return f"Consumer group {names}" if len(groups) == 1 else f"Consumer groups {names}"


def _partition_warnings(change: SendBack, target: TargetTopic, choice: SendBackSelection) -> Iterator[str]:
    """Warn about records whose partition changes, does not match their key or is a guess."""
    name = target.topic.name
    count = len(target.topic.partitions)
    moved = f"{format_dead_letter_count(choice.moved[name])} will go to a different partition than before"
    if target.grown_from is not None:
        yield (
            f"{name} appears to have grown from {target.grown_from:,} to {count:,} partitions, so {moved} "
            f"(by key, using {target.partitioner or target.guess})."
        )
    elif choice.moved[name]:
        yield f"{name} now has only {counted(count, 'partition')}, so {moved}."
    elif not target.is_sampled and change.to is None:
        yield f"{name} could not be read to check for added partitions. Each record keeps its original partition."
    if target.partitioner is not None and (misplaced := choice.misplaced[name]):
        yield (
            f"{format_dead_letter_count(misplaced)} will keep the original partition, "
            f"although {target.partitioner} would choose a "
            f"different one. There is not enough evidence that partitions were added to {name}."
        )
    if guessed := choice.guessed[name]:
        reason = "has too few keys to identify" if target.is_sampled else "could not be read to identify"
        yield (
            f"ktui guessed the partition for {format_dead_letter_count(guessed)} "
            f"using {target.guess}, because {name} {reason} "
            "its partitioner. A wrong guess splits a key across two partitions. Use --partitioner to specify "
            "the partitioner."
        )


def _target_warnings(change: SendBack, target: TargetTopic, choice: SendBackSelection) -> Iterator[str]:
    """Warn about the target topic's missing Read permission, offline partitions and retention."""
    name = target.topic.name
    if target.is_unreadable and choice.in_transactions:
        yield (
            f"You are not authorized to read {name}. After an interruption, the last batch cannot be checked and "
            "may be duplicated."
        )
    if leaderless := target.topic.leaderless:
        yield (
            f"{name} has {counted(len(leaderless), 'offline partition')} "
            f"out of {len(target.topic.partitions):,}."
        )
    if change.keeps_timestamp:
        yield f"The records keep their timestamps, so retention in {name} may delete them before they are consumed."
