"""Reassigns partitions to other brokers, with an optional throttle that is removed when the last reassignment
completes. All partitions start at once, unless the moves per broker are limited.
"""

import asyncio
import contextlib
import os
from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Final

from ktui.adapters.changes.change import (
    YES,
    Change,
    ChangeSubject,
    DocumentedChange,
    PermissionRequirement,
    PermissionTemplate,
    SubjectKind,
)
from ktui.adapters.changes.evidence import ChangeEvidence, with_message
from ktui.adapters.changes.harm_evidence import Unread, without_unread
from ktui.adapters.changes.harms import Findings, HarmCheck, HarmKind, harms_to_confirm
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext, Operation, PlanContext
from ktui.adapters.changes.optional_reads import UNKNOWN, Unknown, unknown_to_none
from ktui.adapters.changes.plan import ChangePlan, ChangeStage, OutcomeState, PlanDraft
from ktui.adapters.changes.preconditions import Objections, Precondition, Preconditions, safeguard
from ktui.adapters.changes.reassignments.batched.disks import DiskReadings, read_disks, require_room
from ktui.adapters.changes.reassignments.batched.drain import describe_remaining, replicas_on, require_empty
from ktui.adapters.changes.reassignments.batched.journal import RESUME_COMMAND, BatchSettings, MoveJournal
from ktui.adapters.changes.reassignments.batched.journal_file import find_journal, unfinished_run_error
from ktui.adapters.changes.reassignments.batched.outcome import interruption_text
from ktui.adapters.changes.reassignments.batched.replica_order import restore_order, unordered_notes
from ktui.adapters.changes.reassignments.batched.requests import name_log_dirs, send_reassignments
from ktui.adapters.changes.reassignments.batched.runner import run_moves
from ktui.adapters.changes.reassignments.batched.unclean_cancellation import check_replacement
from ktui.adapters.changes.reassignments.batched.verdicts import name_partitions
from ktui.adapters.changes.reassignments.broker_rates import ExistingRates, group_by_rate
from ktui.adapters.changes.reassignments.completion import (
    MisplacedPartitions,
    explain_misplaced,
    wait_for_reassignments,
)
from ktui.adapters.changes.reassignments.copy_size import describe_copy_size, read_copy_disks
from ktui.adapters.changes.reassignments.current_replicas import (
    check_replicas_unchanged,
    fetch_partitions,
    fetch_replicas,
)
from ktui.adapters.changes.reassignments.fewer_replicas import check_fewer_replicas
from ktui.adapters.changes.reassignments.hidden_replicas import HiddenReplicasWarning, check_hidden_replicas
from ktui.adapters.changes.reassignments.move_harms import (
    empty_leader_harms,
    topics_harm_name,
    unthrottled_harms,
)
from ktui.adapters.changes.reassignments.move_throttle import (
    ReassignmentThrottle,
    brokers_of_throttled_moves,
)
from ktui.adapters.changes.reassignments.moving_topic import read_running
from ktui.adapters.changes.reassignments.replacement import check_replacements
from ktui.adapters.changes.reassignments.request import (
    EMPTY_REASSIGNMENT_REQUEST,
    REASSIGN_FIELDS,
    ReassignmentRequest,
)
from ktui.adapters.changes.reassignments.rollback import (
    new_rollback_path,
    original_replicas,
    rollback_options,
    save_rollback_file,
)
from ktui.adapters.changes.reassignments.throttle import CLEAR_THROTTLE_COMMAND
from ktui.adapters.changes.topics.warnings import brokers_with_verb
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.log_dirs import LogDirs
from ktui.adapters.client.requests.reassignments import Reassignment
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.health import PartitionClass
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    ConfigError,
    NoResponseError,
    NothingToDoError,
    RequestError,
)
from ktui.adapters.common.formats import counted
from ktui.adapters.common.parsing.fields import Values
from ktui.adapters.common.request_errors import PreconditionError, kafka_error
from ktui.adapters.common.suggestions import suggest
from ktui.adapters.partitions.model import DEFAULT_LIMIT, Move, PlacementPlan, Replicas
from ktui.adapters.partitions.notes import name_brokers
from ktui.frozen import frozen

