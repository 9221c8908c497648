"""CreateTopics (19): creates topics. The response has a result for each topic and no top-level error."""

from collections.abc import Mapping, Sequence
from dataclasses import field, replace
from datetime import timedelta
from typing import Any, Final

from ktui.adapters.client.connections.codec import ApiKey, exchange, topic_id_bytes
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.frozen import frozen

_FIRST_WITH_DEFAULTS: Final = 4
"""The first version that can leave the partition count and replication factor to the cluster."""
_CHOSEN_BY_CLUSTER: Final = -1


@frozen
class NewTopic:
    """A topic to create. A partition count or replication factor of None uses the cluster's default."""

    name: str
    partitions: int | None = None
    replication_factor: int | None = None
    configs: Mapping[str, str] = field(default_factory=dict)
    assignment: Mapping[int, Sequence[int]] | None = None
    """The broker IDs by partition index, preferred leader first. It replaces `partitions` and `replication_factor`."""


async def create_topics(
    link: Link, topics: Sequence[NewTopic], *, validate_only: bool, timeout_s: float
) -> dict[str, ChangeResult]:
    """Create topics, and return the result for each. Per-topic errors are returned, not raised.

    The link must lead to the controller or, in KRaft mode, to any broker, which forwards the request.
    """
    uses_defaults = any(t.assignment is None and None in (t.partitions, t.replication_factor) for t in topics)
    request = {
        "topics": [_request_entry(topic) for topic in topics],
        "timeout": timedelta(seconds=timeout_s),
        "validate_only": validate_only,
    }
    lowest = _FIRST_WITH_DEFAULTS if uses_defaults else 0
    response = await exchange(link, ApiKey.CREATE_TOPICS, request, lowest=lowest)
    return {
        entry.name: _parse_result(entry, response, validate_only=validate_only) for entry in response.topics
    }


def _request_entry(topic: NewTopic) -> dict[str, object]:
    """Return the CreateTopics request fields for one topic."""
    assignment = topic.assignment or {}
    partitions, factor = (None, None) if assignment else (topic.partitions, topic.replication_factor)
    return {
        "name": topic.name,
        "num_partitions": _CHOSEN_BY_CLUSTER if partitions is None else partitions,
        "replication_factor": _CHOSEN_BY_CLUSTER if factor is None else factor,
        "assignments": [
            {"partition_index": index, "broker_ids": tuple(brokers)} for index, brokers in assignment.items()
        ],
        "configs": [{"name": name, "value": value} for name, value in topic.configs.items()],
    }


def _parse_result(entry: Any, response: Any, *, validate_only: bool) -> ChangeResult:
    """Convert one topic's response entry to a result with its ID, partition count and replication factor."""
    partitions = getattr(entry, "num_partitions", -1)
    factor = getattr(entry, "replication_factor", -1)
    return replace(
        ChangeResult.from_entry(entry, response),
        # For a dry run, KRaft controllers generate an ID that is never used.
        topic_id=None if validate_only else topic_id_bytes(getattr(entry, "topic_id", None)),
        partitions=partitions if partitions >= 0 else None,
        replication_factor=factor if factor >= 0 else None,
    )
