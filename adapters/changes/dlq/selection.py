"""Selects the dead letters to send back, builds the records to produce, and explains why others are skipped."""

import asyncio
import time
from collections import Counter, defaultdict
from collections.abc import AsyncIterable, Mapping, Sequence, Set
from dataclasses import dataclass, field, replace
from pathlib import Path
from threading import Event
from typing import Final, NamedTuple

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.dlq.comparison import Comparison
from ktui.adapters.changes.dlq.newer_values import NewerValues, Replacement
from ktui.adapters.changes.dlq.targets import TargetTopic, inspect_target, resample_target
from ktui.adapters.changes.harms import Harm
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.optional_reads import best_effort, unknown_to_none
from ktui.adapters.cluster.topic_names import is_internal_name
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import AuthorizationError
from ktui.adapters.common.masking import Masks
from ktui.adapters.dlq.causes import MAX_COUNTED_DEAD_LETTERS
from ktui.adapters.dlq.dead_letter import (
    MAX_SEND_BACKS,
    SENT_BACK_HEADER,
    DeadLetter,
    FailureCause,
    RecordId,
    application_headers,
    parse_dead_letter,
    times_sent_back,
)
from ktui.adapters.dlq.journal import BatchOutcome, JournalState
from ktui.adapters.dlq.originals import OriginalFetcher, has_same_bytes
from ktui.adapters.dlq.receipts import Receipt
from ktui.adapters.records.partitioning.learner import PartitionGrowthDetector
from ktui.adapters.records.record import Record
from ktui.adapters.records.writing.new_records import NewRecord
from ktui.adapters.records.writing.record_sizes import JAVA_LIMIT, batch_size, fits_compressed
from ktui.frozen import frozen

DEFAULT_SEND_RATE: Final = 100
DEFAULT_TRIAL_WAIT_S: Final = 5
CAME_BACK_TWICE: Final = "already sent back twice, and failed again both times"
NO_ORIGIN: Final = "no header identifies the source topic. Choose a target topic with --to"
_MAX_TOPIC_NAME_LENGTH: Final = 249
_MAX_LISTED_TOPICS: Final = 3


