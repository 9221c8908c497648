"""Deletes a topic's oldest records, up to an offset or a timestamp. Requests go to each partition's leader."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import field, replace
from datetime import UTC, tzinfo
from typing import Final

from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.changes.change import Change, Confirmation, DocumentedChange, Grant, Subject, SubjectKind
from ktui.adapters.changes.endings import Evidence
from ktui.adapters.changes.extras import UNKNOWN, best_effort, or_none
from ktui.adapters.changes.groups.partition_reads import refuse_without_times
from ktui.adapters.changes.mistaken_moments import refuse_moment
from ktui.adapters.changes.operation import SERVER_SHARE, ApplyContext, Operation, PlanContext
from ktui.adapters.changes.plan import Draft, Impact, Plan
from ktui.adapters.changes.sentences import refusal_error
from ktui.adapters.changes.topic_checks import counted, still_the_same, topic_there
from ktui.adapters.client.client import all_values, known_values
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode, is_retriable
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.requests.delete_records import DeletedRecords, delete_records
from ktui.adapters.client.retries import NO_RETRY
from ktui.adapters.client.types import OffsetSpec, TopicDescription, TopicPartition
from ktui.adapters.common.errors import AdapterError, ConfigError, NoResponseError, NothingToDo, RequestError
from ktui.adapters.typed.fields import Field, OneOf, Values, moment, whole_number
from ktui.adapters.typed.moments import iso_utc, remark_of_future, written
from ktui.frozen import frozen

_UNKNOWN_OFFSET: Final = -1
_MOST_FACTS: Final = 200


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

    @property
    def time_text(self) -> str:
        """Return the cutoff time formatted for display, or "" if the cutoff is an offset."""
        return "" if self.time_ms is None else written(self.time_ms, self.zone)


class DeleteRecordsOperation(Operation[DeleteRecords]):
    """The operation that deletes a topic's oldest records by advancing each partition's log start offset."""

    name = "delete-records"
    change = DeleteRecords
    uses = (
        DocumentedChange(
            "delete records", "topic delete-records", Grant(AclOperation.DELETE, SubjectKind.TOPIC)
        ),
    )
    fields = (
        Field("topic", "Topic", metavar="TOPIC", is_needed=True, is_here=True),
        OneOf("until", "Up to", (
            Field("offset", "an offset",
                  "Delete the records before this offset.", option="--before-offset", metavar="N",
                  read=whole_number, value_label="Offset", hint="the first offset to keep"),
            Field("time", "a time",
                  "Delete the records before this time, e.g. 2026-01-31T12:00, 'yesterday 12:00', 7d (ago) "
                  "or now. The default time zone is UTC.", option="--before", metavar="TIME", read=moment,
                  value_label="Time"),
        )),
        Field("partitions", "Partitions",
              "Delete only from this partition (repeatable).", option="--partition", metavar="P",
              read=whole_number, is_many=True, hint="e.g. 0,3; empty: all partitions"),
    )  # fmt: skip
    typed_again = ("NAME", "Confirm without a prompt by repeating the topic name.")
    done = "changed"

    def asked(self, values: Values) -> DeleteRecords:
        (way, until), partitions = values["until"], values["partitions"] or None
        if way == "offset":
            return DeleteRecords(values["topic"], until, partitions=partitions)
        return DeleteRecords(values["topic"], time_ms=until.ms, partitions=partitions, zone=until.zone)

    def check(self, change: DeleteRecords) -> None:
        if (change.offset is None) == (change.time_ms is None):
            raise ConfigError("Specify the offset or time before which to delete records.")
        if change.offset is not None and change.offset < 0:
            raise ConfigError(f"The offset must be 0 or greater, not {change.offset}.")

    def subject(self, change: DeleteRecords) -> Subject:
        return Subject.topics(change.topic)

    def confirmation(self, change: DeleteRecords) -> Confirmation:
        return Confirmation.name(change.topic)

    def words(self, change: DeleteRecords) -> tuple[str, ...]:
        until = ("--before-offset", str(change.offset))
        if change.offset is None:
            until = ("--before", iso_utc(change.time_ms or 0))
        chosen = (word for index in change.partitions or () for word in ("--partition", str(index)))
        return ("topic", "delete-records", change.topic, *until, *chosen, "--confirm", change.topic)

    async def plan(self, context: PlanContext, change: DeleteRecords) -> Draft:
        topic = await topic_there(context.admin, change.topic, change.topic_id)
        bounds = await _bounds(context.admin, change, topic)
        if change.offset is not None:
            last = (end for _, _, end in bounds.values())
            refuse_moment(change.offset, last, f"{change.topic} was not changed", "--before")
        if change.time_ms is not None:
            emptied = {(topic.name, i): bound for i, bound in bounds.items() if bound[1] == bound[2]}
            firsts, lasts = ({key: bound[at] for key, bound in emptied.items()} for at in (0, 2))
            undone = f"{change.topic} was not changed"
            await refuse_without_times(context.admin, {topic.name: topic}, firsts, lasts, undone)
        before = {i: cut for i, (first, cut, end) in bounds.items() if cut > first}
        overrides = or_none(await best_effort(context.admin.overrides(change.topic))) or {}
        policy = overrides.get("cleanup.policy", "")
        if "compact" in policy and "delete" not in policy:
            text = f"Cannot delete records from {change.topic}: its cleanup.policy is compact."
            raise RequestError(ErrorCode.POLICY_VIOLATION, "POLICY_VIOLATION", text)
        going = sum(before[index] - bounds[index][0] for index in before)
        if not going:
            limit = change.time_text or f"offset {change.offset}"
            text = f"{change.topic} was not changed: it has no records before {limit}."
            raise NothingToDo(text)
        return Draft(
            replace(change, before=before, topic_id=topic.id),
            request=f"DeleteRecords: {change.topic}, {counted(going, 'offset')} in "
            f"{counted(len(before), 'partition')}",
            undo="not possible. Deleted records cannot be recovered.",
            receiver="the leader of each partition",
            facts=tuple(_facts(bounds)),
            warnings=tuple(_warnings(change, bounds)),
            impact=Impact(len(topic.partitions), None, topic_id=topic.id, is_internal=topic.is_internal),
        )

    def parameters(self, plan: Plan, change: DeleteRecords) -> Mapping[str, object]:
        return {
            "offset": change.offset,
            "time_ms": change.time_ms,
            "before": {str(index): offset for index, offset in sorted(change.before.items())},
        }

    async def recheck(self, admin: AdminClient, change: DeleteRecords) -> None:
        await still_the_same(admin, change.topic, change.topic_id)

    async def apply(self, context: ApplyContext, plan: Plan, change: DeleteRecords) -> Evidence:
        context.sent(plan)
        told = await _cut_everywhere(context, change)
        lost = {index: one for index, one in told.items() if isinstance(one, _Missing) and one.was_sent}
        if lost:
            seen = await best_effort(_found_cut(context.admin, change, lost))
            told |= {} if seen is UNKNOWN else seen
        return _evidence(change, told, " ".join(dict.fromkeys(one.why for one in lost.values())) or None)


@frozen
class _Missing:
    """The result for a partition whose leader did not respond, with the reason and whether the request was sent."""

    why: str
    was_sent: bool = False


_Told = dict[int, DeletedRecords | _Missing]
"""The result for each partition, by partition index."""


def _evidence(change: DeleteRecords, told: _Told, lost: str | None) -> Evidence:
    """Combine the per-partition results into evidence. Raises an AdapterError if every partition definitely failed."""
    cuts = {index: one for index, one in told.items() if isinstance(one, DeletedRecords)}
    refused = {index: one.told for index, one in cuts.items() if one.told.code}
    unsent = {index: one.why for index, one in told.items() if isinstance(one, _Missing) and not one.was_sent}
    unknown = [str(index) for index in told if index not in cuts and index not in unsent]
    done = len(cuts) - len(refused)
    some = f"Deleted records in {done} of {counted(len(told), 'partition')}"
    if unknown:
        named = f"partition{'s' if len(unknown) > 1 else ''} {', '.join(unknown[:10])}"
        rest = f" {some}." if len(told) > len(unknown) else ""
        return Evidence(lost, False, unknown=f"It is unknown whether records were deleted in {named}.{rest}")
    why_not = {index: f"{one.sentence}" for index, one in refused.items()} | unsent
    if why_not:
        index, why = next(iter(why_not.items()))
        if not done and refused:
            raise _refusal(change, next(iter(refused.values())))
        if not done:
            raise NoResponseError(f"{change.topic} was not changed. Partition {index} failed: {why}.")
        return Evidence(lost, True, done=f"{some}. Partition {index} failed: {why}.", is_whole=False)
    until = f", up to {change.time_text}" if change.time_text else ""
    text = f"Deleted the oldest records from {counted(len(cuts), 'partition')} of {change.topic}{until}."
    return Evidence(lost, True, done=text)


_Bounds = dict[int, tuple[int, int, int]]
"""The log start offset, the first offset to keep and the end offset of each partition."""


def _partitions(topic: TopicDescription, change: DeleteRecords) -> list[TopicPartition]:
    """Return the partitions of the change. Raises RequestError if one has no leader or does not exist."""
    by_index = {partition.index: partition for partition in topic.partitions}
    wanted = by_index if change.partitions is None else change.partitions
    for index in wanted:
        if index not in by_index:
            text = f"{change.topic} has no partition {index}. Nothing was deleted."
            raise RequestError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, "UNKNOWN_TOPIC_OR_PARTITION", text)
        if by_index[index].leader < 0:
            text = f"{change.topic} was not changed: partition {index} has no leader."
            raise RequestError(ErrorCode.LEADER_NOT_AVAILABLE, "LEADER_NOT_AVAILABLE", text)
    return [(topic.name, index) for index in wanted]


async def _bounds(admin: AdminClient, change: DeleteRecords, topic: TopicDescription) -> _Bounds:
    """Fetch each partition's offset range and compute the first offset to keep."""
    partitions, leaders = _partitions(topic, change), LeaderMap([topic])
    ranges = all_values(await admin.client.offset_ranges(partitions, leaders))
    at_time: Mapping[TopicPartition, int] = {}
    if change.time_ms is not None:
        at_time = all_values(await admin.client.list_offsets(partitions, change.time_ms, leaders))
    bounds: _Bounds = {}
    for key in sorted(ranges):
        first, end = ranges[key].first, ranges[key].end
        cut = change.offset if change.offset is not None else at_time[key]
        # No record is at or after the timestamp, so all of them are deleted.
        cut = end if cut == _UNKNOWN_OFFSET else cut
        bounds[key[1]] = (first, min(max(cut, first), end), end)
    return bounds


