"""The selection of consumer groups to record in detail.

Members are queried only for visible groups. A recorder has no screen, so it chooses groups to treat as visible.
"""

from typing import Final

from ktui.adapters.groups.model import EMPTY_STATES, GroupDetail, GroupListing, TopicConsumers
from ktui.adapters.groups.snapshot import GroupInterest, GroupsSnapshot
from ktui.adapters.problems.tracker import ProblemsSnapshot

MAX_GROUPS: Final = 50
MAX_PARTITIONS: Final = 500
"""The partition limit for all selected groups, which loads the brokers about as much as a full screen of groups.

The other groups are polled in rotation.
"""


def select_groups(groups: GroupsSnapshot, problems: ProblemsSnapshot) -> GroupInterest:
    """Select the groups to poll in detail, within the limits: first those with problems, then those with members."""
    unhealthy = {problem.subject.group for problem in problems.problems if problem.affects_health}

    def priority(group: GroupListing) -> tuple[bool, bool]:
        """Return a sort key that puts unhealthy groups first and empty groups last."""
        return group.name not in unhealthy, group.state in EMPTY_STATES

    names: list[str] = []
    remaining = MAX_PARTITIONS
    for group in sorted(groups.listed, key=priority):
        detail = groups.details.get(group.name)
        size = len((detail and detail.partitions) or ())
        if size <= remaining:
            names.append(group.name)
            remaining -= size
        if len(names) == MAX_GROUPS:
            break
    return GroupInterest(has_list=True, groups=frozenset(names))


def recorded_topic_consumers(topic: str, groups: GroupsSnapshot) -> TopicConsumers:
    """Find the groups that consume a topic, using the recorded group details instead of querying coordinators."""
    loaded = [detail for detail in groups.details.values() if detail.partitions is not None]
    names = frozenset(detail.name for detail in loaded if _consumes_topic(detail, topic))
    total = len(groups.listed)
    return TopicConsumers(
        topic, names, min(len(loaded), total), total, groups.is_listed and len(loaded) >= total
    )


def _consumes_topic(detail: GroupDetail, topic: str) -> bool:
    """Return whether the group has a partition of `topic`."""
    return any(part.topic == topic for part in detail.partitions or ())
