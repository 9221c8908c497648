"""Immutable models of a group's logged history. Unknown values are None."""

from collections.abc import Mapping
from dataclasses import field
from typing import NamedTuple

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.groups.history.commits import Commits
from ktui.adapters.groups.model import GroupType, Member
from ktui.frozen import frozen


class Generation(NamedTuple):
    """The members of a group between one rebalance and the next."""

    at_ms: int
    number: int
    """The generation ID, or the group epoch under the newer protocols."""
    members: tuple[Member, ...] | None
    """The members, or None if they are unknown because the partition was not read completely."""
    is_deleted: bool = False
    """Whether the group was deleted at this point."""
    new_type: GroupType | None = None
    """The group's new type, or None if the type did not change."""


@frozen(eq=False)
class GroupLog:
    """The commits and generations of one group, as read from `__consumer_offsets`."""

    group: str
    commits: Mapping[TopicPartition, Commits] = field(default_factory=dict)
    """Each partition's commits in log order. The first may predate `whole_from` if it was in effect then."""
    generations: tuple[Generation, ...] = ()
    """The generations in log order. The first may predate `whole_from` if it was in effect then."""
    whole_from: int | None = None
    """The time from which the log is complete, in milliseconds since the epoch, or None if nothing could be read."""
    read_at: int = 0
    """The time up to which the log was read, in milliseconds since the epoch."""
    reason: str | None = None
    """One sentence that explains why the log could not be read, or not read further back."""
    partition: int | None = None
    """The group's partition of `__consumer_offsets`."""
    read_bytes: int = 0
    """The total number of bytes fetched."""
    failure_kind: FailureKind | None = None
    """The kind of the error that prevented reading the log, if any."""
    has_failed: bool = False
    """Whether `reason` is a timeout, damage or another fault, as opposed to a size limit or a missing permission."""

    @property
    def is_denied(self) -> bool:
        """Return whether this principal may not read the log."""
        return self.failure_kind is FailureKind.DENIED
