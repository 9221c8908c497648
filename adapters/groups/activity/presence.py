"""Follows a group's members from one report to the next. Times are in seconds since the epoch."""

from typing import NamedTuple

from ktui.adapters.groups.health import FAR_BEHIND_S
from ktui.adapters.groups.model import (
    EMPTY_STATES,
    REBALANCING_STATES,
    GroupDescription,
    GroupDetail,
    GroupListing,
)


class Presence(NamedTuple):
    """Whether a group has members, since when they have been the same, and what they read."""

    has_members: bool | None = None
    """None if unknown. Brokers before 2.6 list no states."""
    seen_at: float | None = None
    """The last time at which the group certainly had members."""
    topics: tuple[str, ...] | None = None
    """The topics of the newest complete assignment, and those that were committed since."""
    assumed_at: float | None = None
    """The time of the latest report, if it could not rule out members."""
    steady_since: float | None = None
    member_hash: int | None = None
    is_restored: bool = False
    """Whether an earlier process made the latest observation."""

    @classmethod
    def of(cls, detail: GroupDetail | None, listed: GroupListing | None = None) -> Presence:
        """Reconstruct the presence from which a detail was built."""
        if detail is None:
            return cls()
        is_assumed = detail.description is None and listed is not None and listed.state is None
        return cls(
            seen_at=None if is_assumed and detail.last_member_at == detail.read_at else detail.last_member_at,
            topics=detail.assigned_topics,
            steady_since=detail.steady_since,
            member_hash=_hash_members(detail.description),
        )

    @property
    def last_member_at(self) -> float | None:
        return self.seen_at if self.assumed_at is None else self.assumed_at

    def after(self, described: GroupDescription | None, listed: GroupListing | None, now: float) -> Presence:
        """Return the presence after a report. The listing is used if the group was not described."""
        state = described.state if described else listed.state if listed else "Empty"
        if not (described.is_live if described else state not in EMPTY_STATES):
            return Presence(False, self._left_at(now), self.topics)
        members = _hash_members(described)
        is_same = members == self.member_hash or None in (members, self.member_hash)
        since = self.steady_since if is_same and self.steady_since is not None else now
        if state is None:
            return Presence(None, self.seen_at, self.topics, now, since)
        if state in REBALANCING_STATES:
            return Presence(True, now, self.topics)
        return Presence(True, now, self._assigned_topics(described), None, since, members)

    def after_commits(self, topics: set[str], described: GroupDescription | None) -> Presence:
        """Add the topics on which offsets have moved, unless the members show what the group reads."""
        if not topics or (self.has_members is not False and (described or self.topics is None)):
            return self
        return self._replace(topics=tuple(sorted(topics.union(self.topics or ()))))

    def _left_at(self, now: float) -> float | None:
        """Return when the members left. If that was during a short restart of ktui, it may have been just now."""
        was_missed = self.is_restored and self.has_members and now - (self.seen_at or 0.0) < FAR_BEHIND_S
        return now - 1 if was_missed else self.seen_at

    def _assigned_topics(self, described: GroupDescription | None) -> tuple[str, ...] | None:
        members = described.members if described else ()
        if any(member.assigned is None for member in members):
            return None
        return tuple(sorted({topic for member in members for topic in member.assigned or ()})) or self.topics


def _hash_members(described: GroupDescription | None) -> int | None:
    return None if described is None else hash(frozenset(member.id for member in described.members))
