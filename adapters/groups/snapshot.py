"""The immutable snapshot of consumer groups that screens read, and the selection of data that they request."""

from collections.abc import Mapping
from dataclasses import field
from typing import Final

from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.groups.model import GroupDetail, GroupListing, TopicConsumers
from ktui.frozen import frozen


@frozen
class GroupInterest:
    """The group data that is visible on screen and should be polled with priority."""

    has_list: bool = False
    groups: frozenset[str] = frozenset()
    """The groups whose members and lag are visible."""
    topic: str | None = None
    """The topic whose consumer groups should be found."""

    @property
    def is_nothing(self) -> bool:
        """Return whether no group data is requested."""
        return not (self.has_list or self.groups or self.topic)


NO_INTEREST: Final = GroupInterest()


@frozen(eq=False)
class GroupsSnapshot:
    """An immutable snapshot of all known consumer groups.

    Snapshots are compared by identity, and a new one is created only when something changes.
    """

    revision: int = 0
    is_listed: bool = False
    """Whether every broker has listed its groups or failed to respond."""
    listed: tuple[GroupListing, ...] = ()
    """All groups, sorted by name."""
    by_name: Mapping[str, GroupListing] = field(default_factory=dict)
    details: Mapping[str, GroupDetail] = field(default_factory=dict)
    readers: TopicConsumers | None = None
    faults: tuple[ReadFailure, ...] = ()
    """The failures of coordinators that did not respond. Their groups are as they were last seen."""
    stale_coordinators: frozenset[int] = frozenset()
    watched_s: float | None = None
    """How long a one-off command observed the groups, or None if they are monitored continuously."""
    offline: frozenset[str] = frozenset()
    """Groups whose partition of `__consumer_offsets` has no leader; they are as they were last seen."""
    pending_logs: frozenset[str] = frozenset()
    """The groups whose commit log is waiting for the traffic limit."""

    @property
    def is_unsupported(self) -> bool:
        """Return whether no groups are listed because the server cannot list groups."""
        return not self.listed and bool(self.faults) and all(fault.is_unsupported for fault in self.faults)

    def is_stale(self, group: GroupListing) -> bool:
        """Return whether the group's coordinator cannot be queried, so that its details are outdated."""
        return group.coordinator in self.stale_coordinators or group.name in self.offline

    @property
    def failing_coordinators(self) -> set[int | None]:
        """Return the brokers that failed to report their groups' members and offsets, even if they list them."""
        # This is `JobKind.GROUPS`, whose module the first frame does without.
        return {fault.broker for fault in self.faults if fault.what == "groups"}

    def is_unread(self, name: str) -> bool:
        """Return whether the latest attempt to read a listed group failed."""
        group = self.by_name.get(name)
        return group is not None and (self.is_stale(group) or group.coordinator in self.failing_coordinators)


EMPTY_GROUPS: Final = GroupsSnapshot()
"""The snapshot that is used when groups are not monitored."""
