"""The request to restore a topic, and its input fields."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import field, replace
from pathlib import Path
from typing import TYPE_CHECKING, Final

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.shell import format_ktui_command
from ktui.adapters.changes.topic_spec import CreateTopic
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.parsing.fields import Field, parse_path, parse_positive_number, split_lines
from ktui.frozen import frozen

if TYPE_CHECKING:
    from ktui.adapters.topics.backups.verification import VerifiedBackup

TIMESTAMP_TYPE: Final = "message.timestamp.type"
CREATE_TIME = "CreateTime"
LOG_APPEND_TIME = "LogAppendTime"
RETRY_ADVICE: Final = (
    "Check that no other producer has written to the topic, then delete it and restore again."
)
_MAX_NAMED_GROUPS: Final = 10

RESTORE_FIELDS: Final = (
    Field("file", "Backup file", metavar="FILE", is_needed=True, is_file=True, read=parse_path,
          hint="a file from :backup"),
    Field("topic", "Topic", "Restore under this name.  [default: the name in the backup]", option="--as",
          metavar="TOPIC", hint="empty: the name in the backup"),
    Field("all_groups", "All groups", "Restore the offsets of all groups in the backup.", option="--all-groups",
          is_flag=True, hint="restore the offsets of every group"),
    Field("groups", "Groups", "Restore the offsets of this group (repeatable).", option="--group",
          metavar="GROUP", is_many=True, hint="or only of these groups"),
    Field("replication_factor", "Replication factor", "Replicas per partition.  [default: as in the backup]",
          option="--replication-factor", metavar="N", read=parse_positive_number, hint="empty: as in the backup"),
    Field("configs", "Configs", "Override a config of the new topic (repeatable).", option="--config",
          metavar="KEY=VALUE", is_many=True, split=split_lines, hint="NAME=VALUE, one per line"),
    Field("allows_gaps", "Allow gaps", "Restore a backup that has gaps.", option="--allow-gaps", is_flag=True,
          hint="restore a backup that lacks records"),
    Field("allows_expiry", "Allow expiry", "Restore records that retention may delete at once.",
          option="--allow-expiry", is_flag=True, hint="retention may delete records at once"),
)  # fmt: skip


@frozen
class RestoreTarget:
    """The topic that a planned restore writes to."""

    create: CreateTopic | None
    """The topic to create, or None if an empty one exists."""
    topic_id: bytes | None = None
    """The ID of the existing topic."""
    uses_append_time: bool = False
    """Whether the new topic is switched to LogAppendTime once the records are written."""
    known_conflicts: frozenset[str] = frozenset()
    """The configs about which the plan has warned."""
    predicted_configs: Mapping[str, str] | None = None
    """The configs that the new topic will have, if the principal may not read them once it exists."""


@frozen
class RestoreTopic(Change):
    """A request to restore a backup into a new or empty topic."""

    file: Path
    topic: str = ""
    """The target's name. If it is empty, the name comes from the backup."""
    groups: tuple[str, ...] = ()
    all_groups: bool = False
    replication_factor: int | None = None
    configs: Mapping[str, str] = field(default_factory=dict)
    allows_gaps: bool = False
    backup: VerifiedBackup | None = None
    target: RestoreTarget | None = None
    """Set during planning, like the fields below."""
    state_directory: Path = Path()
    connection: ConnectionConfig = field(default_factory=ConnectionConfig, repr=False, compare=False)
    allows_expiry: bool = field(default=False, kw_only=True)
    is_preview: bool = field(default=False, kw_only=True)
    """Whether the plan is only shown, so that no creation follows its validation."""

    @property
    def selected_groups(self) -> tuple[str, ...]:
        """The groups whose offsets are restored."""
        return tuple(self.backup.header.groups) if self.all_groups and self.backup else self.groups

    def config_command(self, *settings: str) -> str:
        """Return the command that sets each KEY=VALUE on the target."""
        return format_ktui_command(("config", "set", "--topic", self.topic, *settings), self.connection)

    def with_backup(self, backup: VerifiedBackup) -> RestoreTopic:
        """Complete the request from its verified file. Raises ConfigError if the file lacks a requested group."""
        known = list(backup.header.groups)
        for group in self.groups:
            if group not in known:
                names = ", ".join(known[:_MAX_NAMED_GROUPS]) + (", …" if known[_MAX_NAMED_GROUPS:] else "")
                raise ConfigError(
                    f"{self.file} has no offsets for group {group}. Its groups: {names or 'none'}."
                )
        return replace(self, backup=backup, topic=self.topic or backup.header.topic)