@dataclass
class SendBackSelection:
    """The dead letters that a plan selected, with the statistics that the plan reports.

    Exactly these records are sent, regardless of what arrives in the topic later.
    """

    topic_id: bytes | None
    journal: Path
    firsts: Mapping[int, int]
    """The log start offset of each partition of the dead-letter topic."""
    masks: Masks
    record_ids: set[RecordId] = field(default_factory=set)
    causes: Counter[FailureCause] = field(default_factory=Counter)
    by_target: Counter[str] = field(default_factory=Counter)
    targets: dict[str, TargetTopic | None] = field(default_factory=dict)
    """Every target topic that was looked up, mapped to None if it does not exist."""
    failed_groups: set[str] = field(default_factory=set)
    moved: Counter[str] = field(default_factory=Counter)
    """The number of records that will go to a different partition than they came from, by target topic."""
    left: Counter[str] = field(default_factory=Counter)
    """The number of dead letters that cannot be sent, by reason."""
    without_headers: int = 0
    """The number of dead letters that lack the application's headers and cannot get them from the original."""
    unread: tuple[str, ...] = ()
    """The reasons why the topic may contain more matching dead letters than were read."""
    sent_before: int = 0
    met: set[str] = field(default_factory=set)
    """The IDs of the requested causes that were found in the topic."""
    broken_off: tuple[int, BatchOutcome] | None = None
    """The size and state of an earlier run's last batch, if its outcome is unknown."""
    in_transactions: bool = True
    history: Mapping[str | None, Set[RecordId]] = field(default_factory=dict)
    """The dead letters that earlier runs sent, by target topic. The key is None if the topic was not recorded."""
    sent_before_to: Counter[str | None] = field(default_factory=Counter)
    """The `sent_before` count, broken down by the topic that the records were sent to."""
    sent_elsewhere: int = 0
    """The number of already sent records that went to a different topic than this run would use."""
    resent: dict[RecordId, str | None] = field(default_factory=dict)
    """The dead letters that will be sent again, mapped to their target, or to None if the target already
    received them.
    """
    resent_after: Counter[str | None] = field(default_factory=Counter)
    """The number of resent dead letters, by the topic that they were sent to before."""
    undescribable: set[str] = field(default_factory=set)
    """The target topics on which the principal lacks Describe."""
    skips_unwritable: bool = True
    """Whether to skip letters whose target denies Write, so that they do not block the others."""
    payloads_from: Counter[str] = field(default_factory=Counter)
    """The number of incomplete dead letters whose key and value are copied from the original, by source topic."""
    comparison: Comparison = field(default_factory=Comparison)
    growth: dict[str, PartitionGrowthDetector | None] = field(default_factory=dict)
    misplaced: Counter[str] = field(default_factory=Counter)
    """The number of records whose key maps to a different partition than they came from, by target topic."""
    guessed: Counter[str] = field(default_factory=Counter)
    """The number of records whose partition is chosen by a guessed partitioner, by target topic."""
    guessed_tombstones: Counter[str] = field(default_factory=Counter)
    """The number of tombstones among the `guessed` records."""
    oldest_kept_ms: dict[str, int] = field(default_factory=dict)
    """The oldest timestamp that a record keeps, by target topic."""
    lost: Mapping[tuple[str, RecordId], Receipt] = field(default_factory=dict)
    """The earlier deliveries whose target has since been recreated or truncated."""
    replacements: defaultdict[str, dict[RecordId, Replacement]] = field(
        default_factory=lambda: defaultdict(dict)
    )
    """The selected records that go to each topic that may be compacted."""
    newer_values: Mapping[str, NewerValues] = field(default_factory=dict)
    """The scans of the topics whose newer values must not be replaced."""
    superseded: list[RecordId] = field(default_factory=list)
    """The dead letters that are skipped, because they would replace a newer value."""
    harms_of_skipped: Sequence[Harm] = ()
    """The other harms that the phrase for the `superseded` dead letters would accept."""
    fingerprints: dict[str, dict[int, list[RecordId]]] = field(default_factory=dict)
    """The selected dead letters by target topic, and by the `fingerprint` of the record to be written."""
    receipts: Mapping[str | None, Sequence[Receipt]] = field(default_factory=dict)
    """The receipt of each dead letter in `history` that its target still has."""
    in_doubt: Set[RecordId] = frozenset()
    """The dead letters of the batch that is `broken_off`."""

    def reason_to_keep_newer(self, prepared: OutgoingRecord) -> str | None:
        """Return why a record must not be written to its topic, or None. A superseded one is noted."""
        if prepared.record.key is None or (scan := self.newer_values.get(prepared.topic)) is None:
            return None
        if prepared.dead_letter.id not in scan.replacements:
            return f"not checked for a newer value in {prepared.topic}. Run the command again"
        if not scan.is_superseded(prepared.dead_letter.id):
            return None
        self.superseded.append(prepared.dead_letter.id)
        target = self.targets[prepared.topic]
        assert target is not None
        return f"the key has a newer value in {prepared.topic}, which {target.compaction_clause}"

    def unsent(self, sent: JournalState) -> set[RecordId]:
        """Return the planned letters that no other run has sent since the plan was made."""
        again = {
            record_id
            for record_id, target in self.resent.items()
            if target is None
            or record_id not in sent.by_target.get(target, ())
            or sent.receipt(target, record_id).is_lost
        }
        return (self.record_ids - sent.record_ids) | again

    @property
    def written_to(self) -> list[TargetTopic]:
        """Return the target topics that will receive records, starting with the one that gets the most."""
        return [
            target for name, _ in self.by_target.most_common() if (target := self.targets[name]) is not None
        ]


@dataclass
class SendBackProgress:
    """The progress of a send-back run, updated while records are sent."""

    sent: int = 0
    came_back: list[FailureCause] = field(default_factory=list)
    """The causes whose trial record failed again. Their other dead letters are not sent."""
    stop: Event = field(default_factory=Event)
    """An event that any thread can set to stop the run after the current batch."""


