"""Produces records to an existing topic, as one change with one audit entry regardless of the number of records."""

import asyncio
from collections.abc import AsyncIterable, Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import repeat
from pathlib import Path
from typing import Final

from ktui.adapters.changes.change import (
    Change,
    ChangeSubject,
    Confirmation,
    DocumentedChange,
    PermissionTemplate,
    SubjectKind,
)
from ktui.adapters.changes.evidence import ChangeEvidence, acknowledged_evidence
from ktui.adapters.changes.harm_evidence import Unread
from ktui.adapters.changes.harms import (
    AskAboutHarms,
    Findings,
    Harm,
    HarmCheck,
    harms_to_confirm,
    unmeasured_warnings,
)
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.kept_timestamps import check_expiry, replaces_timestamps
from ktui.adapters.changes.key_placement import AUTO, NAME_A_PARTITIONER, KeyPlacement, sample_key_placement
from ktui.adapters.changes.operation import ApplyContext, Operation, PlanContext
from ktui.adapters.changes.optional_reads import (
    BEST_EFFORT_TIMEOUT_S,
    UNKNOWN,
    best_effort,
    optional_reads_timeout,
)
from ktui.adapters.changes.plan import ChangePlan, ChangeStage, PlanDraft, TopicImpact
from ktui.adapters.changes.preconditions import Precondition, Preconditions
from ktui.adapters.changes.target_configs import Withheld, known_configs, read_target_configs
from ktui.adapters.changes.topics.remote_metadata import (
    OVERRIDE,
    remote_metadata_refusals,
    remote_metadata_warnings,
)
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.protocol.topic_settings import topic_settings
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.common.concurrency import in_background
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    ConfigError,
    GuardError,
    RequestError,
    UnknownOutcomeError,
)
from ktui.adapters.common.formats import counted
from ktui.adapters.common.parsing.fields import (
    Field,
    FieldTimeContext,
    parse_positive_number,
    parse_whole_number,
    split_lines,
)
from ktui.adapters.common.parsing.sizes import parse_size_bytes
from ktui.adapters.common.request_errors import kafka_error
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.records.partitioning.partitioners import DEFAULT_PARTITIONER, PARTITIONERS
from ktui.adapters.records.writing.buffered_writer import BufferedWriter
from ktui.adapters.records.writing.line_report import LineReport
from ktui.adapters.records.writing.new_records import (
    NewRecord,
    NewRecords,
    ProduceResult,
    has_any,
    line_prefix,
)
from ktui.adapters.records.writing.preparation import RecordPreparer
from ktui.adapters.records.writing.record_sizes import (
    JAVA_LIMIT,
    RecordTooLargeError,
    SizeLimit,
    batch_size,
    record_size_limit,
)
from ktui.frozen import frozen

Records = AsyncIterable[NewRecords | tuple[Harm, ...] | None]
"""A stream of records to produce, in batches of those that arrived together.

A None item means that no record is ready, so the buffered records are sent and their acknowledgement is
awaited. Harms must be confirmed before the records that follow them are written.
"""


def _parse_size(text: str, now: FieldTimeContext) -> int:
    """Parse a positive size in bytes, such as `1000000`, `20M` or `1 GiB`."""
    return parse_positive_number(str(parse_size_bytes(text)) if any(map(str.isalpha, text)) else text, now)


def _parse_partitioner(text: str, now: FieldTimeContext) -> str:
    """Parse the name of a partitioner or `auto`, in any letter case."""
    del now
    if text.lower() not in (AUTO, *PARTITIONERS):
        raise ValueError(f"must be one of {AUTO}, {', '.join(PARTITIONERS)}")
    return text.lower()


KEY: Final = Field("key", "Key", "Use this key for every record.", option="--key", metavar="KEY", may_be_blank=True,
                   hint="empty: none")  # fmt: skip
HEADERS: Final = Field("headers", "Headers", "Add this header to every record (repeatable).", option="--header",
                       metavar="NAME=VALUE", is_many=True, split=split_lines,
                       hint="NAME=VALUE, one per line")  # fmt: skip
