"""Deletes a topic's oldest records, up to an offset or a timestamp. Requests go to each partition's leader."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import field, replace
from datetime import UTC, tzinfo
from typing import Final

from ktui.adapters.changes.change import (
    Change,
    ChangeSubject,
    DocumentedChange,
    PermissionTemplate,
    SubjectKind,
)
from ktui.adapters.changes.disputes import still_undisputed
from ktui.adapters.changes.evidence import ChangeEvidence, with_outcome
from ktui.adapters.changes.groups.readers import read_record_use
from ktui.adapters.changes.kafka_admin import SERVER_TIMEOUT_FRACTION, BrokerAdmin
from ktui.adapters.changes.mistaken_timestamps import reject_timestamp_offset
from ktui.adapters.changes.offsets_at_time import require_offsets_at_time
from ktui.adapters.changes.operation import ApplyContext, Operation, PlanContext
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort, unknown_to_none
from ktui.adapters.changes.plan import ChangePlan, PlanDraft, TopicImpact
from ktui.adapters.changes.preconditions import Precondition, Preconditions
from ktui.adapters.changes.reassignments.batched.verdicts import name_partitions
from ktui.adapters.changes.refusals import refusal_error
from ktui.adapters.changes.topic_checks import require_topic, same_topic
from ktui.adapters.changes.topics.delete_records_file import END_OFFSET
from ktui.adapters.changes.topics.remote_metadata import (
    OVERRIDE,
    remote_metadata_refusals,
    remote_metadata_warnings,
)
from ktui.adapters.changes.topics.settings import read_settings
from ktui.adapters.client.client import all_values, known_values
from ktui.adapters.client.confirmation.topics import doubt_warnings
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode, is_retriable
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.requests.delete_records import DeletedRecords, delete_records
from ktui.adapters.client.retries import NO_RETRY
from ktui.adapters.client.types import OffsetSpec, TopicDescription, TopicPartition
from ktui.adapters.common.errors import (
    AdapterError,
    ConfigError,
    FailureCause,
    NoResponseError,
    NothingToDoError,
    RequestError,
)
from ktui.adapters.common.formats import counted, plural
from ktui.adapters.common.parsing.fields import (
    Field,
    OneOf,
    Values,
    parse_whole_number,
    parse_zoned_timestamp,
)
from ktui.adapters.common.parsing.timestamps import format_timestamp_ms, future_time_warning, iso_utc
from ktui.adapters.common.request_errors import kafka_error
from ktui.adapters.common.shell_words import Positional
from ktui.frozen import frozen

_MAX_PLAN_LINES: Final = 200
_STOPS_EARLY: Final = (
    "Deletion stops at the first newer record or transaction marker, even if older records follow."
)


@frozen
class DeleteRecords(Change):
    """A request to delete the records before `offset`, or older than `time_ms` (milliseconds since the epoch).

    If `partitions` is None, all partitions are affected.
    """

    topic: str
    offset: int | None = None
    time_ms: int | None = None
    partitions: tuple[int, ...] | None = None
    before: Mapping[int, int] = field(default_factory=dict)
    """The first offset to keep in each partition that has records to delete. Set during planning."""
    topic_id: bytes | None = None
    zone: tzinfo | None = UTC
    """The time zone in which the cutoff time is displayed, or None for the local time zone."""
    ignores_tiered_storage: bool = False
    """Whether the topic may be the index of tiered storage."""
    listed: Mapping[int, int] = field(default_factory=dict)
    """The first offset to keep in each partition, from `file`, in place of `offset` or `time_ms`."""
    file: str = ""

    @property
    def time_text(self) -> str:
        """Return the cutoff time formatted for display, or "" if the cutoff is an offset."""
        return "" if self.time_ms is None else format_timestamp_ms(self.time_ms, self.zone)


class DeleteRecordsOperation(Operation[DeleteRecords]):
    """The operation that deletes a topic's oldest records by advancing each partition's log start offset."""

    name = "delete-records"
    change = DeleteRecords
    _confirms_by_name = True
    documented_changes = (
        DocumentedChange(
            "delete records",
            "topic delete-records",
            PermissionTemplate(AclOperation.DELETE, SubjectKind.TOPIC),
        ),
    )
    fields = (
        Field("topic", "Topic", metavar="TOPIC", is_needed=True, is_here=True),
        OneOf("until", "Up to", (
            Field("offset", "an offset",
                  "Delete the records before this offset.", option="--before-offset", metavar="N",
                  read=parse_whole_number, value_label="Offset", hint="the first offset to keep"),
            Field("time", "a time",
                  "Delete the records before this time, e.g. 2026-01-31T12:00, 'yesterday 12:00', 7d (ago) "
                  "or now. "
                  "The default time zone is UTC.", option="--before", metavar="TIME", read=parse_zoned_timestamp,
                  value_label="Time"),
        )),
        Field("partitions", "Partitions",
              "Delete only from this partition (repeatable).", option="--partition", metavar="P",
              read=parse_whole_number, is_many=True, hint="e.g. 0,3; empty: all partitions"),
        OVERRIDE,
    )  # fmt: skip
    confirm_option = ("NAME", "Confirm without a prompt by repeating the topic name.")
    done = "changed"

    def build_change(self, values: Values) -> DeleteRecords:
        kind, until = values["until"]
        partitions = values["partitions"] or None
        change = DeleteRecords(
            values["topic"], partitions=partitions, ignores_tiered_storage=bool(values.get(OVERRIDE.name))
        )
        if kind == "offset":
            return replace(change, offset=until)
        return replace(change, time_ms=until.ms, zone=until.zone)

    def check(self, change: DeleteRecords) -> None:
        """Raise ConfigError unless there is exactly one cutoff: a non-negative offset or a time."""
        if (change.offset is not None, change.time_ms is not None, bool(change.listed)).count(True) != 1:
            raise ConfigError("Specify the offset or time before which to delete records.")
        if change.offset is not None and change.offset < 0:
            raise ConfigError(f"The offset must be 0 or greater, not {change.offset}.")

    def subject(self, change: DeleteRecords) -> ChangeSubject:
        return ChangeSubject.topics(change.topic)

    def command_args(self, change: DeleteRecords) -> tuple[str, ...]:
        until = ("--before-offset", str(change.offset))
        if change.offset is None:
            until = ("--before", iso_utc(change.time_ms or 0))
        chosen = (word for index in change.partitions or () for word in ("--partition", str(index)))
        cutoffs = ("--offset-json-file", change.file) if change.listed else (*until, *chosen)
        override = (OVERRIDE.option,) if change.ignores_tiered_storage else ()
        return (
            "topic",
            "delete-records",
            Positional(change.topic),
            *cutoffs,
            *override,
            "--confirm",
            change.topic,
        )

    async def plan(self, context: PlanContext, change: DeleteRecords) -> PlanDraft:
        topic = await require_topic(context.admin, change.topic, change.topic_id)
        bounds = await _read_bounds(context.admin, change, topic)
        if change.offset is not None:
            last = (end for _, _, end in bounds.values())
            reject_timestamp_offset(change.offset, last, f"{change.topic} was not changed", "--before")
        before = {i: cutoff for i, (first, cutoff, end) in bounds.items() if cutoff > first}
        if (await read_settings(context.admin, change.topic)).is_only_compacted:
            text = f"Cannot delete records from {change.topic}: its cleanup.policy is compact."
            raise kafka_error(ErrorCode.POLICY_VIOLATION, text)
        deleted_count = sum(before[index] - bounds[index][0] for index in before)
        if not deleted_count:
            raise NothingToDoError(
                f"{change.topic} was not changed: {_why_nothing_is_deleted(change, bounds)}"
            )
        deleted = {index: range(bounds[index][0], cutoff) for index, cutoff in before.items()}
        unread, no_new_losses = await read_record_use(context, topic, deleted)
        return PlanDraft(
            replace(change, before=before, topic_id=topic.id),
            request=f"DeleteRecords: {change.topic}, {counted(deleted_count, 'offset')} in "
            f"{counted(len(before), 'partition')}",
            undo="not possible. Deleted records cannot be recovered.",
            receiver="the leader of each partition",
            facts=tuple(_plan_lines(bounds)),
            warnings=(
                *doubt_warnings(topic),
                *remote_metadata_warnings(topic.name),
                *_plan_warnings(change, bounds),
                *unread,
                *_replica_warnings(topic, before),
            ),
            impact=TopicImpact(len(topic.partitions), None, topic_id=topic.id, is_internal=topic.is_internal),
            refusals=remote_metadata_refusals(topic.name, is_overridden=change.ignores_tiered_storage),
            preconditions=(still_undisputed(topic.name, topic.id), *no_new_losses),
        )

    def parameters(self, plan: ChangePlan, change: DeleteRecords) -> Mapping[str, object]:
        return {
            "offset": change.offset,
            "time_ms": change.time_ms,
            "before": {str(index): offset for index, offset in sorted(change.before.items())},
        }

    def preconditions(self, change: DeleteRecords) -> Preconditions:
        async def read(admin: BrokerAdmin) -> Mapping[int, int]:
            topic = await require_topic(admin, change.topic, change.topic_id)
            bounds = await _read_bounds(admin, replace(change, partitions=tuple(change.before)), topic)
            return {index: cutoff for index, (_, cutoff, _) in bounds.items()}

        def check(cutoffs: Mapping[int, int]) -> None:
            for index in (index for index, cutoff in cutoffs.items() if cutoff < change.before[index]):
                text = (
                    f"{change.topic} was not changed: partition {index} was truncated after the plan was made, "
                    "so the planned offset no longer matches the time. Run the command again."
                )
                raise kafka_error(ErrorCode.OFFSET_OUT_OF_RANGE, text)

        yield same_topic(change.topic, change.topic_id)
        if change.time_ms is not None:  # After an unclean election, the planned offsets can hold new records.
            yield Precondition("cutoffs", change.before, read, check)

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: DeleteRecords) -> ChangeEvidence:
        context.report_sent(plan)
        results = await _delete_with_retries(context, change)
        lost = {
            index: result
            for index, result in results.items()
            if isinstance(result, _NoResponse) and result.was_sent
        }
        if lost:
            confirmed = await best_effort(_confirm_deletions(context.admin, change, lost))
            results |= {} if confirmed is UNKNOWN else confirmed
        return _build_evidence(
            change, results, " ".join(dict.fromkeys(result.why for result in lost.values())) or None
        )


@frozen
class _NoResponse:
    """The result for a partition whose leader did not respond, with the reason and whether the request was sent."""

    why: str
    was_sent: bool = False
    cause: FailureCause | None = None


type _PartitionResults = dict[int, DeletedRecords | _NoResponse]
"""The result for each partition, by partition index."""


def _build_evidence(change: DeleteRecords, results: _PartitionResults, lost: str | None) -> ChangeEvidence:
    """Combine the per-partition results into evidence. Raises an AdapterError if every partition definitely failed."""
    responses = {index: result for index, result in results.items() if isinstance(result, DeletedRecords)}
    rejected = {index: result.status for index, result in responses.items() if result.status.code}
    unsent = {
        index: result
        for index, result in results.items()
        if isinstance(result, _NoResponse) and not result.was_sent
    }
    unknown = [str(index) for index in results if index not in responses and index not in unsent]
    done = len(responses) - len(rejected)
    summary = f"Deleted records in {done} of {counted(len(results), 'partition')}"
    if unknown:
        named = f"{plural(len(unknown), 'partition')} {', '.join(unknown[:10])}"
        rest = f" {summary}." if len(results) > len(unknown) else ""
        return ChangeEvidence(
            lost, False, unknown=f"It is unknown whether records were deleted in {named}.{rest}"
        )
    failures = {index: f"{result.reason}" for index, result in rejected.items()}
    failures |= {index: result.why for index, result in unsent.items()}
    if failures:
        index, reason = next(iter(failures.items()))
        if not done and rejected:
            raise _request_error(change, next(iter(rejected.values())))
        if not done:
            error = NoResponseError(f"{change.topic} was not changed. Partition {index} failed: {reason}.")
            raise with_outcome(error.with_cause(unsent[index].cause))
        return ChangeEvidence(
            lost, True, done=f"{summary}. Partition {index} failed: {reason}.", is_complete=False
        )
    until = f", up to {change.time_text}" if change.time_text else ""
    text = f"Deleted the oldest records from {counted(len(responses), 'partition')} of {change.topic}{until}."
    return ChangeEvidence(lost, True, done=text)


type _Bounds = dict[int, tuple[int, int, int]]
"""The log start offset, the first offset to keep and the end offset of each partition."""


def _selected_partitions(topic: TopicDescription, change: DeleteRecords) -> list[TopicPartition]:
    """Return the partitions of the change. Raises RequestError if one has no leader or does not exist."""
    by_index = {partition.index: partition for partition in topic.partitions}
    wanted = by_index if change.partitions is None else change.partitions
    for index in wanted:
        if index not in by_index:
            text = f"{change.topic} has no partition {index}. Nothing was deleted."
            raise kafka_error(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, text)
        if by_index[index].leader < 0:
            text = f"{change.topic} was not changed: partition {index} has no leader."
            raise kafka_error(ErrorCode.LEADER_NOT_AVAILABLE, text)
    return [(topic.name, index) for index in wanted]


async def _read_bounds(admin: BrokerAdmin, change: DeleteRecords, topic: TopicDescription) -> _Bounds:
    """Fetch each partition's offset range and compute the first offset to keep."""
    partitions = _selected_partitions(topic, change)
    leaders = LeaderMap([topic])
    ranges = all_values(await admin.client.offset_ranges(partitions, leaders))
    at_time: Mapping[TopicPartition, int] = {}
    if change.time_ms is not None:
        not_done = f"{change.topic} was not changed"
        at_time = await require_offsets_at_time(
            admin.client, [topic], ranges, change.time_ms, not_done, deletes_earlier=True
        )
    bounds: _Bounds = {}
    for key in sorted(ranges):
        first = ranges[key].first
        end = ranges[key].end
        if change.listed:
            cutoff = _listed_cutoff(change, key[1], end)
        else:
            cutoff = change.offset if change.offset is not None else at_time[key]
        bounds[key[1]] = (first, min(max(cutoff, first), end), end)
    return bounds