@frozen
class SendBack(Change):
    """A request to send back a topic's dead letters that have not been sent yet, oldest first."""

    topic: str
    causes: tuple[str, ...] = ()
    """The IDs of the causes to send back. If empty, all causes are included."""
    first: int | None = None
    rate: int = DEFAULT_SEND_RATE
    to: str | None = None
    """The target topic, or None to send each record to its source topic."""
    wait_s: int = DEFAULT_TRIAL_WAIT_S
    """How long to wait for the first record of a cause to fail again before sending the rest."""
    keeps_timestamp: bool = False
    without_transactions: bool = False
    only: tuple[int, int] | None = None
    """The partition and offset of a single dead letter to send."""
    choice: SendBackSelection | None = field(default=None, compare=False)
    tally: SendBackProgress = field(default_factory=SendBackProgress, compare=False)
    resends: bool = False
    """Whether to include records that were already sent to another topic, or with `only`, even to the same topic."""
    partitioner: str | None = None
    """The partitioner to use instead of the one inferred from the target's records."""
    replaces_newer: bool = False
    """Whether to include the records whose key has a newer value in a compacted topic, which is a harm."""

    @property
    def transactional_id(self) -> str:
        """Return the transactional ID, which all runs share so that each ends the previous open transaction."""
        return f"ktui-send-back-{self.topic}"


class OutgoingRecord(NamedTuple):
    """A dead letter that is ready to be produced, with its target topic and partition."""

    dead_letter: DeadLetter
    topic: str
    partition: int
    record: NewRecord
    size: int
    lacks_headers: bool


def fingerprint(record: Record | NewRecord) -> int:
    """Return a hash that is the same whoever sends a dead letter back. It is valid only within this process."""
    return hash((record.key, record.value, times_sent_back(record.headers)))


async def select_dead_letters(
    admin: BrokerAdmin,
    change: SendBack,
    choice: SendBackSelection,
    records: AsyncIterable[Record],
    sent: Set[RecordId],
) -> None:
    """Scan the records and add the matching dead letters that can be sent to `choice`. Raises AdapterError."""
    originals = OriginalFetcher(admin)
    async for record in records:
        dead_letter = parse_dead_letter(record)
        ids = {dead_letter.cause.id, dead_letter.cause.outer_id}
        if change.causes and ids.isdisjoint(change.causes):
            continue
        choice.met |= ids
        name = change.to or dead_letter.cause.topic
        if dead_letter.id in sent and _skip_if_already_sent(change, choice, dead_letter.id, name):
            continue
        if name is not None and name not in choice.targets:
            await _add_target(admin, change, choice, name, dead_letter)
        prepared = await prepare_outgoing(change, choice, dead_letter, originals)
        if isinstance(prepared, str):
            choice.left[prepared] += 1
            continue
        if reason := choice.reason_to_keep_newer(prepared):
            choice.left[reason] += 1
            continue
        _add_to_selection(choice, prepared, was_sent=dead_letter.id in sent)
        _count_partition_changes(choice, prepared)
        if not dead_letter.is_partial:
            await choice.comparison.add(prepared.dead_letter, originals)
        if len(choice.record_ids) >= min(change.first or MAX_COUNTED_DEAD_LETTERS, MAX_COUNTED_DEAD_LETTERS):
            break
    _detect_added_partitions(choice)


def _previous_target(choice: SendBackSelection, record_id: RecordId, target: str | None) -> str | None:
    """Return where a letter was sent before, preferring this target; None if it was not recorded."""
    topics = [topic for topic, record_ids in choice.history.items() if topic and record_id in record_ids]
    return target if target in topics else next(reversed(topics), None)


