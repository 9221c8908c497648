"""Functions that ktui no longer has. Point their tests at the live code, and delete this file."""

from __future__ import annotations

from typing import NamedTuple

from ktui.adapters.groups.activity.presence import Presence
from ktui.adapters.groups.model import GroupDetail, GroupListing
from ktui.adapters.groups.reading import GroupReport


class MembershipTimes(NamedTuple):
    """The times since which a group has been stable and at which it last had members.

    Both are fields of `GroupDetail`, in seconds since the epoch.
    """

    steady_since: float | None
    manned_at: float | None


def membership_times(
    told: GroupReport, listed: GroupListing | None, before: GroupDetail | None, now: float
) -> MembershipTimes:
    """Return since when the group's membership has been stable, and when it last had members.

    `told` is the coordinator's latest report, and `before` is the result of the previous poll.
    """
    presence = Presence.of(before, listed).after(told.seen, listed, now)
    return MembershipTimes(presence.steady_since, presence.last_member_at)