def _listed_cutoff(change: DeleteRecords, index: int, end: int) -> int:
    """Return the file's offset for a partition. Raises RequestError if it is past the end, as Kafka does."""
    if (offset := change.listed[index]) > end:
        text = (
            f"Nothing was deleted: {change.topic}-{index} ends at offset {end:,}, but {change.file} has "
            f"{offset:,}. To delete all records, use {END_OFFSET}."
        )
        raise kafka_error(ErrorCode.OFFSET_OUT_OF_RANGE, text)
    return end if offset == END_OFFSET else offset


async def _delete_with_retries(context: ApplyContext, change: DeleteRecords) -> _PartitionResults:
    """Send DeleteRecords to every leader and return the result for each partition.

    Partitions whose leader has changed or whose response was lost are retried.
    """
    results: _PartitionResults = dict.fromkeys(change.before, _NoResponse("its leader is unknown"))

    def pending() -> list[int]:
        return [
            index
            for index, result in results.items()
            if isinstance(result, _NoResponse) or is_retriable(result.status.code)
        ]

    async def attempt() -> list[int]:
        topic = unknown_to_none(await best_effort(context.admin.topic(change.topic)))
        if topic is not None and topic.id == change.topic_id:
            for index, result in (await _send_to_leaders(context, change, topic, pending())).items():
                # A request that was sent may have been applied, so only a success replaces that state.
                if _is_success(result) or not _is_response_lost(results[index]):
                    results[index] = result
        return pending()

    await context.patience.poll_until(attempt, lambda remaining: not remaining)
    return results


