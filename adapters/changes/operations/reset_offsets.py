"""Resets the committed offsets of a group that has no members. The new offset is planned for each partition."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from ktui.adapters.changes.change import YES, DocumentedChange, PermissionTemplate, SubjectKind
from ktui.adapters.changes.evidence import ChangeEvidence, with_message
from ktui.adapters.changes.groups import share_groups
from ktui.adapters.changes.groups.coordinators import (
    ACTIVE_GROUP_CODES,
    CurrentGroup,
    fetch_group_or_new,
    format_group_partition,
    may_have_hidden_offsets,
    reject_active_group,
    require_group,
)
from ktui.adapters.changes.groups.offsets_file import read_offsets
from ktui.adapters.changes.groups.offsets_operation import OffsetsOperation
from ktui.adapters.changes.groups.partition_reads import (
    preview_next_records,
    read_offset_ranges,
    record_to_skip,
    summarize_record,
)
from ktui.adapters.changes.groups.recent_commits import Committers, read_committers
from ktui.adapters.changes.groups.reset_change import (
    RESET_FIELDS,
    TARGETS_WITH_VALUE,
    PlannedOffset,
    ResetOffsets,
    ResetTarget,
    reset_from_file,
)
from ktui.adapters.changes.groups.reset_harms import (
    consumer_check,
    find_overwritten,
    marker_warnings,
    needs_marker,
    past_end_check,
    read_own_resets,
    repeated_skip_harms,
)
from ktui.adapters.changes.groups.streams_state import streams_state_warnings
from ktui.adapters.changes.harms import Findings, unmeasured_warnings
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.mistaken_timestamps import reject_timestamp_offset
from ktui.adapters.changes.offsets_at_time import require_offsets_at_time
from ktui.adapters.changes.operation import ApplyContext, PlanContext
from ktui.adapters.changes.optional_reads import best_effort, unknown_to_none
from ktui.adapters.changes.outdated_plans import outdated_plan_error
from ktui.adapters.changes.plan import ChangePlan, PlanDraft
from ktui.adapters.changes.preconditions import Precondition, Preconditions
from ktui.adapters.changes.shared_reads import shared
from ktui.adapters.changes.topic_checks import require_topic, topic_recreated_error
from ktui.adapters.client.client import known_values
from ktui.adapters.client.confirmation.topics import doubt_warnings, undisputed
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.types import OffsetSpec, TopicDescription, TopicPartition
from ktui.adapters.common.concurrency import gather_pair
from ktui.adapters.common.errors import ConfigError, RequestError
from ktui.adapters.common.formats import counted, first_few
from ktui.adapters.common.parsing.fields import Values, ZonedTimestamp
from ktui.adapters.common.parsing.timestamps import future_time_warning, iso_utc
from ktui.adapters.common.request_errors import kafka_error
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.common.suggestions import STATUS
from ktui.adapters.dlq.masks import DeadLetterMasks
from ktui.adapters.groups.requests.commit_offsets import RESET_MARKER, commit_offsets
from ktui.adapters.groups.requests.share_offsets import alter_share_offsets
from ktui.adapters.records.record import Record
from ktui.frozen import frozen

_MAX_PLAN_LINES: Final = 200
_MAX_NAMED_PARTITIONS: Final = 5
_UNDO: Final = "Restore the previous offsets with --to-offset. The plan and the audit log list those offsets."
_HIDDEN_OFFSETS_WARNING: Final = (
    "Offsets on topics that you are not authorized to describe will not be reset."
)
_NEW_GROUP_UNDO: Final = "Delete the group."


class ResetOffsetsOperation(OffsetsOperation[ResetOffsets]):
    """The operation that computes new offsets for an inactive group and commits them."""

    name = "reset-offsets"
    change = ResetOffsets
    _confirmation = YES
    api = ApiKey.OFFSET_COMMIT
    documented_changes = (
        DocumentedChange(
            "reset offsets",
            "group reset",
            PermissionTemplate(AclOperation.READ, SubjectKind.GROUP),
            PermissionTemplate(AclOperation.READ, SubjectKind.TOPIC),
        ),
    )
    did = "reset"
    fields = RESET_FIELDS
    advice_after_wait = "You can restart the group's members now."
    intro = "The group must have no active members. You can review the new offsets before they are committed."

    def build_change(self, values: Values) -> ResetOffsets:
        kind, value = values["aim"]
        only = values["only"]
        aim = ResetTarget(kind.replace("_", "-"))
        if aim is ResetTarget.FILE:
            return ResetOffsets(values["group"], aim, file=value)  # The file names the partitions.
        if isinstance(value, ZonedTimestamp):
            return ResetOffsets(values["group"], aim, value.ms, only, zone=value.zone)
        return ResetOffsets(values["group"], aim, 0 if value is True else value, only)

    def with_files(self, change: ResetOffsets) -> ResetOffsets:
        """Return the change with the target offsets read from its file, if it names one."""
        if not change.file or change.listed:
            return change
        return reset_from_file(
            change.group, change.file, read_offsets(change.file, [change.group])[change.group]
        )

    def check(self, change: ResetOffsets) -> None:
        """Raise ConfigError if the group name is empty, the target is negative or a skip names no partition."""
        if not change.group:
            raise ConfigError("Specify a group name.")
        if change.aim is not ResetTarget.SHIFT and change.value < 0:
            raise ConfigError(f"The offset or time must be 0 or greater, not {change.value}.")
        if change.aim is ResetTarget.SKIP and not (
            change.only and all(indexes for _, indexes in change.only)
        ):
            raise ConfigError("Specify the partition in which to skip a record, e.g. orders:0.")

    def command_args(self, change: ResetOffsets) -> tuple[str, ...]:
        options = (*_target_args(change), *_topic_args(change), "--execute")
        return ("group", "reset", Positional(change.group), *options)

    def kafka_command_args(self, change: ResetOffsets) -> tuple[str, ...]:
        if change.aim in (ResetTarget.TIME, ResetTarget.SKIP):
            return ()
        if change.is_share_group and change.aim is ResetTarget.SHIFT:
            return ()
        is_whole = not change.only and change.aim is not ResetTarget.FILE
        scope = ("--all-topics",) if is_whole else _topic_args(change)
        script = "kafka-share-groups.sh" if change.is_share_group else "kafka-consumer-groups.sh"
        return (
            script, "--group", change.group, "--reset-offsets",
            *_target_args(change), *scope, "--execute",
        )  # fmt: skip

    async def plan(self, context: PlanContext, change: ResetOffsets) -> PlanDraft:
        prefix = f"{change.group} was not changed"
        # The plan holds the only copy of the old offsets, so it must not mistake the group for a new one.
        state = await _describe_group(context.admin, change)
        _check_group(change, state)
        change = replace(change, is_share_group=share_groups.is_share_group(state), coordinator_state=state)
        known = () if change.only else await share_groups.known_partitions(context.admin, state)
        topics = await _describe_topics(context.admin, change, known)
        keys, offline, warnings = _select_partitions(change, known, topics)
        if not keys:
            reason = f"{state.unseen or 'it has no committed offsets'}. Specify a topic to set offsets for."
            reason = f"none of the partitions has a leader. See `{STATUS}`." if topics else reason
            raise kafka_error(ErrorCode.INVALID_REQUEST, f"{prefix}: {reason}")
        warnings += () if change.only else _unselected_warnings(known, topics)
        targets = await _compute_target_offsets(context.admin, change, keys, topics, state)
        if change.aim is ResetTarget.OFFSET:
            reject_timestamp_offset(change.value, targets.ends.values(), prefix, "--to-time")
        change = _with_moves(change, targets, topics)
        if not change.only and await may_have_hidden_offsets(context.admin, state):
            warnings.append(_HIDDEN_OFFSETS_WARNING)
        committers, about_state = await _read_clients(context.admin, state, {topic for topic, _ in keys})
        # A shift leaves a partition without an offset alone anyway.
        offline = [
            key
            for key in offline
            if change.aim is not ResetTarget.SHIFT or key in known or key in state.offsets
        ]
        read_resets = partial(read_own_resets, context, self.name, change.group)
        is_marked = await needs_marker(change, state, committers, read_resets)
        change = replace(change, offline=tuple(offline), is_marked=is_marked)
        consumer = await consumer_check(change, state, committers, read_resets)
        about_clients = (*(committers.about_mirror if consumer.found else committers.warnings), *about_state)
        positions = {(move.topic, move.index): move.after for move in change.moves[:_MAX_PLAN_LINES]}
        masks = DeadLetterMasks(context.target.mask_rules)
        unread = await preview_next_records(
            context.admin, topics, positions, targets.ends, masks, change.zone
        )
        skipped = (
            f"{change.group} will skip {format_group_partition(key)} offset {record.offset:,}: "
            f"{summarize_record(record, masks, change.zone)}.{_gap_note(targets.current[key], record.offset)}"
            for key, record in targets.skipped.items()
        )
        leading = (*_leading_warnings(change, state), *doubt_warnings(*topics.values()))
        return PlanDraft(
            change,
            request=f"{self._api_for(change).title}: {change.group}, {counted(len(change.moves), 'partition')}",
            undo=_undo_text(change, state),
            warnings=(
                *leading,
                *skipped,
                *about_clients,
                *marker_warnings(change),
                *warnings,
                *targets.warnings,
            ),
            facts=tuple(_plan_lines(change.moves, targets.ends, len(targets.offsets), unread)),
            receiver=state.coordinator_text,
            preconditions=(self._offsets_as_planned(change, state), _targets_in_range(change)),
            harm_checks=(past_end_check(change, targets.overshot), consumer),
        )

    def harms_if_repeated(self, change: ResetOffsets) -> Findings:
        return repeated_skip_harms(change)

    def changes_nothing(self, change: ResetOffsets) -> bool:
        return not change.moves and not change.offline

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: ResetOffsets) -> ChangeEvidence:
        evidence = await super().apply(context, plan, change)
        if not evidence.is_confirmed:
            return evidence
        if change.offline:
            return _without_offline(evidence, change)
        if evidence.is_complete and not context.defers_wait:
            (overwritten,) = await self.check_lasting(context.admin, [plan])
            if overwritten is not None:
                return replace(evidence, done=overwritten, is_complete=False)
        return evidence

    async def check_lasting(self, admin: BrokerAdmin, plans: Sequence[ChangePlan]) -> Sequence[str | None]:
        """Read the offsets again of the groups whose recent commits were unreadable."""
        unmeasured = {
            position: plan.change
            for position, plan in enumerate(plans)
            if isinstance(plan.change, ResetOffsets) and unmeasured_warnings(plan.harm_checks)
        }
        found = dict(zip(unmeasured, await find_overwritten(admin, [*unmeasured.values()]), strict=True))
        return [found.get(position) for position in range(len(plans))]

    async def refreshed(self, admin: BrokerAdmin, plan: ChangePlan) -> ChangePlan:
        """Follow the log start offsets in a reset to earliest, because retention keeps moving them."""
        change = plan.change
        assert isinstance(change, ResetOffsets)
        if change.aim is not ResetTarget.EARLIEST:
            return plan
        in_range = _targets_in_range(change)
        starts = unknown_to_none(await best_effort(in_range.read(admin))) or {}
        moves = (
            replace(one, after=max(one.after, starts.get((one.topic, one.index), 0))) for one in change.moves
        )
        change = replace(change, moves=tuple(moves))
        facts = tuple(fact for fact in plan.preconditions if fact.name != in_range.name)
        return replace(plan, change=change, preconditions=facts)

    def _api_for(self, change: ResetOffsets) -> ApiKey:
        return ApiKey.ALTER_SHARE_GROUP_OFFSETS if change.is_share_group else self.api

    def parameters(self, plan: ChangePlan, change: ResetOffsets) -> Mapping[str, object]:
        return {
            "aim": change.aim.value,
            "value": change.value if change.aim in TARGETS_WITH_VALUE else None,
            "moves": [
                {"topic": move.topic, "index": move.index, "before": move.before, "after": move.after}
                for move in change.moves
            ],
        }

    async def resolve_scope(self, admin: BrokerAdmin, change: ResetOffsets) -> ResetOffsets:
        """Return the change with its topics filled in from the group's committed offsets, if none were named."""
        if change.only:
            return change
        known = await share_groups.known_partitions(admin, await _describe_group(admin, change))
        topics = sorted({topic for topic, _ in known})
        return replace(change, only=tuple((topic, None) for topic in topics))

    def preconditions(self, change: ResetOffsets) -> Preconditions:
        ids = change.topic_ids
        yield Precondition("topic", ids, partial(_reject_recreated_topics, planned_ids=ids))
        read = partial(_describe_group, change=change)
        yield Precondition("group", change.coordinator_state, read, partial(_check_group, change))

    def topics(self, change: ResetOffsets) -> Collection[str]:
        return change.topics

    def keys(self, change: ResetOffsets) -> Collection[TopicPartition]:
        """Return the partitions whose offsets will change."""
        return _new_offsets(change).keys()

    def _targets(self, change: ResetOffsets) -> Mapping[TopicPartition, int | None]:
        return {**change.stays, **_new_offsets(change)}

    async def send(self, link: Link, change: ResetOffsets) -> Mapping[TopicPartition, ChangeResult]:
        if change.is_share_group:
            return await alter_share_offsets(link, change.group, _new_offsets(change))
        metadata = RESET_MARKER if change.is_marked else ""
        return await commit_offsets(link, change.group, _new_offsets(change), metadata)

    async def has_taken_effect(self, admin: BrokerAdmin, change: ResetOffsets) -> bool:
        """Return whether the group's committed offsets match the planned ones."""
        if change.is_share_group:
            return await _has_share_group_moved(admin, change)
        return _new_offsets(change).items() <= (await require_group(admin, change.group)).offsets.items()

    def success_message(self, change: ResetOffsets) -> str:
        """Return the success message."""
        to = f" to {change.time_text}" if change.time_text else ""
        return f"Reset the offsets of {change.group} in {counted(len(change.moves), 'partition')}{to}."

    def refusal_reason(self, key: TopicPartition, result: ChangeResult) -> str | None:
        """Return a failure reason if the group has gained members, or None for other errors."""
        return "it now has active members" if result.code in ACTIVE_GROUP_CODES else None


