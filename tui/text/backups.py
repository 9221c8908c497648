"""The messages about a topic backup that the console and the command line share."""

from ktui.adapters.common.formats import counted
from ktui.tui.text.formats import size_with_unit
lazy from ktui.adapters.topics.backups.backup import BackupResult


def backup_summary(result: BackupResult) -> str:
    """Return a sentence that says what was written, and where."""
    records = counted(sum(result.trailer.records), "record")
    groups = counted(len(result.header.groups), "group")
    verb = "Backed up" if result.is_complete else "Incomplete backup of"
    size = size_with_unit(result.file_bytes)
    return f"{verb} {result.header.topic}: {records} and {groups} in {result.path} ({size})."