def _is_response_lost(result: DeletedRecords | _NoResponse) -> bool:
    """Return whether the request was sent but got no response."""
    return isinstance(result, _NoResponse) and result.was_sent


def _is_success(result: DeletedRecords | _NoResponse) -> bool:
    return isinstance(result, DeletedRecords) and not result.status.code


async def _confirm_deletions(
    admin: BrokerAdmin, change: DeleteRecords, indexes: Collection[int]
) -> dict[int, DeletedRecords]:
    """Return a success result for each partition whose log start offset has reached the cutoff."""
    topic = await require_topic(admin, change.topic, change.topic_id)
    # A leader that was cut off and replaced moves its own log start offset too, but no other replica follows.
    partitions = [
        (topic.name, row.index)
        for row in topic.partitions
        if row.index in indexes and (topic.doubt is None or len(row.replicas) == 1)
    ]
    first = known_values(await admin.client.list_offsets(partitions, OffsetSpec.EARLIEST, LeaderMap([topic])))
    return {
        index: DeletedRecords(ChangeResult(0), offset)
        for (_, index), offset in first.items()
        if offset >= change.before[index]
    }


async def _send_to_leaders(
    context: ApplyContext, change: DeleteRecords, topic: TopicDescription, indexes: Collection[int]
) -> _PartitionResults:
    """Send DeleteRecords to the leaders once. It is idempotent, so the caller repeats it after a lost response."""

    async def send(
        link: Link, led_partitions: Mapping[str, Sequence[int]]
    ) -> dict[TopicPartition, DeletedRecords | _NoResponse]:
        before = {index: change.before[index] for index in led_partitions[topic.name]}
        sending = delete_records(
            link, topic.name, before, timeout_s=context.timeout_s * SERVER_TIMEOUT_FRACTION
        )
        response, lost = await context.await_response(sending)
        missing = _NoResponse(lost or "The leader omitted the partition from its response.", was_sent=True)
        return {(topic.name, index): (response or {}).get(index, missing) for index in before}

    partitions = [(topic.name, index) for index in indexes]
    leaders = LeaderMap([topic])
    results: Mapping[TopicPartition, DeletedRecords | _NoResponse | AdapterError]
    results = await context.admin.client.on_leaders(
        ApiKey.DELETE_RECORDS, partitions, send, leaders, retry=NO_RETRY
    )
    return {key[1]: _normalize_result(result, leaders.leader(key)) for key, result in results.items()}


