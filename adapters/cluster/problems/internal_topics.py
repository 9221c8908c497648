"""Detects internal topics that are missing and cannot be created."""

from collections.abc import Iterator

from ktui.adapters.cluster.model import INTERNAL_TOPIC, ClusterSnapshot
from ktui.adapters.cluster.problems.brokers import CLUSTER_UNREACHABLE_KEY
from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC
from ktui.adapters.problems.model import Problem, ProblemKind, ProblemSubject, Severity, SuggestedAction


def check_internal_topics(snapshot: ClusterSnapshot) -> Iterator[Problem]:
    """Yield a problem for each internal topic that is missing and cannot be created.

    Many clusters never use transactions or share groups, so their topics are only notes.
    """
    for fault in snapshot.faults:
        if fault.what == INTERNAL_TOPIC and snapshot.topics.get(fault.where) is None:
            yield Problem(
                ProblemKind.INTERNAL_TOPIC_MISSING,
                ProblemSubject(place=fault.where),
                Severity.RED if fault.where == OFFSETS_TOPIC else Severity.NOTE,
                next=SuggestedAction.ADD_BROKERS,
                reason=fault.reason,
                may_follow_from=(CLUSTER_UNREACHABLE_KEY,),
            )