async def _cut_everywhere(context: ApplyContext, change: DeleteRecords) -> _Told:
    """Send DeleteRecords to every leader and return the result for each partition.

    Partitions whose leader has changed or whose response was lost are retried.
    """
    told: _Told = dict.fromkeys(change.before, _Missing("its leader is unknown"))

    def left() -> list[int]:
        return [
            index for index, one in told.items() if isinstance(one, _Missing) or is_retriable(one.told.code)
        ]

    async def ask() -> list[int]:
        topic = or_none(await best_effort(context.admin.topic(change.topic)))
        if topic is not None and topic.id == change.topic_id:
            for index, one in (await _cut(context, change, topic, left())).items():
                # A request that was sent may have been applied, so only a success replaces that state.
                if _is_done(one) or not _was_sent(told[index]):
                    told[index] = one
        return left()

    await context.patience.until(ask, lambda open_ones: not open_ones)
    return told


def _was_sent(one: DeletedRecords | _Missing) -> bool:
    """Return whether the request was sent but got no response."""
    return isinstance(one, _Missing) and one.was_sent


def _is_done(one: DeletedRecords | _Missing) -> bool:
    return isinstance(one, DeletedRecords) and not one.told.code


async def _found_cut(
    admin: AdminClient, change: DeleteRecords, wanted: Collection[int]
) -> dict[int, DeletedRecords]:
    """Return a success result for each partition whose log start offset has reached the cutoff."""
    topic = await topic_there(admin, change.topic, change.topic_id)
    partitions = [(topic.name, index) for index in wanted]
    first = known_values(await admin.client.list_offsets(partitions, OffsetSpec.EARLIEST, LeaderMap([topic])))
    return {
        index: DeletedRecords(ChangeResult(0), at)
        for (_, index), at in first.items()
        if at >= change.before[index]
    }