PARTITION: Final = Field("partition", "Partition",
      "Produce to this partition.  [default: chosen by key]",
                         option="--partition", metavar="P", read=parse_whole_number,
                         hint="empty: chosen by key")  # fmt: skip
_INPUT_FIELDS: Final = (
    Field("partitioner", "Partitioner",
          "Map keys to partitions with this partitioner, such as murmur2 (Java), crc32 (librdkafka) or fnv1a "
          f"(Sarama). {AUTO} fails if it cannot detect one.  [default: detected from the topic's newest keys, or "
          f"else {DEFAULT_PARTITIONER}]",
          option="--partitioner", metavar="NAME", read=_parse_partitioner),
    Field("key_separator", "Separator",
          "Split each line into key and value at the first SEP (\\t for a tab). Blank lines are skipped.",
          option="--key-separator", metavar="SEP", may_be_blank=True),
    Field("null_marker", "Null", "Treat a key or value equal to TEXT as null. A null value is a tombstone.",
          option="--null-marker", metavar="TEXT", may_be_blank=True),
    Field("is_single_record", "Single record",
          "Write the whole input, such as a file or an indented JSON document, as one record.",
          option="--single-record", is_flag=True),
    Field("as_json", "JSON", "Read lines in the format that `ktui tail --json` prints.", option="--json", is_flag=True),
    Field("keep_partition", "Same partition", "With --json, keep each record's partition.",
          option="--keep-partition", is_flag=True),
    Field("keep_timestamp", "Same timestamp", "With --json, keep each record's timestamp.",
          option="--keep-timestamp", is_flag=True),
    Field("keep_bytes", "Same bytes",
          "Keep a leading byte-order mark and the carriage returns of Windows line endings.", option="--keep-bytes",
          is_flag=True),
    Field("largest_record", "Largest record",
          f"Record size limit to use if the topic's max.message.bytes cannot be read.  [default: {JAVA_LIMIT}]",
          option="--max-record-size", metavar="SIZE", read=_parse_size, first=str(JAVA_LIMIT)),
    Field("schema_registry", "Registry",
          "Encode records with the latest schemas from this Schema Registry (Confluent-compatible).",
          option="--schema-registry", metavar="URL"),
    Field("value_subject", "Value subject", "Subject of the value schema.  [default: TOPIC-value]",
          option="--value-subject", metavar="SUBJECT"),
    Field("key_subject", "Key subject", "Subject of the key schema.  [default: TOPIC-key]",
          option="--key-subject", metavar="SUBJECT"),
    Field("message", "Message", "Protobuf message type to use.  [default: the first in the schema]",
          option="--message", metavar="NAME"),
    Field("names_in_headers", "Schema in headers",
          "Identify the schema in a header instead of a payload prefix. Requires Confluent 8 or later.",
          option="--schema-in-headers", is_flag=True),
)  # fmt: skip
"""The options that control how the CLI turns input lines into records. The form only asks for a single record."""


@dataclass
class ProduceProgress:
    """The progress of a produce operation. `landed` holds the acknowledged records by partition."""

    landed: dict[int, ProduceResult] = field(default_factory=dict)
    stopped_by: AdapterError | None = None
    """The error that ended the operation early, after some records were already stored."""
    lines: LineReport | None = None
    """The state of the input's lines, if the operation ended early."""
    harms: list[Harm] = field(default_factory=list)
    """The harms that were found in the input, whether or not they were confirmed."""
    limit: SizeLimit | None = None
    """The record size limit. Set before the first record is read from the input."""

    @property
    def records(self) -> int:
        """Return the total number of acknowledged records."""
        return sum(landed.records for landed in self.landed.values())


async def _confirm_nothing(harms: Sequence[Harm], confirmation: Confirmation) -> None:
    del harms, confirmation


