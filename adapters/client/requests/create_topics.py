"""CreateTopics (19): outcomes topic by topic, as the response has no error of its own."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import field, replace
from datetime import timedelta
from typing import Any, Final

from ktui import old_names_of
from ktui.adapters.client.connections.codec import ApiKey, exchange, id_of
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.frozen import frozen

_FIRST_WITH_DEFAULTS: Final = 4
"""The first version in which the cluster chooses numbers that are left to it."""
_CHOSEN_BY_CLUSTER: Final = -1


@frozen
class NewTopic:
    """A topic to create. None leaves the number to the cluster's default."""

    name: str
    partitions: int | None = None
    replication_factor: int | None = None
    configs: Mapping[str, str] = field(default_factory=dict)
    assignment: Mapping[int, Sequence[int]] | None = None
    """Broker ids by partition index, the preferred leader first; excludes the two numbers."""


async def create_topics(
    link: Link, topics: Sequence[NewTopic], *, validate_only: bool, timeout_s: float
) -> dict[str, ChangeResult]:
    """Ask the controller (in KRaft mode any broker, which forwards). No outcome is raised: read each."""
    has_open_numbers = any(
        t.assignment is None and None in (t.partitions, t.replication_factor) for t in topics
    )
    request = {
        "topics": [_topic(topic) for topic in topics],
        "timeout": timedelta(seconds=timeout_s),
        "validate_only": validate_only,
    }
    lowest = _FIRST_WITH_DEFAULTS if has_open_numbers else 0
    response = await exchange(link, ApiKey.CREATE_TOPICS, request, lowest=lowest)
    return {one.name: _result(one, response, validate_only=validate_only) for one in response.topics}


def _topic(topic: NewTopic) -> dict[str, object]:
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


def _result(entry: Any, response: Any, *, validate_only: bool) -> ChangeResult:
    partitions = getattr(entry, "num_partitions", -1)
    factor = getattr(entry, "replication_factor", -1)
    return replace(
        ChangeResult.by(entry, response),
        # For a dry run the controllers of KRaft make up an id that is never used.
        topic_id=None if validate_only else id_of(getattr(entry, "topic_id", None)),
        partitions=partitions if partitions >= 0 else None,
        replication_factor=factor if factor >= 0 else None,
    )


__getattr__ = old_names_of(__name__)
