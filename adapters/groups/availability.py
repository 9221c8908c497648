"""Finds the groups that have no coordinator because their partition of `__consumer_offsets` is offline.

No broker lists such a group, so it looks exactly like a deleted one. This module does no I/O.
"""

from typing import Final

from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, ReadFailure
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.groups.coverage import Coverage
from ktui.adapters.groups.history.offsets_topic import OFFSETS
from ktui.adapters.groups.model import GroupListing

OFFLINE_FAILURE_KEY: Final = ("some groups", OFFSETS)
"""The `what` and `where` of the read failure that reports offline partitions."""


class Availability:
    """The offline partitions of `__consumer_offsets` in one snapshot."""

    def __init__(self, snapshot: ClusterSnapshot) -> None:
        topic = snapshot.topics.get(OFFSETS)
        leaders = () if topic is None else column(topic.table, Column.LEADER)
        self._missing = {broker.id for broker in snapshot.brokers if broker.state is BrokerState.MISSING}
        # The broker list can be newer than the partition leaders.
        self.offline = frozenset(
            index for index, leader in enumerate(leaders) if leader < 0 or leader in self._missing
        )
        epochs = () if topic is None else column(topic.table, Column.LEADER_EPOCH)
        self.coverage = Coverage(tuple(leaders), tuple(epochs), self.offline)

    def is_offline(self, group: str) -> bool:
        """Return whether the partition that stores the group is known to have no leader."""
        return self.coverage.is_offline(group)

    def may_be_offline(self, group: GroupListing) -> bool:
        """Return whether the group's partition of `__consumer_offsets` may have no leader.

        If that topic cannot be described, a group whose coordinator is missing counts as offline.
        """
        if self.coverage.partition_count:
            return self.is_offline(group.name)
        return group.coordinator in self._missing

    def fault(self, now: float) -> ReadFailure | None:
        """Return why the list of groups is incomplete, or None if every partition has a leader."""
        if (reason := self.coverage.reason) is None:
            return None
        return ReadFailure(*OFFLINE_FAILURE_KEY, reason, now, kind=FailureKind.OTHER)
