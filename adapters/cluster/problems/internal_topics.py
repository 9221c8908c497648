"""Detects internal topics that are missing and cannot be created."""

from __future__ import annotations

from collections.abc import Iterator

from ktui.adapters.cluster.model import INTERNAL_TOPIC, ClusterSnapshot
from ktui.adapters.cluster.problems.brokers import UNREACHABLE
from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC
from ktui.adapters.problems.model import About, Act, Kind, Problem, Severity


def internal_topics(snapshot: ClusterSnapshot) -> Iterator[Problem]:
    """Yield a problem for each internal topic that is missing and cannot be created.

    Many clusters never use transactions or share groups, so their topics are only notes.
    """
    for fault in snapshot.faults:
        if fault.what == INTERNAL_TOPIC and snapshot.topics.get(fault.where) is None:
            yield Problem(
                Kind.INTERNAL_TOPIC_MISSING,
                About(place=fault.where),
                Severity.RED if fault.where == OFFSETS_TOPIC else Severity.NOTE,
                next=Act.ADD_BROKERS,
                reason=fault.reason,
                may_follow_from=(UNREACHABLE,),
            )