@frozen
class Produce(Change):
    """A request to produce records to a topic. `records` is iterated once, and `tally` tracks the progress."""

    topic: str
    records: Records = field(compare=False)
    tally: ProduceProgress = field(compare=False, default_factory=ProduceProgress)
    origin: str = "standard input"
    """The source of the records, for the audit log."""
    seen: TopicDescription | None = field(compare=False, default=None)
    """The topic's metadata when the plan was made."""
    largest_record: int | None = None
    """The value of --max-record-size, used if the topic's own limit cannot be read. None in the console."""
    partitioner: str | None = None
    """The value of --partitioner. Without a name, the partitioner is detected."""
    has_keys: bool = False
    """Whether records are known to be partitioned by key. Otherwise detection waits for the first such record."""
    warn: Callable[[int, str], None] = field(compare=False, default=lambda number, warning: None)
    """Receives a line number and a warning, before that record is written."""
    configs: Mapping[str, str] | Unread = field(compare=False, default_factory=dict)
    """The topic's configs when the plan was made."""
    placement: KeyPlacement | None = field(compare=False, default=None)
    """The partitions of the topic's keys, if planning sampled them."""
    ignores_tiered_storage: bool = False
    """Whether the topic may be the index of tiered storage."""
    writer: Awaitable[BufferedWriter] | None = field(compare=False, default=None, kw_only=True)
    """The writer, if `starting_writer` has requested its producer ID ahead of time."""
    typed_key: bytes | None = field(compare=False, default=None, kw_only=True, repr=False)
    """The key of every record, if the user typed it and no schema encodes it."""
    has_text_keys: bool = field(compare=False, default=False, kw_only=True)
    """Whether the input can express keys only as text, so that a number may stand for a binary key."""
    key_sample: KeyPlacement | None = field(compare=False, default=None, kw_only=True)
    """Set by planning if it sampled the topic's keys to compare them with `typed_key`."""
    key_warning: str = field(compare=False, default="", kw_only=True)
    """Set by planning if `typed_key` does not have the format of the topic's keys."""
    ask: AskAboutHarms = field(compare=False, default=_confirm_nothing, kw_only=True)
    note: Callable[[str], None] = field(compare=False, default=lambda warning: None, kw_only=True)
    """Receives the warnings about a partitioner that is detected after planning."""
    state_directory: Path = field(compare=False, default=Path(), kw_only=True)
    """Set by planning. It receives the list of unwritten lines after a failure."""

    @property
    def detects_partitioner(self) -> bool:
        """Return whether the planned change needs a sample of the topic's keys to place a key."""
        assert self.seen is not None
        return self.partitioner in (None, AUTO) and len(self.seen.partitions) > 1