async def _cut(
    context: ApplyContext, change: DeleteRecords, topic: TopicDescription, indexes: Collection[int]
) -> _Told:
    """Send DeleteRecords to the leaders once. It is idempotent, so the caller repeats it after a lost response."""

    async def send(
        link: Link, led: Mapping[str, Sequence[int]]
    ) -> dict[TopicPartition, DeletedRecords | _Missing]:
        before = {index: change.before[index] for index in led[topic.name]}
        sending = delete_records(link, topic.name, before, timeout_s=context.timeout_s * SERVER_SHARE)
        response, lost = await context.told(sending)
        missing = _Missing(lost or "The leader omitted the partition from its response.", was_sent=True)
        return {(topic.name, index): (response or {}).get(index, missing) for index in before}

    partitions, leaders = [(topic.name, index) for index in indexes], LeaderMap([topic])
    results: Mapping[TopicPartition, DeletedRecords | _Missing | AdapterError]
    results = await context.admin.client.on_leaders(
        ApiKey.DELETE_RECORDS, partitions, send, leaders, retry=NO_RETRY
    )
    return {key[1]: _outcome(result, leaders.leader(key)) for key, result in results.items()}


def _outcome(result: DeletedRecords | _Missing | AdapterError, leader: int) -> DeletedRecords | _Missing:
    """Convert a leader's result or error into a response, or `_NoResponse` if it is missing or timed out."""
    if leader < 0:
        return _Missing("it has no leader")
    if isinstance(result, RequestError):
        return DeletedRecords(ChangeResult(result.code, str(result)), None)
    if isinstance(result, AdapterError):
        return _Missing(f"cannot reach broker {leader} ({result})")
    if isinstance(result, DeletedRecords) and result.told.code == ErrorCode.REQUEST_TIMED_OUT:
        # The leader has deleted the records, and is waiting for the other replicas.
        return _Missing(f"The request timed out on broker {leader}.", was_sent=True)
    return result