MAX_REASSIGNED_PARTITIONS: Final = 1_000
"""The maximum number of partitions that may start at once."""
_MAX_PLAN_LINES: Final = 400
_GIGABYTE: Final = 1_000_000_000
_LOW_THROTTLE: Final = 100_000
"""The rate in bytes per second below which the user may have forgotten a unit."""
_NOTHING_TO_REASSIGN: Final = "Nothing to reassign: all replicas are already in place."


@frozen
class Reassign(Change):
    """A request to reassign partitions. `moves` maps each partition to its new replicas, preferred leader first."""

    moves: Mapping[TopicPartition, Replicas]
    throttle: int | None = None
    """The replication limit per broker in bytes per second, or None for no limit."""
    waits: bool = True
    """Whether to wait for completion. The throttle is only removed when waiting."""
    drained: int | None = None
    """The broker that the reassignment is meant to empty, if any."""
    wanted: ReassignmentRequest = EMPTY_REASSIGNMENT_REQUEST
    """The user's input, for as long as `moves` still has to be computed from it."""
    before: Mapping[TopicPartition, Replicas] | None = None
    """The replicas of each partition when the plan was made."""
    placement: PlacementPlan | None = None
    """The planner's result, with its notes and log directories, unless the user chose the brokers."""
    moves_per_broker: int | None = None
    """The number of moves that may run to or from each broker at once, or None to start all together."""
    limit: float = DEFAULT_LIMIT
    """The disk limit with which `placement` was planned."""
    original: Mapping[TopicPartition, Replicas] | None = None
    """The content of the rollback file. Set during planning, like the following fields."""
    rollback_path: Path | None = None
    journal: MoveJournal | None = None
    """The batched run that applying the plan starts, if the moves per broker are limited."""
    ignores_min_isr: bool = False
    """Whether to remove replicas even if brokers then reject every write with acks=all."""
    has_limit: bool = False
    """Whether the user specified `limit`, which then also applies to brokers that the user chose."""
    from_broker: int | None = None
    """The broker that replicas are moved off, even if only those of some topics."""
    earlier_rates: ExistingRates | None = None
    """The throttle rates of the brokers involved when the plan was made."""