def _normalize_result(
    result: DeletedRecords | _NoResponse | AdapterError, leader: int
) -> DeletedRecords | _NoResponse:
    """Convert a leader's result or error into a response, or `_NoResponse` if it is missing or timed out."""
    if leader < 0:
        return _NoResponse("it has no leader")
    if isinstance(result, RequestError):
        return DeletedRecords(ChangeResult(result.code, str(result)), None)
    if isinstance(result, AdapterError):
        return _NoResponse(f"cannot reach broker {leader} ({result})", cause=result.cause)
    if isinstance(result, DeletedRecords) and result.status.code == ErrorCode.REQUEST_TIMED_OUT:
        # The leader has deleted the records, and is waiting for the other replicas.
        return _NoResponse(f"The request timed out on broker {leader}.", was_sent=True)
    return result


def _replica_warnings(topic: TopicDescription, indexes: Collection[int]) -> Iterator[str]:
    """Warn about replicas that are out of sync. They learn the new log start offset only by fetching."""
    rows = (row for row in topic.partitions if row.index in indexes)
    if degraded := [(topic.name, row.index) for row in rows if len(row.isr) < len(row.replicas)]:
        yield (
            f"A replica of {name_partitions(degraded)} is out of sync, and keeps the records until it fetches again. "
            "They reappear if it becomes the leader first."
        )