def _facts(bounds: _Bounds) -> Iterator[str]:
    """Yield a line per partition that shows how many offsets will be deleted."""
    for index, (first, cut, end) in list(bounds.items())[:_MOST_FACTS]:
        if cut > first:
            yield f"partition {index}   {first:,} → {cut:,}   deletes {cut - first:,} of {end - first:,} offsets"
        else:
            yield f"partition {index}   unchanged, starts at {first:,}"
    if len(bounds) > _MOST_FACTS:
        yield f"and {len(bounds) - _MOST_FACTS:,} more"


def _warnings(change: DeleteRecords, bounds: _Bounds) -> Iterator[str]:
    """Yield warnings about the cutoff time, partitions that will be emptied and lagging consumer groups."""
    if change.time_ms is not None:
        yield f"Records written before {change.time_text} will be deleted.{remark_of_future(change.time_ms)}"
    emptied = [index for index, (first, cut, end) in bounds.items() if cut == end > first]
    if emptied:
        yield f"{counted(len(emptied), 'partition')} will be left empty."
    yield "Consumer groups that have not read these records will miss them and fall back to auto.offset.reset."


def _refusal(change: DeleteRecords, told: ChangeResult) -> RequestError:
    """Convert a failed DeleteRecords result into a RequestError."""
    needs = f"Delete on topic {change.topic}"
    return refusal_error(told, f"{change.topic} was not changed", needs=needs)