class ReassignOperation(Operation[Reassign]):
    """The operation that reassigns partitions, and optionally throttles the reassignment and waits for it."""

    name = "reassign"
    change = Reassign
    _confirmation = YES
    documented_changes = (
        DocumentedChange(
            "reassign partitions",
            "partition reassign",
            PermissionTemplate(AclOperation.ALTER, SubjectKind.CLUSTER),
            PermissionTemplate(AclOperation.DESCRIBE, SubjectKind.TOPIC),
        ),
    )
    done = "moved"
    reads_snapshot = True
    spares_internal = False
    fields = REASSIGN_FIELDS
    intro = "Brokers are chosen by rack, then by size. You can review the plan first."

    def build_change(self, values: Values) -> Reassign:
        limit = values.get("limit")
        wanted = ReassignmentRequest(
            values["topics"],
            **dict([values["how"]]),
            limit=limit or DEFAULT_LIMIT,
            has_limit=limit is not None,
        )
        if wanted.factor is not None and not wanted.topics:
            raise ConfigError("To change the replication factor, specify at least one topic.")
        return Reassign(
            {}, values["throttle"], wanted=wanted, moves_per_broker=values.get("moves_per_broker")
        )

    def check(self, change: Reassign) -> None:
        """Raise ConfigError if there are no moves or too many, or if the throttle or a replica list is invalid."""
        if not change.moves and change.drained is None and change.wanted is EMPTY_REASSIGNMENT_REQUEST:
            raise ConfigError(_NOTHING_TO_REASSIGN)
        if change.moves_per_broker is not None and not change.waits:
            raise ConfigError(
                "--max-moves and --no-wait cannot be used together, because ktui starts each move."
            )
        if change.moves_per_broker is None and len(change.moves) > MAX_REASSIGNED_PARTITIONS:
            raise ConfigError(
                f"At most {MAX_REASSIGNED_PARTITIONS:,} partitions can be reassigned at once, "
                f"not {len(change.moves):,}. Reassign "
                "a few topics at a time, or limit the moves per broker with --max-moves."
            )
        if change.throttle is not None and change.throttle < 1:
            raise ConfigError(f"The throttle must be at least 1 byte per second, not {change.throttle}.")
        for (topic, index), brokers in change.moves.items():
            if not brokers or len(set(brokers)) != len(brokers):
                raise ConfigError(
                    f"The assignment for {topic}-{index} must list at least one broker, with no duplicates."
                )

    def subject(self, change: Reassign) -> ChangeSubject:
        return ChangeSubject.topics(*dict.fromkeys(topic for topic, _ in change.moves))

    def harm_name(self, change: Reassign) -> str:
        return topics_harm_name(self.subject(change))

    def required_permissions(self, change: Reassign) -> tuple[PermissionRequirement, ...]:
        """Return the required permissions, including AlterConfigs on the cluster and topics if a throttle is set."""
        needs = list(super().required_permissions(change))
        if change.throttle is not None:
            needs.append(PermissionRequirement.cluster(AclOperation.ALTER_CONFIGS))
            needs += [
                PermissionRequirement.topic(AclOperation.ALTER_CONFIGS, name)
                for name in self.subject(change).names
            ]
        return tuple(needs)

    def command_args(self, change: Reassign) -> tuple[str, ...]:
        moves = (f"{topic}:{index}={':'.join(map(str, new))}" for (topic, index), new in change.moves.items())
        assignments = (
            ("--reassignment-json-file", "FILE")
            if len(change.moves) > MAX_REASSIGNED_PARTITIONS
            else (word for move in moves for word in ("--move", move))
        )
        override = ("--ignore-min-isr",) if change.ignores_min_isr else ()
        return ("partition", "reassign", *assignments, *_pace_options(change), *override, "--execute")

    def kafka_command_args(self, change: Reassign) -> tuple[str, ...]:
        throttle = () if change.throttle is None else ("--throttle", str(change.throttle))
        return ("kafka-reassign-partitions.sh", "--execute", "--reassignment-json-file", "FILE", *throttle)

    async def plan(self, context: PlanContext, change: Reassign) -> PlanDraft:
        drain_warnings = await _check_drain(context, change)
        rows = await fetch_partitions(context.admin, change.moves)
        listed = await read_running(context.admin, context.target.timeout_s)
        running = UNKNOWN if isinstance(listed, Unread) else listed
        change = _without_unchanged(change, {key: row.replicas for key, row in rows.items()}, running)
        current = {key: rows[key].replicas for key in change.moves}
        down = _down_brokers(context, change, current)
        original = original_replicas(current, unknown_to_none(running) or {})
        brokers = _involved_brokers(change, current) & context.identity.brokers.keys()
        rates = await ExistingRates.read(context.admin, brokers)
        readings = await read_copy_disks(context.admin, current, change.moves, context.identity.brokers)
        disks = without_unread(readings)
        change = replace(change, before=current, earlier_rates=rates)
        change = await _with_files(context, change, original, disks)

        async def check_min_isr(admin: BrokerAdmin) -> Objections:
            found = await check_fewer_replicas(replace(context, admin=admin), original, change.moves)
            return (found[0], ()) if change.ignores_min_isr else found

        min_isr = safeguard("min ISR", check_min_isr, is_advisory=True)
        min_isr_warnings, refusals = await min_isr.read(context.admin)
        # The snapshot may lack a topic, and a broker may lag behind the metadata log.
        leaderless = (key for key in change.moves if rows[key].leader < 0)
        offline = sorted({*leaderless, *_offline_partitions(change, context.snapshot.topics)})
        found = await _find_harms(context.admin, change, readings, offline)
        harms = harms_to_confirm(found)
        # A batched run skips the partitions that are still being reassigned.
        together = change.moves if change.moves_per_broker is None else {}
        replacing, wrong = check_replacements(together, rows, listed, context.identity.mode)
        emptied = {harm.resource for harm in harms if harm.kind is HarmKind.ELECT_EMPTY_REPLICAS}
        is_saturating = any(harm.kind is HarmKind.SATURATE_BROKERS for harm in harms)
        draft = PlanDraft(
            change,
            request="AlterPartitionReassignments: "
            f"{counted(len(change.moves), 'partition')}{_throttle_suffix(change)}",
            undo="While the reassignment is running, cancel it. After it completes, reassign with the rollback "
            "file that ktui saves.",
            facts=tuple(_plan_lines(change, current)),
            warnings=(
                *drain_warnings,
                *describe_copy_size(current, change.moves, disks, context.snapshot.sizes.by_broker),
                *(() if change.placement is None else change.placement.notes),
                *(() if is_saturating else _full_speed_warnings(change, current)),
                *_plan_warnings(change, original, running),
                *replacing,
                *min_isr_warnings,
                *_offline_warnings([key for key in offline if key[0] not in emptied]),
                *_down_broker_warnings(change, down),
                *await _check_throttles(context, change, rates, unknown_to_none(running) or {}),
            ),
            refusals=wrong,
            preconditions=(replace(min_isr, seen=((), refusals)),),
            harm_checks=(
                HarmCheck(found, partial(_measure_harms, change=change, up=context.identity.brokers)),
            ),
            disks=() if change.placement is None else change.placement.brokers,
            concentration=None if change.placement is None else change.placement.concentration,
        )
        return await self.checked(context, draft)

    def parameters(self, plan: ChangePlan, change: Reassign) -> Mapping[str, object]:
        listed = list(change.moves.items())[:MAX_REASSIGNED_PARTITIONS]
        parameters = {
            "moves": {f"{topic}-{index}": list(new) for (topic, index), new in listed},
            "throttle": change.throttle,
            "rollback_file": str(change.rollback_path),
        }
        if change.journal is None:
            return parameters
        run = {"run": change.journal.run_id, "partitions": len(change.moves)}
        return {**parameters, **run, "moves_per_broker": change.moves_per_broker}

    def preconditions(self, change: Reassign) -> Preconditions:
        if change.before is not None:
            yield Precondition(
                "replicas", change.before, partial(check_replicas_unchanged, planned=change.before)
            )
        if kept := _kept_replicas(change):
            yield safeguard("in-sync replicas", partial(check_replacement, kept=kept))

    def interruption_message(self, change: Reassign, stage: ChangeStage) -> str:
        """Return the interruption message, with the rollback file and a reminder of any throttle."""
        if change.journal is not None:
            return interruption_text(stage)
        message = super().interruption_message(change, stage)
        if stage is ChangeStage.CHECKING:
            return message
        if change.rollback_path is not None and os.access(change.rollback_path, os.R_OK):
            message += f" The rollback file {change.rollback_path} has the original assignment."
        return " ".join((message, *_remaining_throttle_notes(change)))

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: Reassign) -> ChangeEvidence:
        if change.journal is not None:
            return await run_moves(context, change.journal)
        path = change.rollback_path
        assert path is not None
        assert change.original is not None
        try:
            await asyncio.to_thread(save_rollback_file, path, change.original)
        except OSError as error:
            # The plan has shown the previous replicas, so this need not block what may be an urgent repair.
            evidence = await self._start_together(context, plan, change)
            note = f"Could not save the rollback file {path}: {error.strerror}."
            return replace(evidence, notes=(*evidence.notes, note))
        try:
            evidence = await self._start_together(context, plan, change)
        except AdapterError:
            with contextlib.suppress(OSError):  # Nothing was reassigned, so there is nothing to roll back.
                path.unlink()
            raise
        return replace(evidence, rollback_path=path, rollback_options=_pace_options(change))

    async def _start_together(
        self, context: ApplyContext, plan: ChangePlan, change: Reassign
    ) -> ChangeEvidence:
        """Throttle and start all reassignments in one request, and wait for them unless told not to."""
        current = await fetch_replicas(context.admin, change.moves)
        throttle = ReassignmentThrottle(context.admin, current, change.moves, context.timeout_s)
        await _name_log_dirs(context, change)
        context.report_sent(plan)
        try:
            if change.throttle is not None:
                await throttle.apply(change.throttle)
            results, lost = await context.await_response(send_reassignments(context, change.moves))
            rejected = (
                {} if results is None else {key: result for key, result in results.items() if result.code}
            )
            if len(rejected) == len(change.moves):
                key, result = next(iter(rejected.items()))
                raise RequestError(
                    result.code, result.code_name, f"Nothing was reassigned: {result.text_for(key)}."
                )
        except AdapterError as error:
            notes = (await throttle.remove()).notes
            if notes:
                raise with_message(error, " ".join((f"{str(error).rstrip('.')}.", *notes))) from error
            raise
        notes = tuple(f"Could not reassign {result.text_for(key)}." for key, result in rejected.items())
        accepted = {key: new for key, new in change.moves.items() if key not in rejected}
        if change.waits:
            evidence = await _wait_for_completion(context, change, accepted, throttle, lost)
        else:
            evidence = _started_evidence(change, len(accepted), lost)
        return replace(
            evidence, is_complete=evidence.is_complete and not rejected, notes=(*notes, *evidence.notes)
        )


