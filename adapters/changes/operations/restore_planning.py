"""Plans a restore: chooses the target's configs, and collects every reason to refuse or to warn."""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import UTC
from typing import Final

from ktui.adapters.changes.config_units import Meant
from ktui.adapters.changes.configs.new_topic import new_topic_harms
from ktui.adapters.changes.copied_schemas import check_restored_ids, open_registry
from ktui.adapters.changes.dry_run import (
    ONE_PARTITION,
    is_validation_charged,
    lack_of_verdict,
    validation_obstacle,
)
from ktui.adapters.changes.groups.recent_commits import overwrite_warnings
from ktui.adapters.changes.guard import GuardName, GuardRefusal
from ktui.adapters.changes.harms import HARMLESS, Findings, HarmCheck, harms_to_confirm
from ktui.adapters.changes.inherited_configs import read_new_topic_defaults
from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.operations.create_topic import CreateTopicOperation
from ktui.adapters.changes.optional_reads import best_effort, unknown_to_none
from ktui.adapters.changes.plan import PlanDraft
from ktui.adapters.changes.restores.checks import guessed_configs
from ktui.adapters.changes.restores.consequences import (
    append_time_advice,
    group_names,
    loses_append_time,
    offset_warnings,
    restored_group_warnings,
    skipped_group_warnings,
)
from ktui.adapters.changes.restores.request import (
    CREATE_TIME,
    LOG_APPEND_TIME,
    TIMESTAMP_TYPE,
    RestoreTarget,
    RestoreTopic,
)
from ktui.adapters.changes.restores.target import (
    find_conflicts,
    is_denied_configs,
    read_topic_state,
    require_inactive_group,
    unusable_reason,
)
from ktui.adapters.changes.topic_spec import CreateTopic
from ktui.adapters.client.confirmation.topics import doubt_warnings
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.protocol.topic_settings import topic_settings
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.min_isr import min_isr_strictness
from ktui.adapters.cluster.topic_names import is_internal_name
from ktui.adapters.common.errors import AuthorizationError, RequestError
from ktui.adapters.common.formats import counted, format_size
from ktui.adapters.common.parsing.timestamps import format_timestamp_ms
from ktui.adapters.topics.backups.backup import backup_warnings
from ktui.adapters.topics.backups.group_offsets import TopicGroups, read_topic_groups
from ktui.adapters.topics.backups.retention import cleanup_policies
from ktui.adapters.topics.backups.verification import VerifiedBackup

_CREATE: Final = CreateTopicOperation()
_UNKNOWN_CONFIG: Final = re.compile(r"Unknown topic config name: ([\w.]*\w)")
_CREATE_REMEDIES: Final[Mapping[int, str]] = {
    ErrorCode.INVALID_REPLICATION_FACTOR: " Restore with a lower --replication-factor.",
    ErrorCode.INVALID_CONFIG: " Restore with --config to set another value.",
}