class ProduceOperation(Operation[Produce]):
    """The operation that produces a stream of records and waits for all in-sync replicas to acknowledge them."""

    name = "produce"
    change = Produce
    documented_changes = (
        DocumentedChange(
            "produce records", "produce", PermissionTemplate(AclOperation.WRITE, SubjectKind.TOPIC)
        ),
    )
    done = "written to"
    overlaps_checks = True
    plans_from_brokers = False
    fields = (
        Field("topic", "Topic", metavar="TOPIC", is_needed=True, is_here=True),
        KEY,
        HEADERS,
        PARTITION,
        *_INPUT_FIELDS,
        OVERRIDE,
    )

    def subject(self, change: Produce) -> ChangeSubject:
        return ChangeSubject.topics(change.topic)

    def command_args(self, change: Produce) -> tuple[str, ...]:
        option = () if change.partitioner is None else ("--partitioner", change.partitioner)
        override = (OVERRIDE.option,) if change.ignores_tiered_storage else ()
        return ("produce", Positional(change.topic), *option, *override)

    def kafka_command_args(self, change: Produce) -> tuple[str, ...]:
        return ("kafka-console-producer.sh", "--topic", change.topic)

    async def plan(self, context: PlanContext, change: Produce) -> PlanDraft:
        topic, configs = await asyncio.gather(
            _require_topic(context.admin, change), read_target_configs(context.admin, change.topic)
        )
        change = replace(change, seen=topic, configs=configs, state_directory=context.state_directory)
        placement = None
        if change.has_keys and change.detects_partitioner:
            placement = await _detect_partitioner(context.admin, change, context.target.timeout_s)
        partitioner = change.partitioner if placement is None else placement.partitioner
        key_warnings = () if placement is None else tuple(placement.warnings())
        if _is_number(change.typed_key):
            change = replace(change, key_sample=placement or await _sample_key_format(context.admin, topic))
        if change.key_sample and (key_warning := change.key_sample.text_key_warning()):
            change = replace(change, key_warning=key_warning)
            key_warnings = (key_warning, *key_warnings)
        leaderless = len(topic.leaderless)
        warning = (
            f"{leaderless} of {counted(len(topic.partitions), 'partition')} {'is' if leaderless == 1 else 'are'} "
            "offline (no leader)."
        )
        return PlanDraft(
            replace(change, placement=placement),
            request=f"Produce to {topic.name}, acknowledged by all in-sync replicas",
            undo="not possible. Produced records cannot be withdrawn.",
            receiver="the partition leaders",
            facts=() if partitioner in (None, AUTO) else (f"partitioner   {partitioner}",),
            warnings=(
                *remote_metadata_warnings(topic.name),
                *([warning] if leaderless else []),
                *key_warnings,
            ),
            impact=TopicImpact(len(topic.partitions), None, topic_id=topic.id, is_internal=topic.is_internal),
            refusals=remote_metadata_refusals(topic.name, is_overridden=change.ignores_tiered_storage),
            harm_checks=_previewed_harms(change, placement) if context.target.is_dry_run else (),
        )

    def parameters(self, plan: ChangePlan, change: Produce) -> Mapping[str, object]:
        return {"origin": change.origin}

    def preconditions(self, change: Produce) -> Preconditions:
        def check(topic: TopicDescription) -> None:
            if change.seen is not None and topic.id != change.seen.id:
                text = f"Topic {change.topic} has been deleted and recreated since the plan was made."
                raise kafka_error(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, f"{text} Nothing was written.")

        yield Precondition("topic", change.seen or UNKNOWN, partial(_require_topic, change=change), check)

    def interruption_message(self, change: Produce, stage: ChangeStage) -> str:
        """Return a message that says how many records were written before the interruption."""
        if stage is ChangeStage.CHECKING:
            return super().interruption_message(change, stage)
        written = f"Interrupted. {_written_count_text(change.tally)} to {change.topic}."
        return " ".join((written, *_line_messages(change.tally)))

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: Produce) -> ChangeEvidence:
        writer = await (change.writer or _create_writer(context.admin, change))
        try:
            try:
                await writer.start()
                context.report_sent(plan)
                limit = _size_limit(change, writer)
                change.tally.limit = limit
                await _write_records(context, change, writer, limit)
            except asyncio.CancelledError:
                # Like Kafka's own producer, still write the records that were already accepted.
                await best_effort(writer.flush())
                raise
            finally:
                try:
                    await writer.close()
                finally:  # The task may be cancelled here too.
                    change.tally.landed.update(writer.landed)
        except (AdapterError, asyncio.CancelledError) as error:
            change.tally.lines = writer.line_report.saved(change.state_directory)
            if isinstance(error, asyncio.CancelledError):
                raise
            return _handle_write_error(change, error)
        return acknowledged_evidence(f"{_written_count_text(change.tally)} to {change.topic}.")


@contextmanager
def starting_writer(admin: BrokerAdmin, plan: ChangePlan) -> Iterator[ChangePlan]:
    """Yield the plan to apply, whose producer ID shares a round trip with the final checks on a distant cluster.

    An ID that is never used leaves nothing behind. Even so, none is requested for a plan that a guard refuses.
    """
    change = plan.change
    assert isinstance(change, Produce)

    async def start() -> BufferedWriter:
        writer = await _create_writer(admin, change)
        await writer.start()
        return writer

    if plan.refusals or not admin.client.pipelines_reads:
        yield plan
        return
    with in_background(start()) as started:
        yield replace(plan, change=replace(change, writer=started))


def _size_limit(change: Produce, writer: BufferedWriter) -> SizeLimit:
    is_transient = isinstance(change.configs, Unread) and change.configs.cause is not None
    return record_size_limit(
        change.topic, writer.largest_batch, change.largest_record, is_transient=is_transient
    )