def _plan_lines(bounds: _Bounds) -> Iterator[str]:
    """Yield a line per partition that shows how many offsets will be deleted."""
    for index, (first, cutoff, end) in list(bounds.items())[:_MAX_PLAN_LINES]:
        if cutoff > first:
            yield f"partition {index}   {first:,} → {cutoff:,}   deletes {cutoff - first:,} of {end - first:,} offsets"
        else:
            yield f"partition {index}   unchanged, starts at {first:,}"
    if len(bounds) > _MAX_PLAN_LINES:
        yield f"and {len(bounds) - _MAX_PLAN_LINES:,} more"


def _why_nothing_is_deleted(change: DeleteRecords, bounds: _Bounds) -> str:
    if change.listed:
        return f"it has no records before the offsets in {change.file}."
    if change.time_ms is None or all(first == end for first, _, end in bounds.values()):
        return f"it has no records before {change.time_text or f'offset {change.offset}'}."
    return f"no partition starts with a record from before {change.time_text}. {_STOPS_EARLY}"


def _plan_warnings(change: DeleteRecords, bounds: _Bounds) -> Iterator[str]:
    """Yield warnings about the cutoff time, partitions that will be emptied and lagging consumer groups."""
    if change.time_ms is not None:
        yield f"Records written before {change.time_text} will be deleted.{future_time_warning(change.time_ms)}"
        if any(cutoff < end for _, cutoff, end in bounds.values()):
            yield _STOPS_EARLY
    emptied = [index for index, (first, cutoff, end) in bounds.items() if cutoff == end > first]
    if emptied:
        yield f"{counted(len(emptied), 'partition')} will be left empty."
    yield "Consumer groups that have not read these records will miss them and fall back to auto.offset.reset."


def _request_error(change: DeleteRecords, result: ChangeResult) -> RequestError:
    """Convert a failed DeleteRecords result into a RequestError."""
    needs = f"Delete on topic {change.topic}"
    return refusal_error(result, f"{change.topic} was not changed", needs=needs)
