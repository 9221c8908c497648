"""The past of one group. Frozen; unknown is None."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import field
from typing import NamedTuple

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.groups.model import GroupType, Member
from ktui.adapters.groups.past.commits import Commits
from ktui.frozen import frozen


class Generation(NamedTuple):
    """The members of a group from a rebalance to the next one."""

    at_ms: int
    number: int
    """Of a group of the newer protocols its epoch."""
    members: tuple[Member, ...] | None
    """None: not known, as not all of the partition was read."""
    is_deleted: bool = False
    """The group was removed."""
    new_type: GroupType | None = None
    """What the group became then; None: it stayed what it was."""


@frozen(eq=False)
class GroupPast:
    """What the log of its coordinator tells of a group."""

    group: str
    commits: Mapping[TopicPartition, Commits] = field(default_factory=dict)
    """In the order of the log. The first one may be older than `whole_from`: it was in force then."""
    generations: tuple[Generation, ...] = ()
    """The same."""
    whole_from: int | None = None
    """Milliseconds since the epoch: from then on nothing is missing; None: nothing could be read."""
    read_at: int = 0
    """Milliseconds since the epoch up to which it tells."""
    reason: str | None = None
    """Why it cannot be read, or not farther back, in one sentence."""
    partition: int | None = None
    """Of `__consumer_offsets`."""
    read_bytes: int = 0
    """What the answers had together."""
    is_denied: bool = False
    """Whether this principal may not read the log."""