async def _find_harms(
    admin: BrokerAdmin,
    change: Reassign,
    disks: Mapping[int, LogDirs | Unread],
    offline: Collection[TopicPartition],
) -> Findings:
    assert change.before is not None
    assert change.earlier_rates is not None
    harms = await empty_leader_harms(admin, change.before, change.moves, offline)
    if change.throttle is None:
        harms += await unthrottled_harms(admin, change.before, change.moves, disks, change.earlier_rates)
    return harms


async def _measure_harms(admin: BrokerAdmin, change: Reassign, up: Collection[int]) -> Findings:
    assert change.before is not None
    disks = await read_copy_disks(admin, change.before, change.moves, up) if change.throttle is None else {}
    rows = await fetch_partitions(admin, change.moves)
    return await _find_harms(admin, change, disks, [key for key, row in rows.items() if row.leader < 0])


def _down_brokers(
    context: PlanContext, change: Reassign, current: Mapping[TopicPartition, Replicas]
) -> list[int]:
    """Return the target brokers that are down. Raises RequestError if one of them would receive a replica."""
    down = sorted({one for new in change.moves.values() for one in new} - context.identity.brokers.keys())
    receivers = {broker for key, new in change.moves.items() for broker in new if broker not in current[key]}
    if unable := sorted(receivers.intersection(down)):
        text = f"Nothing was reassigned: {brokers_with_verb(unable)} not up and cannot receive replicas."
        raise kafka_error(ErrorCode.INVALID_REPLICA_ASSIGNMENT, text)
    return down


