"""DeleteTopics (20): by id where there is one, so that a new topic of the same name is not hit."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import timedelta
from typing import Any, Final
from uuid import UUID

from ktui import old_names_of
from ktui.adapters.client.connections.codec import ApiKey, agreed_version, exchange, id_of
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.common.errors import ProtocolError
from ktui.frozen import frozen

_FIRST_WITH_IDS: Final = 6


@frozen
class OldTopic:
    """A topic to delete; without an id it is deleted by its name."""

    name: str
    id: bytes | None = None


async def delete_topics(
    link: Link, topics: Sequence[OldTopic], *, timeout_s: float
) -> dict[str, ChangeResult]:
    """Ask the controller (in KRaft mode any broker, which forwards). No outcome is raised: read each.

    NotSupported when an id is given and the server (before 2.8) takes names only.
    """
    lowest = _FIRST_WITH_IDS if any(topic.id for topic in topics) else 0
    version = await agreed_version(link, ApiKey.DELETE_TOPICS, lowest=lowest)
    request = {
        "topic_names": tuple(topic.name for topic in topics),
        "topics": [
            {"name": None if topic.id else topic.name, "topic_id": UUID(bytes=topic.id) if topic.id else None}
            for topic in topics
        ],
        "timeout": timedelta(seconds=timeout_s),
    }
    response = await exchange(link, ApiKey.DELETE_TOPICS, request, lowest=version, highest=version)
    return {topic.name: _result(topic, response) for topic in topics}


def _result(topic: OldTopic, response: Any) -> ChangeResult:
    for entry in response.responses:
        if id_of(getattr(entry, "topic_id", None)) == topic.id if topic.id else entry.name == topic.name:
            return ChangeResult.by(entry, response)
    raise ProtocolError(f"DeleteTopics: the response does not include topic {topic.name}")


__getattr__ = old_names_of(__name__)