async def _create_writer(admin: BrokerAdmin, change: Produce) -> BufferedWriter:
    assert change.seen is not None
    limits = {
        name: int(text)
        for name in ("max.message.bytes", "segment.bytes")
        if (text := known_configs(change.configs).get(name, "")).isdecimal()
    }
    topic = replace(change.seen, max_message_bytes=limits.get("max.message.bytes"))
    return await admin.writer(topic, limits.get("segment.bytes"))


async def _detect_partitioner(admin: BrokerAdmin, change: Produce, timeout_s: float) -> KeyPlacement:
    """Sample the topic's keys. Raises ConfigError if `--partitioner auto` finds no partitioner."""
    assert change.seen is not None
    is_compacted = topic_settings(known_configs(change.configs)).is_compacted
    placement = await sample_key_placement(admin, change.seen, is_compacted=is_compacted, within_s=timeout_s)
    if change.partitioner == AUTO:
        placement.require_fit()
    return replace(placement, withheld=change.configs) if isinstance(change.configs, Withheld) else placement


def _with_placement_advice(harm: Harm, placement: KeyPlacement) -> Harm:
    """Name the options that put a key in its partition, which confirming the harm does not."""
    advice = (
        "Choose the key's partition with --partition, or with --keep-partition for lines of `ktui tail --json`"
        if placement.unread is None
        else NAME_A_PARTITIONER
    )
    return replace(harm, message=f"{harm.message} {advice}.")


def _previewed_harms(change: Produce, placement: KeyPlacement | None) -> tuple[HarmCheck, ...]:
    """Return the harms that any record would cause, for a dry run, which reads no input."""
    harms = []
    if placement is not None:
        harms += [
            _with_placement_advice(one, placement) for one in harms_to_confirm(placement.check_any_value())
        ]
    if change.has_text_keys and change.key_sample and (harm := change.key_sample.text_key_harm()):
        harms.append(harm)
    return (HarmCheck.settled(tuple(harms)),) if harms else ()


async def _sample_key_format(admin: BrokerAdmin, topic: TopicDescription) -> KeyPlacement:
    """Sample the topic's keys for their format. Only a number is worth that, as ktui displays Long keys as numbers."""
    with optional_reads_timeout(0):  # A hung broker must not delay the write by the whole --timeout.
        return await sample_key_placement(admin, topic, is_compacted=None, within_s=BEST_EFFORT_TIMEOUT_S)


def _is_number(key: bytes | None) -> bool:
    return key is not None and key.removeprefix(b"-").isdigit()


def _has_number(keys: Sequence[bytes | None]) -> bool:
    """Return whether `_is_number` holds for any key, without a Python call for each."""
    return any(map(bytes.isdigit, map(bytes.removeprefix, filter(None, keys), repeat(b"-"))))


