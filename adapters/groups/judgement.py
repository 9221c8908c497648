"""Whether a group stands still for too long, or catches up: what the list of groups, the list of what is wrong and
`ktui status` say comes from here. Pure."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from ktui.adapters.groups.model import GroupDetail, GroupPart, LagStatus, Standing

LATE_S: Final = 300.0
PATIENCE_S: Final = 60.0
"""A member that died is known to be dead after 45 s, and some more pass until another one commits."""
UNKNOWN_PATIENCE_S: Final = 300.0
"""For a group of which nobody knows how often it commits: what it has not read is as old by then."""
_WATCHED_S: Final = 75.0
"""Such a group must also be seen to stand still for this long: it may be far behind, and commit every minute."""
RETURNS_S: Final = 600.0
"""Members that fail are started again within this time."""
LEFT_S: Final = 3600.0
"""After this time we assume that nobody comes back to read."""
ABANDONED_S: Final = 7 * 86_400.0
"""A group without members for this long is no outage any more. Kafka's default for `offsets.retention.minutes`."""
RESTLESS_S: Final = 300.0
"""While members come and go, as in a deployment."""
_PAUSES: Final = 2.0
"""A group may stand still this many times as long as it usually pauses."""
_FADES: Final = 0.8
"""The share of a long pause that is left after each shorter one."""
_LONGER_S: Final = 15.0
"""A group that pauses this much longer than usual is no longer called slow; it may be stuck."""
_SEEN_SHARE: Final = 0.8
"""Of a short time in which a group is watched."""
_STANDS: Final = frozenset({None, LagStatus.STALLED})
_TELLS_WHY: Final = frozenset({LagStatus.OPEN_TRANSACTION, LagStatus.BEYOND_END})
"""However seldom it commits: this holds it up."""
_STEPS: Final = 12
"""Some four minutes, whose halves are compared: between two commits the lag goes up and down."""
_LEAST_STEPS: Final = 4
_GAINS: Final = 0.98
"""A group that keeps more than this share of its lag after `_GAINS_S` needs hours to catch up."""
_GAINS_S: Final = 120.0


def settled(status: LagStatus | None, standing: Standing | None, behind_s: float | None) -> LagStatus | None:
    """What the last minute says of a partition, held against how often it is committed; None: not known yet."""
    if standing is None or status not in (LagStatus.WARNING, LagStatus.STALLED):
        return status
    if _has_paused_too_long(standing, status, behind_s):
        return LagStatus.STALLED
    is_slow = status is LagStatus.WARNING and standing.for_s < (standing.paused_s or 0.0) + _LONGER_S
    return status if is_slow else None


def is_quiet(detail: GroupDetail) -> bool:
    """Whether it is well at first sight, or nothing is known of it."""
    if detail.status is None:
        return not any(part.standing is not None and part.lag for part in detail.parts or ())
    return detail.status is LagStatus.OK


def may_be_stuck(detail: GroupDetail) -> bool:
    """Whether it loses records or stands still while somebody reads, or may come back to it."""
    if not is_manned(detail) or is_quiet(detail):
        return is_manned(detail) and bool(detail.lost)
    return any(part.standing is not None and part.status is not LagStatus.OK for part in detail.parts or ())


def has_age(detail: GroupDetail) -> bool:
    """Return whether the time lag is known, and not only a lower bound."""
    return detail.behind_s is not None and not detail.is_behind_at_least


def is_late_since_ever(detail: GroupDetail) -> bool:
    """Whether it may wait for records from before we watched: only these records can tell how old they are."""
    if has_age(detail):
        return is_far_behind(detail)
    return not is_quiet(detail) or (is_manned(detail) and detail.status is LagStatus.OK)


def lacks_habit(detail: GroupDetail) -> bool:
    """Whether the log of its commits would tell how often it commits: that is not known yet."""
    standing = (part.standing for part in detail.parts or () if part.status in _STANDS)
    return is_manned(detail) and any(
        one is not None and one.paused_s is None and one.for_s >= _LONGER_S for one in standing
    )


def is_far_behind(detail: GroupDetail) -> bool:
    """Whether it is late enough to be wrong, where somebody reads."""
    return is_manned(detail) and (detail.behind_s or 0.0) >= LATE_S