def _without_offline(evidence: ChangeEvidence, change: ResetOffsets) -> ChangeEvidence:
    """Return the evidence of a reset that has left out offline partitions."""
    names = _name_partitions(change.offline)
    rest = (
        "reset only those partitions"
        if change.aim in (ResetTarget.SHIFT, ResetTarget.SKIP)
        else "reset again"
    )
    text = (
        f"The reset of {change.group} is incomplete, because partitions are offline: {names}. Once they have a "
        f"leader, {rest}."
    )
    notes = (evidence.done, *evidence.notes) if change.moves else evidence.notes
    return replace(evidence, done=text, is_complete=False, notes=notes)


def _check_group(change: ResetOffsets, group: CurrentGroup) -> None:
    """Raise RequestError if the group is active, or if a share group is gone, which Kafka would recreate."""
    not_done = f"{change.group} was not changed"
    if change.is_share_group and not share_groups.is_share_group(group):
        raise kafka_error(ErrorCode.GROUP_ID_NOT_FOUND, f"{not_done}: it is no longer a share group.")
    reject_active_group(group, not_done)


def _new_offsets(change: ResetOffsets) -> dict[TopicPartition, int]:
    """Return the planned offset of each partition that changes."""
    return {(move.topic, move.index): move.after for move in change.moves}