async def _with_files(
    context: PlanContext,
    change: Reassign,
    original: Mapping[TopicPartition, Replicas],
    copy_disks: Mapping[int, LogDirs],
) -> Reassign:
    """Return the change with its rollback file and any journal. Neither is saved before the plan is applied.

    Raises RequestError if the change is batched and the cluster has an unfinished run, or if moves that start
    together would pass the user's disk limit, or else fill a disk.
    """
    moves = [Move(key, original[key], new, None) for key, new in change.moves.items()]
    if change.moves_per_broker is None:
        if change.placement is None and change.has_limit:
            disks = await read_disks(context.admin, moves, context.identity.brokers)
            require_room(disks, moves, change.limit)
        elif change.placement is None:
            # This may be an urgent repair, so only certainty blocks it, and an unreadable disk does not delay it.
            require_room(DiskReadings(copy_disks, errors={}), moves, 1.0, assumes_separate=True)
        return replace(change, original=original, rollback_path=new_rollback_path(context.state_directory))
    cluster_id = context.identity.cluster_id
    if (unfinished := await asyncio.to_thread(find_journal, context.state_directory, cluster_id)) is not None:
        raise unfinished_run_error(unfinished)
    disks = await read_disks(context.admin, moves, context.identity.brokers)
    log_dirs = {
        move.partition: move.log_dirs for move in (change.placement.moves if change.placement else ())
    }
    # By default, brokers that the user chose are only protected from a full disk.
    settings = BatchSettings(
        change.throttle,
        change.limit if change.placement or change.has_limit else 1.0,
        change.moves_per_broker,
    )
    journal = MoveJournal.create(
        context.state_directory,
        cluster_id,
        (
            replace(move, size=disks.size_of(move), log_dirs=log_dirs.get(move.partition, {}))
            for move in moves
        ),
        settings,
    )
    journal.is_full_drain = change.drained is not None
    journal.drained_broker = change.drained if journal.is_full_drain else change.from_broker
    return replace(change, original=original, rollback_path=journal.rollback_path, journal=journal)


def _pace_options(change: Reassign) -> tuple[str, ...]:
    """Return the options for the throttle and the limits that the user specified."""
    return rollback_options(
        change.throttle, change.moves_per_broker, change.limit if change.has_limit else 1.0
    )