def _skip_if_already_sent(
    change: SendBack, choice: SendBackSelection, record_id: RecordId, target: str | None
) -> bool:
    """Return whether a letter that was sent before is skipped, and count it if so."""
    previous = _previous_target(choice, record_id, target)
    if (target, record_id) in choice.lost:
        # Consumers may have processed the record before it was lost, so the user decides.
        if not change.resends:
            reason = (
                f"{target} was recreated or truncated after the last send-back. Use --resend to send again"
            )
            choice.left[reason] += 1
        return not change.resends
    # Skipping what this target already has makes an interrupted --resend safe to repeat.
    if change.resends and (previous is None or previous != target or change.only is not None):
        return False
    choice.sent_before += 1
    choice.sent_before_to[previous] += 1
    choice.sent_elsewhere += previous is not None and target not in (None, previous)
    return True


async def _add_target(
    admin: BrokerAdmin, change: SendBack, choice: SendBackSelection, name: str, first: DeadLetter
) -> None:
    """Look up a target topic and store it in the selection, as None if it is missing or cannot be described."""
    try:
        topic = await admin.topic(name)
    except AuthorizationError:
        choice.undescribable.add(name)
        topic = None
    if topic is None:
        choice.targets[name] = None
        return
    target = await inspect_target(admin, topic)
    came_from = _source_partition(first.with_origin_in(name), name)
    is_by_key = first.record.key is not None and not target.has_partition(came_from)
    is_unknown = not (change.partitioner or target.partitioner) and len(topic.partitions) > 1
    # Later dead letters may need a guess too: usually with --to, and at the cost of a harm in a compacted topic.
    may_guess = is_by_key or change.to is not None or target.may_be_compacted
    if may_guess and is_unknown and target.guess and target.is_sampled:
        target = unknown_to_none(await best_effort(resample_target(admin, target))) or target
    choice.targets[name] = target = replace(target, partitioner=change.partitioner or target.partitioner)
    choice.growth[name] = target.growth()


def _add_to_selection(choice: SendBackSelection, prepared: OutgoingRecord, *, was_sent: bool) -> None:
    """Add a record to the selection and update its counters."""
    dead_letter = prepared.dead_letter
    choice.record_ids.add(dead_letter.id)
    choice.causes[dead_letter.cause] += 1
    choice.by_target[prepared.topic] += 1
    choice.without_headers += prepared.lacks_headers
    target = choice.targets[prepared.topic]
    record = prepared.record
    if dead_letter.id not in choice.in_doubt:
        same = choice.fingerprints.setdefault(prepared.topic, {}).setdefault(fingerprint(record), [])
        same.append(dead_letter.id)
    if (kept_ms := record.timestamp_ms) is not None:
        choice.oldest_kept_ms[prepared.topic] = min(
            kept_ms, choice.oldest_kept_ms.get(prepared.topic, kept_ms)
        )
    if target is not None and target.may_be_compacted and record.key is not None:
        choice.replacements[prepared.topic][dead_letter.id] = Replacement.of(
            dead_letter, prepared.topic, prepared.partition, record.key, record.value
        )
    if (group := dead_letter.group) is not None:
        choice.failed_groups.add(group)
    if dead_letter.is_partial and dead_letter.origin is not None:
        choice.payloads_from[dead_letter.origin.topic] += 1
    if was_sent:
        previous = _previous_target(choice, dead_letter.id, prepared.topic)
        is_in_target = previous == prepared.topic and (previous, dead_letter.id) not in choice.lost
        choice.resent[dead_letter.id] = None if is_in_target else prepared.topic
        choice.resent_after[previous] += 1


def _count_partition_changes(choice: SendBackSelection, prepared: OutgoingRecord) -> None:
    """Update the selection's counts of records whose partition is guessed, has moved or does not match their key."""
    target = choice.targets[prepared.topic]
    growth = choice.growth.get(prepared.topic)
    assert target is not None
    key = prepared.record.key
    came_from = _source_partition(prepared.dead_letter, prepared.topic)
    if target.is_guess(key, came_from):
        choice.guessed[prepared.topic] += 1
        choice.guessed_tombstones[prepared.topic] += prepared.record.value is None
    if came_from is not None and not target.has_partition(came_from):
        choice.moved[prepared.topic] += 1
    elif came_from is not None and key and growth is not None:
        choice.misplaced[prepared.topic] += growth.observe(came_from, key)