def _with_moves(
    change: ResetOffsets, targets: _TargetOffsets, topics: Mapping[str, TopicDescription]
) -> ResetOffsets:
    """Return the change with its partitions divided into those that move and those already at the target."""
    stays = {} if change.is_share_group else dict(targets.offsets.items() & targets.current.items())
    moves = tuple(
        PlannedOffset(*key, targets.current.get(key), offset)
        for key, offset in targets.offsets.items()
        if key not in stays
    )
    ids = {move.topic: topics[move.topic].id for move in moves}
    return replace(change, moves=moves, stays=dict(sorted(stays.items())), topic_ids=ids)


async def _reject_recreated_topics(admin: BrokerAdmin, planned_ids: Mapping[str, bytes | None]) -> None:
    """Raise RequestError if the planned offsets would apply to the records of another topic."""
    if names := [name for name, topic_id in planned_ids.items() if topic_id is not None]:
        for name, topic in (await admin.describe_topics(names)).items():
            if undisputed(topic).id not in (None, planned_ids[name]):
                raise topic_recreated_error(name, planned_ids[name], topic)


async def _read_clients(
    admin: BrokerAdmin, state: CurrentGroup, topics: Collection[str]
) -> tuple[Committers, Sequence[str]]:
    """Return the clients that may undo the reset, and warnings about kept state. A share group has neither."""
    if share_groups.is_share_group(state):
        return Committers(), ()
    return await gather_pair(read_committers(admin, state, topics), streams_state_warnings(admin, state))


