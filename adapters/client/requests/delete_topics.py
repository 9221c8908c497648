"""DeleteTopics (20): deletes by topic ID where possible, so that a new topic with the same name is not affected."""

from collections.abc import Sequence
from datetime import timedelta
from typing import Any, Final
from uuid import UUID

from ktui.adapters.client.connections.codec import ApiKey, exchange, negotiate_version, topic_id_bytes
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.common.errors import ProtocolError
from ktui.frozen import frozen

_FIRST_WITH_IDS: Final = 6


@frozen
class TopicToDelete:
    """A topic to delete, by ID if it has one and otherwise by name."""

    name: str
    id: bytes | None = None


async def delete_topics(
    link: Link, topics: Sequence[TopicToDelete], *, timeout_s: float
) -> dict[str, ChangeResult]:
    """Delete topics, and return the result for each. Per-topic errors are returned, not raised.

    The link must lead to the controller or, in KRaft mode, to any broker, which forwards the request. Raises
    NotSupportedError if an ID is given and the server accepts only names (before Kafka 2.8).
    """
    lowest = _FIRST_WITH_IDS if any(topic.id for topic in topics) else 0
    version = await negotiate_version(link, ApiKey.DELETE_TOPICS, lowest=lowest)
    request = {
        "topic_names": tuple(topic.name for topic in topics),
        "topics": [
            {"name": None if topic.id else topic.name, "topic_id": UUID(bytes=topic.id) if topic.id else None}
            for topic in topics
        ],
        "timeout": timedelta(seconds=timeout_s),
    }
    response = await exchange(link, ApiKey.DELETE_TOPICS, request, lowest=version, highest=version)
    return {topic.name: _find_result(topic, response) for topic in topics}


def _find_result(topic: TopicToDelete, response: Any) -> ChangeResult:
    """Return the topic's result from the response. Raises ProtocolError if it is missing."""
    for entry in response.responses:
        if (
            topic_id_bytes(getattr(entry, "topic_id", None)) == topic.id
            if topic.id
            else entry.name == topic.name
        ):
            return ChangeResult.from_entry(entry, response)
    raise ProtocolError(f"DeleteTopics: the response does not include topic {topic.name}")