def _detect_added_partitions(choice: SendBackSelection) -> None:
    """Mark the target topics that have gained partitions, so that their records are repartitioned by key.

    This only happens if a single earlier partition count explains all of a target's records.
    """
    for target in choice.written_to:
        name = target.topic.name
        growth = choice.growth.get(name)
        if growth is None or not choice.misplaced[name]:
            continue
        earlier = growth.confirmed(is_partitioner_certain=target.partitioner is not None)
        if earlier is not None:
            choice.targets[name] = replace(target, grown_from=earlier)
            choice.moved[name] += choice.misplaced.pop(name)


async def prepare_outgoing(
    change: SendBack, choice: SendBackSelection, dead_letter: DeadLetter, originals: OriginalFetcher
) -> OutgoingRecord | str:
    """Return the record to produce for a dead letter, or the reason why it cannot be sent. Raises AdapterError."""
    target = _resolve_target(change, choice, dead_letter)
    if isinstance(target, str):
        return target
    name = target.topic.name
    dead_letter = dead_letter.with_origin_in(name)
    source = await _source_record(change, dead_letter, originals)
    if isinstance(source, str):
        return source
    if masked := await _find_lost_mask(choice.masks, dead_letter, source, name, originals):
        return (
            f"{_truncate_topic_name(masked)} has a mask that {name} lacks. Add the same mask to {name} first"
        )
    returns = max(times_sent_back(source.headers), times_sent_back(dead_letter.record.headers))
    if returns >= MAX_SEND_BACKS:
        return CAME_BACK_TWICE
    if source.key is None and target.is_compacted:
        return f"{name} is compacted and rejects records without a key"
    headers = (*application_headers(source.headers), (SENT_BACK_HEADER, b"%d" % (returns + 1)))
    timestamp = source.timestamp if change.keeps_timestamp and source.timestamp >= 0 else None
    record = NewRecord(source.value, source.key, headers, timestamp_ms=timestamp)
    size = batch_size(record)
    if (reason := await _rejection_reason(target, record, size)) is not None:
        return reason
    partition = target.partition_for(
        source.key, _source_partition(dead_letter, name), dead_letter.record.offset
    )
    if partition is None:
        return f"no known partitioner matches the keys in {name}. Choose one with --partitioner"
    lacks_headers = (
        source.topic == dead_letter.record.topic and not dead_letter.keeps_headers and len(headers) == 1
    )
    return OutgoingRecord(dead_letter, name, partition, record, size, lacks_headers)


def _source_partition(dead_letter: DeadLetter, target: str) -> int | None:
    """Return the partition of `target` that the dead letter came from, or None if it came from another topic."""
    return (
        dead_letter.origin.partition
        if dead_letter.origin is not None and dead_letter.origin.topic == target
        else None
    )


def _resolve_target(
    change: SendBack, choice: SendBackSelection, dead_letter: DeadLetter
) -> TargetTopic | str:
    """Return the topic that the letter goes to, or why it cannot go there."""
    name = change.to or dead_letter.cause.topic
    if name is None:
        return NO_ORIGIN
    if name == change.topic:
        return f"the headers name {name} itself as the source topic. Choose a target topic with --to"
    if name in choice.undescribable:
        return f"not authorized: requires Describe on topic {name}"
    target = choice.targets.get(name)
    if target is None:
        return f"topic {_truncate_topic_name(name)} does not exist"
    # For Kafka's own topics, a guard refuses the whole plan.
    if change.to is None and name.startswith("_") and not is_internal_name(name):
        return f"{name} looks like an internal topic. To send records there anyway, specify it with --to"
    if change.to is None and target.is_unwritable and choice.skips_unwritable:
        return f"not authorized: requires Write on topic {name}"
    return target


def _truncate_topic_name(name: str) -> str:
    """Return a topic name from a header, cut to the longest name that Kafka allows."""
    return name if len(name) <= _MAX_TOPIC_NAME_LENGTH else f"{name[:_MAX_TOPIC_NAME_LENGTH]}…"