async def _has_share_group_moved(admin: BrokerAdmin, change: ResetOffsets) -> bool:
    """Return whether a share group is at the planned offsets. That proves nothing if it already was before."""
    planned = _new_offsets(change)
    offsets = await share_groups.current_offsets(admin, await require_group(admin, change.group), planned)
    return offsets == planned and any(move.before != move.after for move in change.moves)


def _targets_in_range(change: ResetOffsets) -> Precondition[Mapping[TopicPartition, int]]:
    """Require that no target is deleted, because auto.offset.reset could then skip the whole partition."""
    targets = _new_offsets(change)

    async def read(admin: BrokerAdmin) -> Mapping[TopicPartition, int]:
        return known_values(await admin.client.list_offsets(list(targets), OffsetSpec.EARLIEST))

    def check(starts: Mapping[TopicPartition, int]) -> None:
        if gone := sorted(key for key, start in starts.items() if start > targets[key]):
            raise outdated_plan_error(f"the records at the target in {_name_partitions(gone)} were deleted")

    return Precondition("log start offsets", {}, read, check, is_advisory=True)


async def _describe_topics(
    admin: BrokerAdmin, change: ResetOffsets, known: Sequence[TopicPartition]
) -> dict[str, TopicDescription]:
    """Return the metadata of the topics to reset.

    Topics that the user named must exist. Topics that only have committed offsets may have been deleted.
    """
    named = [name for name, _ in change.only]
    if named:
        return {name: await require_topic(admin, name) for name in dict.fromkeys(named)}
    described = await admin.existing_topics(list(dict.fromkeys(topic for topic, _ in known)))
    return {name: undisputed(topic) for name, topic in described.items()}