def _without_unchanged(
    change: Reassign,
    current: Mapping[TopicPartition, Replicas],
    running: Mapping[TopicPartition, Reassignment] | Unknown,
) -> Reassign:
    """Drop the partitions that already have their replicas. Raises NothingToDoError if none remains.

    A partition that is being reassigned lists its old and new replicas, so the same list is a change there.
    """
    if running is UNKNOWN:
        return change
    moves = {
        key: new for key, new in change.moves.items() if key in running or tuple(new) != tuple(current[key])
    }
    if not moves:
        raise NothingToDoError(_NOTHING_TO_REASSIGN)
    return replace(change, moves=moves)


async def _check_drain(context: PlanContext, change: Reassign) -> tuple[str, ...]:
    """Return a warning if a drain misses hidden topics. Raises RequestError if the change has no moves."""
    hidden = None
    topics = context.snapshot.topics
    if (broker := change.drained) is not None:
        hidden = await check_hidden_replicas(context.admin, broker, lambda name: topics.get(name) is not None)
        if not change.moves and (held := await asyncio.to_thread(replicas_on, broker, topics)):
            reasons = () if change.placement is None else change.placement.notes
            text = " ".join(("Nothing was reassigned.", describe_remaining(broker, held), *reasons))
            if held.keys() <= {(topic.name, index) for topic in topics for index in topic.moving}:
                text += " These replicas are already being moved. To follow them, run: "
                text += suggest("partition", "reassignments")
                if not change.waits:
                    raise NothingToDoError(text) if hidden is None else _nothing_to_reassign_error(hidden)
            raise PreconditionError("BROKER_NOT_EMPTY", text)
    if not change.moves:
        raise _nothing_to_reassign_error(hidden)
    return () if hidden is None else (hidden.message,)


async def _tidy_up(
    context: ApplyContext, change: Reassign, misplaced: MisplacedPartitions
) -> tuple[str, ...]:
    """Drop the partitions that did not move from the rollback file, and restore the order of the cancelled ones."""
    original = change.original
    if not misplaced or original is None or change.rollback_path is None:
        return ()
    if moved := {key: replicas for key, replicas in original.items() if key not in misplaced}:
        with contextlib.suppress(OSError):  # The file from before the reassignment stays.
            await asyncio.to_thread(save_rollback_file, change.rollback_path, moved)
    reordered = [
        Move(key, original[key], change.moves[key], None)
        for key, replicas in misplaced.items()
        if replicas != original[key] and set(replicas or ()) == set(original[key])
    ]
    with contextlib.suppress(AdapterError):
        left = await restore_order(context, reordered)
        reordered = [move for move in reordered if move.partition in left]
    return tuple(unordered_notes(reordered))


async def _name_log_dirs(context: ApplyContext, change: Reassign) -> None:
    """Tell brokers which directory has room for each new replica. Raises RequestError if one refuses."""
    refused = await name_log_dirs(context, () if change.placement is None else change.placement.moves)
    for (topic, index), reason in refused.items():
        raise PreconditionError("LOG_DIR_REFUSED", f"Nothing was reassigned: for {topic}-{index}, {reason}.")


def _nothing_to_reassign_error(hidden: HiddenReplicasWarning | None) -> RequestError:
    """Return the error for a plan with no moves.

    `hidden` describes any replicas on a drained broker that the principal cannot see.
    """
    if hidden is None:
        return NothingToDoError(_NOTHING_TO_REASSIGN)
    text = f"Nothing was reassigned: the broker has no replicas of topics that you can describe. {hidden.message}"
    if hidden.is_down:
        return NothingToDoError(text)
    return AuthorizationError(ErrorCode.TOPIC_AUTHORIZATION_FAILED, "TOPIC_AUTHORIZATION_FAILED", text)


