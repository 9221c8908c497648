"""Applies a planned restore: creates the topic, writes the records, and then commits the groups' offsets."""

import asyncio
import time
from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from typing import Final

from ktui.adapters.changes.evidence import ChangeEvidence, Proof, acknowledged_evidence
from ktui.adapters.changes.groups.offsets_file import format_offsets_csv
from ktui.adapters.changes.groups.reset_change import PlannedOffset, ResetOffsets, ResetTarget
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.operations.alter_config import AlterConfig, AlterConfigOperation
from ktui.adapters.changes.operations.create_topic import CreateTopicOperation
from ktui.adapters.changes.operations.reset_offsets import ResetOffsetsOperation
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.changes.restores.consequences import append_time_advice, loses_append_time
from ktui.adapters.changes.restores.request import (
    LOG_APPEND_TIME,
    RETRY_ADVICE,
    TIMESTAMP_TYPE,
    RestoreTopic,
)
from ktui.adapters.changes.restores.target import (
    TopicState,
    find_conflicts,
    read_ranges,
    read_topic_state,
    unusable_reason,
)
from ktui.adapters.changes.shell import format_ktui_command
from ktui.adapters.changes.topic_checks import require_topic
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.client.producer import Producer
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.types import OffsetRange, TopicDescription, TopicPartition
from ktui.adapters.common.errors import AdapterError, AuthorizationError, GuardError, RequestError
from ktui.adapters.common.formats import counted
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.common.state_directory import (
    write_private,
)
from ktui.adapters.topics.backups.backup import FAILOVER_TIMEOUTS
from ktui.adapters.topics.backups.batch_limits import sufficient_limit
from ktui.adapters.topics.backups.upload import Upload

_EXCEEDED_LIMITS: Final[Mapping[int, str]] = {
    ErrorCode.MESSAGE_TOO_LARGE: "max.message.bytes",
    ErrorCode.RECORD_LIST_TOO_LARGE: "segment.bytes",
}


