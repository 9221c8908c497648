"""Decides whether a group has been stalled for too long or is catching up.

The group list, the problem list and `ktui status` all use these pure functions.
"""

from collections.abc import Sequence
from typing import Final

from ktui.adapters.groups.consumed import as_consumed
from ktui.adapters.groups.model import PAST_STEP_S, GroupDetail, GroupPartition, LagStatus, Stall
from ktui.adapters.groups.stall_policy import ALERTS, MIN_OBSERVED_STALL_S

FAR_BEHIND_S: Final = 300.0
"""The time lag at which a group counts as far behind."""
MEMBER_RESTART_S: Final = 600.0
"""The time within which failed members are expected to be restarted."""
INACTIVE_S: Final = 3600.0
"""The time after which consumers are assumed not to return."""
RECENT_S: Final = 86_400.0
"""A group that was never seen with members is in use if it committed within this time."""
ABANDONED_S: Final = 7 * 86_400.0
"""The time without members after which a group no longer counts as an outage.

This is Kafka's default for `offsets.retention.minutes`.
"""
CHURN_STALL_TIMEOUT_S: Final = 240.0
"""The time that a deployment may take: to commit again while members come and go, and then to show a trend."""
_SLOW_MARGIN_S: Final = 15.0
"""The extra pause beyond the usual one after which a group may be stuck rather than slow."""
_OBSERVED_FRACTION: Final = 0.8
"""The fraction of a short observation period for which a group must be stalled."""
_POSSIBLY_STALLED: Final = frozenset({None, LagStatus.STALLED})
_BLOCKED_STATUSES: Final = frozenset({LagStatus.OPEN_TRANSACTION, LagStatus.BEYOND_END})
"""The statuses that block a group however rarely it commits."""
_MIN_TREND_SAMPLES: Final = 4
_CATCH_UP_RATIO: Final = 0.98
"""A group that retains more than this fraction of its lag after `_CATCH_UP_WINDOW_S` needs hours to catch up."""
_CATCH_UP_WINDOW_S: Final = 120.0
"""The length of the two periods whose lowest lags are compared. Lag rises and falls between commits."""


def adjust_status(
    status: LagStatus | None, stall: Stall | None, time_lag_s: float | None
) -> LagStatus | None:
    """Adjust a partition's WARNING or STALLED status for its usual commit interval.

    Returns None if it is too early to decide.
    """
    if stall is None or status not in (LagStatus.WARNING, LagStatus.STALLED):
        return status
    if _exceeds_stall_timeout(stall, status, time_lag_s):
        return LagStatus.STALLED
    is_slow = status is LagStatus.WARNING and stall.for_s < (stall.paused_s or 0.0) + _SLOW_MARGIN_S
    return status if is_slow else None


def appears_healthy(detail: GroupDetail) -> bool:
    """Return whether the group shows no sign of trouble, which includes having no data yet."""
    if detail.status is None:
        return not any(part.stall is not None and part.lag for part in detail.partitions or ())
    return detail.status is LagStatus.OK


def may_be_stuck(detail: GroupDetail) -> bool:
    """Return whether a group with current or recent members is losing records or has a stalled partition."""
    if has_members(detail) and (detail.activity.unstarted or detail.activity.needs_members):
        return True
    if not is_recently_active(detail) or appears_healthy(detail):
        return is_recently_active(detail) and bool(detail.lost)
    return any(part.stall is not None and part.status is not LagStatus.OK for part in detail.partitions or ())


def has_age(detail: GroupDetail) -> bool:
    """Return whether the time lag is known, and not only a lower bound."""
    return detail.behind_s is not None and not detail.is_behind_at_least


def needs_record_timestamps(detail: GroupDetail) -> bool:
    """Return whether the group's first unread records should be fetched.

    They may predate monitoring, in which case only their timestamps show their age. And a group that seems to
    have just stopped may have only transaction markers left.
    """
    if has_age(detail):
        parts = (detail.partitions or ()) if detail.status is LagStatus.STOPPED else ()
        return is_far_behind(detail) or any(
            is_overdue(part) and unread_s(part) < INACTIVE_S for part in parts
        )
    return not appears_healthy(detail) or (is_recently_active(detail) and detail.status is LagStatus.OK)


def needs_commit_interval(detail: GroupDetail) -> bool:
    """Return whether an active group has a stalled partition whose commit interval is not known yet.

    Reading `__consumer_offsets` would reveal the interval.
    """
    stalls = (part.stall for part in detail.partitions or () if part.status in _POSSIBLY_STALLED)
    return is_recently_active(detail) and any(
        stall is not None and stall.paused_s is None and stall.for_s >= _SLOW_MARGIN_S for stall in stalls
    )


def is_far_behind(detail: GroupDetail) -> bool:
    """Return whether a group with current or recent members has enough time lag to be a problem."""
    return is_recently_active(detail) and (detail.behind_s or 0.0) >= FAR_BEHIND_S