async def _wait_for_completion(
    context: ApplyContext,
    change: Reassign,
    accepted: Mapping[TopicPartition, Replicas],
    throttle: ReassignmentThrottle,
    lost: str | None,
) -> ChangeEvidence:
    """Wait for the reassignments to finish, remove the throttle and check where the partitions ended up."""
    try:
        incomplete = await wait_for_reassignments(context, accepted, throttle)
    except NoResponseError as error:
        notes = tuple(_remaining_throttle_notes(change))
        return ChangeEvidence(
            str(error), False, unknown="The reassignments continue on the cluster.", notes=notes
        )
    removal = await throttle.remove()
    if incomplete is UNKNOWN:
        text = "The reassignments are no longer running, but the current replica assignments cannot be read."
        # An accepted reassignment may have been cancelled since.
        return ChangeEvidence(text, False, notes=removal.notes)
    text = f"Reassigned {counted(len(accepted) - len(incomplete), 'partition')}."
    evidence = ChangeEvidence(
        lost,
        not incomplete,
        done=text,
        unknown="It is unknown whether the partitions will be reassigned: no reassignment is in progress.",
        unconfirmed=text,
        is_complete=not removal.is_left,
        notes=(
            *removal.notes,
            *(() if lost else explain_misplaced(incomplete)),
            *await _tidy_up(context, change, incomplete),
        ),
    )
    if change.drained is None:
        return evidence
    return await require_empty(context, evidence, change.drained, accepted.keys() - incomplete.keys())


def _involved_brokers(change: Reassign, current: Mapping[TopicPartition, Replicas]) -> set[int]:
    """Return the brokers that hold a replica of a moved partition before or after the reassignment."""
    return {broker for key, new in change.moves.items() for broker in (*current[key], *new)}


def _started_evidence(change: Reassign, count: int, lost: str | None) -> ChangeEvidence:
    """Return the evidence for a reassignment that was started without waiting for it to complete."""
    return ChangeEvidence(
        lost,
        False,
        unknown="It is unknown whether the reassignment has started.",
        unconfirmed=f"Started reassigning {counted(count, 'partition')}.",
        pending=OutcomeState.STARTED,
        notes=tuple(_remaining_throttle_notes(change)),
    )


def _remaining_throttle_notes(change: Reassign) -> Iterator[str]:
    """Yield the notes about a throttle that stays set, with the rates that it replaced, which no journal keeps."""
    if change.throttle is None:
        return
    earlier = {} if change.earlier_rates is None else change.earlier_rates.throttled
    for rate, brokers in group_by_rate(earlier).items():
        yield (
            f"The previous throttle on {name_brokers(brokers)} was {rate}. If you still need that rate, check it "
            "after clearing the throttle, and set it again."
        )
    yield f"The throttle stays in place until you run: {CLEAR_THROTTLE_COMMAND}"


def _plan_lines(change: Reassign, current: Mapping[TopicPartition, Replicas]) -> Iterator[str]:
    """Yield an "old → new" replica line for each partition."""
    for key, new in list(change.moves.items())[:_MAX_PLAN_LINES]:
        before = ",".join(map(str, current[key]))
        yield f"{key[0]}-{key[1]}   {before} → {','.join(map(str, new))}"
    if len(change.moves) > _MAX_PLAN_LINES:
        yield f"and {len(change.moves) - _MAX_PLAN_LINES:,} more"


def _full_speed_warnings(change: Reassign, current: Mapping[TopicPartition, Replicas]) -> Iterator[str]:
    replicas = sum(len(set(new) - set(current[key])) for key, new in change.moves.items())
    has_throttle = change.earlier_rates is not None and bool(change.earlier_rates.throttled)
    if replicas and change.throttle is None and not has_throttle:  # Another warning describes that throttle.
        yield (
            f"{counted(replicas, 'replica')} will be copied at full speed. Set a throttle to leave bandwidth for "
            "clients."
        )


def _plan_warnings(
    change: Reassign,
    original: Mapping[TopicPartition, Replicas],
    running: Mapping[TopicPartition, Reassignment] | Unknown,
) -> Iterator[str]:
    """Warn about batches, fewer replicas and running reassignments."""
    if change.moves_per_broker is not None:
        yield (
            f"Each broker gets at most {counted(change.moves_per_broker, 'move')} at once in each direction. "
            f"Keep ktui running, or continue later with: {RESUME_COMMAND}"
        )
    fewer = sum(len(new) < len(original[key]) for key, new in change.moves.items())
    if fewer:
        yield f"{counted(fewer, 'partition')} will end up with fewer replicas."
    if running is UNKNOWN:
        yield "The rollback file may include replicas that another reassignment is still adding."
    already = 0 if running is UNKNOWN else len(change.moves.keys() & running.keys())
    if already and change.moves_per_broker is not None:
        yield f"ktui skips a partition that is still being reassigned to other brokers ({already:,} now)."