def _select_partitions(
    change: ResetOffsets, known: Sequence[TopicPartition], topics: Mapping[str, TopicDescription]
) -> tuple[list[TopicPartition], list[TopicPartition], list[str]]:
    """Return the partitions to reset, those that are offline, and a warning about any that are offline or missing."""
    wanted = list(known)
    for name, indexes in change.only:
        existing = [partition.index for partition in topics[name].partitions]
        missing = [index for index in indexes or () if index not in existing]
        if missing:
            text = f"{change.group} was not changed: {name} has no partition {missing[0]}."
            raise kafka_error(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, text)
        wanted += [(name, index) for index in (sorted(existing) if indexes is None else indexes)]
    leaders = {(name, p.index): p.leader for name, topic in topics.items() for p in topic.partitions}
    keys = [key for key in dict.fromkeys(wanted) if leaders.get(key, -1) >= 0]
    skipped = [format_group_partition(key) for key in dict.fromkeys(wanted) if leaders.get(key, -1) < 0]
    names = ", ".join(skipped[:5]) + (", …" if len(skipped) > 5 else "")
    offline = [key for key in dict.fromkeys(wanted) if leaders.get(key, 0) < 0]
    warnings = [f"Skipping partitions that have no leader or no longer exist: {names}."] if skipped else []
    return keys, offline, warnings


@frozen
class _TargetOffsets:
    """The computed offsets of a reset, with the current and end offsets, the skipped records and any warnings."""

    offsets: Mapping[TopicPartition, int]
    current: Mapping[TopicPartition, int]
    ends: Mapping[TopicPartition, int]
    skipped: Mapping[TopicPartition, Record]
    overshot: Mapping[TopicPartition, range]
    """The unread offsets of the partitions that end before the offset or time that the user gave."""
    warnings: tuple[str, ...]