def is_manned(detail: GroupDetail) -> bool:
    """Whether it has members, or had some of late."""
    return detail.manned_at is not None and (detail.read_at or 0.0) - detail.manned_at < RETURNS_S


def has_members(detail: GroupDetail) -> bool:
    """Return whether the group had members when it was last read."""
    if detail.seen is not None:
        return detail.seen.is_live
    return detail.manned_at is not None and detail.manned_at == detail.read_at


def has_stopped_unseen(detail: GroupDetail) -> bool:
    """Return whether the group stopped before it was watched, so that only its log can show when."""
    if detail.manned_at is not None or has_members(detail):
        return False
    return bool(detail.lost) or (detail.status is LagStatus.STOPPED and (detail.behind_s or 0.0) >= LEFT_S)


def is_still_committed(part: GroupPart) -> bool:
    """Return whether the offset moved recently. Consumers that assign partitions themselves commit without joining."""
    standing = part.standing
    if standing is None:
        return True
    return standing.is_whole and standing.for_s < max(LATE_S, _PAUSES * (standing.paused_s or 0.0))


def held(detail: GroupDetail) -> Sequence[GroupPart]:
    """The partitions that its members read; of some protocols, and before they were asked, that may be any."""
    parts, seen = detail.parts or (), detail.seen
    if seen is None or any(member.assigned is None for member in seen.members):
        return parts if detail.manned_at == detail.read_at else ()
    return [part for part in parts if part.member is not None]


def moving(detail: GroupDetail) -> Sequence[GroupPart]:
    """The partitions that it surely reads, whoever its members are."""
    return [part for part in detail.parts or () if part.standing is None]


def stands_too_long(part: GroupPart, detail: GroupDetail, watched_s: float | None = None) -> bool:
    """`watched_s`: how long it was watched, which is enough where the earlier commits are known."""
    standing, now = part.standing, detail.read_at
    if standing is None or now is None or not _has_paused_too_long(standing, part.status, part.behind_s):
        return False
    steady_s = 0.0 if detail.steady_since is None else now - detail.steady_since
    patience_s = _patience_s(standing, part.status)
    enough_s = min(patience_s, _WATCHED_S) if standing.paused_s is None else patience_s
    if watched_s is not None:
        enough_s = min(enough_s, _SEEN_SHARE * watched_s)
    return min(standing.for_s, steady_s) >= enough_s or standing.for_s >= max(RESTLESS_S, patience_s)


def _has_paused_too_long(standing: Standing, status: LagStatus | None, behind_s: float | None) -> bool:
    """Where nobody knows how often it commits, it does so at least as often as the oldest unread record is old."""
    is_known = standing.paused_s is not None or status in _TELLS_WHY
    left_s = standing.for_s if is_known else max(standing.for_s, behind_s or 0.0)
    return left_s >= _patience_s(standing, status)


def _patience_s(standing: Standing, status: LagStatus | None) -> float:
    if standing.paused_s is None:
        return _WATCHED_S if status in _TELLS_WHY else UNKNOWN_PATIENCE_S
    return max(PATIENCE_S, _PAUSES * standing.paused_s)


def usual_pause_s(usual_s: float | None, paused_s: float) -> float:
    """What counts as usual after one more pause. A group that was stuck once must not get that much time again."""
    if usual_s is None:
        return min(paused_s, UNKNOWN_PATIENCE_S)
    return max(min(paused_s, max(PATIENCE_S, _PAUSES * usual_s)), _FADES * usual_s)


def catches_up(detail: GroupDetail) -> bool:
    steps = [lag for _, lag in detail.past[-_STEPS:]]
    if len(steps) < _LEAST_STEPS:
        return (detail.trend or 0.0) * _GAINS_S < (_GAINS - 1) * (detail.lag or 0)
    half = len(steps) // 2
    return min(steps[half:]) < _GAINS * min(steps[:half])


def unread_s(part: GroupPart) -> float:
    """How long, at least, records have waited there."""
    return max(part.behind_s or 0.0, 0.0 if part.standing is None else part.standing.for_s)