async def _rejection_reason(target: TargetTopic, record: NewRecord, size: int) -> str | None:
    """Return why the target would reject the record's timestamp or size, or None if it would accept both."""
    name = target.topic.name
    limit = target.largest_batch or JAVA_LIMIT
    if record.timestamp_ms is not None and (
        reason := target.timestamp_limits.violation(name, record.timestamp_ms, time.time_ns() // 1_000_000)
    ):
        return f"{reason}. Omit --keep-timestamp to use the current time"
    if size <= limit or await asyncio.to_thread(fits_compressed, record, limit):
        return None
    too_large = f"the record exceeds {limit:,} bytes even when compressed"
    if target.largest_batch is None:
        return f"{too_large}, and ktui could not read max.message.bytes for {name}"
    return f"{too_large} (max.message.bytes of {name})"


async def _find_lost_mask(
    masks: Masks, dead_letter: DeadLetter, source: Record, target: str, originals: OriginalFetcher
) -> str | None:
    """Return a topic whose masked fields would become readable if the record were sent to the target, or None."""
    if not masks.rules:
        return None
    # A copied original may itself be a dead letter, and it is sent without the headers that mask it.
    topics = [*dead_letter.source_topics, *parse_dead_letter(source).source_topics]
    # The dead-letter topic's own masks do not matter for a record that returns to where it already was.
    returns = target == dead_letter.cause.topic
    if returns and dead_letter.may_inherit_origin:
        original = await originals.fetch(dead_letter)
        returns = isinstance(original, Record) and _is_original(dead_letter, original)
    if not returns:
        topics.append(dead_letter.record.topic)
    for part in RecordPart:
        masked_fields = {rule.field for rule in masks.rules_for(target, part)}
        for topic in topics:
            if None not in masked_fields and any(
                rule.field not in masked_fields for rule in masks.rules_for(topic, part)
            ):
                return topic
    return None


async def _source_record(
    change: SendBack, dead_letter: DeadLetter, originals: OriginalFetcher
) -> Record | str:
    """Return the record to send, or the reason why there is none.

    The record has the original's timestamp if that is wanted and known. The original replaces the dead letter
    only if the dead letter lacks part of it.
    """
    record = dead_letter.record
    timestamp = dead_letter.original_timestamp if change.keeps_timestamp else None
    if timestamp is not None:
        record = record._replace(timestamp=timestamp)
    needs_proof = (change.to is None or dead_letter.is_partial) and dead_letter.may_inherit_origin
    needs_timestamp = change.keeps_timestamp and timestamp is None
    if dead_letter.keeps_headers and not (dead_letter.is_partial or needs_proof or needs_timestamp):
        return record
    original = await originals.fetch(dead_letter)
    is_same = isinstance(original, Record) and _is_original(dead_letter, original)
    if needs_proof and not is_same:
        return _unverified_origin_reason(dead_letter)
    if isinstance(original, str):
        return f"the key or value is missing, and {original}" if dead_letter.is_partial else record
    if dead_letter.is_partial or (is_same and not dead_letter.keeps_headers):
        return original
    return record._replace(timestamp=original.timestamp) if is_same and needs_timestamp else record


def _is_original(dead_letter: DeadLetter, original: Record) -> bool:
    """Return whether the dead letter's bytes confirm that `original` is the record that it came from."""
    if dead_letter.is_partial:
        return dead_letter.record.value is not None and dead_letter.record.value == original.value
    return has_same_bytes(dead_letter, original)


def _unverified_origin_reason(dead_letter: DeadLetter) -> str:
    """Return the reason for skipping a dead letter whose source topic cannot be verified."""
    topics = [_truncate_topic_name(topic) for topic in dead_letter.source_topics]
    names = ", ".join(topics[:_MAX_LISTED_TOPICS]) + (", …" if len(topics) > _MAX_LISTED_TOPICS else "")
    doubt = f"the header that names {names} may be inherited from another record"
    doubt = f"the headers name several source topics ({names})" if len(topics) > 1 else doubt
    if dead_letter.is_partial:
        return f"the key or value is missing and cannot be copied safely, because {doubt}"
    return f"{doubt}, and no identical original record was found. Choose the target topic with --to"