class RestoreRun:
    """One application of a restore plan. Once the cluster has changed, a failure is an outcome, not an error."""

    def __init__(self, context: ApplyContext, plan: ChangePlan, change: RestoreTopic) -> None:
        assert change.backup is not None
        assert change.target is not None
        self._context = context
        self._plan = plan
        self._change = change
        self._backup = change.backup
        self._target = change.target
        self._name = change.topic
        self._late_warnings: list[str] = []

    async def run(self) -> ChangeEvidence:
        """Run all steps. Raises AdapterError only if nothing was changed."""
        if self._target.create is None:
            topic = await require_topic(self._context.admin, self._name, self._target.topic_id)
            return await self._fill(await self._checked_state(topic))
        created = await CreateTopicOperation().apply(self._context, self._plan, self._target.create)
        if not created.is_confirmed or not created.is_complete or created.topic is None:
            return replace(created, is_complete=False, notes=(*created.notes, "No records were restored."))
        try:
            state = await self._checked_state(created.topic)
        except AdapterError as error:
            text = f"Created {self._name}, but restored no records: {error}"
            notes = (append_time_advice(self._change),) if self._target.uses_append_time else ()
            return acknowledged_evidence(text, is_whole=False, notes=notes)
        return await self._fill(state)

    async def _checked_state(self, topic: TopicDescription) -> TopicState:
        """Check the real topic just before writing, because the plan could only predict its configs."""
        admin = self._context.admin
        predicted = self._target.predicted_configs
        attempts = self._context.patience.attempts()
        while True:
            try:
                if predicted is None:
                    state = await read_topic_state(admin, topic)
                else:
                    state = TopicState(topic, predicted, await read_ranges(admin, topic))
                break
            except AdapterError as error:  # Some brokers may not know a new topic yet.
                if isinstance(error, AuthorizationError) or not await attempts.pause():
                    raise
        if self._target.create is not None:
            # A producer that was waiting for the topic is reported at the end, like any other.
            state = state._replace(ranges=[replace(offsets, first=0, end=0) for offsets in state.ranges])
        if reason := unusable_reason(state, len(self._backup.header.partitions)):
            raise GuardError(GuardName.RESTORE, reason)
        for finding in await find_conflicts(self._change, state.configs):
            if finding.is_blocking:
                raise GuardError(GuardName.RESTORE, finding.message(self._change, topic_exists=True))
            if finding.remedy not in self._target.known_conflicts:
                self._late_warnings.append(finding.text)
        return state

    async def _fill(self, state: TopicState) -> ChangeEvidence:
        """Write the records and, only if all were acknowledged and none was lost, finish the topic and groups."""
        context = self._context
        total = counted(self._backup.record_count, "record")
        upload = Upload(self._backup, state.topic, state.configs, [offsets.end for offsets in state.ranges])
        retry_s = FAILOVER_TIMEOUTS * context.timeout_s
        producer = Producer(context.admin.client, timeout_s=context.timeout_s, retry_s=retry_s)
        context.report_waiting(f"Restoring {total}.")
        try:
            await upload.run(
                producer, lambda done, _: context.report_waiting(f"Restored {done:,} of {total}.")
            )
            after = await self._verified_ranges(state.topic, upload)
        except asyncio.CancelledError:
            context.report_waiting(f"The restore stopped with {self._progress_text(upload)}.")
            raise
        except AdapterError as error:
            is_changed = self._target.create is not None or upload.written > 0
            if not is_changed and not upload.unknown:
                raise
            text = f"The restore of {self._name} stopped with {self._progress_text(upload)}: {error}"
            advice = f"No group offsets were restored. {self._retry_advice(error)}"
            if not is_changed:
                return ChangeEvidence(f"{text.rstrip('.')}.", False, unknown=advice)
            return acknowledged_evidence(text, is_whole=False, notes=(advice,))
        notes = self._offset_notes(state, after, upload)
        if self._target.create is None and loses_append_time(self._change, state.configs):
            notes.append(append_time_advice(self._change))
        failures = await self._restore_append_time() if self._target.uses_append_time else []
        restored, group_failures = await self._restore_groups(upload)
        groups = f", and the offsets of {counted(restored, 'group')}" if restored else ""
        return acknowledged_evidence(
            f"Restored {total} to {self._name}{groups}.",
            is_whole=not failures and not group_failures,
            notes=(*failures, *group_failures, *notes, *self._late_warnings),
        )

    def _progress_text(self, upload: Upload) -> str:
        """Count the records that were acknowledged, those that may be stored, and those that are not."""
        total = self._backup.record_count
        unknown = f", {upload.unknown:,} more that may be stored," if upload.unknown else ""
        unwritten = total - upload.written - upload.unknown
        return f"{upload.written:,} of {counted(total, 'record')} acknowledged{unknown} and {unwritten:,} not stored"

    async def _verified_ranges(
        self, written_to: TopicDescription, upload: Upload
    ) -> list[OffsetRange] | None:
        """Return the topic's offsets, or None if they are unknown. Raises AdapterError if it has lost records.

        Produce requests name the topic, so a new topic of the same name acknowledges them too.
        """
        admin = self._context.admin
        timeout_s = self._context.timeout_s
        topic = await best_effort(admin.topic(self._name), within_s=timeout_s)
        if topic is UNKNOWN:
            return None
        if topic is None:
            raise AdapterError("the topic was deleted.")
        if topic.id and written_to.id and topic.id != written_to.id:
            raise AdapterError("the topic was deleted and recreated, so it may lack records.")
        if topic.doubt is not None and topic.doubt.is_dispute:  # A stale leader reports old end offsets.
            return None
        ranges = await best_effort(read_ranges(admin, topic), within_s=timeout_s)
        if ranges is UNKNOWN:
            return None
        if error := upload.rewind_error({index: offsets.end for index, offsets in enumerate(ranges)}):
            raise error
        return ranges

    def _offset_notes(self, before: TopicState, after: list[OffsetRange] | None, upload: Upload) -> list[str]:
        """Compare the topic's offsets with what was written."""
        if after is None:
            return [
                f"Could not check whether {self._name} lost records or had another producer during the restore."
            ]
        notes = []
        start = sum(offsets.end for offsets in before.ranges)
        if (foreign := sum(offsets.end for offsets in after) - start - upload.written) > 0:
            notes.append(
                f"Another producer wrote up to {counted(foreign, 'record')} to {self._name} during the "
                "restore. Restored groups may skip those, but skip no restored record"
                + ("." if upload.is_exact else ", and may read some again.")
            )
        if (deleted := sum(offsets.first for offsets in after) - start) > 0:
            notes.append(f"Kafka has already deleted the oldest {counted(deleted, 'record')}.")
        return notes

    async def _restore_append_time(self) -> list[str]:
        """Switch the topic to LogAppendTime, and return the messages of a failure."""
        change = AlterConfig(ConfigOwner.topic(self._name), {TIMESTAMP_TYPE: LOG_APPEND_TIME})
        try:
            evidence = await AlterConfigOperation().apply(self._context, self._plan, change)
        except AdapterError as error:
            return [str(error), append_time_advice(self._change)]
        return [] if evidence.is_confirmed else [*evidence.messages, append_time_advice(self._change)]

    def _retry_advice(self, error: AdapterError) -> str:
        """Return the advice on starting again, with the config that keeps the same error from recurring."""
        key = _EXCEEDED_LIMITS.get(error.code) if isinstance(error, RequestError) else None
        if key is None:
            return RETRY_ADVICE
        return (
            f"{RETRY_ADVICE} Add --config {key}={sufficient_limit(self._backup)} so that every record fits."
        )

    async def _restore_groups(self, upload: Upload) -> tuple[int, list[str]]:
        """Commit the translated offsets. Return the number of restored groups, and a message for each other."""
        groups = self._change.selected_groups
        failures = []
        for group in groups:
            stored = self._backup.header.groups[group]
            offsets = {(self._name, index): upload.translate(index, old) for index, old in stored.items()}
            if reason := await self._commit(group, offsets):
                advice = await asyncio.to_thread(self._save_offsets, group, offsets)
                failures.append(f"Group {group} was not restored: {reason.rstrip('.')}. {advice}")
        return len(groups) - len(failures), failures

    async def _commit(self, group: str, offsets: Mapping[TopicPartition, int]) -> str | None:
        """Commit a group's offsets and read them back. Return the reason for a failure, or None."""
        operation = ResetOffsetsOperation()
        moves = tuple(PlannedOffset(*key, None, offset) for key, offset in offsets.items())
        change = ResetOffsets(group, ResetTarget.FILE, moves=moves)
        # The coordinator may be failing over, or a new cluster may have to create its offsets topic first.
        context = replace(self._context, timeout_s=FAILOVER_TIMEOUTS * self._context.timeout_s)
        try:
            evidence = await operation.apply(context, self._plan, change)
        except AdapterError as error:
            return str(error)
        if not evidence.is_confirmed or not evidence.is_complete:
            return " ".join(evidence.messages)
        proof = Proof(True, partial(operation.has_taken_effect, context.admin, change))
        return None if await self._context.wait_for_proof(proof) else "its new offsets could not be read back"

    def _save_offsets(self, group: str, offsets: Mapping[TopicPartition, int]) -> str:
        """Save offsets that were not committed, and return the advice on how to commit them later."""
        text = format_offsets_csv({group: offsets})
        path = self._change.state_directory / f"restored-offsets-{time.time_ns()}.csv"
        try:
            write_private(path, text.encode(), sync=True)
        except OSError as error:
            return f"Its offsets could not be saved ({error.strerror}). They are: {' '.join(text.split())}"
        words = ("group", "reset", Positional(group), "--from-file", str(path), "--execute")
        command = format_ktui_command(words, self._change.connection)
        return f"To commit its translated offsets, run `{command}`."
