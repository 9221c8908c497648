"""Saves the offsets that groups committed during a backup, because deleting the topic destroys them."""

import asyncio

from msgspec import structs

from ktui.adapters.topics.backups.active_groups import ACTIVE_GROUPS, active_group_notes
from ktui.adapters.topics.backups.backup import BackupResult
from ktui.adapters.topics.backups.file_format import Trailer
from ktui.adapters.topics.backups.group_offsets import TopicGroups


async def save_final_offsets(result: BackupResult, groups: TopicGroups) -> Trailer:
    """Write the groups' current offsets to a finished backup, and return its trailer. Raises OSError.

    This is safe only if no records were written since the backup began. Otherwise a group could skip some.
    """
    earlier = result.header.groups
    # A consumer that assigns its own partitions commits without being a member.
    moved = {name for name, offsets in groups.offsets.items() if offsets != earlier.get(name)}
    notes = [note for note in result.trailer.notes if not note.startswith(ACTIVE_GROUPS)]
    notes += active_group_notes(moved.union(groups.active))
    final = dict(sorted((earlier | groups.offsets).items())) if moved else None
    trailer = structs.replace(result.trailer, notes=list(dict.fromkeys(notes)), final_groups=final)
    if trailer != result.trailer:
        assert result.file_end is not None
        await asyncio.to_thread(result.file_end.rewrite, result.path, trailer)
    return trailer
