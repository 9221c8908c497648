"""Tracks how long a group's membership has been stable, so that a deployment is not mistaken for a stuck group."""

from __future__ import annotations

from typing import NamedTuple

from ktui.adapters.groups.model import EMPTY_STATES, REBALANCING_STATES, GroupDetail, GroupListing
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
    description = told.seen
    is_live = (
        description.is_live
        if description is not None
        else listed is not None and listed.state not in EMPTY_STATES
    )
    if not is_live:
        is_confirmed = before is not None and not _was_membership_assumed(before, listed)
        return MembershipTimes(None, before.manned_at if before is not None and is_confirmed else None)
    state = description.state if description is not None else listed and listed.state
    if state in REBALANCING_STATES:
        return MembershipTimes(None, now)
    since = None if before is None or _has_membership_changed(told, before) else before.steady_since
    return MembershipTimes(now if since is None else since, now)


def assigned_topics(told: GroupReport, before: GroupDetail | None) -> tuple[str, ...] | None:
    """Return the topics of the newest complete assignment, or None if none was seen."""
    description = told.seen
    members = () if description is None or description.state in REBALANCING_STATES else description.members
    if any(member.assigned is None for member in members):
        return None
    topics = tuple(sorted({topic for member in members for topic in member.assigned or ()}))
    return topics or (None if before is None else before.assigned_topics)


def _was_membership_assumed(before: GroupDetail, listed: GroupListing | None) -> bool:
    """Return whether the previous poll only assumed that the group had members.

    Brokers before 2.6 list no states, so a group that was not described is assumed to have members.
    """
    has_no_state = listed is not None and listed.state is None
    return has_no_state and before.seen is None and before.manned_at == before.read_at


def _has_membership_changed(report: GroupReport, before: GroupDetail) -> bool:
    """Return whether members joined or left since the previous poll, or False if either poll did not read them."""
    if report.seen is None or before.seen is None:
        return False
    return {member.id for member in report.seen.members} != {member.id for member in before.seen.members}
