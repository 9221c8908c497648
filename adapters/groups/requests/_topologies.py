"""StreamsGroupDescribe (89) for the topics of a Kafka Streams application. An empty group keeps its topology."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple

from ktui.adapters.client.connections.link import Link
from ktui.adapters.common.errors import RequestError
from ktui.adapters.groups.model import GroupType
from ktui.adapters.groups.requests.describe_groups import _group_error, _send_describe


class Topology(NamedTuple):
    """The topics of an application. Coordinators do not know its output topics."""

    sources: frozenset[str]
    repartitions: frozenset[str]
    changelogs: frozenset[str]


async def describe_topologies(link: Link, names: Sequence[str]) -> dict[str, Topology | RequestError]:
    """Return the topology or an error for each streams group of one coordinator."""
    response = await _send_describe(link, GroupType.STREAMS, names)
    return {str(group.group_id): _group_error(group) or _parse(group.topology) for group in response.groups}


def _parse(topology: Any) -> Topology:
    parts = (None if topology is None else topology.subtopologies) or ()
    return Topology(
        frozenset(str(name) for part in parts for name in part.source_topics),
        frozenset(str(topic.name) for part in parts for topic in part.repartition_source_topics),
        frozenset(str(topic.name) for part in parts for topic in part.state_changelog_topics),
    )