async def _compute_target_offsets(
    admin: BrokerAdmin,
    change: ResetOffsets,
    keys: Sequence[TopicPartition],
    topics: Mapping[str, TopicDescription],
    state: CurrentGroup,
) -> _TargetOffsets:
    """Compute the new offset of each partition, clamped to the partition's valid range."""
    client = admin.client
    ranges = await read_offset_ranges(admin, keys, topics, state.offsets)
    first = {key: ranges[key].first for key in keys}
    end = {key: ranges[key].end for key in keys}
    offsets, warnings = await _current_offsets(admin, change, state, end)
    if change.aim is ResetTarget.SHIFT:
        warnings += _check_shift(state, keys, offsets)
        keys = [key for key in keys if key in offsets]
    at_time: Mapping[TopicPartition, int] = {}
    if change.aim is ResetTarget.TIME:
        not_done = f"{change.group} was not changed"
        search = partial(
            require_offsets_at_time, client, list(topics.values()), ranges, change.value, not_done
        )
        at_time = await shared(("offsets at", change.value, *ranges.items()), search)
    skipped: dict[TopicPartition, Record] = {}
    if change.aim is ResetTarget.SKIP:
        for key in keys:
            start = max(offsets[key], first[key]) if key in offsets else None
            skipped[key] = await record_to_skip(admin, change.group, topics[key[0]], key[1], start, end[key])
    targets: dict[TopicPartition, int] = {}
    for key in keys:
        match change.aim:
            case ResetTarget.EARLIEST:
                wanted = first[key]
            case ResetTarget.LATEST:
                wanted = end[key]
            case ResetTarget.OFFSET:
                wanted = change.value
            case ResetTarget.TIME:
                wanted = at_time[key]
            case ResetTarget.SHIFT:
                wanted = offsets[key] + change.value
            case ResetTarget.SKIP:
                wanted = skipped[key].offset + 1
            case ResetTarget.FILE:
                wanted = change.listed[key]
        targets[key] = wanted
    valid = {key: min(max(wanted, first[key]), end[key]) for key, wanted in targets.items()}
    unread = {key: range(max(offsets.get(key, 0), first[key]), end[key]) for key in keys}
    overshot = {
        key: rest for key, rest in unread.items() if rest and _is_past_end(change, targets[key], rest.stop)
    }
    warnings += _clamp_warnings([key for key in keys if valid[key] != targets[key] and key not in overshot])
    return _TargetOffsets(valid, offsets, end, skipped, overshot, tuple(warnings))


def _clamp_warnings(keys: Sequence[TopicPartition]) -> Iterator[str]:
    if keys:
        yield f"The offset is out of range for {_name_partitions(keys)}. The nearest valid offset will be used."


def _is_past_end(change: ResetOffsets, wanted: int, end: int) -> bool:
    """Return whether an absolute target lies past the end. A shift skips no more records than the user asked for."""
    if change.aim is ResetTarget.TIME:
        return wanted == end and bool(future_time_warning(change.value))
    return wanted > end and change.aim in (ResetTarget.OFFSET, ResetTarget.FILE)


def _check_shift(
    state: CurrentGroup, keys: Sequence[TopicPartition], offsets: Mapping[TopicPartition, int]
) -> list[str]:
    """Warn about the partitions that have no offset to shift. Raises RequestError if none has one."""
    missing = [key for key in keys if key not in offsets]
    if len(missing) == len(keys):
        reason = (
            "does not exist" if state.is_new else f"has no committed offset in {_name_partitions(missing)}"
        )
        advice = (
            f"Did you mean {state.similar}?" if state.similar else "Reset to an offset, a time or either end."
        )
        text = f"{state.listed.name} was not changed: it {reason}, so there is nothing to shift. {advice}"
        raise kafka_error(ErrorCode.INVALID_REQUEST, text)
    names = _name_partitions(missing)
    return [f"Skipping partitions that have no committed offset to shift: {names}."] if missing else []


def _unselected_warnings(
    known: Sequence[TopicPartition], topics: Mapping[str, TopicDescription]
) -> Iterator[str]:
    """Name the partitions of the group's topics that a reset without topics leaves alone."""
    if missing := {key for topic in topics.values() for key in topic.topic_partitions}.difference(known):
        yield (
            f"Skipping partitions that have no committed offset: {_name_partitions(sorted(missing))}. To give them "
            "one, specify the topic and an absolute target."
        )