def is_recently_active(detail: GroupDetail) -> bool:
    """Return whether the group has members, or had some recently."""
    return (
        detail.last_member_at is not None
        and (detail.read_at or 0.0) - detail.last_member_at < MEMBER_RESTART_S
    )


def has_members(detail: GroupDetail) -> bool:
    """Return whether the group had members when it was last read."""
    if detail.description is not None:
        return detail.description.is_live
    return detail.last_member_at is not None and detail.last_member_at == detail.read_at


def stopped_before_monitoring(detail: GroupDetail) -> bool:
    """Return whether the group stopped before monitoring began, so that only its commit log can show when."""
    if detail.last_member_at is not None or has_members(detail):
        return False
    return bool(detail.lost) or (
        detail.status is LagStatus.STOPPED and (detail.behind_s or 0.0) >= INACTIVE_S
    )


def is_still_committed(part: GroupPartition) -> bool:
    """Return whether the offset moved recently. Consumers that assign partitions themselves commit without joining."""
    stall = part.stall
    if stall is None:
        return True
    return stall.is_whole and stall.for_s < max(FAR_BEHIND_S, ALERTS.pause_factor * (stall.paused_s or 0.0))


def is_stalled_too_long(part: GroupPartition, detail: GroupDetail, watched_s: float | None = None) -> bool:
    """Return whether the partition has been stalled long enough to be reported.

    `watched_s` is the length of a one-off observation, which is sufficient if the earlier commits are known.
    """
    stall = part.stall
    now = detail.read_at
    if stall is None or now is None or not is_overdue(part):
        return False
    steady_s = 0.0 if detail.steady_since is None else now - detail.steady_since
    timeout_s = _stall_timeout_s(stall, part.status)
    required_s = min(timeout_s, MIN_OBSERVED_STALL_S) if stall.paused_s is None else timeout_s
    if watched_s is not None:
        required_s = min(required_s, _OBSERVED_FRACTION * watched_s)
    return min(stall.for_s, steady_s) >= required_s or stall.for_s >= max(CHURN_STALL_TIMEOUT_S, timeout_s)


def is_overdue(part: GroupPartition) -> bool:
    """Return whether the partition has waited for longer than its commit interval explains."""
    return part.stall is not None and _exceeds_stall_timeout(part.stall, part.status, part.behind_s)


def _exceeds_stall_timeout(stall: Stall, status: LagStatus | None, time_lag_s: float | None) -> bool:
    """Return whether a stall has lasted longer than its timeout.

    If the commit interval is unknown, the age of the oldest unread record also counts as stall time.
    """
    is_known = stall.paused_s is not None or status in _BLOCKED_STATUSES
    stalled_s = stall.for_s if is_known else max(stall.for_s, time_lag_s or 0.0)
    return stalled_s >= _stall_timeout_s(stall, status)


def _stall_timeout_s(stall: Stall, status: LagStatus | None) -> float:
    """Return how long a partition may stall, given its usual commit interval and its status."""
    if stall.paused_s is None and status in _BLOCKED_STATUSES:
        return MIN_OBSERVED_STALL_S
    return ALERTS.timeout_s(stall.paused_s)


def is_catching_up(detail: GroupDetail) -> bool:
    """Return whether the group's lag has been shrinking noticeably over the last few minutes, or since it resumed."""
    first_step = (detail.activity.resumed_at or 0.0) // PAST_STEP_S
    recent = detail.lag_history[-round(2 * _CATCH_UP_WINDOW_S / PAST_STEP_S) :]
    lags = [lag for step, lag in recent if step >= first_step]
    if len(lags) < _MIN_TREND_SAMPLES:
        read = as_consumed(detail)
        return (read.trend or 0.0) * _CATCH_UP_WINDOW_S < (_CATCH_UP_RATIO - 1) * (read.lag or 0)
    half = len(lags) // 2
    return min(lags[half:]) < _CATCH_UP_RATIO * min(lags[:half])


def unread_s(part: GroupPartition) -> float:
    """Return a lower bound on how long records have been waiting in the partition, in seconds."""
    return max(part.behind_s or 0.0, 0.0 if part.stall is None else part.stall.for_s)


def stalled_since(detail: GroupDetail, parts: Sequence[GroupPartition]) -> float | None:
    """Return when the longest stall among these partitions began, or None if unknown.

    This uses the last commit if it is known, and otherwise the age of the first unread record.
    """
    ages = [
        part.stall.for_s
        if part.stall is not None and (part.stall.is_whole or part.stall.paused_s is not None)
        else part.behind_s
        for part in parts
    ]
    known = [age_s for age_s in ages if age_s is not None]
    return None if not known or detail.read_at is None else detail.read_at - max(known)