def _kept_replicas(change: Reassign) -> dict[TopicPartition, set[int]]:
    """Return the original and target replicas of each partition whose running reassignment adds any other."""
    before = change.before or {}
    original = change.original or {}
    kept = {key: {*original[key], *new} for key, new in change.moves.items() if key in original}
    return {key: replicas for key, replicas in kept.items() if not replicas.issuperset(before.get(key, ()))}


def _offline_partitions(change: Reassign, topics: TopicMap) -> list[TopicPartition]:
    return [
        (name, index)
        for name in {name for name, _ in change.moves}
        if (topic := topics.get(name)) is not None and topic.health.offline
        for index, which in topic.unhealthy_partitions()
        if which is PartitionClass.OFFLINE and (name, index) in change.moves
    ]


def _offline_warnings(offline: list[TopicPartition]) -> Iterator[str]:
    """Warn about the moves that the controller accepts although they have no leader to copy from."""
    if offline:
        yield (
            f"Offline now: {name_partitions(offline)}. Nothing is copied until a leader returns. Until then, an "
            "unclean election can choose a new, empty replica, which loses all records."
        )


def _down_broker_warnings(change: Reassign, down: list[int]) -> Iterator[str]:
    """Warn about replicas that will stay on brokers that are down. New replicas are never placed there."""
    if down:
        count = sum(not set(down).isdisjoint(new) for new in change.moves.values())
        named = brokers_with_verb(down).capitalize()
        yield f"{named} down: replicas of {counted(count, 'partition')} will stay there, out of sync."
        yield "Kafka might not complete those reassignments until the replicas there are back in sync."


def _throttle_suffix(change: Reassign) -> str:
    """Return the throttle clause of the request summary, or "" if there is no throttle."""
    return (
        "" if change.throttle is None else f", throttled to {change.throttle:,} bytes per second per broker"
    )


async def _check_throttles(
    context: PlanContext,
    change: Reassign,
    existing: ExistingRates,
    running: Mapping[TopicPartition, Reassignment],
) -> Iterator[str]:
    """Read which running reassignments are throttled, and return the warnings about throttling."""
    may_remove = change.throttle is not None and change.moves_per_broker is None
    busy = await brokers_of_throttled_moves(context.admin, running if may_remove else {})
    return _throttle_warnings(change, existing, busy)


def _throttle_warnings(change: Reassign, existing: ExistingRates, busy: frozenset[int]) -> Iterator[str]:
    """Yield warnings about a very low rate, existing throttles and the removal of the throttle.

    `busy` holds the brokers with a running reassignment, whose existing throttle ends with that reassignment.
    """
    for rate, brokers in group_by_rate(existing.throttled).items():
        named = brokers_with_verb(brokers).capitalize()
        if change.throttle is None:
            yield f"{named} throttled to {rate}, which applies only to topics that list throttled replicas."
        else:
            yield f"{named} already throttled to {rate}. This throttle replaces the existing one."
    if change.throttle is None:
        return
    if shared := sorted(busy.intersection(existing.throttled)):
        named = brokers_with_verb(shared).capitalize()
        yield f"{named} part of a running throttled reassignment, which will share the new rate."
    if change.throttle < _LOW_THROTTLE:
        hours = round(_GIGABYTE / change.throttle / 3_600)
        yield (
            f"At {counted(change.throttle, 'byte')} per second, copying 1 GB takes {hours:,} hours. For 20 MB per "
            "second, use 20M."
        )
    if existing.unread:
        yield (
            "It is unknown whether these brokers are already throttled. If so, this throttle replaces the "
            "existing one."
        )
    if not change.waits:
        return
    to_restore = [broker for broker in existing.throttled if broker not in busy]
    unknown_rate = [broker for broker in to_restore if None in existing.throttled[broker].values()]
    if unknown_rate:
        named = brokers_with_verb(unknown_rate).capitalize()
        yield f"{named} throttled to an unknown rate, which cannot be restored afterwards."
    elif to_restore:
        where = " on the brokers that have no other reassignment" if shared else ""
        yield f"The previous throttle will be restored afterwards{where}."
    if change.moves_per_broker is None:
        yield (
            "Keep ktui running so that it can remove the throttle when the reassignment completes. Otherwise, "
            f"run: {CLEAR_THROTTLE_COMMAND}"
        )