def _name_partitions(keys: Sequence[TopicPartition]) -> str:
    return first_few([*map(format_group_partition, keys)], _MAX_NAMED_PARTITIONS)


def _undo_text(change: ResetOffsets, state: CurrentGroup) -> str:
    if state.is_new:
        return _NEW_GROUP_UNDO
    has_new_offsets = not change.is_share_group and any(move.before is None for move in change.moves)
    return f"{_UNDO} Delete the offsets of partitions that had none." if has_new_offsets else _UNDO


async def _current_offsets(
    admin: BrokerAdmin, change: ResetOffsets, state: CurrentGroup, ends: Mapping[TopicPartition, int]
) -> tuple[Mapping[TopicPartition, int], list[str]]:
    """Return the offsets that the reset starts from, and the warnings about them."""
    if not change.is_share_group:
        return state.offsets, []
    positions = await share_groups.read_positions(admin, state, ends)
    if change.aim is ResetTarget.SKIP:
        share_groups.reject_inexact_skip(positions, f"{change.group} was not changed")
    return positions.offsets, list(share_groups.reset_warnings(positions))


def _gap_note(committed: int, skipped: int) -> str:
    """Return a sentence that explains why a skip advances by more than one offset, or "" if it does not.

    The gap holds transaction markers, or records that were aborted, compacted or deleted.
    """
    note = f" There are no other readable records between offset {committed:,} and this record."
    return note if committed < skipped else ""


def _plan_lines(
    moves: Sequence[PlannedOffset],
    ends: Mapping[TopicPartition, int],
    partition_count: int,
    next_records: Mapping[TopicPartition, str],
) -> Iterator[str]:
    """Yield a line per partition with its old offset, new offset, resulting lag and next record."""
    for move in moves[:_MAX_PLAN_LINES]:
        before = "none" if move.before is None else f"{move.before:,}"
        key = (move.topic, move.index)
        lag = ends[key] - move.after
        record = next_records.get(key)
        suffix = "" if record is None else f"   next: {record}"
        yield f"{move.topic} {move.index}   {before} → {move.after:,}   new lag {lag:,}{suffix}"
    if len(moves) > _MAX_PLAN_LINES:
        yield f"and {len(moves) - _MAX_PLAN_LINES:,} more"
    if len(moves) < partition_count:
        yield f"{counted(partition_count - len(moves), 'partition')} already at the target offset"


async def _describe_group(admin: BrokerAdmin, change: ResetOffsets) -> CurrentGroup:
    """Return the group's current state. A group that does not exist yet is allowed if the change names topics."""
    if change.only:
        return await fetch_group_or_new(admin, change.group)
    try:
        return await require_group(admin, change.group)
    except RequestError as error:
        if error.code != ErrorCode.GROUP_ID_NOT_FOUND:
            raise
        text = f"{error} To set offsets for a new group, specify its topics."
        raise with_message(error, text) from None


def _leading_warnings(change: ResetOffsets, state: CurrentGroup) -> Iterator[str]:
    """Yield the warnings that are shown first: that the group will be created, and the target time."""
    if state.is_new:
        advice = f"Did you mean {state.similar}?" if state.similar else "Check that the name is correct."
        yield f"Group {change.group} does not exist and will be created as a consumer group. {advice}"
    if change.aim is ResetTarget.TIME:
        yield (f"Target: first record at or after {change.time_text}.{future_time_warning(change.value)}")


def _target_args(change: ResetOffsets) -> tuple[str, ...]:
    """Return the command-line arguments that select the reset target, such as `--to-offset 42`."""
    if change.aim is ResetTarget.TIME:
        return (f"--{change.aim.value}", iso_utc(change.value))
    if change.aim is ResetTarget.FILE:
        return (f"--{change.aim.value}", change.file)
    value = (str(change.value),) if change.aim in TARGETS_WITH_VALUE else ()
    return (f"--{change.aim.value}", *value)


def _topic_args(change: ResetOffsets) -> tuple[str, ...]:
    """Return the `--topic` arguments that limit the reset to some topics or partitions."""
    args: list[str] = []
    for name, indexes in change.only if change.aim is not ResetTarget.FILE else ():
        args += ["--topic", name if indexes is None else f"{name}:{','.join(map(str, indexes))}"]
    return tuple(args)