class RestorePlanner:
    """The planner of one restore. It reports objections as refusals, so that the user sees all of them at once."""

    def __init__(self, context: PlanContext, change: RestoreTopic, backup: VerifiedBackup) -> None:
        self._context = context
        self._change = replace(change, state_directory=context.state_directory, connection=context.target)
        self._backup = backup
        self._header = backup.header
        self._warnings = list(backup_warnings(backup.header, backup.trailer))
        self._refusals: list[GuardRefusal] = []
        self._conflicts: set[str] = set()
        self._ends: Sequence[int] = ()

    async def plan(self) -> PlanDraft:
        """Inspect the cluster and draft the restore."""
        change = self._change
        backup = self._backup
        if backup.trailer.gaps and not change.allows_gaps:
            self._refuse("The backup is incomplete. To restore the records that it has, use --allow-gaps.")
        findings = await self._check_schema_ids()
        topic = await self._context.admin.topic(change.topic)
        target = await (self._plan_new_topic() if topic is None else self._plan_existing_topic(topic))
        if target.create is not None:
            # The backup's configs come from an existing topic, and a min ISR that stops writes is refused.
            typed = replace(target.create, configs=change.configs)
            findings += new_topic_harms(typed, None, is_min_isr_strict=False)
        await self._check_groups()
        requests = (
            ["CreateTopics"] * (topic is None) + ["Produce"] + ["OffsetCommit"] * bool(change.selected_groups)
        )
        return PlanDraft(
            replace(change, target=replace(target, known_conflicts=frozenset(self._conflicts))),
            request=f"{', '.join(requests)}: {change.topic}, {counted(backup.record_count, 'record')}",
            undo="Delete the topic." if topic is None else "Delete the topic's records.",
            facts=(*self._backup_facts(), *self._target_facts(target), *self._group_facts()),
            warnings=tuple(self._warnings),
            refusals=tuple(self._refusals),
            harm_checks=(HarmCheck.settled(findings),) if findings else (),
        )

    @property
    def _is_same_cluster(self) -> bool:
        return self._header.cluster_id == self._context.identity.cluster_id

    async def _check_schema_ids(self) -> Findings:
        """Check that another cluster's registry has the backup's schema IDs, which a restore never rewrites."""
        stats = self._backup.stats
        if not stats.schema_ids or (self._is_same_cluster and self._header.cluster_id is not None):
            return HARMLESS
        findings = HARMLESS
        if url := self._context.target.schema_registry:
            registry = open_registry(self._context.target, url)
            findings = await check_restored_ids(
                registry, self._change.topic, stats.schema_ids, has_more=stats.has_more_schema_ids
            )
        if not findings:
            self._warnings.append(
                "Records seem to contain schema IDs, which are valid only in the source's Schema Registry."
            )
        return findings

    def _refuse_guesses(
        self,
        configs: Mapping[str, str],
        chosen: Collection[str],
        *,
        topic_exists: bool,
        is_blind: bool = False,
    ) -> None:
        """Refuse to let the cluster's defaults decide what is deleted, if the backup lacks the source's configs."""
        keys = guessed_configs(configs, chosen, is_blind=is_blind)
        if self._header.configs is not None:
            keys = [key for key in keys if is_blind and key not in configs]
        if not keys:
            return

        def remedy(*settings: str) -> str:
            if topic_exists:
                return f"first run `{self._change.config_command(*settings)}`"
            return f"restore with {' '.join(f'--config {setting}' for setting in settings)}"

        limits = [f"{key}=-1" for key in keys if key != "cleanup.policy"]
        if "cleanup.policy" in keys:
            option = ", and restore with --config cleanup.policy=compact" if topic_exists else ""
            advice = (
                f"If the source was compacted, {remedy('cleanup.policy=compact')}{option}. "
                f"Otherwise, {remedy('cleanup.policy=delete', *limits)}."
            )
        else:
            advice = f"To avoid this, {remedy(*limits)}."
        hint = " -1 keeps all records, so use the source's limit if you know it." if limits else ""
        names = " and ".join(filter(None, (", ".join(keys[:-1]), keys[-1])))
        self._refuse(
            f"The backup lacks the topic's configs, and the cluster's default {names} could delete "
            f"records that the source kept. {advice}{hint}"
        )

    async def _plan_existing_topic(self, topic: TopicDescription) -> RestoreTarget:
        if is_internal_name(topic.name):  # The guards refuse it, and no remedy applies.
            return RestoreTarget(None, topic.id)
        self._warnings += doubt_warnings(topic)
        change = self._change
        state = await read_topic_state(self._context.admin, topic)
        if reason := unusable_reason(state, len(self._header.partitions)):
            self._refuse(reason)
            return RestoreTarget(None, topic.id)
        if differing := [key for key, value in self._overrides().items() if state.configs.get(key) != value]:
            self._warnings.append(f"{topic.name} already exists, so it keeps its own {', '.join(differing)}.")
        if (factor := change.replication_factor) and any(
            len(row.replicas) != factor for row in topic.partitions
        ):
            self._warnings.append(f"{topic.name} already exists, so it keeps its replication factor.")
        if loses_append_time(change, state.configs):
            self._warnings.append(f"{topic.name} stays on {CREATE_TIME}. {append_time_advice(change)}")
        given = {key for key, value in change.configs.items() if state.configs.get(key) == value}
        self._refuse_guesses(state.configs, state.overrides | given, topic_exists=True)
        await self._check_configs(state.configs, topic_exists=True)
        groups = unknown_to_none(await best_effort(read_topic_groups(self._context.admin.client, topic)))
        ends = [offsets.end for offsets in state.ranges]
        self._warn_about_consumers(groups or TopicGroups(errors=["no response"]), ends)
        return RestoreTarget(None, topic.id)

    async def _plan_new_topic(self) -> RestoreTarget:
        change = self._change
        source = self._header.effective_configs
        defaults = unknown_to_none(await best_effort(read_new_topic_defaults(self._context))) or {}
        is_blind = await is_denied_configs(self._context.admin, change.topic)
        configs = self._overrides()
        if is_blind and not defaults:
            configs |= self._pinned_configs(configs)
        elif not defaults:
            self._warnings.append(
                "The brokers' defaults could not be read. Retention is checked again once the topic exists, "
                "before any record is written."
            )
        self._refuse_guesses({**defaults, **configs}, configs, topic_exists=False, is_blind=is_blind)
        # The cleanup policy and timestamp type define what the records mean, so inherited values are kept too.
        if "cleanup.policy" in source and cleanup_policies(source) != cleanup_policies(defaults):
            configs.setdefault("cleanup.policy", source["cleanup.policy"])
        timestamp_type = {**defaults, **source, **configs}.get(TIMESTAMP_TYPE)
        may_append = is_blind and TIMESTAMP_TYPE not in defaults
        if may_append or LOG_APPEND_TIME in (timestamp_type, defaults.get(TIMESTAMP_TYPE)):
            configs[TIMESTAMP_TYPE] = CREATE_TIME
        if is_blind and timestamp_type == LOG_APPEND_TIME:  # AlterConfigs implies DescribeConfigs.
            self._warnings.append(
                f"{change.topic} stays on {CREATE_TIME} without AlterConfigs. {append_time_advice(change)}"
            )
        factor = change.replication_factor or self._header.replication_factor
        create = CreateTopic(change.topic, len(self._header.partitions), factor, configs)
        _CREATE.check(create)
        try:
            create = await self._without_unknown_configs(create)
            await self._check_creation(create)
        except AuthorizationError:
            raise
        except RequestError as error:
            self._refuse(f"{error}{_CREATE_REMEDIES.get(error.code, '')}")
        predicted = {**defaults, **create.configs}
        await self._check_configs(predicted, topic_exists=False)
        self._warn_about_consumers(TopicGroups(), [0] * len(self._header.partitions))
        return RestoreTarget(
            create,
            uses_append_time=timestamp_type == LOG_APPEND_TIME,
            predicted_configs=predicted if is_blind else None,
        )

    def _pinned_configs(self, overrides: Mapping[str, str]) -> dict[str, str]:
        """Return the source's values of the configs that delete records, in place of defaults that cannot be read."""
        self._warnings.append(
            f"Without DescribeConfigs on topic {self._change.topic}, ktui cannot check what it inherits, so its "
            "cleanup policy, retention and timestamp type are set as overrides."
        )
        configs = {**self._header.effective_configs, **overrides}
        keys = () if topic_settings(configs).has_retention is False else ("retention.ms", "retention.bytes")
        return {key: configs[key] for key in ("cleanup.policy", *keys) if key in configs}

    def _warn_about_consumers(self, current: TopicGroups, ends: Sequence[int]) -> None:
        self._ends = ends
        self._warnings += offset_warnings(self._backup, self._change.topic, ends)
        self._warnings += skipped_group_warnings(self._change, current, ends)

    def _overrides(self) -> dict[str, str]:
        """Return the backup's overrides and the user's. Replication throttles name the source's brokers."""
        stored = (self._header.configs or {}).items()
        kept = {key: value for key, value in stored if not key.endswith(".replication.throttled.replicas")}
        return {**kept, **self._change.configs}

    async def _without_unknown_configs(self, create: CreateTopic) -> CreateTopic:
        """Have the controller validate the topic, and drop the backup's configs that this Kafka version lacks.

        It validates one partition, because all of them could spend the mutation quota that the restore needs. A
        preview does so only if a quota is known to apply, like a dry run.
        """
        context = self._context
        obstacle = await validation_obstacle(context, ApiKey.CREATE_TOPICS)
        may_send = not (obstacle or context.target.is_read_only)
        is_reduced = (
            may_send
            and create.partitions != 1
            and (not self._change.is_preview or await is_validation_charged(context))
        )
        while may_send:
            try:
                request = replace(create, partitions=1) if is_reduced else create
                await _CREATE.validate(context.admin, request, context.target.timeout_s)
                break
            except AuthorizationError:
                raise
            except RequestError as error:
                if obstacle := lack_of_verdict(error, is_reduced=is_reduced):
                    break
                unknown = match[1] if (match := _UNKNOWN_CONFIG.search(str(error))) else ""
                if unknown not in create.configs or unknown in self._change.configs:
                    raise
            self._warnings.append(f"{unknown} is not restored, because this cluster has no such config.")
            create = replace(
                create, configs={key: text for key, text in create.configs.items() if key != unknown}
            )
        if obstacle:
            self._warnings.append(f"The cluster has not validated the new topic: {obstacle}.")
        elif is_reduced and self._change.is_preview:
            self._warnings.append(ONE_PARTITION)
        return create

    async def _check_creation(self, create: CreateTopic) -> None:
        stored = {key: Meant(text) for key, text in create.configs.items() if key not in self._change.configs}
        draft = await _CREATE.plan(self._context, replace(create, configs={**create.configs, **stored}))
        # The source had these configs, so their harms are only warnings here.
        risks = new_topic_harms(replace(create, configs=stored), None, is_min_isr_strict=False)
        self._warnings += (*draft.warnings, *(harm.message for harm in harms_to_confirm(risks)))
        assert draft.impact is not None
        factor = draft.impact.replication_factor
        min_isr = draft.impact.min_isr
        if factor and min_isr and min_isr > factor and min_isr_strictness([self._context.identity.release]):
            self._refuse(
                f"Kafka would reject every write. Restore with --config min.insync.replicas={factor}."
            )

    async def _check_configs(self, configs: Mapping[str, str], *, topic_exists: bool) -> None:
        for finding in await find_conflicts(self._change, configs):
            self._conflicts.add(finding.remedy)
            message = finding.message(self._change, topic_exists=topic_exists)
            (self._refuse if finding.is_blocking else self._warnings.append)(message)

    async def _check_groups(self) -> None:
        admin = self._context.admin
        topic = self._change.topic
        for name in self._change.selected_groups:
            try:
                group = await require_inactive_group(admin, name)
            except RequestError as error:
                self._refuse(str(error))
                continue
            current = {index: offset for (on, index), offset in group.offsets.items() if on == topic}
            self._warnings += restored_group_warnings(self._change, name, current, self._ends)
            self._warnings += await overwrite_warnings(admin, group, (topic,))

    def _refuse(self, reason: str) -> None:
        self._refusals.append(GuardRefusal(GuardName.RESTORE, reason))

    def _backup_facts(self) -> Iterator[str]:
        header = self._header
        backup = self._backup
        cluster = "this cluster" if self._is_same_cluster else f"cluster {header.cluster_id or '(no ID)'}"
        yield f"Backup    {header.topic} on {cluster}, {format_timestamp_ms(header.created_ms // 1000 * 1000, UTC)}"
        size = format_size(sum(backup.stats.partition_bytes))
        partitions = len(header.partitions)
        yield f"Records   {backup.record_count:,} in {counted(partitions, 'partition')}, {size}, verified"

    def _target_facts(self, target: RestoreTarget) -> Iterator[str]:
        if target.create is None:
            yield f"Target    {self._change.topic}, which already exists"
            return
        factor = target.create.replication_factor or "from the cluster default"
        yield f"Target    {self._change.topic}, a new topic with replication factor {factor}"
        for key, value in target.create.configs.items():
            is_temporary = key == TIMESTAMP_TYPE and target.uses_append_time
            yield f"Config    {key}={value}" + (f", then {LOG_APPEND_TIME}" if is_temporary else "")

    def _group_facts(self) -> Iterator[str]:
        selected = self._change.selected_groups
        groups = self._header.groups
        for name in selected:
            yield f"Group     {name}, {counted(len(groups[name]), 'partition')}"
        if skipped := [name for name in groups if name not in selected]:
            names = group_names(skipped)
            yield f"Skipped   {counted(len(skipped), 'group')}: {names} (see --group and --all-groups)"
