"""Restores a topic and its groups' offsets from a backup file.

The code that reads backups is imported on use, because every change loads the registry of operations.
"""

from collections.abc import Mapping
from functools import partial

from ktui.adapters.changes.change import (
    YES,
    ChangeSubject,
    DocumentedChange,
    PermissionRequirement,
    PermissionTemplate,
    SubjectKind,
)
from ktui.adapters.changes.config_units import with_needed_unit
from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext, ChangeFollower, Operation, PlanContext
from ktui.adapters.changes.plan import ChangePlan, ChangeStage, PlanDraft
from ktui.adapters.changes.preconditions import Precondition, Preconditions
from ktui.adapters.changes.restores.request import RESTORE_FIELDS, RETRY_ADVICE, RestoreTopic
from ktui.adapters.changes.topic_spec import CreateTopic, parse_configs, validate_create_topic
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.common.errors import ConfigError, GuardError
from ktui.adapters.common.parsing.fields import Values
from ktui.adapters.common.shell_words import Positional
lazy from ktui.adapters.changes.operations.restore_planning import RestorePlanner
lazy from ktui.adapters.changes.operations.restore_steps import RestoreRun
lazy from ktui.adapters.changes.restores.target import require_inactive_group
lazy from ktui.adapters.topics.backups.file_reader import file_stamp
lazy from ktui.adapters.topics.backups.verification import verify_backup


class RestoreTopicOperation(Operation[RestoreTopic]):
    """The operation that writes a verified backup to a new or empty topic, and translates group offsets."""

    name = "restore-topic"
    change = RestoreTopic
    _confirmation = YES
    documented_changes = (
        DocumentedChange(
            "restore a topic",
            "topic restore",
            PermissionTemplate(AclOperation.CREATE, SubjectKind.TOPIC, or_on_cluster=True),
            PermissionTemplate(AclOperation.WRITE, SubjectKind.TOPIC),
            PermissionTemplate(AclOperation.DESCRIBE_CONFIGS, SubjectKind.TOPIC),
        ),
    )
    done = "restored"
    fields = RESTORE_FIELDS
    advised_fields = RESTORE_FIELDS
    intro = "The whole file is verified first. The topic must be new or empty."

    def build_change(self, values: Values) -> RestoreTopic:
        return RestoreTopic(
            file=values["file"],
            topic=values["topic"] or "",
            groups=tuple(dict.fromkeys(values["groups"])),
            all_groups=values["all_groups"],
            replication_factor=values["replication_factor"],
            configs=parse_configs(values["configs"]),
            allows_gaps=values["allows_gaps"],
            allows_expiry=values.get("allows_expiry", False),
        )

    def check(self, change: RestoreTopic) -> None:
        """Raise ConfigError for conflicting options or an invalid topic, also if its name comes from the file."""
        if change.groups and change.all_groups:
            raise ConfigError("Specify either all groups or a list of groups, not both.")
        if change.topic or change.backup is not None:
            validate_create_topic(CreateTopic(change.topic, None, change.replication_factor, change.configs))

    def subject(self, change: RestoreTopic) -> ChangeSubject:
        return ChangeSubject.topics(change.topic)

    def required_permissions(self, change: RestoreTopic) -> tuple[PermissionRequirement, ...]:
        """Return the permissions to write and to commit. Planning has tested the permission to create."""
        groups = change.selected_groups
        on_topic = (AclOperation.WRITE, AclOperation.READ) if groups else (AclOperation.WRITE,)
        return (
            *(PermissionRequirement.topic(operation, change.topic) for operation in on_topic),
            *PermissionTemplate(AclOperation.READ, SubjectKind.GROUP).requirements_for(groups),
        )

    def command_args(self, change: RestoreTopic) -> tuple[str, ...]:
        factor = change.replication_factor
        configs = (f"{key}={with_needed_unit(key, value)}" for key, value in change.configs.items())
        return (
            *("topic", "restore", Positional(change.file), "--as", change.topic),
            *(("--all-groups",) if change.all_groups else ()),
            *(word for group in change.groups for word in ("--group", group)),
            *(("--replication-factor", str(factor)) if factor else ()),
            *(word for config in configs for word in ("--config", config)),
            *(("--allow-gaps",) if change.allows_gaps else ()),
            *(("--allow-expiry",) if change.allows_expiry else ()),
            "--execute",
        )

    async def plan(self, context: PlanContext, change: RestoreTopic) -> PlanDraft:
        backup = change.backup or await verify_backup(change.file)
        change = change.with_backup(backup)
        self.check(change)
        return await RestorePlanner(context, change, backup).plan()

    def parameters(self, plan: ChangePlan, change: RestoreTopic) -> Mapping[str, object]:
        assert change.backup is not None
        assert change.target is not None
        header = change.backup.header
        create = change.target.create
        return {
            "file": str(change.file.absolute()),
            "sha256": change.backup.sha256,
            "source_topic": header.topic,
            "source_cluster_id": header.cluster_id,
            "records": change.backup.record_count,
            "partitions": len(header.partitions),
            "creates_topic": create is not None,
            "replication_factor": None if create is None else create.replication_factor,
            "configs": None if create is None else dict(create.configs),
            "switches_to_log_append_time": change.target.uses_append_time,
            "groups": list(change.selected_groups),
            "allows_expiry": change.allows_expiry,
        }

    def preconditions(self, change: RestoreTopic) -> Preconditions:

        async def require_same_file(_: BrokerAdmin) -> None:
            if file_stamp(change.file) != stamp:
                text = f"{change.file} has changed since it was verified. Nothing was restored."
                raise GuardError(GuardName.OUTDATED, text)

        assert change.backup is not None
        yield Precondition("file", stamp := change.backup.stamp, require_same_file)
        for group in change.selected_groups:
            yield Precondition("group", group, partial(require_inactive_group, name=group))

    def interruption_message(self, change: RestoreTopic, stage: ChangeStage) -> str:
        if stage is ChangeStage.CHECKING:
            return super().interruption_message(change, stage)
        return f"Interrupted: {change.topic} may lack records, configs or group offsets. {RETRY_ADVICE}"

    def on_accepted(self, follower: ChangeFollower, change: RestoreTopic) -> None:
        follower.on_configs_changed(affects_all_topics=False)

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: RestoreTopic) -> ChangeEvidence:
        return await RestoreRun(context, plan, change).run()
