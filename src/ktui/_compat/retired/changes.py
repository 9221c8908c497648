"""Released definitions from `changes`."""

from __future__ import annotations

import re
from typing import Final
from uuid import UUID

from ktui._adapters.changes.admin import AdminClient
from ktui._adapters.changes.groups.readers import ReadingGroup, _search
from ktui._adapters.changes.registry import OPERATIONS_BY_NAME
from ktui._adapters.changes.shell import format_ktui_command
from ktui._adapters.client.connections.config import ConnectionConfig
from ktui._adapters.client.types import TopicDescription
from ktui._adapters.common import formats
from ktui._adapters.common.errors import AdapterError

OPERATIONS = tuple(OPERATIONS_BY_NAME.values())


async def consuming_groups_before_deletion(
    admin: AdminClient, topic: TopicDescription
) -> tuple[ReadingGroup, ...]:
    """Return the groups that consume the topic. Raises AdapterError if none is active while some groups are offline."""
    found = await _search(admin, topic)
    if found.is_inconclusive:
        raise AdapterError(str(found.gap))
    return found.readers


_RUN_COMMAND: Final = re.compile(r"ktui (partition balance --(?:resume|cancel))")


def with_connection_args(advice: str, target: ConnectionConfig) -> str:
    """Add the connection options to the resume and cancel commands in a message.

    This is kept for compatibility. ktui's own messages use `SuggestedCommand`.
    """
    return _RUN_COMMAND.sub(lambda match: format_ktui_command(match[1].split(), target), advice)


def format_count(number: int, noun: str) -> str:
    """Format a number with a singular or plural noun, such as `1 partition` or `1,200 partitions`."""
    # Importing `counted` here would hide this function's released name, which has other parameters.
    return formats.counted(number, noun)


def topic_id_from_uuid(uuid: UUID | None) -> bytes | None:
    """Return a topic ID as 16 bytes, or None if it is absent or all zeros, which servers send for "no ID"."""
    return None if uuid is None or uuid.int == 0 else uuid.bytes