class _RecordChecks:
    """The checks between the input and the writer, which choose a key's partition and stop before a harm."""

    def __init__(self, context: ApplyContext, change: Produce, limit: SizeLimit) -> None:
        assert change.seen is not None
        self._context = context
        self._change = change
        self._limit = limit
        self._count = len(change.seen.partitions)
        named = None if change.partitioner == AUTO else change.partitioner
        self._preparer = RecordPreparer(change.seen, named or DEFAULT_PARTITIONER, change.warn)
        self._placement = change.placement
        self._checks_keys = change.detects_partitioner
        """False once no further key needs `_check_key`."""
        self._checks_format = True
        """False once a number among the keys has been compared with the topic's keys."""
        self._checks_timestamps = True
        """False once no further timestamp can be a finding."""
        self._warned: Findings = ()
        is_compacted = topic_settings(known_configs(change.configs)).is_compacted
        self._may_be_compacted = is_compacted or isinstance(change.configs, Withheld)
        if self._placement is not None:
            self._use_placement(self._placement)

    async def write(self, records: NewRecords, writer: BufferedWriter) -> None:
        """Pass the records to the writer. At the first that fails a check, pass those before it, and raise."""
        passed = 0
        try:
            for record in records if self._has_suspects(records) else ():
                await self._check(record)
                passed += 1
        except ConfigError, RecordTooLargeError, GuardError:
            await self._put(records[:passed], writer)
            raise
        await self._put(records, writer)

    async def _put(self, records: NewRecords, writer: BufferedWriter) -> None:
        await writer.put(records, self._preparer.partitions_for(records))

    def _has_suspects(self, records: NewRecords) -> bool:
        """Return whether `_check` may object to one of the records."""
        return (
            max(filter(None, records.partitions), default=0) >= self._count
            or not self._limit.surely_accepts(records)
            or self._has_suspect_timestamp(records)
            or self._has_suspect_placement(records)
            or self._has_suspect_key_format(records)
        )

    def _has_suspect_timestamp(self, records: NewRecords) -> bool:
        if not (self._checks_timestamps and has_any(records.timestamps_ms)):
            return False
        oldest_ms = min([timestamp for timestamp in records.timestamps_ms if timestamp is not None])
        return replaces_timestamps(self._change.configs) or bool(self._new_expiry(oldest_ms))

    def _has_suspect_placement(self, records: NewRecords) -> bool:
        if not (self._checks_keys and has_any(records.keys) and None in records.partitions):
            return False
        return self._placement is None or self._placement.checks_values or None in records.values

    def _has_suspect_key_format(self, records: NewRecords) -> bool:
        if not self._checks_format:
            return False
        if (sample := self._placement or self._change.key_sample) is not None:
            self._checks_format = bool(sample.text_key_warning())
            return self._checks_format and _has_number(records.keys)
        is_worth_a_sample = self._change.has_text_keys and (self._may_be_compacted or None in records.values)
        return is_worth_a_sample and _has_number(records.keys)

    async def _check(self, record: NewRecord) -> None:
        _check_partition(self._change.topic, record, self._count)
        if batch_size(record) > self._limit.bytes:
            await asyncio.to_thread(self._limit.check, record)
        if self._checks_timestamps and record.timestamp_ms is not None:
            await self._check_timestamp(record)
        if self._checks_keys and record.key is not None and record.partition is None:
            await self._check_key(record)
        if self._checks_format and _is_number(record.key):
            await self._check_key_format(record)

    async def accept(self, *harms: Harm) -> None:
        """Return if the user confirms the harms. Raises `GuardError` otherwise."""
        assert self._context.late_harms is not None
        self._change.tally.harms.extend(harms)
        await self._context.late_harms.accept(harms, self._change.ask)

    def _new_expiry(self, timestamp_ms: int | None) -> Findings:
        findings = check_expiry(self._change.topic, self._change.configs, timestamp_ms)
        return () if findings == self._warned else findings

    async def _check_timestamp(self, record: NewRecord) -> None:
        """Have the user confirm a timestamp that may expire at once. A warning does not excuse an older one."""
        change = self._change
        if replaces_timestamps(change.configs):
            self._checks_timestamps = False
            reason = f"{change.topic} has message.timestamp.type=LogAppendTime"
            change.warn(record.number, f"--keep-timestamp has no effect, because {reason}")
        findings = self._new_expiry(record.timestamp_ms)
        if harms := harms_to_confirm(findings):
            await self.accept(*(_at_line(harm, record) for harm in harms))
            self._checks_timestamps = False
        elif findings:
            self._warned = findings
            for warning in unmeasured_warnings([HarmCheck.settled(findings)]):
                change.warn(record.number, warning.rstrip("."))

    def _use_placement(self, placement: KeyPlacement) -> None:
        self._placement = placement
        self._preparer.partitioner = placement.partitioner
        self._checks_keys = placement.is_in_doubt

    async def _check_key(self, record: NewRecord) -> None:
        """Detect the partitioner once, and have the user confirm a record that may miss its key."""
        if (placement := self._placement) is None:
            placement = await _detect_partitioner(self._context.admin, self._change, self._context.timeout_s)
            self._use_placement(placement)
            for warning in placement.warnings():
                self._change.note(warning)
        if harms := harms_to_confirm(placement.check(record)):
            await self.accept(*(_with_placement_advice(harm, placement) for harm in harms))
            self._checks_keys = False

    async def _check_key_format(self, record: NewRecord) -> None:
        """Have the user confirm a number as text among binary keys.

        Only a record that must match its key is worth an extra sample, which a script's loop would repeat.
        """
        change = self._change
        assert change.seen is not None
        sample = self._placement or change.key_sample
        if sample is None and change.has_text_keys and (self._may_be_compacted or record.value is None):
            sample = await _sample_key_format(self._context.admin, change.seen)
        if sample is None:
            return
        self._checks_format = False
        if change.has_text_keys and (harm := sample.text_key_harm()):
            await self.accept(_at_line(harm, record))
        elif change.has_text_keys and record.value is None and (unread := sample.unread) is not None:
            # Most keys that look like numbers are text, so this is not worth a confirmation.
            change.note(
                f"If the keys of {change.topic} are binary, a number as text deletes nothing. {unread.text}"
            )
        elif not change.key_warning and (warning := sample.text_key_warning()):
            change.note(warning)


