"""The location that `enter` opens for each problem."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from ktui.adapters.problems.model import Kind, Problem
from ktui.tui.actions.page_stack import Place, ScreenName

_BY_KIND: Final[Mapping[Kind, ScreenName]] = {
    Kind.CLUSTER_UNREACHABLE: ScreenName.BROKERS,
    Kind.CLUSTER_MISMATCH: ScreenName.BROKERS,
    Kind.NO_CONTROLLER: ScreenName.QUORUM,
    Kind.ZOOKEEPER_UNREACHABLE: ScreenName.QUORUM,
    Kind.CONTROLLER_MISSING: ScreenName.QUORUM,
    Kind.MOVE_STUCK: ScreenName.MOVES,
    Kind.THROTTLE_LEFT: ScreenName.MOVES,
    Kind.CERTIFICATE_ENDS: ScreenName.BROKERS,
    Kind.INTERNAL_TOPIC_MISSING: ScreenName.BROKERS,
    Kind.VERSIONS_DIFFER: ScreenName.BROKERS,
}


def place_of(problem: Problem) -> Place:
    """Return the location of the screen that shows the problem's subject."""
    about = problem.about
    if problem.kind in _BY_KIND:
        return Place(_BY_KIND[problem.kind])
    if about.group is not None:
        return Place(ScreenName.GROUP, about.group)
    if about.connector is not None:
        return Place(ScreenName.CONNECTOR, about.connector)
    if about.topic is not None:
        return Place(ScreenName.TOPIC, about.topic)
    return Place(ScreenName.PARTITIONS) if about.broker is None else Place(ScreenName.BROKER, about.broker)