def _at_line(harm: Harm, record: NewRecord) -> Harm:
    return replace(harm, message=line_prefix(record.number) + harm.message)


async def _write_records(
    context: ApplyContext, change: Produce, writer: BufferedWriter, limit: SizeLimit
) -> None:
    """Write all the records and flush the writer.

    Raises ConfigError, RecordTooLargeError or GuardError at the first record that is invalid or causes an
    unconfirmed harm, after writing the records before it.
    """
    checks = _RecordChecks(context, change, limit)
    try:
        async for item in change.records:
            if item is None:
                await writer.flush()
            elif isinstance(item, tuple):
                await checks.accept(*item)
            else:
                await checks.write(item, writer)
    except ConfigError, RecordTooLargeError, GuardError:
        await writer.flush()
        raise
    await writer.flush()


def _check_partition(topic: str, record: NewRecord, count: int) -> None:
    """Raise ConfigError if the record names a partition that the topic does not have."""
    if record.partition is not None and record.partition >= count:
        known = f"{count} partitions (0 to {count - 1})" if count > 1 else "one partition (0)"
        raise ConfigError(
            f"{line_prefix(record.number)}partition {record.partition} does not exist: {topic} has {known}"
        )


def _handle_write_error(change: Produce, error: AdapterError) -> ChangeEvidence:
    """Return evidence of a partial or unknown outcome after an error, or re-raise the error.

    A rejection by the cluster is always raised, with the progress so far in its message. Other definite
    failures are raised only if no record was stored.
    """
    tally = change.tally
    progress = [f"{_written_count_text(tally)} before the error."] if tally.records else []
    progress += _line_messages(tally)
    text = " ".join((f"{str(error).rstrip('.')}.", *progress)) if progress else str(error)
    match error:
        case AuthorizationError():
            raise AuthorizationError(error.code, error.name, text) from None
        case RequestError():
            raise RequestError(error.code, error.name, text) from None
        case UnknownOutcomeError():
            return ChangeEvidence(text, False)
    if not tally.records:
        raise (
            GuardError(error.guard, f"{text} Nothing was written.")
            if isinstance(error, GuardError)
            else error
        )
    tally.stopped_by = error
    return acknowledged_evidence(text, is_whole=False)


def _line_messages(tally: ProduceProgress) -> Iterator[str]:
    if tally.lines is not None:
        yield from tally.lines.messages()


def _written_count_text(tally: ProduceProgress) -> str:
    """Return a phrase such as "Wrote 3 records"."""
    return f"Wrote {counted(tally.records, 'record')}"


async def _require_topic(admin: BrokerAdmin, change: Produce) -> TopicDescription:
    """Return the metadata of the target topic. Raises RequestError if it does not exist."""
    topic = await admin.topic(change.topic)
    if topic is None:
        text = f"Topic {change.topic} does not exist, or you are not authorized to describe it. Nothing was written."
        raise kafka_error(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, text)
    return topic
